import { type Client, MemDbError } from '@memdb/client';
import { capabilitiesOf } from '@memdb/protocol';
import { libraryClient } from '../actors/connections.js';
import {
  counterVariable,
  FAILING_CALLS,
  hashVariable,
  jobsVariable,
  listVariable,
  REPLICA_CALLS,
  rowVariable,
  STRING_CALLS,
  type Step,
  scoreVariable,
  stringVariable,
  type Variable,
} from '../actors/variable-calls.js';
import type { RunReport, SimulateOptions } from '../run/simulate.js';
import { SimCluster } from '../world/sim-cluster.js';
import { ClientRun, resultOrError } from './client-run.js';
import { LOSSES, loseNode } from './node-losses.js';

const [INCIDENTS, CALLS] = [10, 200];
/** More writes than a key keeps ids of. */
const BURST = 1100;
/** These delay calls for much less than 2 s, and lose no node. */
const DELAYS = ['pause', 'pause of all', 'late requests', 'late replies'] as const;
const FAULTS = [
  'none',
  'distances',
  'narrow link',
  'slow disks',
  'reset',
  'stop',
  'move',
  'forwarding',
  'clock jump',
  'no majority',
  ...DELAYS,
  ...LOSSES,
] as const;
type Fault = (typeof FAULTS)[number];

/** A number that the neighbour raises, and the program reads. */
interface RisingValue {
  readonly name: string;
  readonly write: (at: number) => Promise<unknown>;
  readonly read: () => Promise<number>;
  readonly writes: Promise<unknown>[];
  readonly reads: Promise<number | MemDbError>[];
}

/**
 * A program awaits none of its calls, which are of every kind. They meet refusals, full queues, slow links, lost nodes and moving
 * partitions. Each result must be what a variable would hold, unless the call has failed
 * (docs/reference/client.md#order-and-sessions). A neighbour writes beside it, sometimes in a burst. No delay may fail a call that has
 * the default limits.
 */
export function simulateOrder(options: SimulateOptions): Promise<RunReport> {
  return new Run(options.seed).play(options, 'order', INCIDENTS);
}

class Run extends ClientRun {
  readonly #cluster: SimCluster;
  readonly #db: Client;
  readonly #neighbour: Client;
  readonly #hasDefaultLimits: boolean;
  readonly #format: number;

  constructor(seed: number) {
    super(seed, 'order');
    const { random, world } = this;
    this.#hasDefaultLimits = random.chance(0.4);
    const inflightMax = this.#hasDefaultLimits ? 4096 : random.pick([4, 16, 4096]);
    const nodes = random.pick([3, 3, 5]);
    this.#format = random.pick([9, 10, 10, 10]);
    this.#cluster = new SimCluster(world, {
      nodes,
      formats: new Map(Array.from({ length: nodes }, (_, at) => [`n${at + 1}`, this.#format])),
      hasOneOrder: true,
      inflightMax,
      awaits: true,
    });
    this.#cluster.start();
    this.#cluster.awaitReady();
    const limits = {
      maxInFlight: random.pick([2, 8, 4096]),
      maxQueued: random.pick([30, 100_000, 100_000]),
      timeoutMs: random.pick([200, 2000, 2000]),
    };
    this.#db = libraryClient(this.#cluster, world.createPorts('program', true), {
      ...(this.#hasDefaultLimits ? { timeoutMs: 2000 } : limits),
      connectionsPerNode: random.pick([1, 1, 3]),
      // With the last, slow calls are hedged before their node is left.
      silentAfterMs: random.pick([6, 60, 60, 5000]),
    });
    this.#neighbour = libraryClient(this.#cluster, world.createPorts('neighbour', true), { timeoutMs: 5000 });
  }

  protected async prepare(): Promise<void> {
    await this.settle(Promise.all([this.#db.ready(), this.#neighbour.ready()]));
  }

  protected async incident(count: number): Promise<void> {
    const { random } = this;
    const fault = random.pick(FAULTS);
    this.begin(fault, `${count}`);
    const runs = this.#variables(count).map((variable) => ({
      variable,
      likely: variable.initial,
      steps: [] as Step<unknown>[],
    }));
    const [struckAt, pauses] = [random.below(CALLS / 2), random.pick([0.02, 0.3])];
    const burstAt = random.chance(0.1) ? random.below(CALLS / 2) : -1;
    const rising = this.#risingValues(count);
    const others: Promise<unknown>[] = [];
    const shared: Promise<unknown>[] = [];
    let mend = (): void => {};
    for (let at = 0; at < CALLS; at++) {
      if (at === struckAt) mend = this.#inject(fault);
      for (let row = 0; at === burstAt && row < BURST; row++)
        others.push(resultOrError(this.#neighbour.database(16).set(`row-${row}`, '')));
      if (random.chance(0.2)) shared.push(resultOrError(this.#db.set(`shared-${count}`, `${at}`)));
      if (random.chance(0.2)) others.push(resultOrError(this.#neighbour.set(`shared-${count}`, 'other')));
      const { write, read, writes, reads } = random.pick(rising);
      writes.push(resultOrError(write(at)));
      for (let burst = random.below(4); burst > 0; burst--) reads.push(resultOrError(read()));
      const run = random.pick(runs);
      for (let burst = random.pick([1, 1, 4]); burst > 0; burst--) {
        const step = run.variable.call(random, `${at}.${burst}`, run.likely);
        run.likely = step.apply(run.likely)[1];
        run.steps.push({ ...step, result: resultOrError(step.result) });
      }
      if (random.chance(pauses)) await this.pass(random.pick([0.3, 1, 3, 30]));
    }
    await this.pass(random.pick([50, 150, 600]));
    mend();
    for (const { variable, steps } of runs) await this.#check(variable, steps);
    for (const value of rising) await this.#checkReads(value);
    await this.settle(Promise.all(others));
    const calls = [
      ...shared,
      ...rising.flatMap(({ reads }) => reads),
      ...runs.flatMap(({ steps }) => steps.map(({ result }) => result)),
    ];
    const failure = (await this.settle(Promise.all(calls))).find((result) => result instanceof MemDbError);
    if (failure !== undefined && this.#hasDefaultLimits && DELAYS.some((delay) => delay === fault))
      this.fail(`a call has failed although no node was lost: ${failure.key} ${failure}`);
    await this.pass(1500);
    this.#cluster.awaitReady();
    for (const text of this.#cluster.fatalTexts()) this.fail(text);
  }

  #variables(count: number): Variable[] {
    const [db, atomic] = [this.#db, this.#db.database(16)];
    const { keepsFailures, markedSpaces } = capabilitiesOf(this.#format);
    const plain = STRING_CALLS.filter((call) => call !== 'cas');
    const failing = keepsFailures ? FAILING_CALLS : [];
    const space = db.space(`space-${count}`);
    const [store, keys] = this.random.pick([
      ['main', db],
      ['atomic', atomic],
      ['space', space],
    ] as const);
    return [
      stringVariable(db, `plain-${count}`, [...plain, 'quorumGet']),
      stringVariable(db, `written-${count}`, ['set', 'set', 'set', 'setMany', 'delete', 'get']),
      stringVariable(db, `mixed-${count}`, [...STRING_CALLS, ...REPLICA_CALLS, ...failing, 'typed set']),
      stringVariable(db, `serial-${count}`, ['cas', 'serial set', 'serial delete', 'change', 'get', ...failing]),
      stringVariable(db, `compared-${count}`, ['set', 'cas', 'serial delete', ...failing, ...failing]),
      stringVariable(atomic, `atomic-${count}`, [...STRING_CALLS, ...failing, 'typed set', 'change']),
      stringVariable(space, `in-space-${count}`, [...STRING_CALLS, ...failing, 'typed set']),
      stringVariable(db.space(`dropped-${count}`), `dropped-${count}`, [...STRING_CALLS, 'typed set', 'drop']),
      counterVariable(db, `counter-${count}`, keepsFailures),
      listVariable(db, `list-${count}`),
      listVariable(atomic, `atomic-list-${count}`),
      listVariable(space, `space-list-${count}`),
      hashVariable(keys, `${store}-hash-${count}`),
      scoreVariable(keys, `${store}-scores-${count}`),
      ...(markedSpaces ? [rowVariable(space, `row-${count}`), jobsVariable(space, `jobs-${count}`)] : []),
    ] as Variable[];
  }

  #risingValues(count: number): RisingValue[] {
    const name = `rising-${count}`;
    const ofKey = (number: number) => ({
      name: `${name} in database ${number}`,
      write: (at: number) => this.#neighbour.database(number).set(name, `${at}`),
      read: async () => Number((await this.#db.database(number).get(name)) ?? -1),
    });
    const counter = {
      name: `the counter ${name}`,
      write: () => this.#neighbour.counter(name).add(1n, { consistency: 'serial' }),
      read: async () => Number(await this.#db.counter(name).get()),
    };
    return [ofKey(0), ofKey(16), counter].map((value) => ({ ...value, writes: [], reads: [] }));
  }

  async #checkReads({ name, writes, reads }: RisingValue): Promise<void> {
    const [written, results] = await this.settle(Promise.all([Promise.all(writes), Promise.all(reads)]));
    if (written.some((result) => result instanceof MemDbError && result.outcome === 'unknown')) return;
    const values = results.filter((result) => typeof result === 'number');
    const at = values.findIndex((value, index) => value < values[index - 1]);
    if (at !== -1) this.fail(`a read of ${name} has returned ${values[at]}, and the one before it ${values[at - 1]}`);
  }

  #inject(fault: Fault): () => void {
    const { random, world } = this;
    const cluster = this.#cluster;
    const { names } = cluster;
    const struck = random.pick(names);
    const { number: node, reconfigurer } = cluster.node(struck);
    const delayMs = random.between(50, 500);
    if (fault === 'distances')
      for (const name of names) world.network.link('program', name).detour(random.pick([0, 5, 30, 200]));
    else if (fault === 'narrow link') for (const name of names) world.network.link('program', name).clog(20);
    else if (fault === 'slow disks') for (const name of names) world.disk(name).behaviour.slowChance = 0.05;
    else if (fault === 'late requests') world.network.link('program', struck).detour(delayMs);
    else if (fault === 'late replies') world.network.link(struck, 'program').detour(delayMs);
    else if (fault === 'clock jump') world.jumpWallClock(struck, random.pick([-1500, 1500]));
    else if (fault === 'no majority') {
      for (const [at, name] of names.entries()) for (const other of names.slice(at + 1)) world.cut(name, other);
    } else if (fault === 'pause' || fault === 'pause of all') {
      for (const name of fault === 'pause' ? [struck] : names) {
        world.pause(name);
        world.at(world.nowMs + delayMs, () => world.resume(name));
      }
    } else if (fault === 'forwarding') {
      world.cut('program', struck);
      world.reset('program', struck);
      world.network.link(random.pick(names.filter((name) => name !== struck)), struck).detour(random.pick([0, 900]));
    } else if (fault === 'reset') world.reset('program', struck);
    else if (fault === 'stop') cluster.shutDown(struck);
    else if (fault === 'move') reconfigurer?.submit({ kind: 'weigh', node, weight: random.pick([0.25, 1, 4]) }, false);
    else if (fault !== 'none') return loseNode(cluster, struck, fault, ['program']);
    return () => {
      world.heal();
      for (const name of names) world.disk(name).behaviour.slowChance = 0;
      if (fault !== 'stop') return;
      world.runUntil(() => !world.isRunning(struck), world.nowMs + 30_000);
      cluster.start([struck]);
    };
  }

  /** After a write whose outcome is unknown, the variable may hold anything. Only in the atomic database is the program not alone. */
  async #check({ name, initial }: Variable, steps: readonly Step<unknown>[]): Promise<void> {
    const results = await this.settle(Promise.all(steps.map(({ result }) => result)));
    let state = initial;
    for (const [at, step] of steps.entries()) {
      const result = results[at];
      this.note(`${name}: ${step.name}: ${result}`);
      if (result instanceof MemDbError) {
        if (result.code === 'operation-forgotten' && this.#hasDefaultLimits && !name.startsWith('atomic'))
          this.fail(`call ${at} on ${name}, ${step.name}, has taken its own client for a rival: ${result}`);
        if (step.isWrite && result.outcome === 'unknown') return;
        continue;
      }
      const [expected, next] = step.apply(state);
      if (result !== expected) {
        this.fail(`call ${at} on ${name}, ${step.name}, has returned ${result}, and not ${expected}`);
        return;
      }
      state = next;
    }
  }
}
