import { formatAddress } from '../../ports/address.js';
import { CliError, ExitCode } from '../../terminal/cli-error.js';
import { errorOf, fieldsOf, isUnavailable, listOf, textOf } from '../replies.js';
import type { RedisAddress } from './redis-address.js';
import { nameOfServer, otherServer } from './redis-address.js';
import { pause, RedisConnection, type RedisPorts } from './redis-connection.js';

/** Finds the servers that hold the keys of a source, and checks that they have them all. */

/** The poll interval while a server loads its files. */
const LOADING_POLL_MS = 200;
/** The number of hash slots in a Redis Cluster. */
const SLOTS = 16_384;
const CLUSTER_NODES_FIRST_SLOT_FIELD = 8;

/** The fields of `INFO`. */
export type Info = ReadonlyMap<string, string>;

export function parseInfo(text: string): Info {
  return new Map([...text.matchAll(/^([^:\r\n]+):(.*)$/gm)].map(([, name, value]) => [name, value]));
}

/** If the user may not run `INFO`, `HELLO` gives `cluster_enabled` and `role`. Then there is no `redis_version`. */
export async function infoOf(redis: RedisConnection, ...sections: readonly string[]): Promise<Info> {
  const reply = await redis.attempt(['info', ...sections]);
  if (!isUnavailable(errorOf(reply))) return parseInfo(textOf(redis.orThrow(reply)));
  const hello = fieldsOf(await redis.call('hello'));
  return parseInfo(
    `cluster_enabled:${Number(textOf(hello.get('mode')) === 'cluster')}\nrole:${textOf(hello.get('role'))}`,
  );
}

export const isReplica = (info: Info): boolean => /^(slave|replica)/.test(info.get('role') ?? '');

/** The number of keys in each database that has some. */
export function keyCountsOf(info: Info): [database: number, keys: number][] {
  return [...info].flatMap(([name, value]): [number, number][] =>
    /^db\d+$/.test(name) ? [[Number(name.slice(2)), Number(/keys=(\d+)/.exec(value)?.[1])]] : [],
  );
}

/** How often the server has run each command of `INFO commandstats`. A subcommand follows a `|`. */
export function callsOf(info: Info): ReadonlyMap<string, number> {
  const counted = [...info].filter(([field]) => field.startsWith('cmdstat_'));
  return new Map(
    counted.map(([field, value]) => [field.slice('cmdstat_'.length), Number(/calls=(\d+)/.exec(value)?.[1])]),
  );
}

/** Throws if the server is a Sentinel, and names the servers that it watches. */
export function refuseSentinel(info: Info, address: RedisAddress): void {
  if (!info.has('sentinel_masters')) return;
  const primaries = [...info.values()].flatMap((value) => {
    const [, name, primary] = /^name=([^,]*),.*address=([^,]*)/.exec(value) ?? [];
    return name === undefined ? [] : [`${address.tls ? 'rediss' : 'redis'}://${primary} for ${name}`];
  });
  const message = `${nameOfServer(address)} is a Sentinel, which holds no keys. Give the URL of a primary: ${primaries.join(', ') || 'it knows none'}. --follow finds the successor after a fail-over by itself`;
  throw new CliError('source-is-sentinel', ExitCode.failed, message);
}

/** Waits while a server that has just started loads its files. */
export async function waitUntilLoaded(
  redis: RedisConnection,
  ports: RedisPorts,
  onNote: (text: string) => void,
): Promise<void> {
  for (
    let isFirst = true;
    errorOf(await redis.attempt(['scan', 0, 'count', 1]))?.startsWith('LOADING');
    isFirst = false
  ) {
    if (isFirst) onNote('waiting until Redis has loaded its data');
    await pause(ports, LOADING_POLL_MS);
  }
}

/** Throws if the server is a replica without a link to its master, since its data would be stale or missing. */
export function requireInSync(info: Info, address: RedisAddress): void {
  const link = info.get('master_link_status');
  if (!isReplica(info) || link === 'up') return;
  const problem =
    link === undefined
      ? `and without INFO import cannot see whether it is in sync. Import from its master, or allow INFO with ACL SETUSER ${address.username ?? 'default'} +info`
      : 'and not in sync with its master, so keys may be old or missing. Import from the master, or when INFO says master_link_status:up. If the master is lost, REPLICAOF NO ONE makes this server one';
  throw incomplete(`the Redis at ${formatAddress(address)} is a replica, ${problem}`);
}

/** A server that holds keys of the source. */
export interface Shard {
  readonly address: RedisAddress;
  /** Its slots, as `CLUSTER NODES` lists them; undefined outside a Redis Cluster. */
  readonly slots: string | undefined;
}

/**
 * The server itself, or all masters of its Redis Cluster. Each is asked for its own slots, since others may be out of
 * date. Throws if a slot has no master or is moving, because keys could move from an unread master to one that was read.
 */
export async function shardsOf(redis: RedisConnection, info: Info, ports: RedisPorts): Promise<readonly Shard[]> {
  const queried = redis.address;
  if (info.get('cluster_enabled') !== '1') return [{ address: queried, slots: undefined }];
  const shards = new Map<string, Shard>();
  for (const range of listOf(await redis.call('cluster', 'slots'))) {
    const [host, port] = listOf(listOf(range)[2]);
    // A node that does not know its own address leaves it out: it is the node that was queried.
    const address = otherServer(queried, textOf(host) || queried.host, Number(port));
    if (shards.has(formatAddress(address))) continue;
    const master = await RedisConnection.open(address, ports);
    shards.set(formatAddress(address), { address, slots: await ownSlots(master).finally(() => master.close()) });
  }
  const ranges = [...shards.values()].flatMap(({ slots }) => rangesOf(slots ?? ''));
  // Both masters of a slot that moves show it so: [slot->-node] and [slot-<-node].
  if (ranges.some(([from]) => Number.isNaN(from))) throw reshardingError();
  const missing = SLOTS - ranges.reduce((sum, [from, to]) => sum + to - from + 1, 0);
  if (missing === 0) return [...shards.values()];
  throw incomplete(
    `this Redis Cluster has no master for ${missing} of its ${SLOTS} slots: some keys cannot be read now. Import when CLUSTER INFO says cluster_state:ok`,
  );
}

/** Undefined if the node is a replica. */
export async function ownSlots(redis: RedisConnection): Promise<string | undefined> {
  const lines = textOf(await redis.call('cluster', 'nodes')).split('\n');
  const own = lines.map((line) => line.split(' ')).find(([, , flags]) => flags?.includes('myself,master'));
  return own?.slice(CLUSTER_NODES_FIRST_SLOT_FIELD).join(' ');
}

function rangesOf(slots: string): (readonly [from: number, to: number])[] {
  return (slots.match(/\S+/g) ?? []).map((range) => {
    const [from, to = from] = range.split('-').map(Number);
    return [from, to];
  });
}

/** Returns a test of whether a key belongs to a shard. */
export function ownsKeys({ slots }: Shard): (key: Uint8Array) => boolean {
  if (slots === undefined) return () => true;
  const ranges = rangesOf(slots);
  return (key) => {
    const slot = slotOf(key);
    return ranges.some(([from, to]) => from <= slot && slot <= to);
  };
}

/** The CRC-16 of the key, or of what stands between its first braces. */
function slotOf(key: Uint8Array): number {
  const open = key.indexOf(0x7b);
  const close = open === -1 ? -1 : key.indexOf(0x7d, open);
  let sum = 0;
  for (const byte of close > open + 1 ? key.subarray(open + 1, close) : key) {
    sum ^= byte << 8;
    for (let bit = 0; bit < 8; bit++) sum = ((sum << 1) ^ (sum & 0x8000 ? 0x1021 : 0)) & 0xffff;
  }
  return sum % SLOTS;
}

export function reshardingError(): CliError {
  return incomplete('this Redis Cluster moves slots, so that keys could be missed: import again when it is done');
}

function incomplete(message: string): CliError {
  return new CliError('source-incomplete', ExitCode.failed, message);
}
