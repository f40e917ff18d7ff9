import type { MemDbError } from '@memdb/protocol';
import type { ClientPorts } from '../ports.js';
import { type LineView, lapseMsOf } from './line-view.js';
import type { Edit, Ticket } from './tickets.js';
import type { WaiterReports } from './waiter-reports.js';

/** Each change of a line rewrites all its tickets. So a client has at most this many waiters in it, and holds further ones back. */
const WAITERS_IN_LINE_MAX = 8;

/** A call of this client that concerns a lock: it waits, holds, leaves or observes. */
export interface Party {
  /** Acts on what the view shows now, and tells the plan what it needs. It is called after every event. */
  review(plan: Plan): void;
  /** One of its wishes is on its way. */
  onSent?(): void;
  /** A request has failed that it needed. Unless the error is final, it will be asked again what to send. */
  onFailure(error: MemDbError, isFinal: boolean): void;
  onClientClosed(): void;
}

/** What a party may use of its line. */
export interface Host {
  readonly ports: ClientPorts;
  readonly view: LineView;
  readonly reports: WaiterReports;
  /** The `lockTag` of the key. */
  readonly tag: number;
  /** Adds a party unless it is there, and has all parties reviewed at the end of this turn. */
  add(party: Party): void;
  remove(party: Party): void;
  /** Takes a ticket out of the line, and resolves after the first attempt. */
  leave(ticket: Ticket): Promise<void>;
}

export interface Wish {
  readonly party: Party;
  /** Undefined if it only wants the view to be read anew. */
  readonly edit: Edit | undefined;
  /** Called when the view shows the outcome, or a later version. */
  readonly done: () => void;
}

/** What the parties of a line need next. It is made anew after every event, so a wish that was not sent is made again. */
export class Plan {
  /** It precedes the request that this plan leads to, so a lease may be counted from it. */
  readonly nowMs: number;
  readonly wishes: Wish[] = [];
  /** The parties that wait for changes of the key. */
  readonly watchers: Party[] = [];
  /** How many hand-overs must happen before one of those has its turn. */
  distance: number = Number.POSITIVE_INFINITY;
  wakeMs: number = Number.POSITIVE_INFINITY;
  shortestLeaseMs: number = Number.POSITIVE_INFINITY;
  /** The tickets of the waiters that are in the line or on their way, in the order of their calls. */
  readonly queued: Ticket[] = [];
  readonly #view: LineView;
  readonly #mayHoldBack: boolean;
  #evicts = false;

  constructor(view: LineView, nowMs: number, mayHoldBack: boolean) {
    this.#view = view;
    this.nowMs = nowMs;
    this.#mayHoldBack = mayHoldBack;
  }

  /** Whether a further waiter stays out of the line for now. */
  get holdsBack(): boolean {
    return this.#mayHoldBack && this.queued.length >= WAITERS_IN_LINE_MAX;
  }

  send(party: Party, edit: Edit | undefined, done: () => void): void {
    this.wishes.push({ party, edit, done });
    if (edit !== undefined && edit.verb !== 'evict') this.hurryFor(edit.ticket.leaseMs);
  }

  /** Keeps requests short enough for such a lease to be renewed after one that hangs. */
  hurryFor(leaseMs: number): void {
    this.shortestLeaseMs = Math.min(this.shortestLeaseMs, leaseMs);
  }

  /** Returns whether that time has come, and otherwise asks for a review then. */
  isDue(ms: number): boolean {
    if (ms > this.nowMs) this.wakeMs = Math.min(this.wakeMs, ms);
    return ms <= this.nowMs;
  }

  watch(party: Party, distance: number): void {
    this.watchers.push(party);
    this.distance = Math.min(this.distance, distance);
  }

  /** Watches the key, and evicts the first ticket once it has lapsed. Nodes that time the lock are often faster. */
  outwait(party: Party, distance: number): void {
    const { first } = this.#view;
    this.watch(party, distance);
    if (first === undefined || this.#evicts || !this.isDue(lapseMsOf(first))) return;
    this.#evicts = true;
    this.send(party, { verb: 'evict', ticket: first.ticket }, noop);
  }
}

function noop(): void {}
