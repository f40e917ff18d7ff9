import type { WorkloadContext } from '../../run/workload.js';
import { Incidents } from '../collections/incidents.js';

const POLICIES: ReadonlyMap<number, string> = new Map([
  [23, 'volatile-lru'],
  [24, 'allkeys-lru'],
  [25, 'noeviction'],
]);
const VALUE_BYTES = 12_000;
const VALUE = `v~${VALUE_BYTES}`;
const VOLATILE = ['EX', '100000'];

/**
 * Caches in atomic databases that overflow. A key that its policy protects is never lost. At rest a cache is within its
 * budget and nearly fills it, and a key that is read all the time outlives newer ones.
 */
export class EvictedKeys extends Incidents {
  readonly #protected: { readonly database: number; readonly key: string }[] = [];
  #count = 0;
  #evicted = 0;

  constructor(context: WorkloadContext) {
    super(context, 'evicted', 0.5);
  }

  get activity(): Record<string, number> {
    return { atomic_keys_evicted: this.#evicted };
  }

  /** Asks for the settings that a member lacks, and returns whether it has all. */
  #setPolicies(): boolean {
    const { cluster, world } = this.context;
    const name = this.random.pick(cluster.members);
    if (!world.isRunning(name)) return false;
    const { topology, reconfigurer } = cluster.node(name);
    const wanted = [...POLICIES].map(([database, value]) => ({ name: `database.${database}.eviction`, value }));
    const missing = wanted.filter((one) => !topology?.settings.some((setting) => setting.name === one.name));
    for (const setting of missing) reconfigurer?.submit({ kind: 'set', ...setting }, false);
    return missing.length === 0;
  }

  protected async stage(): Promise<void> {
    if (!this.#setPolicies()) return;
    const [database, policy] = this.random.pick([...POLICIES]);
    const connection = await this.connect(this.random, this.useDatabase(database));
    const key = `kept-${this.#count++}`;
    const answer = await this.ask(connection, ['SET', key, 'v', ...(policy === 'noeviction' ? VOLATILE : [])]);
    if (typeof answer === 'object' && policy !== 'allkeys-lru') this.#protected.push({ database, key });
    for (let left = policy === 'noeviction' ? 0 : 6; left > 0; left--)
      if (typeof (await this.ask(connection, ['SET', `c-${this.#count++}`, VALUE, ...VOLATILE])) === 'string') break;
    connection.close();
  }

  async judge(): Promise<void> {
    while (!this.#setPolicies()) await this.pause(200);
    const release = this.#holdProposers();
    await this.pause(1000);
    await Promise.all([23, 24].map((database) => this.#judgeCache(this.useDatabase(database))));
    release();
    const check = async ({ database, key }: { database: number; key: string }): Promise<void> => {
      if ((await this.readAtEnd(['MGET', key], database))[0] !== 'v')
        this.context.broken.add(`it was evicted under ${POLICIES.get(database)}`, key);
    };
    await Promise.all(this.#protected.map(check));
  }

  /** Only a proposer knows when its keys were used, so none hands a database over until the returned function is called. */
  #holdProposers(): () => void {
    const { cluster } = this.context;
    const all = cluster.members.flatMap((name) => cluster.node(name).replication?.serial.spreader.handOvers ?? []);
    for (const handOvers of all) handOvers.begin = () => {};
    return () => {
      for (const handOvers of all) Reflect.deleteProperty(handOvers, 'begin');
    };
  }

  async #judgeCache(database: number): Promise<void> {
    const connection = await this.connect(this.random, database);
    const fail = (what: string): void => this.context.broken.add(`database ${database} ${what}`, 'hot');
    const isSet = typeof (await this.ask(connection, ['SET', 'hot', 'v', ...VOLATILE])) === 'object';
    for (let round = 0; round < 20; round++) {
      const fills = Array.from({ length: 8 }, () => ['SET', `c-${this.#count++}`, VALUE, ...VOLATILE]);
      await Promise.all(fills.flatMap((words) => [words, ['GET', 'hot']]).map((words) => this.ask(connection, words)));
      await this.pause(50);
    }
    await this.pause(1500);
    const info = JSON.stringify(await this.ask(connection, ['INFO', 'all']));
    const [used, budget, evicted] = ['database_used_memory', 'database_maxmemory', 'evicted_keys'].map((field) =>
      Number(new RegExp(`${field}:(\\d+)`).exec(info)?.[1]),
    );
    connection.close();
    this.#evicted += evicted;
    if (!(used <= budget + VALUE_BYTES && used > budget / 2)) fail(`has ${used} bytes, and a budget of ${budget}`);
    if (isSet && (await this.readAtEnd(['MGET', 'hot'], database))[0] !== 'v')
      fail('has evicted the key that is read most');
  }
}
