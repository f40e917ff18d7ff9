import { type Client, createClient, type Transport } from '@memdb/client';
import { createNodePorts } from '@memdb/client/parts/platform/node-ports.js';
import { Redis, type RedisOptions } from 'ioredis';
import type { Distance } from '../distance.js';
import type { MemdbPeer } from '../peers/memdb.js';
import { PRIMARY_NAME, type SentinelGroup } from '../peers/sentinel.js';
import { keyText } from './key-space.js';
import { redisPassword } from './redis-opening.js';

/** A client in one zone: what it can call, by the title of a row. */
export interface ZoneClient {
  readonly calls: Readonly<Record<string, () => Promise<unknown>>>;
  close(): unknown;
}

const KEYS = 5000;
const VALUE = 'v'.repeat(100);
/** So many that a connection is idle when its turn comes, as in the pool of redis-py. */
export const POOL_SIZE = 32;

const NO_POLICY = { execute: (call: (context: object) => unknown) => call({}) } as never;

const anyKey = (): string => keyText(Math.floor(Math.random() * KEYS));

/** MemDB's own client. It reaches the node of its zone directly. */
export async function openOwnClient(
  nodes: MemdbPeer,
  distance: Distance | undefined,
  zone: number,
): Promise<ZoneClient & { readonly stats: () => Client['stats'] }> {
  const ports = createNodePorts(undefined);
  const near = nodes.ports[zone];
  const transport: Transport = {
    connect: (address, handler) =>
      ports.transport.connect(address.port === distance?.farOf(near) ? { ...address, port: near } : address, handler),
  };
  const { keyId: id, secret } = nodes.credentials;
  const seeds = nodes.ports.map((port) => `127.0.0.1:${distance?.farOf(port) ?? port}`);
  const db = createClient({
    seeds,
    key: { id, secret },
    ...(distance && { zone: `z${zone}` }),
    ports: { ...ports, transport },
  });
  await db.ready();
  // Each zone has keys of its own for `cas`, and takes them in turn, so it knows their values.
  const values: (string | undefined)[] = [];
  let swaps = 0;
  const swap = async (): Promise<void> => {
    const [at, value] = [swaps % 200, `${++swaps}`.padEnd(VALUE.length)];
    const key = `cas:${zone}:${at}`;
    if (await db.cas(key, values[at], value)) values[at] = value;
    else values[at] = await db.get(key, { consistency: 'serial' });
  };
  return {
    calls: {
      quorumGet: () => db.quorumGet(`own:${anyKey()}`),
      set: () => db.set(`own:${anyKey()}`, VALUE),
      cas: swap,
      'counter add': () => db.counter(anyKey()).add(1n),
    },
    stats: () => db.stats,
    close: () => db.close(),
  };
}

export function openRedisOfMemdb(nodes: MemdbPeer, zone: number, db: number, size: number): Promise<ZoneClient> {
  const options = { port: nodes.redisPorts[zone], password: redisPassword(nodes.credentials), db };
  return openPool(options, size, `database ${db}`, (redis) => redis.set(anyKey(), VALUE));
}

/** Each write waits for the disks of the primary and of one replica. */
export function openValkey(group: SentinelGroup, distance: Distance, zone: number): Promise<ZoneClient> {
  const near = group.serverPorts[zone];
  const options = {
    name: PRIMARY_NAME,
    sentinels: [{ host: '127.0.0.1', port: group.sentinelPorts[zone] }],
    natMap: { [`127.0.0.1:${distance.farOf(near)}`]: { host: '127.0.0.1', port: near } },
  };
  return openPool(options, POOL_SIZE, 'Valkey', (redis) =>
    Promise.all([redis.set(anyKey(), VALUE), redis.call('WAITAOF', 1, 1, 0)]),
  );
}

async function openPool(
  options: Pick<RedisOptions, 'port' | 'password' | 'db' | 'name' | 'sentinels' | 'natMap'>,
  size: number,
  name: string,
  write: (redis: Redis) => Promise<unknown>,
): Promise<ZoneClient> {
  const retries = { maxRetriesPerRequest: null, retryStrategy: () => 100 };
  const pool = Array.from({ length: size }, () => new Redis({ ...options, ...retries }).on('error', () => {}));
  await Promise.all(pool.map((redis) => redis.ping()));
  let turn = 0;
  const next = (): Redis => pool[turn++ % size];
  return {
    calls: { [`${name} GET`]: () => next().get(anyKey()), [`${name} SET`]: () => write(next()) },
    close: () => pool.map((redis) => redis.disconnect()),
  };
}

/** It asks the member of its zone. Reads are linearizable, which is etcd's default. */
export async function openEtcd(port: number): Promise<ZoneClient> {
  const { Etcd3 } = await import('etcd3');
  // The package's own policies would refuse calls for five seconds after errors.
  const etcd = new Etcd3({
    hosts: `127.0.0.1:${port}`,
    faultHandling: { host: () => NO_POLICY, global: NO_POLICY },
    defaultCallOptions: () => ({ deadline: Date.now() + 500 }),
  });
  return {
    calls: { 'etcd get': () => etcd.get(anyKey()).exec(), 'etcd put': () => etcd.put(anyKey()).value(VALUE).exec() },
    close: () => etcd.close(),
  };
}
