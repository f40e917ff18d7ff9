import type { Timers } from '../ports/timers.js';

/** Hellos answered in one turn of the event loop. Each takes 0.3 ms, during which everything else waits. */
const HELLOS_PER_TURN = 4;

/** A connection whose hello has arrived. */
export interface PendingHello {
  readonly closed: boolean;
  /** Derives the keys, and answers. */
  answerHello(): void;
}

/**
 * Hellos that wait to be answered. All clients dial a node at once when it comes back, and their handshakes together
 * may take longer than their timeout. So hellos are answered in order of arrival, those of closed connections are
 * skipped, and nodes and administrators go before clients.
 */
export class HandshakeQueue {
  readonly #timers: Timers;
  readonly #urgent: Set<PendingHello> = new Set();
  readonly #others: Set<PendingHello> = new Set();
  #isScheduled = false;

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  add(hello: PendingHello, isUrgent: boolean): void {
    (isUrgent ? this.#urgent : this.#others).add(hello);
    this.#schedule();
  }

  /** Sockets are read between two batches, which reveals the clients that have given up. */
  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#timers.endOfTurn(this.#answer);
  }

  readonly #answer = (): void => {
    this.#isScheduled = false;
    let answered = 0;
    for (const waiting of [this.#urgent, this.#others]) {
      for (const hello of waiting) {
        if (answered === HELLOS_PER_TURN) {
          this.#schedule();
          return;
        }
        waiting.delete(hello);
        if (hello.closed) continue;
        answered++;
        hello.answerHello();
      }
    }
  };
}
