import type { MemDbError } from '@memdb/protocol';
import { closedError } from '../request/failures.js';
import { lapseMsOf, SignsOfLife } from './line-view.js';
import { Patience, type WaitLimits } from './patience.js';
import type { Host, Party, Plan } from './plan.js';
import type { Ticket } from './tickets.js';

export interface LeaderListener {
  /** Called with the leader's ticket, or undefined for none: once at first, and then when that changes. */
  onLeader(ticket: Ticket | undefined): void;
  /** The observer has stopped. */
  onError(error: MemDbError): void;
}

/** Follows who holds a lock. It only reads, so it tells of a dead holder that nobody evicts by reporting none. */
export class Observer implements Party {
  readonly #host: Host;
  readonly #listener: LeaderListener;
  readonly #patience: Patience;
  readonly #signs: SignsOfLife;
  /** A moment before its last read was sent. */
  #readMs: number | undefined;
  #reported: { readonly holder: string | undefined } | undefined;
  #isStopped = false;

  constructor(host: Host, limits: WaitLimits, listener: LeaderListener) {
    this.#host = host;
    this.#listener = listener;
    this.#patience = new Patience(host.ports.clock, limits, (error) => this.#fail(error));
    this.#signs = new SignsOfLife(host.ports.clock);
  }

  stop(): void {
    this.#isStopped = true;
    this.#patience.end();
    this.#host.remove(this);
  }

  review(plan: Plan): void {
    const { first } = this.#host.view;
    if (this.#reported === undefined && this.#patience.runsOut(plan)) return;
    const hasLapsed = first !== undefined && plan.isDue(lapseMsOf(first));
    // The watch may lag, so only a read proves that no renewal has come.
    if (this.#readMs === undefined || (hasLapsed && this.#readMs < lapseMsOf(first)))
      plan.send(this, undefined, () => {
        this.#readMs = plan.nowMs;
        this.#patience.onAnswer();
      });
    else if (first === undefined || hasLapsed) this.#report(undefined);
    else if (this.#reported !== undefined || this.#signs.areShownBy(first)) this.#report(first.ticket);
    if (this.#readMs !== undefined && !this.#isStopped) plan.watch(this, 1);
  }

  onFailure(error: MemDbError, isFinal: boolean): void {
    this.#patience.onFailure(error, isFinal);
  }

  onClientClosed(): void {
    this.#fail(closedError());
  }

  #report(ticket: Ticket | undefined): void {
    if (this.#reported !== undefined && this.#reported.holder === ticket?.holder) return;
    this.#reported = { holder: ticket?.holder };
    this.#listener.onLeader(ticket);
  }

  #fail(error: MemDbError): void {
    if (this.#isStopped) return;
    this.stop();
    this.#listener.onError(error);
  }
}
