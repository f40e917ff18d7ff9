import type { Client } from '@memdb/client';
import { checkLines } from '../../../history/check-lines.js';
import { HistoryCounters } from '../../../history/history-counters.js';
import type { HistoryLine } from '../../../history/history-line.js';
import type { WorkloadContext } from '../../run/workload.js';
import type { SimRandom } from '../../world/sim-random.js';

/** More calls at once make the checker's search too long. */
const RUNNING_MAX = 4;

/** Counters that get every call without options, deletions and `tryAdd` included. Their histories must be linearizable. */
export class ExactCounters {
  readonly #context: WorkloadContext;
  readonly #counters: HistoryCounters;
  readonly #lines: HistoryLine[] = [];
  #running = 0;

  constructor(context: WorkloadContext, random: SimRandom, pause: (ms: number) => Promise<void>, prefix: string) {
    this.#context = context;
    this.#counters = new HistoryCounters(random.fork('exact counters'), pause, `${prefix}exact-`);
  }

  get names(): string[] {
    return [...new Set(this.#lines.map(({ key }) => key))];
  }

  async call(client: Client): Promise<void> {
    const { cluster, world, journal } = this.#context;
    const { topology } = cluster;
    if (this.#running === RUNNING_MAX || topology === undefined) return;
    this.#running++;
    const line = await this.#counters.run(client, 0, () => world.nowMs);
    this.#running--;
    this.#lines.push(line);
    journal.note(line.key, () => JSON.stringify(line));
  }

  judge(): void {
    for (const problem of checkLines(this.#lines)) this.#context.broken.add(problem);
  }
}
