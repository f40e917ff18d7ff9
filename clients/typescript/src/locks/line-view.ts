import { LOCK_MARGIN } from '@memdb/protocol';
import type { Clock } from '../ports.js';
import type { Ticket } from './tickets.js';

/** The first ticket of a line, and a moment after this client first saw it there. */
export interface Sighting {
  readonly ticket: Ticket;
  readonly ms: number;
}

/** The newest version of a lock's key that this client has seen. */
export class LineView {
  /** The counter of that version's stamp. */
  counter = 0;
  /** Undefined if the line is empty. */
  first: Sighting | undefined;
  readonly #clock: Clock;
  #places: ReadonlyMap<string, number> = new Map();

  constructor(clock: Clock, earlier: Sighting | undefined) {
    this.#clock = clock;
    this.first = earlier;
  }

  show(tickets: readonly Ticket[], counter: number): void {
    const [ticket] = tickets;
    const known = this.first?.ticket;
    this.counter = counter;
    this.#places = new Map(tickets.map(({ holder }, place) => [holder, place]));
    // Waiters that come and go change the value, but not the lease.
    if (ticket?.holder === known?.holder && ticket?.nonce === known?.nonce) return;
    this.first = ticket && { ticket, ms: this.#clock.monotonicMs() };
  }

  /** 0 for the first ticket; undefined if the line has none of this holder. */
  placeOf({ holder }: Ticket): number | undefined {
    return this.#places.get(holder);
  }

  /** Whether this very ticket is the first, and no other renewal of it. */
  beginsWith({ holder, nonce }: Ticket): boolean {
    return this.first?.ticket.holder === holder && this.first.ticket.nonce === nonce;
  }
}

/** From then on, the holder of a ticket that was not renewed knows that its lease has ended. */
export function lapseMsOf({ ticket, ms }: Sighting): number {
  return ms + ticket.leaseMs * LOCK_MARGIN;
}

/**
 * Guesses whether a holder lives, for a call that waits only for one that seems dead. A wrong guess costs time, or makes
 * the call believe in a dead holder. It never ends a lease.
 */
export class SignsOfLife {
  readonly #clock: Clock;
  #suspect: Ticket | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  areShownBy({ ticket, ms }: Sighting): boolean {
    const { holder, nonce, leaseMs, at = 0 } = ticket;
    if (this.#suspect?.holder === holder) return this.#suspect.nonce !== nonce;
    const ageMs = Math.max(this.#clock.monotonicMs() - ms, (this.#clock.wallMs?.() ?? 0) - at);
    if (ageMs > leaseMs) this.#suspect = ticket;
    return ageMs <= leaseMs;
  }
}
