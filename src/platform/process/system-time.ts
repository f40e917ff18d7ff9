import { performance } from 'node:perf_hooks';
import type { Clock } from '../../ports/clock.js';
import type { Timer, Timers } from '../../ports/timers.js';

/** The machine's clocks. */
export class SystemClock implements Clock {
  monotonicMs(): number {
    return performance.now();
  }

  wallMs(): number {
    return Date.now();
  }
}

/** Blocks the thread, and with it the event loop. */
export function blockFor(ms: number): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
}

/** The longest delay that `setTimeout` supports (24.8 days). Longer timers are chained from several timeouts. */
const SET_TIMEOUT_MS_MAX = 0x7fff_ffff;

/** Ticks run at the multiples of this time. */
const BEAT_MS = 200;

class SystemTimer implements Timer {
  declare readonly timerBrand?: never;
  readonly callback: () => void;
  remainingMs: number;
  dueMs = 0;
  handle: NodeJS.Timeout | undefined;

  constructor(callback: () => void, delayMs: number) {
    this.callback = callback;
    this.remainingMs = delayMs;
  }
}

/**
 * `Timers` on the Node.js event loop. `endOfTurn` uses `setImmediate`, which runs after every ready socket has been
 * read, so all requests of one iteration share one write per socket, one log batch and one sync.
 */
export class SystemTimers implements Timers {
  /** The waiting ticks, by the time at which they run together. */
  readonly #beats: Map<number, { readonly ticks: Set<SystemTimer>; readonly timer: Timer }> = new Map();

  start(delayMs: number, callback: () => void, kind?: 'tick'): Timer {
    if (kind === 'tick' && delayMs >= BEAT_MS) return this.#startTick(delayMs, callback);
    // The event loop counts whole milliseconds from a truncated start, so a plain timer may fire up to 1 ms early.
    const timer = new SystemTimer(callback, delayMs > 0 ? Math.ceil(delayMs) + 1 : 0);
    scheduleNextTimeout(timer);
    return timer;
  }

  stop(timer: Timer): void {
    if (!(timer instanceof SystemTimer)) return;
    clearTimeout(timer.handle);
    const beat = this.#beats.get(timer.dueMs);
    if (beat?.ticks.delete(timer) !== true || beat.ticks.size !== 0) return;
    this.#beats.delete(timer.dueMs);
    this.stop(beat.timer);
  }

  #startTick(delayMs: number, callback: () => void): Timer {
    const nowMs = performance.now();
    const tick = new SystemTimer(callback, 0);
    tick.dueMs = BEAT_MS * Math.floor((nowMs + delayMs) / BEAT_MS);
    const beat = this.#beats.get(tick.dueMs) ?? this.#startBeat(tick.dueMs, nowMs);
    beat.ticks.add(tick);
    return tick;
  }

  #startBeat(dueMs: number, nowMs: number): { readonly ticks: Set<SystemTimer> } {
    const ticks = new Set<SystemTimer>();
    const run = (): void => {
      // A tick that ran early would start its next one on this very beat.
      const earlyMs = dueMs - performance.now();
      if (earlyMs > 0) this.#beats.set(dueMs, { ticks, timer: this.start(earlyMs, run) });
      else {
        for (const tick of ticks) tick.callback();
        this.#beats.delete(dueMs);
      }
    };
    this.#beats.set(dueMs, { ticks, timer: this.start(dueMs - nowMs, run) });
    return { ticks };
  }

  endOfTurn(callback: () => void): void {
    setImmediate(callback);
  }
}

/** Timers that do not keep the process from ending. */
export class BackgroundTimers implements Pick<Timers, 'start'> {
  start(delayMs: number, callback: () => void): Timer {
    const timer = new SystemTimer(callback, 0);
    timer.handle = setTimeout(callback, delayMs).unref();
    return timer;
  }
}

function scheduleNextTimeout(timer: SystemTimer): void {
  const delayMs = Math.min(timer.remainingMs, SET_TIMEOUT_MS_MAX);
  timer.remainingMs -= delayMs;
  timer.dueMs = performance.now() + delayMs;
  timer.handle = setTimeout(onTimeout, delayMs, timer);
}

let longestLatenessMs = 0;

/** The longest time by which a timer of this thread was late since the last call. */
export function takeTimerLatenessMs(): number {
  const ms = longestLatenessMs;
  longestLatenessMs = 0;
  return ms;
}

function onTimeout(timer: SystemTimer): void {
  longestLatenessMs = Math.max(longestLatenessMs, performance.now() - timer.dueMs);
  if (timer.remainingMs > 0) scheduleNextTimeout(timer);
  else timer.callback();
}
