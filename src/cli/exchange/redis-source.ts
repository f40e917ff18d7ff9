import { Redis } from 'ioredis';
import { prefixOfDatabase } from '../../redis/commands/database-prefix.js';
import { CliError, ExitCode, messageOf } from '../context/cli-error.js';
import { visibleText } from '../context/report.js';
import type { Imported } from './entry.js';

export interface RedisSourceOptions {
  /** redis://user:password@host:port/database, rediss:// for TLS, or a host alone. */
  readonly url: string;
  /** Used when the URL has no password. */
  readonly password: string | undefined;
  readonly nowMs: () => number;
  /** Called for each key that is not a string. MemDB has no lists, hashes and the like. */
  readonly onOtherType: (type: string) => void;
  readonly onNote: (text: string) => void;
}

/** How one server is reached. */
interface RedisAddress {
  readonly host: string;
  readonly port: number;
  readonly db: number;
  readonly username?: string;
  readonly password?: string;
  /** Present if TLS is used. */
  readonly tls?: object;
}

/** The COUNT of each SCAN. */
const SCAN_KEYS = 1000;
/** Bytes of values fetched at once, unless a single value is larger. */
const VALUES_BYTES: number = 4 * 1024 * 1024;
/** No cluster takes a value beyond this. */
const VALUE_BYTES_MAX: number = 64 * 1024 * 1024;
/** The number of slots in a Redis Cluster, and the first field of a CLUSTER NODES line that lists slots. */
const SLOTS = 16_384;
const SLOTS_FIELD = 8;

/** Reads the strings of a running Redis or Valkey with their expiry. Its database N becomes database N of MemDB. */
export async function* readRedis(options: RedisSourceOptions): AsyncGenerator<Imported, void, undefined> {
  const { password } = options;
  const first = { ...(password === undefined ? {} : { password }), ...parseRedisUrl(options.url) };
  const prefix = prefixOf(first.db);
  for await (const line of readServers(first, options)) {
    if ('entry' in line && line.entry.kind === 'key') {
      yield { place: line.place, entry: { ...line.entry, key: Buffer.concat([prefix, line.entry.key]) } };
    } else yield line;
  }
}

function prefixOf(db: number): Uint8Array {
  try {
    return prefixOfDatabase(BigInt(db));
  } catch (error) {
    const message = `MemDB has the databases 0 to 15, so the keys of database ${db} have no place: move them to one of these in Redis first`;
    throw new CliError('usage', ExitCode.usage, message, error);
  }
}

/**
 * Reads one server, or all masters of a Redis Cluster. Fails if slots have no master or move meanwhile, because keys
 * would silently be missed.
 */
async function* readServers(
  first: RedisAddress,
  options: RedisSourceOptions,
): AsyncGenerator<Imported, void, undefined> {
  const redis = await connectRedis(first);
  try {
    const info = await redis.info();
    if (/^cluster_enabled:1/m.test(info)) {
      const masters = await mastersOf(redis, first);
      const slots = await slotsOf(masters);
      for (const address of masters) {
        const master = await connectRedis(address);
        try {
          yield* readNode(master, options);
        } finally {
          master.disconnect();
        }
      }
      if ((await slotsOf(masters)) !== slots) throw moving();
      return;
    }
    const others = [...info.matchAll(/^db(\d+):keys=(\d+)/gm)].filter(([, db]) => Number(db) !== first.db);
    for (const [, db, keys] of others) {
      options.onNote(`database ${db} holds ${keys} keys, which are not read: import them with /${db} after the port`);
    }
    yield* readNode(redis, options);
  } catch (error) {
    throw describe(error, first);
  } finally {
    redis.disconnect();
  }
}

async function* readNode(redis: Redis, options: RedisSourceOptions): AsyncGenerator<Imported, void, undefined> {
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
): AsyncGenerator<Imported, void, undefined> {
  const lengths = await pipelined(redis, keys, 'strlen');
  let group: Buffer[] = [];
  let groupBytes = 0;
  const others = keys.filter((_, index) => lengths[index] instanceof Error);
  for (const type of await pipelined(redis, others, 'type')) options.onOtherType(String(type));
  for (const [index, key] of keys.entries()) {
    const length = lengths[index];
    if (length instanceof Error) continue;
    if (Number(length) > VALUE_BYTES_MAX) {
      yield { place: placeOf(key), reason: `its value of ${length} bytes is longer than any cluster takes (64 MiB)` };
    } else {
      if (groupBytes + Number(length) > VALUES_BYTES) {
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
  { nowMs, onOtherType }: RedisSourceOptions,
): AsyncGenerator<Imported, void, undefined> {
  const [values, times] = await Promise.all([pipelined(redis, keys, 'getBuffer'), pipelined(redis, keys, 'pttl')]);
  for (const [index, key] of keys.entries()) {
    const value = values[index];
    const leftMs = Number(times[index]);
    // The key may have changed its type or been deleted meanwhile.
    if (value instanceof Error) onOtherType(await redis.type(key));
    else if (value !== null && leftMs !== -2) {
      const expiresAtMs = leftMs < 0 ? undefined : nowMs() + leftMs;
      yield { place: placeOf(key), entry: { kind: 'key', key, value: value as Buffer, expiresAtMs } };
    }
  }
}

/** One command for each key, sent together. A key of another type gives its error; any other error is thrown. */
async function pipelined(
  redis: Redis,
  keys: readonly Buffer[],
  command: 'strlen' | 'getBuffer' | 'pttl' | 'type',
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

function placeOf(key: Buffer): string {
  return `key ${JSON.stringify(key.toString())}`;
}

/** An entry of CLUSTER SLOTS. */
type SlotRange = [from: number, to: number, master: [host: string | null, port: number], ...replicas: unknown[]];

async function mastersOf(redis: Redis, asked: RedisAddress): Promise<readonly RedisAddress[]> {
  const ranges = (await redis.cluster('SLOTS')) as unknown as SlotRange[];
  const masters = new Map<string, RedisAddress>();
  for (const [, , [name, port]] of ranges) {
    // A node that does not know its own address leaves it out: it is the one that was asked.
    const host = name === null || name === '' ? asked.host : name;
    masters.set(`${host}:${port}`, { ...asked, host, port });
  }
  return [...masters.values()];
}

/**
 * Asks each master for its own slots, since other nodes may be out of date. Throws if a slot has no master or is
 * moving, because keys could move from an unread master to one that was already read.
 */
async function slotsOf(masters: readonly RedisAddress[]): Promise<string> {
  const owned: string[][] = [];
  for (const address of masters) {
    const master = await connectRedis(address);
    const nodes = (await master.cluster('NODES').finally(() => master.disconnect())) as string;
    const own = nodes
      .split('\n')
      .map((line) => line.split(' '))
      .find(([, , flags]) => flags?.includes('myself'));
    owned.push(own?.slice(SLOTS_FIELD) ?? []);
  }
  const ranges = owned.flat();
  // Both masters of a slot that moves show it so: [slot->-node] and [slot-<-node].
  if (ranges.some((range) => range.startsWith('['))) throw moving();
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

function moving(): CliError {
  const message = 'this Redis Cluster moves slots, so that keys could be missed: import again when it is done';
  return new CliError('source-incomplete', ExitCode.failed, message);
}

function parseRedisUrl(text: string): RedisAddress {
  const url = URL.parse(text);
  const parsed = url !== null && /^(rediss?|valkeys?):$/.test(url.protocol) ? url : URL.parse(`redis://${text}`);
  if (parsed === null || parsed.hostname === '' || !/^\/?\d*$/.test(parsed.pathname) || parsed.hash !== '') {
    // The message omits the URL, which may hold a password.
    const message =
      '--from takes the address of a running Redis or Valkey, such as redis://localhost:6379/0. A password with characters like / or # is best put into the variable REDISCLI_AUTH';
    throw new CliError('usage', ExitCode.usage, message);
  }
  const { hostname, port, pathname, username, password, protocol } = parsed;
  return {
    host: hostname.replace(/^\[(.*)\]$/, '$1'),
    port: Number(port || 6379),
    db: Number(pathname.slice(1)),
    ...(username === '' ? {} : { username: decoded(username) }),
    ...(password === '' ? {} : { password: decoded(password) }),
    ...(/^(rediss|valkeys):$/.test(protocol) ? { tls: {} } : {}),
  };
}

/** Decodes percent escapes. A `%` that begins no escape is kept. */
function decoded(text: string): string {
  return decodeURIComponent(text.replaceAll(/%(?![0-9a-f]{2})/gi, '%25'));
}

async function connectRedis(options: RedisAddress): Promise<Redis> {
  const { db, ...address } = options;
  // No reconnects: an interrupted run is repeated as a whole, and reconnecting would only hide the failure.
  const redis = new Redis({ ...address, lazyConnect: true, retryStrategy: () => null, maxRetriesPerRequest: 0 });
  let cause: unknown;
  redis.on('error', (error: unknown) => {
    cause = error;
  });
  try {
    await redis.connect();
    // With its `db` option, ioredis would silently use database 0 if the database does not exist.
    if (db !== 0) await redis.select(db);
    return redis;
  } catch (error) {
    redis.disconnect();
    throw describe(cause ?? error, options);
  }
}

/** Wraps an error of the source with advice. */
function describe(error: unknown, { host, port }: RedisAddress): Error {
  if (error instanceof CliError) return error;
  const text = messageOf(error);
  let advice = '';
  if (/^NOAUTH|^WRONGPASS|invalid password/i.test(text)) {
    advice = '. Put the password into the variable REDISCLI_AUTH, or into the URL as redis://user:password@host';
  } else if (/^(MOVED|ASK|CLUSTERDOWN)/.test(text)) {
    advice = '. The Redis Cluster is moving slots: import again when it is done';
  }
  const message = visibleText(`the Redis at ${host}:${port} failed: ${text}${advice}`);
  return new CliError('source-failed', ExitCode.failed, message, error);
}
