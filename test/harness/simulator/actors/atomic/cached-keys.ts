import { partsOf, type Words } from '../../../../redis/support/raw-redis.js';
import type { WorkloadContext } from '../../run/workload.js';
import { Incidents } from '../collections/incidents.js';
import { decoded } from '../collections/words.js';
import type { RedisConnection } from '../redis-connection.js';

const ATOMIC_DATABASE = 22;
const SETTLING_MS = 3000;

interface Cache {
  readonly database: number;
  readonly key: string;
  /** The one that reads, and that of its REDIRECT. */
  readonly connections: readonly RedisConnection[];
  /** The reply that it keeps. */
  kept: string | undefined;
  invalidations: number;
}

/** Programs with a cache of their own. What one still keeps at the end is the key's value, unless it has lost a connection. */
export class CachedKeys extends Incidents {
  readonly #caches: Cache[] = [];
  #count = 0;
  #judged = 0;

  constructor(context: WorkloadContext) {
    super(context, 'cached', 0.5);
  }

  get activity(): Record<string, number> {
    const invalidations = this.#caches.reduce((sum, cache) => sum + cache.invalidations, 0);
    return { invalidations_heard: invalidations, cached_values_judged: this.#judged };
  }

  protected async stage(): Promise<void> {
    const { random } = this;
    const database = random.chance(0.6) ? this.useDatabase(ATOMIC_DATABASE) : 0;
    const key = database === 0 ? this.newKey() : `cached-${this.#count++}`;
    const writer = await this.connect(random, database);
    const write = (value: number): Promise<unknown> =>
      this.ask(
        writer,
        random.pick([
          ['SET', key, `${value}`],
          ['SET', key, `${value}`, 'PX', '300'],
          ['INCR', key],
          ['DEL', key],
        ]),
      );
    await write(0);
    const cache = await this.#open(database, key);
    for (let left = 1 + random.below(3); cache !== undefined && left > 0; left--) {
      const written = random.chance(0.8) && this.pause(random.between(0, 5)).then(() => write(10 * left));
      await this.pause(random.between(0, 5));
      await Promise.all([written, this.#read(cache)]);
      await this.pause(random.pick([0, 30]));
    }
    writer.close();
  }

  async #open(database: number, key: string): Promise<Cache | undefined> {
    const { random } = this;
    const reader = await this.connect(random, database);
    const target = random.chance(0.3) ? await this.connect() : reader;
    const cache: Cache = { database, key, connections: [reader, target], kept: undefined, invalidations: 0 };
    reader.onPush = () => {};
    target.onPush = (push) => {
      const keys = partsOf(push)[1];
      if (keys[0] === '*' && !partsOf(keys).map(decoded).includes(key)) return;
      cache.kept = undefined;
      cache.invalidations++;
    };
    await this.ask(target, ['HELLO', '3']);
    const id = await this.ask(target, ['CLIENT', 'ID']);
    const redirect = target === reader || typeof id === 'string' ? [] : ['REDIRECT', `${id.value}`];
    const mode = random.pick([[], ['NOLOOP'], ['BCAST', 'PREFIX', key]]);
    const answer = await this.ask(reader, ['CLIENT', 'TRACKING', 'ON', ...mode, ...redirect]);
    if (typeof answer === 'object' && answer.value === 'OK') return this.#caches[this.#caches.push(cache) - 1];
    for (const connection of cache.connections) connection.close();
    return undefined;
  }

  #read(cache: Cache): Promise<void> {
    const {
      key,
      database,
      invalidations,
      connections: [reader, target],
    } = cache;
    if (!reader.isReady || cache.kept !== undefined) return Promise.resolve();
    const script = ['EVAL_RO', "return redis.call('get', KEYS[1] or ARGV[1])", database === 0 ? '1' : '0', key];
    const words: Words = this.random.chance(0.4) ? script : ['GET', key];
    return new Promise((resolve) =>
      reader.send([words], (_, reply = '-') => {
        // Two connections have no order, so a client keeps no reply that an invalidation may have overtaken.
        if (reply[0] !== '-' && (target === reader || cache.invalidations === invalidations)) cache.kept = reply;
        this.context.journal.note(key, () => `${words[0]} at ${reader.host} keeps ${JSON.stringify(cache.kept)}`);
        resolve();
      }),
    );
  }

  async judge(): Promise<void> {
    // The faults have made most caches drop everything.
    await Promise.all(Array.from({ length: 10 }, () => this.stage()));
    await this.pause(SETTLING_MS);
    const values = await Promise.all(this.#caches.map(({ key, database }) => this.readAtEnd(['MGET', key], database)));
    await this.pause(SETTLING_MS);
    for (const [at, { key, kept, connections }] of this.#caches.entries()) {
      if (kept === undefined || connections.some(({ isClosed }) => isClosed)) continue;
      this.#judged++;
      const cached = kept[0] === '_' ? null : decoded(kept);
      if (cached !== values[at][0])
        this.context.broken.add(`a client of ${connections[0].host} keeps ${cached} for ${values[at]}`, key);
    }
    for (const connection of this.#caches.flatMap(({ connections }) => connections)) connection.close();
  }
}
