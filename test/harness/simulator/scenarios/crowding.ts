import { isBalanced, type WireApplication, type WireTopology } from '@memdb/protocol';
import { Applications } from '../../../../src/provisioning/applications.js';
import { crowdingApplications } from '../../../provisioning/staged-applications.js';
import { operatorOptions, tried } from '../actors/client/application-access.js';
import { libraryClient } from '../actors/connections.js';
import { tenancyOf } from '../actors/tenancy.js';
import { StepWatch } from '../checks/step-watch.js';
import type { RunReport, SimulateOptions } from '../run/simulate.js';
import { RedisRun } from './redis-run.js';

const WAIT_MS_MAX = 60_000;
const PAUSE_MS = 25;

/**
 * Applications crowd one copyset, and write while a rebalance spreads them. A node may lose its power meanwhile. They must end up
 * even, with every acknowledged write.
 */
export function simulateCrowding(options: SimulateOptions): Promise<RunReport> {
  return new Run(options.seed).play(options, 'crowding', 1);
}

class Run extends RedisRun {
  readonly #steps: StepWatch = new StepWatch({ add: (text) => this.fail(text) });
  #programs: Promise<void>[] = [];
  #isOver = false;

  constructor(seed: number) {
    super(seed, 'crowding', (random) => ({ nodes: random.pick([6, 6, 7, 9]), partitions: 32, hasOneOrder: true }));
  }

  get #topology(): WireTopology {
    return this.cluster.topology as WireTopology;
  }

  protected async prepare(): Promise<void> {
    const { random, world, cluster, ports } = this;
    const { registry } = new Applications(operatorOptions(cluster, ports, WAIT_MS_MAX));
    const applications = crowdingApplications(this.#topology, 3 + random.below(4), 0).map((one) => ({
      ...one,
      limitBytes: random.pick([1, 1, 2, 3]) * 2 ** 20,
    }));
    for (const one of applications)
      await world.settle(
        registry.change(one.name, () => one),
        world.nowMs + WAIT_MS_MAX,
      );
    this.#programs = applications.map((one) => this.#runProgram(one));
    await this.pass(1000);
  }

  protected async incident(): Promise<void> {
    const { random, world, cluster } = this;
    this.begin('rebalance', 'n1');
    cluster.node('n1').reconfigurer?.submit({ kind: 'rebalance' }, false);
    await this.#await(() => this.#topology.pending !== undefined || isBalanced(this.#topology));
    if (random.chance(0.7)) {
      const victim = random.pick(cluster.names);
      const crashAtMs = world.nowMs + random.between(1, 600);
      const startAtMs = crashAtMs + random.between(200, 3000);
      await this.#await(() => world.nowMs >= crashAtMs);
      this.begin('power-loss', victim);
      cluster.crash(victim, { powerLoss: true });
      await this.#await(() => world.nowMs >= startAtMs);
      cluster.start([victim]);
    }
    await this.#await(() => this.#topology.pending === undefined && isBalanced(this.#topology));
    await this.pass(1000);
    this.#isOver = true;
    await world.settle(Promise.all(this.#programs), world.nowMs + WAIT_MS_MAX);
    for (const text of cluster.fatalTexts()) this.fail(text);
  }

  async #runProgram(application: WireApplication): Promise<void> {
    const { key, prefix: keyPrefix } = tenancyOf(application);
    const db = libraryClient(this.cluster, this.ports, { key, keyPrefix });
    const stores = [db, db.atomic()].map((store) => ({ store, acknowledged: new Set<string>() }));
    for (let at = 0; !this.#isOver; at++) {
      const { store, acknowledged } = this.random.pick(stores);
      await tried(store.set(`k${at}`, 'v').then(() => acknowledged.add(`k${at}`)));
      await new Promise<void>((resolve) => this.ports.timers.start(PAUSE_MS, resolve));
    }
    for (const { store, acknowledged } of stores) {
      if (acknowledged.size === 0) this.fail(`${application.name} has written nothing`);
      for await (const found of store.keys({ timeoutMs: WAIT_MS_MAX })) acknowledged.delete(found);
      if (acknowledged.size > 0) this.fail(`${application.name} has lost ${[...acknowledged]}`);
    }
  }

  async #await(isDone: () => boolean): Promise<void> {
    const check = (): boolean => {
      this.#steps.onEpoch(this.#topology);
      return isDone();
    };
    await this.demand('the rebalance has evened the applications out', check, WAIT_MS_MAX / 3);
  }
}
