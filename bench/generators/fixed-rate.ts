import { setTimeout as sleep } from 'node:timers/promises';
import { Histogram } from './histogram.js';

const PAUSE_AFTER_ERROR_MS = 10;
/** A call that has not succeeded after this time fails the row. */
const PATIENCE_MS = 60_000;

/** One kind of call of one client. */
export class Calls {
  readonly latency: Histogram;
  errors = 0;
  readonly #call: () => Promise<unknown>;

  /** Several may share a histogram. */
  constructor(call: () => Promise<unknown>, latency: Histogram = new Histogram()) {
    this.#call = call;
    this.latency = latency;
  }

  /** Repeats the call until it succeeds. Its latency covers all attempts. */
  async make(): Promise<void> {
    const beganMs = performance.now();
    for (;;) {
      try {
        await this.#call();
        return this.latency.record(performance.now() - beganMs);
      } catch (error) {
        this.errors++;
        if (performance.now() - beganMs > PATIENCE_MS) throw error;
        await sleep(PAUSE_AFTER_ERROR_MS);
      }
    }
  }
}

/** Makes calls of randomly drawn kinds at random times, whether or not earlier ones have ended. */
export async function atFixedRate(kinds: readonly Calls[], perSecond: number, seconds: number): Promise<void> {
  for (const calls of kinds) {
    calls.latency.clear();
    calls.errors = 0;
  }
  const made: Promise<void>[] = [];
  const failures: unknown[] = [];
  const drawGapMs = (): number => (-1000 * Math.log(1 - Math.random())) / perSecond;
  const beganMs = performance.now();
  for (let dueMs = 0; dueMs < 1000 * seconds; dueMs += drawGapMs()) {
    const waitMs = beganMs + dueMs - performance.now();
    if (waitMs > 0) await sleep(waitMs);
    made.push(kinds[Math.floor(Math.random() * kinds.length)].make().catch((error) => void failures.push(error)));
  }
  await Promise.all(made);
  if (failures.length !== 0) throw failures[0];
}
