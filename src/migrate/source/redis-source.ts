import { byteText } from '@memdb/protocol';
import { DATABASES } from '../../model/database-prefix.js';
import { describeLibrary, type EntryOrRejection } from '../entry.js';
import { addressIn, type KeyAddress, placeOf } from '../key-address.js';
import { listLibraries } from '../libraries.js';
import { countWithNoun } from '../omissions.js';
import { errorOf, listOf, textOf } from '../replies.js';
import type { Selection } from '../selection.js';
import type { RedisAddress } from './redis-address.js';
import { RedisConnection, type RedisPorts } from './redis-connection.js';
import { RedisKeyReader } from './redis-keys.js';
import {
  type Info,
  infoOf,
  keyCountsOf,
  ownsKeys,
  refuseSentinel,
  requireInSync,
  reshardingError,
  type Shard,
  shardsOf,
  waitUntilLoaded,
} from './redis-servers.js';

export interface RedisSourceOptions extends RedisPorts {
  readonly address: RedisAddress;
  readonly selection: Selection;
  readonly onNote: (text: string) => void;
}

/** The COUNT argument of each SCAN command: roughly how many keys it returns. */
const SCAN_KEYS = 1000;

/** A running Redis or Valkey, or all masters of a Redis Cluster. */
export class RedisSource {
  readonly #options: RedisSourceOptions;
  readonly shards: readonly Shard[];
  /** What each shard said to `INFO` at the start. */
  readonly infos: readonly Info[];

  private constructor(options: RedisSourceOptions, shards: readonly Shard[], infos: readonly Info[]) {
    this.#options = options;
    this.shards = shards;
    this.infos = infos;
  }

  /** Finds its servers, and names the databases with keys that the selection leaves out. */
  static async open(options: RedisSourceOptions): Promise<RedisSource> {
    const { address, selection, onNote } = options;
    const inspect = async (redis: RedisConnection): Promise<Info> => {
      await waitUntilLoaded(redis, options, onNote);
      const info = await infoOf(redis);
      refuseSentinel(info, redis.address);
      requireInSync(info, redis.address);
      return info;
    };
    const shards = await using(address, options, async (redis) => shardsOf(redis, await inspect(redis), options));
    const infos = await Promise.all(shards.map((shard) => using(shard.address, options, inspect)));
    const source = new RedisSource(options, shards, infos);
    for (const [database, keys] of source.keyCounts) {
      if (selection.targetOf(database) !== undefined) continue;
      const advice = `read them with /${database} after the port, or with --all-databases`;
      onNote(
        `database ${database} holds ${countWithNoun(keys, 'key')}, which ${keys === 1 ? 'is' : 'are'} not read: ${advice}`,
      );
    }
    if (selection.source !== undefined && !source.hasInfo)
      onNote(`only database ${selection.source} is read; without INFO, it is unknown whether others hold keys`);
    return source;
  }

  get hasInfo(): boolean {
    return this.infos.every((info) => info.has('redis_version'));
  }

  /** The number of keys in each database that had some at the start. */
  get keyCounts(): ReadonlyMap<number, number> {
    const counts = new Map<number, number>();
    for (const [database, keys] of this.infos.flatMap(keyCountsOf))
      counts.set(database, keys + (counts.get(database) ?? 0));
    return counts;
  }

  /** Runs `work` on a connection of its own. */
  with<Result>(shard: Shard, work: (redis: RedisConnection) => Promise<Result>): Promise<Result> {
    return using(shard.address, this.#options, work);
  }

  /** Reads the libraries, and all selected keys. Throws if the source may have changed so that keys were missed. */
  async *entries(): AsyncGenerator<EntryOrRejection, void, undefined> {
    yield* await this.libraries();
    for (const shard of this.shards) {
      const redis = await RedisConnection.open(shard.address, this.#options);
      try {
        for await (const database of selectEach(redis, this.#options.selection)) {
          const reader = this.readerOf(redis, database);
          for await (const keys of scanKeys(redis, this.#options.selection)) yield* reader.read(keys);
        }
        requireInSync(await infoOf(redis), shard.address);
      } finally {
        redis.close();
      }
    }
    const slotsOf = (shards: readonly Shard[]): string => shards.map(({ slots }) => slots).join();
    const now = await this.with(this.shards[0], (redis) => shardsOf(redis, this.infos[0], this.#options));
    if (slotsOf(now) !== slotsOf(this.shards)) throw reshardingError();
  }

  /** Reads the keys that belong at these addresses of MemDB. */
  async *read(addresses: readonly KeyAddress[]): AsyncGenerator<EntryOrRejection, void, undefined> {
    const places = addresses.map(placeOf);
    for (const shard of this.shards) {
      const owns = ownsKeys(shard);
      const redis = await RedisConnection.open(shard.address, this.#options);
      try {
        for await (const database of selectEach(redis, this.#options.selection)) {
          const target = this.#options.selection.targetOf(database);
          const keys = places.filter((place) => place.database === target && owns(place.name)).map(({ name }) => name);
          const reader = this.readerOf(redis, database);
          for (let at = 0; at < keys.length; at += SCAN_KEYS) yield* reader.read(keys.slice(at, at + SCAN_KEYS));
        }
      } finally {
        redis.close();
      }
    }
  }

  async libraries(): Promise<EntryOrRejection[]> {
    const codes = new Set<string>();
    for (const [at, shard] of this.shards.entries()) {
      const found = await this.with(shard, (redis) => listLibraries(redis.attempt));
      if (typeof found !== 'string') for (const code of found.values()) codes.add(code);
      else if (found.startsWith('NOPERM') && this.infos[at].get('number_of_libraries') !== '0') {
        this.#options.onNote(unlistedLibrariesNote(shard.address));
        break;
      }
    }
    return [...codes].map((code) => ({ place: describeLibrary(code), entry: { kind: 'library', code } }));
  }

  readerOf(redis: RedisConnection, database: number, isSample = false): RedisKeyReader {
    const { selection, nowMs } = this.#options;
    const target = selection.requireTarget(database);
    return new RedisKeyReader(redis, { nowMs, addressOf: (key) => addressIn(target, key), isSample });
  }
}

export function unlistedLibrariesNote({ username = 'default' }: RedisAddress): string {
  return `function libraries are not read, since the user may not list them: allow it with ACL SETUSER ${username} +function|list`;
}

/** Selects each chosen database of a server in turn, and yields its number.  */
export async function* selectEach(
  redis: RedisConnection,
  { source }: Selection,
): AsyncGenerator<number, void, undefined> {
  // A proxy's INFO may leave out databases that have keys, so it only adds to those that are tried.
  const listed = source === undefined ? keyCountsOf(await infoOf(redis, 'keyspace')).map(([database]) => database) : [];
  const all = new Set([...Array.from({ length: DATABASES }, (_, number) => number), ...listed]);
  for (const database of source === undefined ? all : [source]) {
    const reply = await redis.select(database);
    const error = errorOf(reply) ?? '';
    const isPastLast = listed.length > 0 ? error !== '' && database > Math.max(...listed) : error.startsWith('ERR');
    if (source === undefined && isPastLast) break;
    redis.orThrow(reply);
    if (source !== undefined || (await redis.attempt(['dbsize'])) !== 0) yield database;
  }
}

/** The selected keys of the connection's database, a page at a time. A key may come twice. */
export async function* scanKeys(
  redis: RedisConnection,
  { prefix }: Selection,
): AsyncGenerator<readonly Uint8Array[], void, undefined> {
  const match = prefix.length === 0 ? [] : ['match', `${byteText(prefix).replace(/[\\*?[\]]/g, '\\$&')}*`];
  let cursor = '0';
  do {
    const [next, keys] = listOf(await redis.call('scan', cursor, ...match, 'count', SCAN_KEYS));
    cursor = textOf(next);
    yield keys as readonly Uint8Array[];
  } while (cursor !== '0');
}

async function using<Result>(
  address: RedisAddress,
  ports: RedisPorts,
  work: (redis: RedisConnection) => Promise<Result>,
): Promise<Result> {
  const redis = await RedisConnection.open(address, ports);
  return work(redis).finally(() => redis.close());
}
