import assert from 'node:assert/strict';
import type { Client, Space } from '@memdb/client';
import { transferOf } from './coordination-libraries.js';
import { valueText } from './key-space.js';
import type { ClientLibrary, Structures } from './library-calls.js';
import { PAIRED_LOADS, type PairedLoad } from './paired-calls.js';
import { TENANT_LOADS } from './tenant-calls.js';

/** A load of a client library. Both functions take the index of a key, and reject after a wrong answer. */
interface Calls {
  /** Runs once for each key, before the load. */
  store(key: number): Promise<unknown>;
  call(key: number): Promise<unknown>;
}

const VALUES = [valueText(0), valueText(1)];
const [VALUE] = VALUES;
const FIELDS = ['a', 'b', 'c', 'd'];

function repeated(call: Calls['call']): Calls {
  return { store: call, call };
}

type CallsOf = (db: ClientLibrary, keys: readonly string[]) => Calls;

function ofStructures(call: (structures: Structures, key: string) => Promise<unknown>): CallsOf {
  return ({ structures }, keys) => {
    assert.ok(structures, 'this library has only values');
    return repeated((key) => call(structures, keys[key]));
  };
}

const PAGE: readonly [string, string][] = Array.from({ length: 10 }, (_, at) => [`order:${at}`, VALUE]);

/** Each key is the name of a space. */
function ofSpaces(store: (space: Space) => Promise<unknown>, call: (space: Space) => Promise<unknown>): CallsOf {
  return (db, keys) => {
    const spaceOf = (key: number): Space => db.space?.(keys[key]) ?? assert.fail('this library has no spaces');
    return { store: (key) => store(spaceOf(key)), call: (key) => call(spaceOf(key)) };
  };
}

function transferIn(space: Space): Promise<void> {
  return space.transaction(transferOf('checking', 'savings'));
}

async function readPage(space: Space): Promise<void> {
  const page = await space.range({ prefix: 'order:', reverse: true, limit: PAGE.length }).nextPage();
  assert.ok(page?.rows.length === PAGE.length && page.rows[0].value === VALUE, 'a page lacks rows');
}

function ofPair(load: PairedLoad): CallsOf {
  return ({ structures }, keys) => {
    assert.ok(structures, 'this library has only values');
    const count = load.keys ?? keys.length;
    return {
      async store(key) {
        if (key >= count) return;
        if (load.store !== undefined) await structures.run(load.store, keys[key]);
        // The first read of a new serial key takes a round, and one caller would hardly get past those.
        await structures.run(load, keys[key]);
      },
      call: (key) => structures.run(load, keys[key % count]),
    };
  };
}

const [BATCH_KEYS, BATCHES] = [500, 10];

const batches = Array.from({ length: BATCHES }, (_, batch) =>
  Array.from({ length: BATCH_KEYS }, (_, at) => [`row:${batch}:${at}`, VALUE] as const),
);

function withoutData(call: (db: Client, key: number) => Promise<unknown>): CallsOf {
  return (db) => ({ store: async () => {}, call: (key) => call(db as unknown as Client, key) });
}

/** The loads of a tenant that sends batches. Only MemDB runs them. */
const TENANT_CALLS: Readonly<Record<string, CallsOf>> = {
  'space-batch': withoutData((db, key) => db.space('importer').setMany(batches[key % BATCHES])),
  'plain-batch': withoutData((db, key) => db.setMany(batches[key % BATCHES])),
};

/** The loads that etcd does not run. */
export const STRUCTURE_CALLS: Readonly<Record<string, CallsOf>> = {
  add: ofStructures((db, key) => db.add(key)),
  'counter-get': (db, keys) => ({
    store: ofStructures((structures, key) => structures.add(key))(db, keys).call,
    call: ofStructures((structures, key) => structures.readCounter(key))(db, keys).call,
  }),
  'try-add': ofStructures((db, key) => db.tryAdd(key)),
  change: ofStructures((db, key) => db.increment(key)),
  hash: ofStructures((db, key) => db.setField(key, FIELDS[Math.floor(Math.random() * FIELDS.length)], VALUE)),
  lock: ofStructures((db, key) => db.lock(key)),
  election: ofStructures((db, key) => db.lead(key)),
  ...Object.fromEntries(
    Object.entries({ ...PAIRED_LOADS, ...TENANT_LOADS }).map(([name, load]) => [name, ofPair(load)]),
  ),
  transaction: ofStructures((db, key) => db.transfer(key, `${key}+`)),
};

export const CLIENT_CALLS: Readonly<Record<string, CallsOf>> = {
  set: (db, keys) => repeated((key) => db.set(keys[key], VALUE)),
  get: (db, keys) => ({
    store: (key) => db.set(keys[key], VALUE),
    call: async (key) => assert.equal(await db.get(keys[key]), VALUE),
  }),
  'quorum-get': (db, keys) => ({
    store: (key) => db.set(keys[key], VALUE),
    call: async (key) => assert.equal((await db.quorumGet(keys[key])).value?.length, VALUE.length),
  }),
  mixed: (db, keys) => ({
    store: (key) => db.set(keys[key], VALUE),
    call: async (key) =>
      Math.random() < 0.5 ? db.set(keys[key], VALUE) : assert.equal(await db.get(keys[key]), VALUE),
  }),
  cas: (db, keys) => {
    const held = new Array<string | undefined>(keys.length);
    return repeated(async (key) => {
      const expected = held[key];
      held[key] = VALUES[expected === VALUE ? 1 : 0];
      assert.ok(await db.cas(keys[key], expected, held[key]), 'a cas was not applied');
    });
  },
  ...STRUCTURE_CALLS,
  ...TENANT_CALLS,
  'space-transaction': ofSpaces(transferIn, transferIn),
  'space-page': ofSpaces((space) => space.setMany(PAGE), readPage),
  'hot-update': (db, [key]) => {
    const stock = db.json?.<{ sold: number }>();
    assert.ok(stock, 'this library has no update');
    return { store: async () => {}, call: () => stock.update(key, ({ sold } = { sold: 0 }) => ({ sold: sold + 1 })) };
  },
};
