import type { Client, Database, Keyspace } from '@memdb/client';
import { resultsOf } from '@memdb/client/tools';
import { BATCH_ITEMS_MAX } from '@memdb/protocol';
import { z } from 'zod';
import { libraryClient } from '../harness/simulator/actors/connections.js';
import { type Calls, codeOf, each, many, pairsOf, type Subject, unorderedPairs } from './support/call-pairs.js';
import { staged } from './support/staged.js';
import { SPACE, storeOf, titleOf } from './support/stores.js';

const [SERIAL, ALL] = [{ consistency: 'serial' }, { consistency: 'all' }] as const;
const Typed = z.union([z.int(), z.object({ n: z.int().default(7) })]);
const LONG_VALUE = 'x'.repeat(30_000);

const setMany = (value: string) => (db: Keyspace, keys: string[]) =>
  resultsOf(db.setMany(keys.map((key) => [key, key.startsWith('long') ? LONG_VALUE : value])));
const getMany = (db: Keyspace, keys: string[]) => resultsOf(db.getMany(keys));
const upTo = (size: number) => (names: number) => Array.from({ length: size - names }, (_, at) => `filler${at}`);

const OF_ALL_KEYS: Calls<Keyspace> = {
  get: each((db, key) => db.get(key)),
  getVersion: each((db, key) => db.getVersion(key)),
  contains: each((db, key) => db.contains(key)),
  'serial get': each((db, key) => db.get(key, SERIAL)),
  set: each((db, key) => db.set(key, '2')),
  'serial set': each((db, key) => db.set(key, '3', { ...SERIAL, ttlMs: 3_600_000 })),
  delete: each((db, key) => db.delete(key)),
  cas: each((db, key) => db.cas(key, '1', '4')),
  compareAndSet: each((db, key) => db.compareAndSet(key, { expected: undefined, next: '5' })),
  getMany: each(async (db, key) =>
    (await resultsOf(db.getMany(['other', key]))).map(({ value, error }) => error?.code ?? value),
  ),
  setMany: each(
    async (db, key) =>
      (
        await resultsOf(
          db.setMany([
            [key, '6'],
            [`${key}+`, ''],
          ]),
        )
      )[0].error?.code,
  ),
  'json.get': each((db, key) => db.json(Typed).get(key)),
  'json.set': each((db, key) => db.json(Typed).set(key, {})),
  'hash.set': each((db, key) => db.hash(key).set('f', 'v')),
  'hash.getAll': each((db, key) => db.hash(key).getAll()),
  'setOf.add': each((db, key) => db.setOf(key).add('m')),
  'sortedSet.increment': each((db, key) => db.sortedSet(key).increment('m', 1)),
  'list.pushLast': each((db, key) => db.list(key).pushLast('e')),
  'list.popFirst': each((db, key) => db.list(key).popFirst()),
  change: each((db, key) => db.change(key, { then: { add: 10 } })),
  expire: each((db, key) => db.hash(key).expire({ ttlMs: 3_600_000 })),
};
const OF_PARTITIONED_KEYS: Calls<Keyspace> = {
  ...OF_ALL_KEYS,
  quorumGet: each(async (db, key) => (await (db as Database).quorumGet(key)).value),
};

/** Calls on both sides of a limit on the keys of one request, and beyond that on its bytes. */
const batchesOf = (keysMax: number): Calls<Keyspace> => ({
  'setMany at the limit': many(setMany('8'), upTo(keysMax)),
  'setMany beyond it': many(setMany('9'), upTo(keysMax + 1)),
  'getMany at the limit': many(getMany, upTo(keysMax)),
  'getMany beyond it': many(getMany, upTo(keysMax + 1)),
  'setMany of many bytes': many(setMany('10'), () => ['long0', 'long1', 'long2']),
  'getMany of many bytes': many(getMany, () => Array(150).fill('long0')),
});

function keysOf(db: Keyspace, calls: Calls<Keyspace>, value: string | undefined): Subject<Keyspace> {
  return {
    calls,
    handles: () => [db, db],
    prepare: async (key) => value && db.set(key, value),
    inspect: (key) => db.getVersion(key).catch(codeOf),
  };
}

for (const store of [0, 3, 16, SPACE]) {
  const isPartitioned = store === 0 || store === 3;
  const calls = isPartitioned ? OF_PARTITIONED_KEYS : OF_ALL_KEYS;

  staged(`two calls on a key of ${titleOf(store)} keep their order`, { nodes: 3 }, async (t, { db }) => {
    for (const value of [undefined, '1'])
      t.deepEqual(await unorderedPairs(keysOf(storeOf(db, store), calls, value), pairsOf(calls, calls)), []);
  });

  if (store === 3) continue;
  staged(`a call of several requests keeps its place in ${titleOf(store)}`, {}, async (t, { db }) => {
    const batches = batchesOf(isPartitioned ? BATCH_ITEMS_MAX : 1000);
    const subject = keysOf(storeOf(db, store), { ...calls, ...batches }, '1');
    await storeOf(db, store).set('long0', LONG_VALUE);
    for (const [name, call] of Object.entries(batches))
      for (const pairs of [pairsOf({ [name]: call }, { ...calls, ...batches }), pairsOf(calls, { [name]: call })])
        t.deepEqual(await unorderedPairs(subject, pairs), []);
  });
}

staged('two handles of one database keep the order before the client knows its number', {}, async (t, stage) => {
  const calls = { ...OF_ALL_KEYS, long: many(setMany('9'), upTo(1001)) };
  const clients: Client[] = [];
  for (const isOwnFirst of [true, false]) {
    const handles = (): [Keyspace, Keyspace] => {
      const db = libraryClient(stage.cluster, stage.ports, { timeoutMs: 5000 });
      clients.push(db);
      return isOwnFirst ? [db.atomic(), db.database(16)] : [db.database(16), db.atomic()];
    };
    const subject = { ...keysOf(stage.db.database(16), calls, '1'), handles };
    t.deepEqual(await unorderedPairs(subject, pairsOf(calls, calls)), []);
  }
  await Promise.all(clients.map((db) => db.close()));
});

const OF_COUNTERS: Calls<Client> = {
  get: each((db, name) => db.counter(name).get()),
  parts: each((db, name) => db.counter(name).parts(ALL)),
  'add at all': each((db, name) => db.counter(name).add(2n, ALL)),
  'add at one': each((db, name) => db.counter(name, { ttlMs: 3_600_000 }).add(4n, { consistency: 'one' })),
  'serial add': each((db, name) => db.counter(name).add(8n, SERIAL)),
  tryAdd: each((db, name) =>
    db
      .counter(name)
      .tryAdd(16n, { max: 20n })
      .then(({ added, remaining }) => [added, remaining]),
  ),
  delete: each((db, name) => db.counter(name).delete()),
};

staged('two calls on a counter keep their order', { nodes: 3 }, async (t, { db }) => {
  for (const consistency of [undefined, 'one', 'serial'] as const) {
    const subject: Subject<Client> = {
      calls: OF_COUNTERS,
      handles: () => [db, db],
      prepare: async (name) => consistency && db.counter(name).add(1n, { consistency }),
      inspect: (name) => db.counter(name).get(ALL),
    };
    t.deepEqual(await unorderedPairs(subject, pairsOf(OF_COUNTERS, OF_COUNTERS)), []);
  }
});

staged('a plain add ends the survey of a deletion that waits for a majority', { nodes: 3 }, async (t, stage) => {
  const { db, world, cluster } = stage;
  const names = Array.from({ length: 12 }, (_, at) => `c${at}`);
  for (const node of cluster.names.slice(1)) world.pause(node);
  for (const name of names)
    db.counter(name)
      .delete()
      .catch(() => {});
  await new Promise<void>((resolve) => world.at(world.nowMs + 10, resolve));
  const adds = names.map((name) => db.counter(name).add(1n, { consistency: 'one', timeoutMs: 40 }));
  t.true((await Promise.allSettled(adds)).some(({ status }) => status === 'fulfilled'));
});

staged('the deletion of a counter ends at once when its signal fires', { nodes: 3 }, async (t, { db }) => {
  const stopper = new AbortController();
  const deletion = db.counter('absent').delete({ signal: stopper.signal });
  stopper.abort();
  await t.throwsAsync(deletion, { code: 'aborted' });
});

staged('a plain add waits for no frozen node, whatever was called before it', { nodes: 3 }, async (t, stage) => {
  const { db, world, cluster } = stage;
  const names = Array.from({ length: 60 }, (_, at) => `c${at}`);
  const befores = [['serial add'], ['get'], ['delete'], ['serial add', 'get']];
  await Promise.all(names.map((name) => db.counter(name).add(1n, SERIAL)));
  for (const node of cluster.names.slice(1)) world.pause(node);
  const startedAtMs = world.nowMs;
  const waits = names.map((name, at) => {
    for (const call of befores[at % befores.length]) OF_COUNTERS[call](db, [name])[0].catch(() => {});
    return db
      .counter(name)
      .add(1n, { consistency: 'one', timeoutMs: 400 })
      .then(
        () => world.nowMs - startedAtMs,
        (error) => error.code,
      );
  });
  // The others were sent to a frozen node.
  const answered = (await Promise.all(waits))
    .map((wait, at) => [at % befores.length, wait])
    .filter(([, wait]) => wait !== 'timeout');
  t.true(
    answered.every(([kind, waitMs]) => waitMs < (befores[kind].includes('serial add') ? 200 : 50)),
    `${answered}`,
  );
  t.is(new Set(answered.map(([kind]) => kind)).size, befores.length);
});
