/**
 * A clock that counts only the time in which this node was responsive. While the event loop is busy or the process is
 * paused, answers wait unread in the sockets, and ordinary timeouts would blame the peers. With this clock a node at a
 * tenth of its speed gives its peers ten times as long.
 */
export class PauseAwareClock {
  /** Elapsed milliseconds, excluding time in which this process was paused. Advanced only by `tick`. */
  nowMs = 0;
  readonly #tickMs: number;
  #monotonicMs: number | undefined;
  #lastGapMs = 0;

  /** `tickMs` is the expected interval between calls of `tick`; a much longer gap counts as a pause. */
  constructor(tickMs: number) {
    this.#tickMs = tickMs;
  }

  /** Advances the clock by the elapsed time, but by at most half a usual tick more than `tickMs`. Returns the milliseconds left out. */
  tick(monotonicMs: number, tickMs: number = this.#tickMs): number {
    const elapsedMs = monotonicMs - (this.#monotonicMs ?? monotonicMs);
    this.#monotonicMs = monotonicMs;
    this.#lastGapMs = elapsedMs;
    const countedMs = Math.min(elapsedMs, tickMs + this.#tickMs / 2);
    this.nowMs += countedMs;
    return elapsedMs - countedMs;
  }

  /** For how long what this node reads now may have waited in its sockets. After a pause it may read before or after the next tick. */
  unreadMs(monotonicMs: number): number {
    return Math.max(this.#lastGapMs, monotonicMs - (this.#monotonicMs ?? monotonicMs));
  }
}
