import type { Client } from '@memdb/client';
import { libraryClient } from '../actors/connections.js';
import type { RunReport, SimulateOptions } from '../run/simulate.js';
import { ATOMIC, RedisRun } from './redis-run.js';

const KEYS = 300;
const PATIENT = { timeoutMs: 20_000 };
/** A checkpoint of a resting database has ended by then, or a replica has caught up. */
const REST_MS = 3000;

/**
 * The replicas of an atomic database keep its index while they miss checkpoints, and its proposer while it loses a round. The
 * ranges of each of them must have exactly the keys that exist.
 */
export function simulateKeptIndexes(options: SimulateOptions): Promise<RunReport> {
  return new Run(options.seed).play(options, 'kept-indexes', 2);
}

class Run extends RedisRun {
  readonly #db: Client = libraryClient(this.cluster, this.ports, PATIENT);
  readonly #keys: Set<string> = new Set();
  readonly #beginsWithLoss: boolean = this.random.chance(0.5);
  #names = 0;

  constructor(seed: number) {
    super(seed, 'kept-indexes', (random) => ({ nodes: 3, replayFuelMax: random.pick([100_000, 300_000]) }));
  }

  protected async prepare(): Promise<void> {
    await this.#add(KEYS);
    await this.#checkRange();
  }

  protected async incident(count: number): Promise<void> {
    await this.pass(REST_MS);
    if ((count === 0) === this.#beginsWithLoss) await this.#loseDeletion();
    else await this.#missCheckpoints();
    await this.#checkRange();
    await this.#checkSuccessor();
    for (const text of this.cluster.fatalTexts()) this.fail(text);
  }

  /** The proposer is cut off amid a deletion. The others go on without it. */
  async #loseDeletion(): Promise<void> {
    const { world, cluster, proposer } = this;
    const key = this.random.pick([...this.#keys]);
    this.begin('lost-deletion', `${key} at ${proposer}`);
    const connection = await this.connect(proposer, ATOMIC);
    const others = cluster.names.filter((name) => name !== proposer);
    for (const name of others) world.cut(proposer, name);
    connection.send([['DEL', key]], () => {});
    await this.pass(REST_MS);
    connection.close();
    await this.#add(1);
    world.heal();
    await this.pass(2 * REST_MS);
    if ((await this.settle(this.#db.database(ATOMIC).get(key))) === undefined) this.#keys.delete(key);
  }

  /** Each of the other replicas misses writes and their checkpoint. */
  async #missCheckpoints(): Promise<void> {
    const { world, cluster, random, proposer } = this;
    this.begin('missed-checkpoints');
    for (const away of cluster.names.filter((name) => name !== proposer)) {
      for (const name of [...cluster.names, 'program']) if (name !== away) world.cut(away, name);
      await this.#add(random.pick([5, 20, KEYS]));
      for (const key of new Set([0, 1, 2].map(() => random.pick([...this.#keys])))) {
        this.#keys.delete(key);
        await this.settle(this.#db.database(ATOMIC).delete(key));
      }
      await this.pass(REST_MS);
      world.heal();
      await this.pass(2 * REST_MS);
    }
  }

  async #checkSuccessor(): Promise<void> {
    const { cluster, random, proposer: victim } = this;
    cluster.crash(victim, { powerLoss: random.chance(0.5) });
    await this.#checkRange();
    cluster.start([victim]);
    cluster.awaitReady();
    await this.#add(1);
  }

  async #add(count: number): Promise<void> {
    const keys = Array.from({ length: count }, () => `order:${this.#names++}`);
    await this.settle(this.#db.database(ATOMIC).setMany(keys.map((key) => [key, 'v'])));
    for (const key of keys) this.#keys.add(key);
  }

  async #checkRange(): Promise<void> {
    const missing = new Set(this.#keys);
    const read = async (): Promise<void> => {
      for await (const { key } of this.#db.database(ATOMIC).range({ prefix: 'order:' }))
        if (!missing.delete(key)) this.fail(`a range has ${key}, which is deleted`);
    };
    await this.settle(read());
    if (missing.size > 0) this.fail(`a range lacks ${missing.size} keys, such as ${[...missing][0]}`);
  }
}
