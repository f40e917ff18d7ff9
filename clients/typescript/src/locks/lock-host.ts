import { lockTag, type NameMap } from '@memdb/protocol';
import type { ClientPorts } from '../ports.js';
import { closedError } from '../request/failures.js';
import { editLine, type LineVersion } from './edit-line.js';
import { leave } from './leaver.js';
import { type Line, type LineContext, limitOfRequest } from './line.js';
import { LineView } from './line-view.js';
import type { Host, Party } from './plan.js';
import type { Edit, Ticket } from './tickets.js';
import type { Waiter } from './waiter.js';
import type { WaiterReports } from './waiter-reports.js';

/** What the hosts of one client share. Locks are named by the `byteText` of their keys. */
export interface LockTable extends LineContext {
  readonly reports: WaiterReports;
  readonly lines: ReadonlyMap<string, Line>;
  /** The calls that use their locks without a line. */
  readonly loners: NameMap<LockHost>;
  /** Opens a lock's line unless it is open. Undefined once the client is closed. */
  lineOf(host: LockHost): Line | undefined;
}

/**
 * One call's way to its lock. A lock that was lost may be released long after its line has gone, so the host finds the line anew for
 * each use.
 *
 * Most calls find their lock free and soon release it. So a call that is **alone** sends those two edits at once, and has no line, watch
 * or timer. Anything else opens the line, which takes over the call as it stands. Hot path.
 *
 * Invariant: a lock has either a line or a call that is alone, and the line awaits that call's request. So edits keep their order.
 */
export class LockHost implements Host {
  readonly ports: ClientPorts;
  readonly reports: WaiterReports;
  readonly tag: number;
  readonly key: Uint8Array;
  readonly name: string;
  readonly #table: LockTable;
  #isAlone = false;
  /** While it is alone: its waiter and then its holder, its request in flight, and the version that has granted the lock. */
  #party: Party | undefined = undefined;
  #waiter: Waiter | undefined = undefined;
  #request: Promise<LineVersion> | undefined = undefined;
  #granted: LineVersion | undefined = undefined;

  constructor(table: LockTable, key: Uint8Array, name: string) {
    this.#table = table;
    this.ports = table.ports;
    this.reports = table.reports;
    this.tag = lockTag(key);
    this.key = key;
    this.name = name;
  }

  get view(): LineView {
    return this.#table.lines.get(this.name)?.view ?? new LineView(this.ports.clock, undefined);
  }

  add(party: Party): void {
    const line = this.#table.lineOf(this);
    if (line === undefined) party.onFailure(closedError(), true);
    else line.add(party);
  }

  remove(party: Party): void {
    if (!this.#isAlone) this.#table.lines.get(this.name)?.remove(party);
    else if (party === this.#party) {
      this.#party = undefined;
      if (this.#request === undefined) this.#stopBeingAlone();
    }
  }

  /** Call it only if the lock has no line, and no other call. A call that joins needs a place at the gate. */
  enterAlone(waiter: Waiter): void {
    const { edit } = waiter.entry;
    this.#isAlone = true;
    this.#table.loners.set(this.name, this);
    this.#party = this.#waiter = waiter;
    waiter.onSent();
    this.#send(edit).then(
      (version) => {
        if (!this.#isAlone) return;
        const [first] = version.tickets;
        const isOnly = version.tickets.length === 1 && first?.holder === edit.ticket.holder;
        const holder = isOnly ? waiter.grant(version.counter, this.ports.clock.monotonicMs()) : undefined;
        if (holder === undefined) this.#openLine();
        else {
          this.#party = holder;
          this.#granted = version;
          this.#request = this.#waiter = undefined;
        }
      },
      () => this.#openLine(),
    );
  }

  leave(ticket: Ticket): Promise<void> {
    if (!this.#isAlone || this.#request !== undefined) return leave(this, ticket);
    return this.#send({ verb: 'leave', ticket }).then(
      () => this.#stopBeingAlone(),
      () => void leave(this, ticket),
    );
  }

  /** Gives the call that was alone to the line that has just been opened for its lock. */
  moveInto(line: Line): void {
    const [party, request, granted] = [this.#party, this.#request, this.#granted];
    this.#stopBeingAlone();
    if (granted !== undefined) line.view.show(granted.tickets, granted.counter);
    if (party !== undefined) line.add(party);
    if (request !== undefined) line.takeOver(request, this.#waiter === undefined ? [] : [this.#waiter.entry]);
  }

  #send(edit: Edit): Promise<LineVersion> {
    const { calls, gate, ports } = this.#table;
    const limit = limitOfRequest(calls, edit.ticket.leaseMs);
    this.#request = editLine(calls, this.key, [edit], limit);
    if (edit.verb === 'join') gate.freeAfter(this.#request, ports.clock.monotonicMs(), limit.timeoutMs);
    return this.#request;
  }

  #openLine(): void {
    if (this.#isAlone) this.#table.lineOf(this);
  }

  #stopBeingAlone(): void {
    if (this.#isAlone) this.#table.loners.delete(this.name);
    this.#isAlone = false;
  }
}
