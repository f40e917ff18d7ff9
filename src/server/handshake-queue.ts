import type { Timers } from '../ports/timers.js';

/** Most handshake hello messages answered per event-loop iteration. Each blocks the loop for 0.3 ms. */
const HELLOS_PER_LOOP_ITERATION = 4;

/** A connection whose hello (the first handshake message) has arrived and is not answered yet. */
export interface PendingHello {
  readonly closed: boolean;
  /** Derives the connection's session keys, and replies to its hello message. */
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
    this.#scheduleNextBatch();
  }

  /** Schedules the next batch of handshakes. Sockets are read between batches, so closed connections are noticed. */
  #scheduleNextBatch(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#timers.endOfTurn(this.#answerQueuedHellos);
  }

  readonly #answerQueuedHellos = (): void => {
    this.#isScheduled = false;
    let answered = 0;
    for (const waiting of [this.#urgent, this.#others]) {
      for (const hello of waiting) {
        if (answered === HELLOS_PER_LOOP_ITERATION) {
          this.#scheduleNextBatch();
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
