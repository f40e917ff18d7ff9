import type { RunReport, SimulateOptions } from '../simulator/run/simulate.js';
import { WorkerPool } from '../simulator/run/worker-pool.js';
import { readCatchingSeeds, seedsToTry } from './catching-seeds.js';
import { huntByTest } from './hunt-by-test.js';
import { mutantOf } from './mutants.js';

export interface Caught {
  /** Undefined if a test has caught it. */
  readonly seed?: number;
  /** The first failure that the mutant caused. */
  readonly broken: string;
}

export interface Hunt {
  /** Undefined when nothing broke in all the seeds. */
  readonly caught: Caught | undefined;
  /** Seeds that fail without the mutant too. They indicate a real bug, and do not count as catching it. */
  readonly unsound: readonly string[];
  /** How many seeds have run; undefined in a hunt by a test. */
  readonly seeds?: number;
}

/** Caches the results of seeds without any mutant, since most mutants are caught by the same few seeds. */
export class BaselineRuns {
  readonly #pool: WorkerPool = new WorkerPool(1);
  readonly #known: Map<string, string | undefined> = new Map();

  /** The first failure of a run without a mutant; undefined if it passes. */
  async brokenBy(options: SimulateOptions): Promise<string | undefined> {
    const name = `${options.workload} ${options.seed} ${options.encryption}`;
    if (!this.#known.has(name)) this.#known.set(name, (await this.#pool.runOne(options)).broken[0]);
    return this.#known.get(name);
  }

  close(): void {
    this.#pool.close();
  }
}

/** Runs the mutant's load until a seed fails with the mutant and passes without it. It begins no seed after `msMax`. */
export async function huntMutant(
  name: string,
  seedsMax: number,
  processes: number,
  sound: BaselineRuns,
  msMax: number = Number.POSITIVE_INFINITY,
): Promise<Hunt> {
  const { workload, encryption, test } = mutantOf(name);
  if (test !== undefined) return huntByTest(name, test);
  const pool = new WorkerPool(processes, name);
  const unsound: string[] = [];
  let caught: Caught | undefined;
  const left = seedsToTry(readCatchingSeeds()[name], seedsMax);
  const endMs = performance.now() + msMax;
  const isOver = (): boolean => left.length === 0 || performance.now() > endMs;
  let seeds = 0;
  try {
    while (caught === undefined && !isOver()) {
      const suspects: RunReport[] = [];
      const give = (): SimulateOptions | undefined =>
        suspects.length > 0 || isOver() ? undefined : { seed: left.shift() as number, workload, encryption };
      await pool.run(give, (report) => {
        seeds++;
        if (report.broken.length > 0) suspects.push(report);
      });
      for (const { seed, broken } of suspects) {
        const alone = await sound.brokenBy({ seed, workload, encryption });
        if (alone === undefined) caught ??= { seed, broken: broken[0] };
        else
          unsound.push(
            `npm run sim -- --seed ${seed}${workload === undefined ? '' : ` --workload ${workload}`}${encryption ? ' --encryption on' : ''}: ${alone}`,
          );
      }
    }
  } finally {
    pool.close();
  }
  return { caught, unsound, seeds };
}
