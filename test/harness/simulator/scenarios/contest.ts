import { withSetting } from '../../../../src/cluster/reconfiguration/epoch-transitions.js';
import { BrokenPromises, errorText } from '../checks/broken-promise.js';
import { EpochWatch } from '../checks/epoch-watch.js';
import type { RunReport, SimulateOptions } from '../run/simulate.js';
import { SimCluster } from '../world/sim-cluster.js';
import type { SimRandom } from '../world/sim-random.js';
import { SimWorld } from '../world/sim-world.js';

const CONTEST_MS = 6000;
/** Time for all nodes to reach one epoch, once proposals have stopped and all faults are healed. */
const AGREE_MS = 30_000;
/** Time for a reconfiguration to be aborted while a majority of the members is up. */
const ABORT_MS = 60_000;
const EPOCHS_MIN = 3;

/**
 * Tests only the consensus on epochs. All nodes keep proposing different values for the same epoch, on slow disks,
 * while they lose power and connections. Each epoch must have one value, and a restart must not take a node back to an
 * earlier epoch. In some runs more nodes ask to join than there are members, and die; that reconfiguration must still
 * be aborted.
 */
export function simulateContest({ seed }: SimulateOptions): RunReport {
  const world = new SimWorld(seed);
  const broken = new BrokenPromises(world);
  const contest = new Contest(world, broken);
  try {
    contest.execute();
  } catch (error) {
    broken.add(errorText(error));
  }
  return {
    seed,
    workload: 'contest',
    broken: broken.texts,
    trace: [],
    virtualMs: world.nowMs,
    operations: contest.proposed,
    done: contest.epochs.highest,
    unknown: 0,
    faultKinds: [],
    faults: world.faults.toJSON(),
    activity: { epochs: contest.epochs.highest },
    hash: world.traceHash(),
  };
}

class Contest {
  proposed = 0;
  readonly epochs: EpochWatch;
  readonly #world: SimWorld;
  readonly #broken: BrokenPromises;
  readonly #cluster: SimCluster;
  readonly #random: SimRandom;
  /** The highest epoch that each node was in, over its restarts. */
  readonly #reached: Map<string, number> = new Map();
  readonly #initialMembers: readonly string[];
  readonly #joiners: readonly string[];
  #syncMsMax = 0;

  constructor(world: SimWorld, broken: BrokenPromises) {
    this.#world = world;
    this.#broken = broken;
    this.#random = world.random.fork('contest');
    this.epochs = new EpochWatch(broken);
    const initialMembers = this.#random.pick([3, 3, 5]);
    const joiners = this.#random.chance(0.3) ? initialMembers + 1 : 0;
    this.#cluster = new SimCluster(world, {
      nodes: initialMembers + joiners,
      initialMembers,
      partitions: 4,
      onLine: (name, { event }) => {
        // `cluster-ready` shows the epoch that a restarted node has read from disk.
        if (event === 'epoch' || event === 'cluster-ready') this.#onEpoch(name);
      },
    });
    this.#initialMembers = this.#cluster.names.slice(0, initialMembers);
    this.#joiners = this.#cluster.names.slice(initialMembers);
  }

  execute(): void {
    const world = this.#world;
    const cluster = this.#cluster;
    cluster.start(this.#initialMembers);
    cluster.awaitReady(this.#initialMembers);
    if (this.#joiners.length > 0) this.#abortWithoutJoiners();
    const syncMsMax = this.#random.pick([20, 60, 120]);
    this.#syncMsMax = syncMsMax;
    for (const name of this.#initialMembers) Object.assign(world.disk(name).behaviour, { syncMsMax });
    const untilMs = world.nowMs + CONTEST_MS;
    world.repeat(this.#random, this.#random.pick([60, 150, 600]), untilMs, () => this.#propose());
    world.repeat(this.#random, this.#random.pick([80, 200, 500]), untilMs, () => this.#injectFault());
    world.run(untilMs);
    world.heal();
    world.run(world.nowMs + 1000);
    for (const name of this.#initialMembers) if (!world.isRunning(name)) cluster.start([name]);
    const agree = (): boolean => {
      const epochs = new Set(this.#initialMembers.map((name) => cluster.node(name).topology?.epoch));
      return epochs.size === 1 && this.#initialMembers.every((name) => cluster.node(name).epochs?.proposing === 0);
    };
    if (!world.runUntil(agree, world.nowMs + AGREE_MS)) this.#broken.add('the nodes do not agree on an epoch');
    for (const text of cluster.fatalTexts()) this.#broken.add(text);
    if (this.epochs.highest < EPOCHS_MIN) this.#broken.add(`only ${this.epochs.highest} epochs were decided`);
  }

  /** More nodes than there are members begin to join, and die for good. The members alone must abort the join. */
  #abortWithoutJoiners(): void {
    const world = this.#world;
    const cluster = this.#cluster;
    const first = this.#initialMembers[0];
    const pending = (): boolean => cluster.node(first).topology?.pending !== undefined;
    cluster.start(this.#joiners);
    const begins = world.runUntil(pending, world.nowMs + ABORT_MS);
    for (const name of this.#joiners) if (world.isRunning(name)) cluster.crash(name);
    if (!begins) {
      this.#broken.add('no change begins');
      return;
    }
    const settled = (): boolean =>
      this.#initialMembers.every((name) => {
        cluster.node(name).reconfigurer?.submit({ kind: 'abort' }, false);
        return cluster.node(name).topology?.pending === undefined;
      });
    if (!world.runUntil(settled, world.nowMs + ABORT_MS))
      this.#broken.add('a change whose joiners died is not aborted');
  }

  /** Several nodes propose at once, each its own value. */
  #propose(): void {
    for (const name of this.#initialMembers) if (!this.#random.chance(0.4)) this.#proposeAt(name);
  }

  #proposeAt(name: string): void {
    if (!this.#world.isRunning(name)) return;
    const { epochs } = this.#cluster.node(name);
    if (epochs === undefined || epochs.proposing !== 0) return;
    epochs.propose(withSetting(epochs.current, 'contest', String(++this.proposed)));
  }

  #injectFault(): void {
    const world = this.#world;
    if (this.#random.chance(0.4)) {
      this.#ambush();
      return;
    }
    const victim = this.#random.pick(this.#initialMembers);
    const other = this.#random.pick(this.#initialMembers.filter((name) => name !== victim));
    if (this.#random.chance(0.4)) {
      world.cut(victim, other);
      world.at(world.nowMs + this.#random.between(10, 300), () => world.heal(victim, other));
      return;
    }
    if (!world.isRunning(victim)) return;
    this.#cluster.crash(victim, { powerLoss: true });
    world.at(world.nowMs + this.#random.between(5, 150), () => {
      if (!world.isRunning(victim)) this.#cluster.start([victim]);
    });
  }

  /**
   * A node proposes while it reaches only half of the others. It loses power midway, and so may the nodes that heard
   * it. Then the proposer, or the other half, proposes a different value to the nodes that did not.
   */
  #ambush(): void {
    const world = this.#world;
    const random = this.#random;
    const proposer = random.pick(this.#initialMembers);
    const others = this.#initialMembers.filter((name) => name !== proposer);
    const first = random.pick(others);
    const [near, far] = others.reduce<[string[], string[]]>(
      ([one, two], name) =>
        name === first || one.length < others.length / 2 - 1 ? [[...one, name], two] : [one, [...two, name]],
      [[], []],
    );
    for (const name of far) world.cut(proposer, name);
    this.#proposeAt(proposer);
    const dies = [proposer, ...near.filter(() => random.chance(0.5))];
    world.at(world.nowMs + random.between(1, this.#syncMsMax * 2), () => {
      for (const name of dies) if (world.isRunning(name)) this.#cluster.crash(name, { powerLoss: true });
      const returnsCut = random.chance(0.5);
      for (const name of near) if (returnsCut) world.cut(proposer, name);
      for (const name of far) if (returnsCut) world.heal(proposer, name);
      for (const name of dies) {
        const isLate = name === proposer && !returnsCut;
        world.at(world.nowMs + (isLate ? random.between(300, 900) : random.between(1, 20)), () => {
          if (!world.isRunning(name)) this.#cluster.start([name]);
        });
      }
      for (let again = 1; again <= 24; again++) {
        world.at(world.nowMs + again * 30, () => this.#proposeAt(returnsCut ? proposer : random.pick(far)));
      }
      world.at(world.nowMs + 950, () => {
        for (const name of others) world.heal(proposer, name);
      });
    });
  }

  #onEpoch(name: string): void {
    if (!this.#world.isRunning(name)) return;
    const { topology } = this.#cluster.node(name);
    if (topology === undefined) return;
    this.epochs.onEpoch(this.#cluster, name);
    const reached = this.#reached.get(name) ?? 0;
    if (topology.epoch < reached) this.#broken.add(`${name} was in epoch ${reached} and is in ${topology.epoch} again`);
    this.#reached.set(name, Math.max(reached, topology.epoch));
  }
}
