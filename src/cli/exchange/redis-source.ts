import { TTL_MS_MAX } from '@memdb/protocol';
import type { Redis } from 'ioredis';
import { DATABASES } from '../../model/database-prefix.js';
import { CliError, ExitCode, messageOf } from '../../terminal/cli-error.js';
import { isPartType } from './collection-part.js';
import type { EntryOrRejection, KeyEntry } from './entry.js';
import { addressIn } from './key-address.js';
import { CollectionError } from './key-commands.js';
import { openCollection, type ReadWithType } from './read-collection.js';
import { isCommandUnavailable, parseRedisUrl, type RedisAddress, withRedis } from './redis-connection.js';

export interface RedisSourceOptions {
  /** redis://user:password@host:port/database, rediss:// for TLS, or a host alone. */
  readonly url: string;
  /** The Redis password to use if the URL contains none. */
  readonly password: string | undefined;
  /** How long a server may be silent while an answer is due. */
  readonly timeoutMs: number;
  readonly nowMs: () => number;
  readonly pause: (milliseconds: number) => Promise<void>;
  /** The database of MemDB that gets the keys. Default: the one with the number of the source's. */
  readonly database?: number | undefined;
  /** Called with the number of a stream's consumer groups, which are left out. */
  readonly onConsumerGroups?: (count: number) => void;
  /** Called for each key of a type that MemDB lacks: that of a module. */
  readonly onOtherType: (type: string) => void;
  readonly onNote: (text: string) => void;
}

/** The COUNT argument of each Redis SCAN command: roughly how many keys it returns. */
const SCAN_KEYS = 1000;
/** Bytes of values fetched at once, unless a single value is larger. */
const FETCH_BATCH_BYTES: number = 4 * 1024 * 1024;
/** How many collections are opened concurrently. */
const COLLECTIONS_IN_FLIGHT = 32;
/** Longest value that is fetched from Redis. No MemDB cluster accepts a longer one. */
const VALUE_BYTES_MAX: number = 64 * 1024 * 1024;
/** The poll interval while a server loads its files. */
const LOADING_POLL_MS = 200;
/** The number of hash slots in a Redis Cluster. */
const SLOTS = 16_384;
const TYPE_CHANGED = 'its type changed while it was read; import again';
const CLUSTER_NODES_FIRST_SLOT_FIELD = 8;

/** Reads the keys of a running Redis or Valkey with their expiry. */
export async function* readRedis(options: RedisSourceOptions): AsyncGenerator<EntryOrRejection, void, undefined> {
  const { password, timeoutMs } = options;
  const first = { ...(password === undefined ? {} : { password }), ...parseRedisUrl(options.url), timeoutMs };
  const { database = first.db } = options;
  if (database >= DATABASES) {
    const message = `MemDB has the databases 0 to ${DATABASES - 1}, so the keys of database ${database} have no place: name one with --database`;
    throw new CliError('usage', ExitCode.usage, message);
  }
  for await (const line of withRedis(first, (redis) => readServers(redis, first, options))) {
    if ('entry' in line && line.entry.kind !== 'counter') {
      yield { place: line.place, entry: { ...line.entry, ...addressIn(database, line.entry.key) } };
    } else yield line;
  }
}

/**
 * Reads one server, or all masters of a Redis Cluster. Fails if slots have no master or move meanwhile, because keys
 * would silently be missed.
 */
async function* readServers(
  redis: Redis,
  first: RedisAddress,
  options: RedisSourceOptions,
): AsyncGenerator<EntryOrRejection, void, undefined> {
  await waitUntilRedisLoaded(redis, options);
  const info = await infoOf(redis);
  if (/^cluster_enabled:1/m.test(info)) {
    const masters = await mastersOf(redis, first);
    const slots = await fetchSlotAssignment(masters);
    for (const address of masters) {
      yield* withRedis(address, async function* (master) {
        await waitUntilRedisLoaded(master, options);
        yield* scanRedisServer(master, options);
      });
    }
    if ((await fetchSlotAssignment(masters)) !== slots) throw reshardingError();
    return;
  }
  requireInSync(info, first);
  const others = [...info.matchAll(/^db(\d+):keys=(\d+)/gm)].filter(([, db]) => Number(db) !== first.db);
  for (const [, db, keys] of others) {
    options.onNote(`database ${db} holds ${keys} keys, which are not read: import them with /${db} after the port`);
  }
  if (!/^# Keyspace/m.test(info)) {
    options.onNote(`only database ${first.db} is read; without INFO, import cannot see whether others hold keys`);
  }
  yield* scanRedisServer(redis, options);
  requireInSync(await infoOf(redis), first);
}

/** Waits while a server that has just started loads its files. */
async function waitUntilRedisLoaded(redis: Redis, { onNote, pause }: RedisSourceOptions): Promise<void> {
  for (let isFirst = true; ; isFirst = false) {
    try {
      await redis.scanBuffer('0', 'COUNT', 1);
      return;
    } catch (error) {
      // A replica without its master says MASTERDOWN, for which `requireInSync` has the advice.
      if (messageOf(error).startsWith('MASTERDOWN')) return;
      if (!messageOf(error).startsWith('LOADING')) throw error;
    }
    if (isFirst) onNote('waiting until Redis has loaded its data');
    await pause(LOADING_POLL_MS);
  }
}

/** Returns the output of Redis's INFO command. If an ACL denies INFO, two of its lines are derived from HELLO. */
async function infoOf(redis: Redis): Promise<string> {
  try {
    return await redis.info();
  } catch (error) {
    if (!isCommandUnavailable(error)) throw error;
    const hello = await redis.hello();
    const field = (name: string): unknown => hello[hello.indexOf(name) + 1];
    return `cluster_enabled:${field('mode') === 'cluster' ? 1 : 0}\nrole:${field('role')}\n`;
  }
}

/** Throws if the Redis server is a replica without a link to its master, since its data would be stale or missing. */
function requireInSync(info: string, { host, port, username = 'default' }: RedisAddress): void {
  const [, link] = /^master_link_status:(\w+)/m.exec(info) ?? [];
  if (!/^role:(slave|replica)/m.test(info) || link === 'up') return;
  const problem =
    link === undefined
      ? `and without INFO import cannot see whether it is in sync. Import from its master, or allow INFO with ACL SETUSER ${username} +info`
      : 'and not in sync with its master, so keys may be old or missing. Import from the master, or when INFO says master_link_status:up. If the master is lost, REPLICAOF NO ONE makes this server one';
  throw new CliError('source-incomplete', ExitCode.failed, `the Redis at ${host}:${port} is a replica, ${problem}`);
}

async function* scanRedisServer(
  redis: Redis,
  options: RedisSourceOptions,
): AsyncGenerator<EntryOrRejection, void, undefined> {
  let cursor = '0';
  do {
    const [next, keys] = await redis.scanBuffer(cursor, 'COUNT', SCAN_KEYS);
    cursor = next.toString();
    yield* readKeys(redis, keys, options);
  } while (cursor !== '0');
}

async function* readKeys(
  redis: Redis,
  keys: readonly Buffer[],
  options: RedisSourceOptions,
): AsyncGenerator<EntryOrRejection, void, undefined> {
  const lengths = await pipelineForKeys(redis, keys, 'strlen');
  let group: Buffer[] = [];
  let groupBytes = 0;
  const others = keys.filter((_, index) => lengths[index] instanceof Error);
  for (let at = 0; at < others.length; at += COLLECTIONS_IN_FLIGHT) {
    yield* readCollections(redis, others.slice(at, at + COLLECTIONS_IN_FLIGHT), options);
  }
  for (const [index, key] of keys.entries()) {
    const length = lengths[index];
    if (length instanceof Error) continue;
    if (Number(length) > VALUE_BYTES_MAX) {
      yield {
        place: describeKey(key),
        reason: `its value of ${length} bytes is longer than any cluster takes (64 MiB)`,
      };
    } else {
      if (groupBytes + Number(length) > FETCH_BATCH_BYTES) {
        yield* readValues(redis, group, options);
        group = [];
        groupBytes = 0;
      }
      group.push(key);
      groupBytes += Number(length);
    }
  }
  yield* readValues(redis, group, options);
}

async function* readValues(
  redis: Redis,
  keys: readonly Buffer[],
  options: RedisSourceOptions,
): AsyncGenerator<EntryOrRejection, void, undefined> {
  const [values, lifetimes] = await Promise.all([
    pipelineForKeys(redis, keys, 'getBuffer'),
    lifetimesOf(redis, keys, options),
  ]);
  for (const [index, key] of keys.entries()) {
    const [value, lifetime] = [values[index], lifetimes[index]];
    // The key may have changed its type or been deleted meanwhile.
    if (value instanceof Error) yield* readCollections(redis, [key], options);
    else if (value !== null && lifetime !== undefined)
      yield { place: describeKey(key), entry: { kind: 'key', key, value: value as Buffer, ...lifetime } };
  }
}

/** Reads keys that were found to be no strings. */
async function* readCollections(
  redis: Redis,
  keys: readonly Buffer[],
  options: RedisSourceOptions,
): AsyncGenerator<EntryOrRejection, void, undefined> {
  const [types, lifetimes] = await Promise.all([
    pipelineForKeys(redis, keys, 'type'),
    lifetimesOf(redis, keys, options),
  ]);
  const opening = keys.map(async (key, index) => {
    const [type, lifetime] = [String(types[index]), lifetimes[index]];
    if (type === 'none' || lifetime === undefined) return undefined;
    if (type === 'string') throw new CollectionError(TYPE_CHANGED);
    if (!isPartType(type)) return void options.onOtherType(type);
    const stream = type === 'stream' ? await inspectStream(redis, key, options) : {};
    return stream && openCollection({ key, type, ...lifetime, ...stream }, readerOfKey(redis, key));
  });
  await Promise.allSettled(opening);
  for (const [index, key] of keys.entries()) {
    const place = describeKey(key);
    try {
      for await (const entry of (await opening[index])?.parts ?? []) yield { place, entry };
    } catch (error) {
      if (!(error instanceof CollectionError)) throw error;
      yield { place, reason: error.message };
    }
  }
}

/** Reads the last id of a stream, and reports its consumer groups. Undefined if the key has gone. */
async function inspectStream(
  redis: Redis,
  key: Buffer,
  { onConsumerGroups }: RedisSourceOptions,
): Promise<{ readonly lastId: string } | undefined> {
  try {
    const info = (await redis.xinfo('STREAM', key)) as unknown[];
    const field = (name: string): unknown => info[info.indexOf(name) + 1];
    onConsumerGroups?.(Number(field('groups')));
    return { lastId: String(field('last-generated-id')) };
  } catch (error) {
    const message = messageOf(error);
    if (message.startsWith('ERR no such key')) return undefined;
    if (message.startsWith('WRONGTYPE')) throw new CollectionError(TYPE_CHANGED);
    if (!message.startsWith('ERR unknown command')) throw error;
    throw new CollectionError(
      'the server lacks XINFO, which tells the last id of a stream; from MemDB, use memdb export',
    );
  }
}

function readerOfKey(redis: Redis, key: Buffer): ReadWithType {
  return async ([name, ...rest]) => {
    try {
      const [reply, type] = await Promise.all([redis.callBuffer(name, key, ...rest.map(String)), redis.type(key)]);
      return { reply, type };
    } catch (error) {
      throw messageOf(error).startsWith('WRONGTYPE') ? new CollectionError(TYPE_CHANGED) : error;
    }
  };
}

/** The expiry of each key; undefined for a key that has gone. */
async function lifetimesOf(
  redis: Redis,
  keys: readonly Buffer[],
  { nowMs }: RedisSourceOptions,
): Promise<(Pick<KeyEntry, 'expiresAtMs' | 'isRelative'> | undefined)[]> {
  const times = (await pipelineForKeys(redis, keys, 'pttl')).map(Number);
  // The clock is read once, because the reader of the entries may pause between them.
  const readAtMs = nowMs();
  const far = keys.filter((_, index) => times[index] > TTL_MS_MAX);
  const expiries = await expiriesOf(redis, far);
  return times.map((leftMs, index) => {
    if (leftMs < 0) return leftMs === -2 ? undefined : { expiresAtMs: undefined };
    const expiresAtMs = expiries.get(keys[index]);
    return expiresAtMs === undefined ? { expiresAtMs: readAtMs + leftMs, isRelative: true } : { expiresAtMs };
  });
}

/**
 * Fetches the absolute expiry times of keys (PEXPIRETIME, Redis 7 and later). They are used for distant expiries. For
 * near ones the TTL is better, since it does not depend on the Redis server's clock.
 */
async function expiriesOf(redis: Redis, keys: readonly Buffer[]): Promise<ReadonlyMap<Buffer, number>> {
  try {
    const expiries = await pipelineForKeys(redis, keys, 'pexpiretime');
    return new Map(keys.map((key, index) => [key, Number(expiries[index])] as const).filter(([, ms]) => ms > 0));
  } catch (error) {
    if (isCommandUnavailable(error)) return new Map();
    throw error;
  }
}

/**
 * Pipelines one Redis command per key and returns the replies. A wrong-type error is returned as that key's reply; any
 * other error is thrown.
 */
async function pipelineForKeys(
  redis: Redis,
  keys: readonly Buffer[],
  command: 'strlen' | 'getBuffer' | 'pttl' | 'pexpiretime' | 'type',
): Promise<unknown[]> {
  if (keys.length === 0) return [];
  const pipeline = redis.pipeline();
  for (const key of keys) pipeline[command](key);
  const replies = (await pipeline.exec()) ?? [];
  return replies.map(([error, reply]) => {
    if (error !== null && !error.message.startsWith('WRONGTYPE')) throw error;
    return error ?? reply;
  });
}

function describeKey(key: Buffer): string {
  return `key ${JSON.stringify(key.toString())}`;
}

/** An entry of CLUSTER SLOTS. */
type SlotRange = [from: number, to: number, master: [host: string | null, port: number], ...replicas: unknown[]];

async function mastersOf(redis: Redis, queried: RedisAddress): Promise<readonly RedisAddress[]> {
  const ranges = (await redis.cluster('SLOTS')) as unknown as SlotRange[];
  const masters = new Map<string, RedisAddress>();
  for (const [, , [name, port]] of ranges) {
    // A node that does not know its own address leaves it out: it is the node that was queried.
    const host = name === null || name === '' ? queried.host : name;
    masters.set(`${host}:${port}`, { ...queried, host, port });
  }
  return [...masters.values()];
}

/**
 * Asks each master for its own slots, since other nodes may be out of date. Throws if a slot has no master or is
 * moving, because keys could move from an unread master to one that was already read.
 */
async function fetchSlotAssignment(masters: readonly RedisAddress[]): Promise<string> {
  const owned: string[][] = [];
  for (const address of masters) {
    for await (const slots of withRedis(address, readOwnSlotRanges)) owned.push(slots);
  }
  const ranges = owned.flat();
  // Both masters of a slot that moves show it so: [slot->-node] and [slot-<-node].
  if (ranges.some((range) => range.startsWith('['))) throw reshardingError();
  const covered = ranges.reduce((sum, range) => {
    const [from, to = from] = range.split('-').map(Number);
    return sum + to - from + 1;
  }, 0);
  if (covered !== SLOTS) {
    const message = `this Redis Cluster has no master for ${SLOTS - covered} of its ${SLOTS} slots: some keys cannot be read now. Import when CLUSTER INFO says cluster_state:ok`;
    throw new CliError('source-incomplete', ExitCode.failed, message);
  }
  return owned.join(';');
}

async function* readOwnSlotRanges(master: Redis): AsyncGenerator<string[], void, undefined> {
  const own = ((await master.cluster('NODES')) as string)
    .split('\n')
    .map((line) => line.split(' '))
    .find(([, , flags]) => flags?.includes('myself'));
  yield own?.slice(CLUSTER_NODES_FIRST_SLOT_FIELD) ?? [];
}

function reshardingError(): CliError {
  const message = 'this Redis Cluster moves slots, so that keys could be missed: import again when it is done';
  return new CliError('source-incomplete', ExitCode.failed, message);
}
