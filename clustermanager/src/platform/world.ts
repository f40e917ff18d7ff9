import { randomBytes } from 'node:crypto';
import { performance } from 'node:perf_hooks';

/** The manager's clocks, timers and randomness. Tests pass their own. */
export interface World {
  /** Unix milliseconds. */
  wallMs(): number;
  /** Never goes back. */
  monotonicMs(): number;
  /** Calls `callback` once. Returns a function that cancels the timer. */
  after(delayMs: number, callback: () => void): () => void;
  /** 16 hexadecimal digits that cannot be guessed. */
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
