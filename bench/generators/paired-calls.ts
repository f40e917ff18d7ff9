import assert from 'node:assert/strict';
import type { Client } from '@memdb/client';
import type { Redis } from 'ioredis';
import { valueText } from './key-space.js';

/** Valkey's client, and a function that sends a write and waits until a replica has synced it. */
export interface DurableRedis {
  readonly redis: Redis;
  write(command: string, ...words: string[]): Promise<unknown>;
  transfer(from: string, to: string): Promise<unknown>;
}

/** A call of MemDB's client, and what a program does for the same end with ioredis. Each rejects after a wrong answer. */
export interface Pair {
  memdb(db: Client, key: string): Promise<unknown>;
  valkey(valkey: DurableRedis, key: string): Promise<unknown>;
}

export interface PairedLoad extends Pair {
  /** Runs once for each key, before the load. Without it the call itself does. */
  readonly store?: Pair;
  /** How many keys it uses, if not all. With as many as there are callers, each has its own. */
  readonly keys?: number;
}

const VALUE = valueText(0);
const [SMALL, LARGE] = [4, 100_000];
const ELEMENTS_PER_WRITE = 2000;
const [BATCH_KEYS, BATCHES] = [100, 64];
const USER = { name: 'Ada', email: 'ada@example.com', visits: 0, tags: ['a', 'b'], address: { city: 'London' } };

const below = (count: number): number => Math.floor(Math.random() * count);
const memberOf = (number: number): string => `member:${number}`;
const visited = (user = USER): typeof USER => ({ ...user, visits: user.visits + 1 });

const batches: Map<string, string[]> = new Map();

function batchOf(key: string): string[] {
  if (!batches.has(key))
    batches.set(
      key,
      Array.from({ length: BATCH_KEYS }, (_, at) => `${key}:${at}`),
    );
  return batches.get(key) as string[];
}

/** Stores a collection of so many elements, by parts. */
function filled(
  size: number,
  memdb: (db: Client, key: string, members: string[]) => Promise<unknown>,
  command: string,
  wordsOf: (member: string) => string[],
): Pick<PairedLoad, 'store' | 'keys'> {
  const inParts = async (add: (members: string[]) => Promise<unknown>): Promise<void> => {
    for (let first = 0; first < size; first += ELEMENTS_PER_WRITE)
      await add(Array.from({ length: Math.min(ELEMENTS_PER_WRITE, size - first) }, (_, at) => memberOf(first + at)));
  };
  const store: Pair = {
    memdb: (db, key) => inParts((members) => memdb(db, key, members)),
    valkey: ({ write }, key) => inParts((members) => write(command, key, ...members.flatMap(wordsOf))),
  };
  return size === LARGE ? { store, keys: 1 } : { store };
}

function collectionLoads(size: number, prefix: string): Record<string, PairedLoad> {
  const member = (): string => memberOf(below(size));
  const field = (name: string): [string, string] => [name, VALUE];
  const hash = filled(size, (db, key, all) => db.hash(key).setMany(all.map(field)), 'hset', field);
  const set = filled(
    size,
    (db, key, all) => db.setOf(key).add(all),
    'sadd',
    (name) => [name],
  );
  const list = filled(
    size,
    (db, key, all) => db.list(key).pushLast(all),
    'rpush',
    (name) => [name],
  );
  const sorted = filled(
    size,
    (db, key, all) => db.sortedSet(key).addMany(all.map((name) => [name, below(LARGE)])),
    'zadd',
    (name) => [`${below(LARGE)}`, name],
  );
  return {
    [`${prefix}hash-get`]: {
      ...hash,
      memdb: async (db, key) => assert.equal(await db.hash(key).get(member()), VALUE),
      valkey: async ({ redis }, key) => assert.equal(await redis.hget(key, member()), VALUE),
    },
    [`${prefix}set-contains`]: {
      ...set,
      memdb: async (db, key) => assert.ok(await db.setOf(key).contains(member())),
      valkey: async ({ redis }, key) => assert.ok(await redis.sismember(key, member())),
    },
    [`${prefix}list-range`]: {
      ...list,
      memdb: async (db, key) => assert.equal((await db.list(key).range(0, SMALL - 1)).length, SMALL),
      valkey: async ({ redis }, key) => assert.equal((await redis.lrange(key, 0, SMALL - 1)).length, SMALL),
    },
    [`${prefix}sorted-range`]: {
      ...sorted,
      memdb: async (db, key) => assert.equal((await db.sortedSet(key).range(0, SMALL - 1)).length, SMALL),
      valkey: async ({ redis }, key) =>
        assert.equal((await redis.zrange(key, 0, SMALL - 1, 'WITHSCORES')).length, 2 * SMALL),
    },
    [`${prefix}sorted-add`]: {
      ...sorted,
      memdb: (db, key) => db.sortedSet(key).add(member(), below(LARGE)),
      valkey: ({ write }, key) => write('zadd', key, `${below(LARGE)}`, member()),
    },
  };
}

const setString: Pair['valkey'] = ({ write }, key) => write('set', key, VALUE);
const getString: Pair['valkey'] = async ({ redis }, key) => assert.equal(await redis.get(key), VALUE);

const SET_MANY: Pair = {
  memdb: (db, key) => db.setMany(batchOf(key).map((one) => [one, VALUE])),
  valkey: ({ write }, key) => write('mset', ...batchOf(key).flatMap((one) => [one, VALUE])),
};

/** A deletion needs something to delete, so each call stores its keys first. */
function deletion(remove: Pair['memdb']): PairedLoad {
  return {
    keys: BATCHES,
    memdb: (db, key) => SET_MANY.memdb(db, key).then(() => remove(db, key)),
    valkey: (valkey, key) => SET_MANY.valkey(valkey, key).then(() => valkey.write('del', ...batchOf(key))),
  };
}

const SET_USER: Pair = {
  memdb: (db, key) => db.json().set(key, USER),
  valkey: ({ write }, key) => write('set', key, JSON.stringify(USER)),
};

export const PAIRED_LOADS: Readonly<Record<string, PairedLoad>> = {
  ...collectionLoads(SMALL, ''),
  ...collectionLoads(LARGE, 'large-'),
  'serial-get': {
    store: { memdb: (db, key) => db.cas(key, undefined, VALUE), valkey: setString },
    memdb: async (db, key) => assert.equal(await db.get(key, { consistency: 'serial' }), VALUE),
    valkey: getString,
  },
  'atomic-set': { memdb: (db, key) => db.atomic().set(key, VALUE), valkey: setString },
  'atomic-get': {
    store: { memdb: (db, key) => db.atomic().set(key, VALUE), valkey: setString },
    memdb: async (db, key) => assert.equal(await db.atomic().get(key), VALUE),
    valkey: getString,
  },
  'space-get': {
    store: { memdb: (db, key) => db.space(key).set('name', VALUE), valkey: setString },
    memdb: async (db, key) => assert.equal(await db.space(key).get('name'), VALUE),
    valkey: getString,
  },
  'set-many': { ...SET_MANY, keys: BATCHES },
  'get-many': {
    keys: BATCHES,
    store: SET_MANY,
    memdb: async (db, key) => assert.equal((await db.getMany(batchOf(key))).at(-1)?.value, VALUE),
    valkey: async ({ redis }, key) => assert.equal((await redis.mget(batchOf(key))).at(-1), VALUE),
  },
  'delete-many': deletion((db, key) => db.deleteMany(batchOf(key))),
  'delete-range': deletion(async (db, key) => assert.equal(await db.deleteRange({ prefix: `${key}:` }), BATCH_KEYS)),
  'json-get': {
    store: SET_USER,
    memdb: async (db, key) => assert.ok((await db.json<typeof USER>().get(key))?.name),
    valkey: async ({ redis }, key) => assert.ok(JSON.parse(`${await redis.get(key)}`).name),
  },
  'json-update': {
    store: SET_USER,
    memdb: (db, key) => db.json<typeof USER>().update(key, visited),
    async valkey({ redis, write }, key) {
      const text = `${await redis.get(key)}`;
      assert.equal(await write('set', key, JSON.stringify(visited(JSON.parse(text))), 'IFEQ', text), 'OK');
    },
  },
};
