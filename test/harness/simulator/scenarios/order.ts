import { type Client, MemDbError } from '@memdb/client';
import { libraryClient } from '../actors/connections.js';
import {
  listVariable,
  REPLICA_CALLS,
  STRING_CALLS,
  type Step,
  stringVariable,
  type Variable,
} from '../actors/variable-calls.js';
import type { RunReport, SimulateOptions } from '../run/simulate.js';
import { SimCluster } from '../world/sim-cluster.js';
import { ClientRun, resultOrError } from './client-run.js';
import { LOSSES, loseNode } from './node-losses.js';

const [INCIDENTS, CALLS] = [10, 120];
const FAULTS = ['none', 'distances', 'narrow link', 'slow disks', 'reset', 'stop', 'move', ...LOSSES] as const;
type Fault = (typeof FAULTS)[number];

/**
 * A program awaits none of its calls, which are of every kind. They meet refusals, full queues, slow links, lost nodes and moving
 * partitions. Each result must be what a variable would hold, unless the call has failed
 * (docs/reference/client.md#order-and-sessions).
 */
export function simulateOrder(options: SimulateOptions): Promise<RunReport> {
  return new Run(options.seed).play(options, 'order', INCIDENTS);
}

class Run extends ClientRun {
  readonly #cluster: SimCluster;
  readonly #db: Client;

  constructor(seed: number) {
    super(seed, 'order');
    const { random, world } = this;
    const inflightMax = random.pick([4, 16, 4096]);
    this.#cluster = new SimCluster(world, {
      nodes: random.pick([3, 3, 5]),
      hasOneOrder: true,
      inflightMax,
      awaits: true,
    });
    this.#cluster.start();
    this.#cluster.awaitReady();
    this.#db = libraryClient(this.#cluster, world.createPorts('program', true), {
      maxInFlight: random.pick([2, 8, 4096]),
      maxQueued: random.pick([30, 100_000, 100_000]),
      timeoutMs: random.pick([200, 2000, 2000]),
      connectionsPerNode: random.pick([1, 1, 3]),
      silentAfterMs: random.pick([6, 60, 60]),
    });
  }

  protected async prepare(): Promise<void> {
    await this.settle(this.#db.ready());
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
    let mend = (): void => {};
    for (let at = 0; at < CALLS; at++) {
      if (at === struckAt) mend = this.#inject(fault);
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
    await this.pass(1500);
    this.#cluster.awaitReady();
    for (const text of this.#cluster.fatalTexts()) this.fail(text);
  }

  #variables(count: number): Variable[] {
    const [db, atomic] = [this.#db, this.#db.database(16)];
    const plain = STRING_CALLS.filter((call) => call !== 'cas');
    return [
      stringVariable(db, `plain-${count}`, [...plain, 'quorumGet']),
      stringVariable(db, `written-${count}`, ['set', 'set', 'set', 'setMany', 'delete', 'get']),
      stringVariable(db, `mixed-${count}`, [...STRING_CALLS, ...REPLICA_CALLS]),
      stringVariable(db, `serial-${count}`, ['cas', 'serial set', 'serial delete', 'change', 'get']),
      stringVariable(atomic, `atomic-${count}`, STRING_CALLS),
      listVariable(db, `list-${count}`),
      listVariable(atomic, `atomic-list-${count}`),
    ] as Variable[];
  }

  #inject(fault: Fault): () => void {
    const { random, world } = this;
    const cluster = this.#cluster;
    const { names } = cluster;
    const struck = random.pick(names);
    const { number: node, reconfigurer } = cluster.node(struck);
    if (fault === 'distances')
      for (const name of names) world.network.link('program', name).detour(random.pick([0, 5, 30, 200]));
    else if (fault === 'narrow link') for (const name of names) world.network.link('program', name).clog(20);
    else if (fault === 'slow disks') for (const name of names) world.disk(name).behaviour.slowChance = 0.05;
    else if (fault === 'reset') world.reset('program', struck);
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

  /** After a write whose outcome is unknown, the variable may hold anything. */
  async #check({ name, initial }: Variable, steps: readonly Step<unknown>[]): Promise<void> {
    const results = await this.settle(Promise.all(steps.map(({ result }) => result)));
    let state = initial;
    for (const [at, step] of steps.entries()) {
      const result = results[at];
      this.note(`${name}: ${step.name}: ${result}`);
      if (result instanceof MemDbError) {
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
