import assert from 'node:assert/strict';
import { transferOf } from './coordination-libraries.js';
import { valueText } from './key-space.js';
import type { Pair, PairedLoad } from './paired-calls.js';

/** Calls in the spaces of tenants. Valkey has the same keys, each behind the name of its tenant. */

type Entries = readonly (readonly [name: string, value: string])[];

const VALUE = valueText(0);
const [ORDERS, LARGE, KEYS_PER_WRITE] = [195, 100_000, 500];
/** A multiple of the callers, so that each has tenants of its own. */
const TENANTS = 1024;

/** The names and values have 102 bytes together. */
export const SMALL_TENANT: Entries = Object.entries({
  name: 'Acme Tea and Coffee Trading Ltd.',
  plan: 'enterprise',
  owner: 'ada.king@example.com',
  checking: '100000',
  savings: '100000',
});
const numbered = (prefix: string, count: number, value: string): Entries =>
  Array.from({ length: count }, (_, at) => [`${prefix}:${at}`, value]);
/** It has 200 keys. */
export const TENANT: Entries = [...SMALL_TENANT, ...numbered('order', ORDERS, VALUE)];

const below = (count: number): number => Math.floor(Math.random() * count);

function tenantsWith(entries: () => Entries, keys: number = TENANTS): Pick<PairedLoad, 'store' | 'keys'> {
  const inParts = async (write: (part: Entries) => Promise<unknown>): Promise<void> => {
    const all = entries();
    for (let first = 0; first < all.length; first += KEYS_PER_WRITE)
      await write(all.slice(first, first + KEYS_PER_WRITE));
  };
  const store: Pair = {
    memdb: (db, key) => inParts((part) => db.space(key).setMany(part)),
    valkey: ({ write }, key) =>
      inParts((part) => write('mset', ...part.flatMap(([name, value]) => [`${key}:${name}`, value]))),
  };
  return { store, keys };
}

function reading(nameOf: () => string, value: string): Pair {
  return {
    memdb: async (db, key) => assert.equal(await db.space(key).get(nameOf()), value),
    valkey: async ({ redis }, key) => assert.equal(await redis.get(`${key}:${nameOf()}`), value),
  };
}

function writing(nameOf: () => string, value: string): Pair {
  return {
    memdb: (db, key) => db.space(key).set(nameOf(), value),
    valkey: ({ write }, key) => write('set', `${key}:${nameOf()}`, value),
  };
}

const TRANSFER: Pair = {
  memdb: (db, key) => db.space(key).transaction(transferOf('checking', 'savings')),
  valkey: ({ transfer }, key) => transfer(`${key}:checking`, `${key}:savings`),
};

/** Between two random accounts that no other transfer is using, so that none meets a conflict. */
function transferAmong(accounts: number): Pair {
  const busy = new Set<string>();
  const take = (key: string): string => {
    const name = `account:${below(accounts)}`;
    if (busy.has(key + name)) return take(key);
    busy.add(key + name);
    return name;
  };
  const between = async (key: string, transfer: (from: string, to: string) => Promise<unknown>): Promise<void> => {
    const names = [take(key), take(key)] as const;
    await transfer(...names);
    for (const name of names) busy.delete(key + name);
  };
  return {
    memdb: (db, key) => between(key, (from, to) => db.space(key).transaction(transferOf(from, to))),
    valkey: ({ transfer }, key) => between(key, (from, to) => transfer(`${key}:${from}`, `${key}:${to}`)),
  };
}

const [small, usual] = [tenantsWith(() => SMALL_TENANT), tenantsWith(() => TENANT)];
const anyOrder = (): string => `order:${below(ORDERS)}`;

export const TENANT_LOADS: Readonly<Record<string, PairedLoad>> = {
  'small-tenant-get': { ...small, ...reading(() => 'plan', 'enterprise') },
  'small-tenant-transfer': { ...small, ...TRANSFER },
  'tenant-get': { ...usual, ...reading(anyOrder, VALUE) },
  'tenant-set': { ...usual, ...writing(() => 'owner', 'eve.king@example.com') },
  'tenant-set-any': { ...usual, ...writing(anyOrder, VALUE) },
  'tenant-transfer': { ...usual, ...TRANSFER },
  'tenant-transfer-any': { ...tenantsWith(() => numbered('account', 200, '100000')), ...transferAmong(200) },
  'large-tenant-transfer': { ...tenantsWith(() => numbered('account', LARGE, '100000'), 1), ...transferAmong(LARGE) },
};
