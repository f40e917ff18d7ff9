import type { Client } from '@memdb/client';
import { Applications, type WithUrls } from '../../../../src/provisioning/applications.js';
import { applicationClient, operatorOptions } from '../actors/client/application-access.js';
import { RECIPES_APPLICATION, Recipes } from '../actors/client/recipes.js';
import { promote, restoreIntoNewCluster } from '../actors/disasters.js';
import type { RunReport, SimulateOptions } from '../run/simulate.js';
import { resultOrError } from './client-run.js';
import { RedisRun } from './redis-run.js';

const FOUNDERS = ['n1', 'n2', 'n3'];
const INCIDENTS = ['outage', 'move', 'restore'] as const;
const [STEP_MS, SPREAD_MS] = [30, 1500];

/**
 * The guide's events and limiters run in an application at its limit, while a node is dead, while partitions move, and across a
 * restore, in any order. A promotion comes last. After each of these, every range answers and every limiter is exact.
 */
export function simulateRecipes(options: SimulateOptions): Promise<RunReport> {
  return new Run(options.seed).play(options, 'recipes', INCIDENTS.length + 1);
}

class Run extends RedisRun {
  readonly #left: (typeof INCIDENTS)[number][] = [...INCIDENTS];
  #access!: WithUrls;
  #recipes!: Recipes;

  constructor(seed: number) {
    super(seed, 'recipes', () => ({ nodes: 4, initialMembers: FOUNDERS.length, valueBytesMax: 16 * 1024 }));
  }

  protected async prepare(): Promise<void> {
    const { world, cluster, ports } = this;
    const options = operatorOptions(cluster, ports, 10_000);
    this.#access = await this.settle(new Applications(options).create(RECIPES_APPLICATION.name, RECIPES_APPLICATION));
    await this.settle(options.client.close());
    const broken = { add: (text: string, key?: string) => this.fail(`${key}: ${text}`) };
    const program = { count: resultOrError, note: (_key: string, text: string) => this.note(text) };
    const context = { world, cluster, broken, options: { movesClocks: false } };
    this.#recipes = new Recipes(context, ports, program, this.#connect());
  }

  protected async incident(): Promise<void> {
    const { cluster, random } = this;
    const kind = this.#left.length === 0 ? 'promotion' : this.#left.splice(random.below(this.#left.length), 1)[0];
    const name = random.pick(cluster.members);
    this.begin(kind, name);
    await this.#runDuring(this.#refill());
    if (kind === 'outage') await this.#outage(name);
    else if (kind === 'move') await this.#runDuring(this.#join());
    else if (kind === 'restore') await this.#restore();
    else await this.#promote(name);
    await this.#serve(2500);
  }

  /** A limiter that has expired begins again only while there is room. */
  async #refill(): Promise<void> {
    await this.#recipes.makeRoom();
    await this.#sleep(1000);
    await this.#recipes.fillToLimit();
  }

  /** The recipes must get on in the full application. */
  async #serve(ms: number): Promise<void> {
    const before = Object.entries(this.#recipes.activity);
    await this.#runDuring(this.#refill().then(() => this.#sleep(ms)));
    for (const [at, [what, count]] of Object.entries(this.#recipes.activity).entries())
      if (count === before[at][1]) this.fail(`${what} has stayed at ${count}`);
    await this.#judge();
  }

  #connect(): Client {
    return applicationClient(this.cluster, this.ports, this.#access, { timeoutMs: 1500 });
  }

  /** It lasts until the counters of visitors have expired, and have been sealed. */
  async #outage(name: string): Promise<void> {
    const { cluster, random } = this;
    const death = this.#sleep(random.between(0, 300)).then(() =>
      cluster.crash(name, { powerLoss: random.chance(0.5) }),
    );
    await this.#runDuring(death.then(() => this.#sleep(1000)));
    await this.#serve(6000);
    cluster.start([name]);
  }

  async #join(): Promise<void> {
    const { cluster } = this;
    cluster.start(['n4']);
    while (cluster.topology?.nodes.length !== 4 || cluster.topology.pending !== undefined) await this.#sleep(20);
  }

  async #restore(): Promise<void> {
    await this.settle(this.#recipes.db.close());
    await restoreIntoNewCluster(this.cluster, this.ports, FOUNDERS);
    this.#recipes.db = this.#connect();
    await this.settle(this.#recipes.onRestored());
    await this.#judge();
  }

  /** The survivors are in step, so nothing may be lost. Of four nodes, two are needed for that. */
  async #promote(first: string): Promise<void> {
    const { cluster, random } = this;
    await this.pass(SPREAD_MS);
    for (const name of [first, random.pick(cluster.members.filter((one) => one !== first))]) cluster.crash(name);
    const command = this.#sleep(3000).then(() => promote(cluster, this.ports));
    await this.#runDuring(command);
    const { code, text } = await command;
    if (code !== 0) this.fail(`the promotion has failed: ${text}`);
  }

  async #runDuring(work: Promise<unknown>): Promise<void> {
    let isOver = false;
    const load = async (): Promise<void> => {
      const steps: Promise<void>[] = [];
      for (; !isOver; await this.#sleep(STEP_MS)) steps.push(this.#recipes.stage());
      await Promise.all(steps);
    };
    const ended = work.finally(() => {
      isOver = true;
    });
    await this.settle(Promise.all([ended, load()]));
  }

  async #judge(): Promise<void> {
    const isWhole = this.cluster.members.every((name) => this.world.isRunning(name));
    await this.pass(SPREAD_MS);
    await this.settle(this.#recipes.fillToLimit());
    await this.settle(this.#recipes.judge(isWhole ? 'all' : 'quorum'));
    this.note(JSON.stringify(this.#recipes.activity));
    for (const text of this.cluster.fatalTexts()) this.fail(text);
    this.stopIfBroken();
  }

  #sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.ports.timers.start(ms, resolve));
  }
}
