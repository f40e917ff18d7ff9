import { randomBytes } from 'node:crypto';
import { performance } from 'node:perf_hooks';

/** The manager's clocks, timers and randomness. Tests pass their own. */
export interface World {
  /** The wall-clock time in Unix milliseconds. */
  wallMs(): number;
  /** Milliseconds from a monotonic clock, which never goes back. */
  monotonicMs(): number;
  /** Calls `callback` once after `delayMs`. Returns a function that cancels the timer. */
  after(delayMs: number, callback: () => void): () => void;
  /** Returns 16 random hexadecimal digits that cannot be guessed. */
  nonce(): string;
}

export function realWorld(): World {
  return {
    wallMs: () => Date.now(),
    monotonicMs: () => performance.now(),
    after: (delayMs, callback) => {
      const timer = setTimeout(callback, delayMs);
      return () => clearTimeout(timer);
    },
    nonce: () => randomBytes(8).toString('hex'),
  };
}

/** Waits for a promise, but no longer than `ms`. Rejects if the promise rejects in that time. */
export function waitFor(world: World, promise: Promise<unknown>, ms: number): Promise<unknown> {
  return new Promise((resolve, reject) => {
    const cancel = world.after(ms, () => resolve(undefined));
    void promise.then(resolve, reject).finally(cancel);
  });
}
