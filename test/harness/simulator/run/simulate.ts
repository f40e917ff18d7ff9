import { BrokenPromises, errorText } from '../checks/broken-promise.js';
import { Journal } from '../checks/journal.js';
import { SimRandom } from '../world/sim-random.js';
import { SimWorld } from '../world/sim-world.js';
import { drawLoad } from './draw-load.js';
import { Judge } from './judge.js';
import { checkShare, playLoad } from './play-load.js';
import { PROFILES } from './profiles.js';
import { askedBy } from './run-names.js';
import { SCENARIOS } from './scenarios.js';
import { Stage } from './stage.js';

export interface SimulateOptions {
  readonly seed: number;
  /** A load, a topology and formats (`askedBy`). What it does not name is drawn from the seed. */
  readonly workload?: string | undefined;
  /** Virtual minutes of load. */
  readonly minutes?: number | undefined;
  /** Whether the nodes of a load or of `promotions` encrypt their logs; default: drawn from the seed. */
  readonly encryption?: boolean | undefined;
  /** Records a readable trace: all of it, or the part around the first broken promise. */
  readonly trace?: 'all' | 'around' | undefined;
}

/** The result of one run. */
export interface RunReport {
  readonly seed: number;
  readonly workload: string;
  /** The topology and the formats, as in a name. A scenario has none. */
  readonly suffixes?: readonly string[];
  /** One message for each promise that did not hold. */
  readonly broken: readonly string[];
  /** The lines that the option `trace` asked for. */
  readonly trace: readonly string[];
  readonly virtualMs: number;
  readonly operations: number;
  /** Operations that succeeded. */
  readonly done: number;
  /** Writes whose outcome was unknown. */
  readonly unknown: number;
  readonly faultKinds: readonly string[];
  readonly faults: Readonly<Record<string, number>>;
  /** Totals of the metrics that this load must raise in some runs (`MUST_RISE`). */
  readonly activity: Readonly<Record<string, number>>;
  /** Equal for two runs with the same events. */
  readonly hash: string;
}

/**
 * Runs real nodes and clients under a random load and random faults, all from one seed. Then it heals the faults, and
 * checks what the clients saw and what the nodes hold. An exception in a node counts as a broken promise.
 */
export async function simulate(options: SimulateOptions): Promise<RunReport> {
  const name = options.workload ?? drawLoad(new SimRandom(options.seed).fork('load'), true);
  const scenario = SCENARIOS.get(name);
  if (scenario !== undefined) return scenario(options);
  const world = new SimWorld(options.seed);
  const broken = new BrokenPromises(world);
  const journal = new Journal(world, options.trace !== undefined);
  const asked = askedBy(name);
  if (asked === undefined) throw new Error(`no workload ${options.workload}: ${Object.keys(PROFILES).join(', ')}`);
  const workload = asked.load ?? drawLoad(world.random, false);
  const run = new Stage(world, { ...asked, load: workload }, options, broken, journal);
  try {
    await playLoad(run);
    await new Judge(run).judgeAll();
  } catch (error) {
    run.reportFatal();
    broken.add(errorText(error));
  }
  const { load } = run;
  const unknown = load.history.writes.filter(({ outcome }) => outcome === 'unknown').length;
  if (broken.count === 0) checkShare(load, unknown, broken);
  return {
    seed: options.seed,
    workload,
    suffixes: run.suffixes,
    broken: broken.texts,
    trace: options.trace === 'all' ? journal.printAll() : journal.printAround(broken.all[0]),
    virtualMs: world.nowMs,
    operations: load.begun,
    done: load.done,
    unknown,
    faultKinds: run.faults.kinds,
    faults: world.faults.toJSON(),
    activity: run.activity(),
    hash: world.traceHash(),
  };
}
