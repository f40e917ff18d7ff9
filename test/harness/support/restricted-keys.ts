import { type Client, connect } from '@memdb/client';
import { formatGrants } from '../../../src/config/grants.js';
import { formatKey, formatSecret, type KeyRing, parseKeys, type SharedKey } from '../../../src/config/key-ring.js';
import type { Access, Grants } from '../../../src/model/rights.js';
import { formatAddress } from '../../../src/ports/address.js';
import { redisPassword } from '../../../src/redis/endpoint/password.js';
import { RawRedis } from '../../redis/support/raw-redis.js';
import type { Teardown } from '../../system/e2e/teardown.js';
import type { RealNode } from './real-node.js';
import { TEST_KEYS } from './test-keys.js';

export type Kind = 'full' | 'shop' | 'reader' | 'writer' | 'tenant' | 'ranged' | 'keeper' | 'nothing';

/** One client key of each kind, by its id. */
const GRANTS: Readonly<Record<Kind, Grants>> = {
  full: {},
  shop: { read: ['catalog:'], write: ['shop:'], databases: [0, 16] },
  reader: { read: [''] },
  writer: { write: ['shop:'] },
  tenant: { databases: [1, 16] },
  ranged: { atomicFrom: 16, atomicCount: 2 },
  keeper: { flush: false },
  nothing: { read: [] },
};

export const KINDS: readonly Kind[] = Object.keys(GRANTS) as Kind[];
/** What the names of keys, counters and channels begin with in the tests of rights. */
export const AREAS: readonly string[] = ['shop:', 'catalog:', 'other:'];

/** What docs/reference/rights.md promises. Without `database` it is about a channel. The name '' stands for all. */
export function may(kind: Kind, access: Access, name: string, database?: number): boolean {
  const { read, write } = GRANTS[kind];
  if (database !== undefined && !mayUseDatabase(kind, database)) return false;
  if (read === undefined && write === undefined) return true;
  return [...(write ?? []), ...(access === 'read' ? (read ?? []) : [])].some((prefix) => name.startsWith(prefix));
}

/** The first area of each kind of right that the key has: to write, to read, or to nothing. */
export function distinctAreas(kind: Kind): string[] {
  const rightTo = (area: string): string => `${may(kind, 'read', area)} ${may(kind, 'write', area)}`;
  return AREAS.filter((area, at) => AREAS.findIndex((other) => rightTo(other) === rightTo(area)) === at);
}

export function mayUseDatabase(kind: Kind, database: number): boolean {
  const { databases } = GRANTS[kind];
  return kind === 'ranged' ? database === 16 || database === 17 : databases?.includes(database) !== false;
}

/** What the key's Redis clients call a database of the cluster. */
export function numberFor(kind: Kind, database: number): number {
  return database - (GRANTS[kind].atomicFrom ?? 0);
}

export function keyOf(id: Kind | 'viewer'): SharedKey {
  const secret = new Uint8Array(32).fill(20 + (KINDS as readonly string[]).indexOf(id));
  return { id, role: id === 'viewer' ? 'viewer' : 'client', secret };
}

/** A keys file with a key of each kind and role, as a node reads it. `changes` replaces the rights of some. */
export function keysOfAllKinds(changes: Partial<Record<Kind, Grants>> = {}): KeyRing {
  const clients = KINDS.map((kind) => formatKey(keyOf(kind)) + formatGrants(changes[kind] ?? GRANTS[kind]));
  const others = [keyOf('viewer'), ...(['node', 'admin'] as const).map((role) => ({ ...TEST_KEYS[role], role }))];
  return parseKeys('keys.toml', [...clients, ...others.map(formatKey)].join(''));
}

export async function nativeClientOf(t: Teardown, node: RealNode, id: Kind | 'viewer'): Promise<Client> {
  const url = `memdb://${id}:${formatSecret(keyOf(id).secret)}@${formatAddress(node.node.address)}`;
  const client = await connect(url, { connectTimeoutMs: 60_000, timeoutMs: 60_000 });
  t.teardown(() => client.close());
  return client;
}

/** A Redis client that has logged in, and has tried to select this database of the cluster. */
export async function redisClientOf(
  t: Teardown,
  node: RealNode,
  kind: Kind,
  database: number = -numberFor(kind, 0),
): Promise<RawRedis> {
  const client = await RawRedis.connect({ host: '127.0.0.1', port: node.redisPort });
  t.teardown(() => client.close());
  await client.send([
    ['auth', kind, redisPassword(keyOf(kind).secret)],
    ['select', `${numberFor(kind, database)}`],
  ]);
  return client;
}
