/**
 * A clock that counts only the time in which this node was responsive. While the event loop is busy or the process is
 * paused, answers wait unread in the sockets, and ordinary timeouts would blame the peers. With this clock a node at a
 * tenth of its speed gives its peers ten times as long.
 */
export class PauseAwareClock {
  /** Milliseconds; advanced by `tick` only. */
  nowMs = 0;
  readonly #tickMs: number;
  #monotonicMs: number | undefined;

  /** `tickMs`: the interval between ticks when the node keeps up. */
  constructor(tickMs: number) {
    this.#tickMs = tickMs;
  }

  /** Called every `tickMs`, or later. Returns the milliseconds since the last call that were not counted. */
  tick(monotonicMs: number): number {
    const elapsedMs = monotonicMs - (this.#monotonicMs ?? monotonicMs);
    this.#monotonicMs = monotonicMs;
    const countedMs = Math.min(elapsedMs, this.#tickMs * 1.5);
    this.nowMs += countedMs;
    return elapsedMs - countedMs;
  }
}
