import type { ClientPorts, Clock, Timer, Timers } from '../ports.js';

/** The clock runs at most this far past a timer that has not fired. */
const LATENESS_MS_MAX = 50;
/** After a pause, a timer lets the sockets be read first. */
const GRACE_MS = 5;
/** After a pause of this length, connections may have ended unnoticed. */
const LONG_PAUSE_MS = 1000;

class RunningTimer implements Timer {
  declare readonly timerBrand?: never;
  readonly dueAtMs: number;
  readonly callback: () => void;
  /** The total of the pauses when it was started. */
  readonly pausedMs: number;
  hasHadGrace = false;
  real!: Timer;
  /** Its neighbours among the running timers. */
  earlier: RunningTimer | undefined = undefined;
  later: RunningTimer | undefined = undefined;
  isRunning = true;

  constructor(dueAtMs: number, callback: () => void, pausedMs: number) {
    this.dueAtMs = dueAtMs;
    this.callback = callback;
    this.pausedMs = pausedMs;
  }
}

/**
 * A clock and timers for time limits, which stand still while the program does: when it computes for seconds, or is frozen. Otherwise
 * a call would time out whose reply waits in the socket. A pause shows in a timer that is overdue. A lease must use the real clock.
 */
export class RunningTime implements Clock, Timers {
  readonly #real: Pick<ClientPorts, 'clock' | 'timers'>;
  /** The running timer that was started last. A `Set` would keep stopped ones, and their calls, until a full garbage collection. */
  #last: RunningTimer | undefined = undefined;
  #pausedMs = 0;
  /** No running timer is due before this. */
  #firstDueAtMs: number = Number.POSITIVE_INFINITY;
  #lastReadAtMs: number = Number.NEGATIVE_INFINITY;
  /** The pause since the last timer fired, as far as `takeLongPause` has not reported it. */
  #openPauseMs = 0;
  #wallCheckedAtMs: number = Number.NEGATIVE_INFINITY;
  #wallAheadMs: number = Number.POSITIVE_INFINITY;

  constructor(real: Pick<ClientPorts, 'clock' | 'timers'>) {
    this.#real = real;
  }

  /** Hot path. */
  monotonicMs(): number {
    const nowMs = this.#real.clock.monotonicMs() - this.#pausedMs;
    if (nowMs > this.#firstDueAtMs + LATENESS_MS_MAX) this.#findFirstDue();
    const pauseMs = Math.max(0, nowMs - this.#firstDueAtMs - LATENESS_MS_MAX);
    this.#pausedMs += pauseMs;
    this.#openPauseMs += pauseMs;
    this.#lastReadAtMs = Math.max(this.#lastReadAtMs, nowMs - pauseMs);
    return this.#lastReadAtMs;
  }

  wallMs(): number {
    return this.#real.clock.wallMs?.() ?? 0;
  }

  /** Whether the program has stood for long, by the last reading of the clock. Each pause is reported once. Hot path. */
  takeLongPause(): boolean {
    const realMs = this.#lastReadAtMs + this.#pausedMs;
    if (realMs >= this.#wallCheckedAtMs + 1) {
      // The monotonic clock stands while the whole machine is suspended.
      const aheadMs = this.wallMs() - realMs;
      if (aheadMs - this.#wallAheadMs >= LONG_PAUSE_MS) this.#openPauseMs = LONG_PAUSE_MS;
      [this.#wallCheckedAtMs, this.#wallAheadMs] = [realMs, aheadMs];
    }
    if (this.#openPauseMs < LONG_PAUSE_MS) return false;
    this.#openPauseMs = 0;
    return true;
  }

  start(delayMs: number, callback: () => void): Timer {
    const timer = new RunningTimer(this.monotonicMs() + delayMs, callback, this.#pausedMs);
    timer.earlier = this.#last;
    if (this.#last !== undefined) this.#last.later = timer;
    this.#last = timer;
    this.#firstDueAtMs = Math.min(this.#firstDueAtMs, timer.dueAtMs);
    this.#arm(timer, delayMs);
    return timer;
  }

  stop(timer: Timer): void {
    if (this.#remove(timer as RunningTimer)) this.#real.timers.stop((timer as RunningTimer).real);
  }

  endOfTurn(callback: () => void): void {
    this.#real.timers.endOfTurn(callback);
  }

  #arm(timer: RunningTimer, delayMs: number): void {
    timer.real = this.#real.timers.start(delayMs, () => this.#fire(timer));
  }

  #fire(timer: RunningTimer): void {
    const leftMs = timer.dueAtMs - this.monotonicMs();
    if (timer.pausedMs !== this.#pausedMs && (leftMs >= 1 || !timer.hasHadGrace)) {
      timer.hasHadGrace = leftMs < GRACE_MS;
      this.#arm(timer, Math.max(GRACE_MS, leftMs));
      return;
    }
    if (this.#openPauseMs < LONG_PAUSE_MS) this.#openPauseMs = 0;
    this.#remove(timer);
    timer.callback();
  }

  #findFirstDue(): void {
    this.#firstDueAtMs = Number.POSITIVE_INFINITY;
    for (let timer = this.#last; timer !== undefined; timer = timer.earlier)
      this.#firstDueAtMs = Math.min(this.#firstDueAtMs, timer.dueAtMs);
  }

  /** Returns whether it was running. */
  #remove(timer: RunningTimer): boolean {
    const { earlier, later, isRunning } = timer;
    if (!isRunning) return false;
    if (earlier !== undefined) earlier.later = later;
    if (later === undefined) this.#last = earlier;
    else later.earlier = earlier;
    timer.earlier = timer.later = undefined;
    timer.isRunning = false;
    return true;
  }
}
