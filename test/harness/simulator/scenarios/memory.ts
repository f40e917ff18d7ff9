import { BARE_CLUSTER } from '../actors/tenancy.js';
import { BrokenPromises, errorText } from '../checks/broken-promise.js';
import { checkRegular } from '../checks/check-regular.js';
import { EpochWatch } from '../checks/epoch-watch.js';
import { Journal } from '../checks/journal.js';
import { checkSerial } from '../checks/serial-history.js';
import type { RunReport, SimulateOptions } from '../run/simulate.js';
import { Workload } from '../run/workload.js';
import { SimCluster } from '../world/sim-cluster.js';
import type { SimRandom } from '../world/sim-random.js';
import { SimWorld } from '../world/sim-world.js';

const DEATHS = 4;
/** Time for a restarted node, which has a new identity, to take over the partitions of the dead one. */
const REPLACED_MS = 60_000;
const SETTLE_MS = 4000;
const VALUE_BYTES_MAX = 4096;

/**
 * Nodes without a disk die one at a time and restart as new nodes, while clients use plain and serial keys and
 * connections break. No acknowledged write may be lost, and each serial key must be linearizable.
 */
export async function simulateMemory({ seed, trace }: SimulateOptions): Promise<RunReport> {
  const world = new SimWorld(seed);
  const broken = new BrokenPromises(world);
  const journal = new Journal(world, trace !== undefined);
  const run = new Run(world, broken, journal);
  try {
    await run.execute();
  } catch (error) {
    broken.add(errorText(error));
  }
  return {
    seed,
    workload: 'memory',
    broken: broken.texts,
    trace: trace === 'all' ? journal.printAll() : journal.printAround(broken.all[0]),
    virtualMs: world.nowMs,
    operations: run.load.begun,
    done: run.load.done,
    unknown: run.load.unknown,
    faultKinds: [],
    faults: world.faults.toJSON(),
    activity: { deaths: run.deaths },
    hash: world.traceHash(),
  };
}

class Run {
  readonly load: Workload;
  deaths = 0;
  readonly #world: SimWorld;
  readonly #broken: BrokenPromises;
  readonly #journal: Journal;
  readonly #cluster: SimCluster;
  readonly #random: SimRandom;

  constructor(world: SimWorld, broken: BrokenPromises, journal: Journal) {
    this.#world = world;
    this.#broken = broken;
    this.#journal = journal;
    this.#random = world.random.fork('memory');
    const random = this.#random;
    const epochs = new EpochWatch(broken);
    this.#cluster = new SimCluster(world, {
      nodes: random.pick([3, 3, 4, 5]),
      durability: 'none',
      valueBytesMax: VALUE_BYTES_MAX,
      partitions: random.pick([4, 16]),
      onLine: (name, { event, level, fields }) => {
        if (event === 'epoch' || event === 'cluster-ready') epochs.onEpoch(this.#cluster, name);
        if (level !== 'debug') journal.note(undefined, () => `${name} logs ${event} ${JSON.stringify(fields)}`);
      },
    });
    const options = {
      bareClients: 1,
      realClients: 1,
      redisClients: 0,
      serialClients: 3,
      serialTtlShare: 0,
      serialKeys: 3,
      areShortLived: false,
      serialKeyOperations: 60,
      serialStrayShare: 0,
      keys: Array.from({ length: random.pick([4, 40]) }, (_, index) => `key-${index}`),
      intervalMs: random.pick([5, 20, 60]),
      silenceMs: 0,
      valueBytesMax: VALUE_BYTES_MAX,
      keyBytesMax: 4096,
      largeShare: 0,
      batchShare: 0,
      ttlShare: 0,
      deleteShare: 0.2,
      scanShare: 0,
      backupMs: 0,
      evicts: false,
      movesClocks: false,
      forgets: false,
      lateMsMax: undefined,
      tenancy: BARE_CLUSTER,
      commandsKey: BARE_CLUSTER.key,
    };
    this.load = new Workload(world, this.#cluster, epochs, options, broken, journal);
  }

  async execute(): Promise<void> {
    const world = this.#world;
    const cluster = this.#cluster;
    const random = this.#random;
    cluster.start();
    cluster.awaitReady();
    for (; this.deaths < DEATHS; this.deaths++) {
      this.load.run(world.nowMs + 2000);
      await world.play(world.nowMs + random.between(20, 1000));
      const victim = random.pick(cluster.names);
      const [one, other] = [random.pick(cluster.names), random.pick(cluster.names)];
      if (one !== other && random.chance(0.5)) world.reset(one, other);
      this.#journal.note(undefined, () => `${victim} dies`);
      cluster.crash(victim);
      await world.play(world.nowMs + random.pick([10, 500, 3000]));
      cluster.start([victim]);
      await this.#replaced(victim);
    }
    await world.play(world.nowMs + SETTLE_MS);
    for (const what of this.load.unanswered()) this.#broken.add(`never answered: ${what}`);
    for (const text of cluster.fatalTexts()) this.#broken.add(text);
    const clocks = { soonMs: 0, lateMs: 0 };
    checkSerial(this.load.serial, cluster, clocks, this.#broken);
    checkRegular(this.load.history, { soonMs: 0, evicts: false }, this.#broken);
  }

  /** Waits until the node owns its partitions again, because two deaths at a time would lose data. */
  async #replaced(victim: string): Promise<void> {
    const world = this.#world;
    const cluster = this.#cluster;
    const isDone = (): boolean =>
      cluster.members.includes(victim) &&
      cluster.topology?.pending === undefined &&
      cluster.names.every((name) => cluster.node(name).notReadyReason() === undefined);
    for (const endMs = world.nowMs + REPLACED_MS; world.nowMs < endMs;) {
      if (isDone()) return;
      await world.play(world.nowMs + 50);
    }
    throw new Error(`${victim} is not in the cluster ${REPLACED_MS / 1000} s after its start\n${cluster.log()}`);
  }
}
