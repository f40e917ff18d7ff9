import test from 'ava';
import { Turn } from '../../src/ports/turn.js';
import { InputBudgets, LongInput } from '../../src/server/admission/long-input.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';
import { NullTelemetry } from '../harness/support/null-telemetry.js';

const MiB = 2 ** 20;
const FAST = 100_000;

/** Clients that each send one long request to a node. Only the numbers of bytes are simulated. */
class Uploads {
  readonly world: SimWorld = new SimWorld(1);
  /** The most that the node has kept. */
  peakBytes = 0;
  #bytes = 0;
  readonly #budgets: InputBudgets;

  constructor() {
    const { timers, clock } = this.world.createPorts('node');
    this.#budgets = new InputBudgets(new Turn(timers, clock), timers, new NullTelemetry());
  }

  /** Returns a function that waits for the upload's end, and gives its duration. */
  start(size: number, bytesPerMs: number, isTransaction = false): () => number {
    const { world } = this;
    const beganMs = world.nowMs;
    let [bytes, tookMs, isReading] = [1, 0, false];
    const report = (): void => {
      if (tookMs !== 0 || !input.mayRead(0, bytes, isTransaction ? undefined : size) || isReading) return;
      isReading = true;
      world.at(world.nowMs + 5, read);
    };
    const read = (): void => {
      isReading = false;
      bytes += 5 * bytesPerMs;
      this.#bytes += 5 * bytesPerMs;
      this.peakBytes = Math.max(this.peakBytes, this.#bytes);
      if (bytes >= size) {
        tookMs = world.nowMs - beganMs;
        this.#bytes -= bytes;
        input.release();
      }
      report();
    };
    const input = new LongInput(this.#budgets, report);
    report();
    return () => {
      world.runUntil(() => tookMs !== 0, world.nowMs + 600_000);
      return tookMs || Number.POSITIVE_INFINITY;
    };
  }
}

for (const isTransaction of [false, true]) {
  const kind = isTransaction ? 'transactions' : 'commands';

  test(`long ${kind} on slow links delay no fast client, whatever their speed`, (t) => {
    for (const bytesPerMs of [0, 100, 2000, 8000]) {
      const uploads = new Uploads();
      for (let count = 0; count < 6; count++) uploads.start(8 * MiB, bytesPerMs, isTransaction);
      uploads.world.runUntil(() => false, uploads.world.nowMs + 400);
      const tookMs = uploads.start(MiB, FAST, isTransaction)();
      t.true(tookMs < 30, `${tookMs} ms beside ${bytesPerMs} kB/s`);
    }
  });

  test(`trickling ${kind} that fill their budget delay no client on a middling link`, (t) => {
    const uploads = new Uploads();
    for (let count = 0; count < 20; count++) uploads.start(8 * MiB, 200, isTransaction);
    uploads.world.runUntil(() => false, uploads.world.nowMs + 15_000);
    for (const bytesPerMs of [1000, 10_000]) {
      const tookMs = uploads.start(4 * MiB, bytesPerMs, isTransaction)();
      t.true(tookMs < (1.2 * 4 * MiB) / bytesPerMs, `${tookMs} ms at ${bytesPerMs} kB/s`);
    }
  });

  test(`a gigabyte of long ${kind} arrives within bounded memory, at any speed`, (t) => {
    for (const bytesPerMs of [2000, 20_000, FAST]) {
      const uploads = new Uploads();
      const all = Array.from({ length: 128 }, () => uploads.start(8 * MiB, bytesPerMs, isTransaction));
      t.true(all.every((finish) => Number.isFinite(finish())));
      t.true(uploads.peakBytes < 112 * MiB, `${uploads.peakBytes / MiB} MiB at ${bytesPerMs} kB/s`);
    }
  });
}
