import type { Timers } from '../../ports/timers.js';
import type { Turn } from '../../ports/turn.js';

/** A database operation that waits in the backpressure queue until the node has capacity for it. */
export interface QueuedCall {
  /** Whether the node would refuse the operation now because it is briefly overloaded. */
  isThrottled(): boolean;
  begin(): void;
}

const POLL_MS = 2;

/**
 * Queues operations while the node is overloaded. MemDB's own client retries requests that a busy node refuses. Most
 * Redis clients do not, and expect backpressure instead.
 */
export class BackpressureQueue {
  readonly #timers: Timers;
  readonly #turn: Turn;
  readonly #deadline: () => number;
  readonly #calls: QueuedCall[] = [];
  /** The deadline for waiting. If the node is still overloaded then, queued operations start anyway and are refused. */
  #untilMs = 0;

  /** `deadline` returns the deadline that a request would get if it arrived now. */
  constructor(timers: Timers, turn: Turn, deadline: () => number) {
    this.#deadline = deadline;
    this.#timers = timers;
    this.#turn = turn;
  }

  get isEmpty(): boolean {
    return this.#calls.length === 0;
  }

  add(call: QueuedCall): void {
    if (this.#calls.push(call) > 1) return;
    this.#untilMs = this.#deadline();
    this.#schedulePoll();
  }

  #schedulePoll(): void {
    this.#timers.start(POLL_MS, () => {
      this.#turn.wake();
      let begun = 0;
      for (const call of this.#calls) {
        if (!call.isThrottled()) this.#untilMs = this.#deadline();
        else if (this.#turn.nowMs < this.#untilMs) break;
        call.begin();
        begun++;
      }
      this.#calls.splice(0, begun);
      if (!this.isEmpty) this.#schedulePoll();
    });
  }
}
