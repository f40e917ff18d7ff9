/** An example of each call in the guarantees, with the data that it works on. */
import { type Client, keyOf, type Lock, queue, type Space, table } from '@memdb/client';

/** Where one example runs. It has the keys that begin with `key`, and the space of that name, to itself. */
export interface Place {
  readonly db: Client;
  readonly space: Space;
  /** `db` or `space`. */
  readonly store: Client | Space;
  readonly key: string;
}

type Step = (place: Place) => Promise<unknown>;

export interface Examples {
  readonly fill: Step;
  /** Reads all that the writes may change. */
  readonly state: Step;
  /** One atomic write, which changes all that the reads return. */
  readonly change?: Step;
  readonly reads?: Readonly<Record<string, Step>>;
  readonly writes?: Readonly<Record<string, Step>>;
}

export interface Loops {
  readonly fill: Step;
  readonly clear: Step;
  readonly loops: Readonly<Record<string, (place: Place) => AsyncIterable<unknown>>>;
}

const LATER = new Date('2035-01-01Z');
const DAY_MS = 86_400_000;
/** More than two pages of any loop. */
const MANY = Array.from({ length: 2100 }, (_, at) => `${10_000 + at}`.padEnd(64, '.'));
const ROWS = table<{ n: number }, { n: number }, { byN: ['n'] }>('row', undefined, { byN: ['n'] });

const pairs = <Value>(names: readonly string[], value: Value): [string, Value][] => names.map((name) => [name, value]);
const both = ({ key }: Place): string[] => [`${key}a`, `${key}b`];
const json = ({ store }: Place) => store.json<number>();
const hash = ({ store, key }: Place) => store.hash(key);
const setOf = ({ store, key }: Place) => store.setOf(key);
const sortedSet = ({ store, key }: Place) => store.sortedSet(key);
const list = ({ store, key }: Place) => store.list(key);
const counter = ({ db, key }: Place) => db.counter(key);
const rows = ({ space }: Place) => space.table(ROWS);
const query = (place: Place) => rows(place).by('byN');
const queueOf = ({ key }: Place) => queue(key, undefined, { attempts: 1 });
const jobs = (place: Place) => place.space.jobs(queueOf(place));
const valueIn = ({ value }: { readonly value: unknown }): unknown => value;
const setRows = ({ space }: Place, ids: readonly string[], n: number): Promise<unknown> =>
  space.transaction((tx) => ids.map((id) => tx.table(ROWS).set(id, { n })));
const fillKeys: Step = ({ store, key }) => store.setMany(MANY.map((name) => [key + name, '1']));
const deleteKeys: Step = ({ store, key }) => store.deleteRange({ prefix: key });

const values: Examples = {
  fill: ({ store, key }) => store.set(key, '1'),
  state: ({ store, key }) => store.get(key),
  change: ({ store, key }) => store.delete(key),
  reads: {
    get: ({ store, key }) => store.get(key),
    getBytes: ({ store, key }) => store.getBytes(key),
    getVersion: ({ store, key }) => store.getVersion(key).then(valueIn),
    contains: ({ store, key }) => store.contains(key),
    quorumGet: ({ db, key }) => db.quorumGet(key).then(valueIn),
    'json.get': (at) => json(at).get(at.key),
    'json.quorumGet': (at) => json(at).quorumGet(at.key).then(valueIn),
  },
  writes: {
    set: ({ store, key }) => store.set(key, '2'),
    delete: ({ store, key }) => store.delete(key),
    cas: ({ store, key }) => store.cas(key, '1', '2'),
    compareAndSet: ({ store, key }) => store.compareAndSet(key, { expected: '1', next: '2' }),
    change: ({ store, key }) => store.change(key, { then: { add: 1 } }),
    'json.set': (at) => json(at).set(at.key, 2),
    'json.delete': (at) => json(at).delete(at.key),
    'json.update': (at) => json(at).update(at.key, (n = 0) => n + 1),
  },
};

const absentKeys: Examples = {
  fill: async () => {},
  state: ({ store, key }) => store.get(key),
  writes: { 'json.setIfAbsent': (at) => json(at).setIfAbsent(at.key, 1) },
};

const twoKeys: Examples = {
  fill: (at) => at.store.setMany(pairs(both(at), '1')),
  state: (at) => at.store.getMany(both(at)),
  change: (at) => at.space.transaction((tx) => both(at).map((key) => tx.delete(key))),
  reads: {
    getMany: (at) => at.store.getMany(both(at)),
    getManyBytes: (at) => at.store.getManyBytes(both(at)),
    'json.getMany': (at) => json(at).getMany(both(at)),
    size: ({ space }) => space.size(),
    transaction: (at) => at.space.transaction(async (tx) => [await tx.get(both(at)[0]), await tx.get(both(at)[1])]),
  },
  writes: {
    setMany: (at) => at.store.setMany(pairs(both(at), '2')),
    deleteMany: (at) => at.store.deleteMany(both(at)),
    transaction: (at) => at.space.transaction((tx) => both(at).map((key) => tx.add(key, 1))),
    drop: ({ space }) => space.drop(),
  },
};

const manyKeys: Examples = {
  fill: fillKeys,
  state: ({ store, key }) => store.getMany([key + MANY[0], key + MANY.at(-1)]),
  writes: { deleteRange: deleteKeys },
};

const expiringSpaces: Examples = {
  fill: ({ space }) => space.set('k', 'v').then(() => space.expire({ ttlMs: DAY_MS })),
  state: ({ space }) => space.expiresAt(),
  change: ({ space }) => space.persist(),
  reads: { expiresAt: ({ space }) => space.expiresAt() },
  writes: { expire: ({ space }) => space.expire({ expiresAt: LATER }), persist: ({ space }) => space.persist() },
};

const expiringHashes: Examples = {
  fill: (at) => Promise.all([hash(at).set('a', '1'), hash(at).expire({ ttlMs: DAY_MS })]),
  state: (at) => hash(at).expiresAt(),
  change: (at) => hash(at).persist(),
  reads: { 'collection.expiresAt': (at) => hash(at).expiresAt() },
  writes: {
    'collection.expire': (at) => hash(at).expire({ expiresAt: LATER }),
    'collection.persist': (at) => hash(at).persist(),
  },
};

const hashes: Examples = {
  fill: (at) => hash(at).setMany(pairs(['a', 'b'], '1')),
  state: (at) => hash(at).getAll(),
  change: (at) => hash(at).clear(),
  reads: {
    'collection.size': (at) => hash(at).size(),
    'hash.get': (at) => hash(at).get('a'),
    'hash.getMany': (at) => hash(at).getMany(['a', 'b']),
    'hash.getAll': (at) => hash(at).getAll(),
    'hash.contains': (at) => hash(at).contains('a'),
  },
  writes: {
    'collection.clear': (at) => hash(at).clear(),
    'hash.set': (at) => hash(at).set('a', '2'),
    'hash.setMany': (at) => hash(at).setMany(pairs(['a', 'b'], '2')),
    'hash.setIfAbsent': (at) => hash(at).setIfAbsent('c', '2'),
    'hash.delete': (at) => hash(at).delete(['a', 'b']),
    'hash.increment': (at) => hash(at).increment('a', 1n),
  },
};

const sets: Examples = {
  fill: (at) => setOf(at).add([...'abcde']),
  state: (at) => setOf(at).getAll(),
  change: (at) => setOf(at).clear(),
  reads: { 'setOf.contains': (at) => setOf(at).contains('a'), 'setOf.getAll': (at) => setOf(at).getAll() },
  writes: {
    'setOf.add': (at) => setOf(at).add(['x', 'y']),
    'setOf.delete': (at) => setOf(at).delete(['a', 'b']),
    'setOf.pop': (at) => setOf(at).pop(),
    'setOf.popMany': (at) => setOf(at).popMany(2),
  },
};

const sortedSets: Examples = {
  fill: (at) => sortedSet(at).addMany(pairs([...'abc'], 1)),
  state: (at) => sortedSet(at).range(0, -1),
  change: (at) => sortedSet(at).clear(),
  reads: {
    'sortedSet.score': (at) => sortedSet(at).score('b'),
    'sortedSet.rank': (at) => sortedSet(at).rank('b'),
    'sortedSet.countByScore': (at) => sortedSet(at).countByScore(0, 9),
    'sortedSet.range': (at) => sortedSet(at).range(0, -1),
    'sortedSet.rangeByScore': (at) => sortedSet(at).rangeByScore(0, 9),
  },
  writes: {
    'sortedSet.add': (at) => sortedSet(at).add('a', 2),
    'sortedSet.addMany': (at) => sortedSet(at).addMany(pairs(['a', 'x'], 2)),
    'sortedSet.delete': (at) => sortedSet(at).delete(['a', 'b']),
    'sortedSet.deleteByScore': (at) => sortedSet(at).deleteByScore(0, 9),
    'sortedSet.increment': (at) => sortedSet(at).increment('a', 1),
    'sortedSet.popMin': (at) => sortedSet(at).popMin(),
    'sortedSet.popMax': (at) => sortedSet(at).popMax(),
  },
};

const lists: Examples = {
  fill: (at) => list(at).pushLast([...'abcab']),
  state: (at) => list(at).range(0, -1),
  change: (at) => list(at).clear(),
  reads: { 'list.get': (at) => list(at).get(1), 'list.range': (at) => list(at).range(0, -1) },
  writes: {
    'list.set': (at) => list(at).set(1, 'x'),
    'list.delete': (at) => list(at).delete('a'),
    'list.pushFirst': (at) => list(at).pushFirst(['x', 'y']),
    'list.pushLast': (at) => list(at).pushLast(['x', 'y']),
    'list.popFirst': (at) => list(at).popFirst(),
    'list.popLast': (at) => list(at).popLast(),
    'list.popFirstMany': (at) => list(at).popFirstMany(2),
    'list.popLastMany': (at) => list(at).popLastMany(2),
    'list.trim': (at) => list(at).trim(1, -2),
  },
};

const counters: Examples = {
  fill: ({ db, key }) => Promise.all([db.counter(key).add(1n), db.counter(key, { expiresAt: LATER }).add(2n)]),
  state: (at) => counter(at).get(),
  change: (at) => counter(at).delete(),
  reads: {
    'counter.get': (at) => counter(at).get(),
    'counter.parts': (at) => counter(at).parts(),
    getQuorumCounter: ({ db, key }) => db.getQuorumCounter(key),
  },
  writes: {
    'counter.add': (at) => counter(at).add(2n),
    'counter.subtract': (at) => counter(at).subtract(2n),
    'counter.tryAdd': (at) => counter(at).tryAdd(2n, { max: 100n }),
    'counter.delete': (at) => counter(at).delete(),
  },
};

const tables: Examples = {
  fill: (at) => setRows(at, ['a', 'b'], 1),
  state: (at) =>
    at.space.transaction((tx) =>
      Promise.all([Array.fromAsync(tx.table(ROWS).by('byN').range()), Array.fromAsync(tx.range())]),
    ),
  change: (at) => setRows(at, ['a', 'b'], 2),
  reads: {
    'rows.get': (at) => rows(at).get('a'),
    'query.first': (at) => query(at).first(),
    'query.count': (at) => rows(at).by('byN', 1).count(),
  },
  writes: {
    'rows.set': (at) => rows(at).set('a', { n: 2 }),
    'rows.setIfAbsent': (at) => rows(at).setIfAbsent('c', { n: 0 }),
    'rows.delete': (at) => rows(at).delete('a'),
    'rows.update': (at) => rows(at).update('a', (row) => ({ n: (row?.n ?? 0) + 1 })),
  },
};

const unindexedRows: Examples = {
  fill: ({ space }) => space.setMany(MANY.map((id) => [keyOf('row', id), '{"n":1}'])),
  state: ({ space }) => space.size(),
  writes: { 'rows.prepare': (at) => rows(at).prepare() },
};

/** What the `fill` of a place has made, by the place's key. */
const failedJobs = new Map<string, string>();
const terms = new Map<string, { readonly term: Lock; resign(): Promise<void> }>();

const queues: Examples = {
  async fill(at) {
    failedJobs.set(at.key, (await at.space.enqueue(queueOf(at), 'fails')) as string);
    const worker = at.db.work(queueOf(at), () => Promise.reject(new Error('no')), { onError: () => {} });
    while ((await jobs(at).count()).failed === 0);
    await worker.stop();
    for (const data of [1, 2]) await at.space.enqueue(queueOf(at), data, { key: 'k' });
  },
  state: (at) => jobs(at).count(),
  change: ({ space }) => space.drop(),
  reads: { 'jobs.count': (at) => jobs(at).count() },
  writes: {
    enqueue: (at) => at.space.enqueue(queueOf(at), 3),
    cancel: (at) => at.space.cancel(queueOf(at), 'k'),
    'jobs.retry': (at) => jobs(at).retry(failedJobs.get(at.key) as string),
    'jobs.delete': (at) => jobs(at).delete(failedJobs.get(at.key) as string),
  },
};

const elections: Examples = {
  async fill({ db, key }) {
    const election = db.election(key);
    terms.set(key, { term: await election.campaign('me'), resign: () => election.resign() });
  },
  state: ({ db, key }) => db.election(key).leader(),
  change: async ({ key }) => terms.get(key)?.resign(),
  reads: { 'election.leader': ({ db, key }) => db.election(key).leader() },
  writes: {
    'lock.release': async ({ key }) => terms.get(key)?.term.release(),
    'election.resign': async ({ key }) => terms.get(key)?.resign(),
  },
};

const periods: Examples = {
  fill: async () => {},
  state: ({ db, key }) => db.get(`${key}:period`),
  writes: { claimPeriod: ({ db, key }) => db.claimPeriod(key, DAY_MS) },
};

export const EXAMPLES: readonly Examples[] = [
  ...[values, absentKeys, twoKeys, manyKeys, expiringSpaces, expiringHashes, hashes, sets, sortedSets, lists],
  ...[counters, tables, unindexedRows, queues, elections, periods],
];

async function* keysByPages({ db, key }: Place): AsyncIterable<unknown> {
  let page: Awaited<ReturnType<Client['keysPage']>> | undefined;
  do {
    page = await db.keysPage(page?.next, { prefix: key });
    yield* page.keys;
  } while (page.next !== undefined);
}

async function* firstPuts({ db, key }: Place): AsyncIterable<unknown> {
  for await (const event of db.watch({ prefix: key })) {
    if (event.kind === 'synced') return;
    if (event.kind === 'put') yield event;
  }
}

const counterNames = ({ key }: Place): string[] => MANY.slice(0, 60).map((name) => key + name.padEnd(1000, '.'));
const clearKey: Step = (at) => hash(at).clear();
const dropSpace: Step = ({ space }) => space.drop();

export const LOOPS: readonly Loops[] = [
  {
    fill: fillKeys,
    clear: deleteKeys,
    loops: {
      range: ({ store, key }) => store.range({ prefix: key }),
      rangeBytes: ({ store, key }) => store.rangeBytes({ prefix: key }),
      'json.range': (at) => json(at).range({ prefix: at.key }),
      keys: ({ store, key }) => store.keys({ prefix: key }),
      keysBytes: ({ store, key }) => store.keysBytes({ prefix: key }),
      entries: ({ store, key }) => store.entries({ prefix: key }),
      keysPage: keysByPages,
      watch: firstPuts,
    },
  },
  {
    fill: (at) => Promise.all([fillKeys(at), ...['0', 'z'].map((end) => at.db.space(at.key + end).set('k', 'v'))]),
    clear: deleteKeys,
    loops: {
      spaces: ({ db, key }) => db.spaces({ prefix: key }),
      spacesBytes: ({ db, key }) => db.spacesBytes({ prefix: key }),
    },
  },
  {
    fill: (at) => Promise.all(counterNames(at).map((name) => at.db.counter(name).add(1n))),
    clear: (at) => Promise.all(counterNames(at).map((name) => at.db.counter(name).delete())),
    loops: {
      counters: ({ db, key }) => db.counters({ prefix: key }),
      countersBytes: ({ db, key }) => db.countersBytes({ prefix: key }),
    },
  },
  {
    fill: (at) => hash(at).setMany(pairs(MANY, '1')),
    clear: clearKey,
    loops: { 'hash.scan': (at) => hash(at).scan() },
  },
  { fill: (at) => setOf(at).add(MANY), clear: clearKey, loops: { 'setOf.scan': (at) => setOf(at).scan() } },
  {
    fill: (at) => sortedSet(at).addMany(pairs(MANY, 1)),
    clear: clearKey,
    loops: { 'sortedSet.scan': (at) => sortedSet(at).scan() },
  },
  { fill: (at) => list(at).pushLast(MANY), clear: clearKey, loops: { 'list.scan': (at) => list(at).scan() } },
  {
    fill: (at) => setRows(at, MANY, 1),
    clear: dropSpace,
    loops: { 'rows.range': (at) => rows(at).range(), 'query.range': (at) => query(at).range() },
  },
  {
    fill: (at) => at.space.transaction((tx) => MANY.map((data) => tx.enqueue(queueOf(at), data))),
    clear: dropSpace,
    loops: { 'jobs.list': (at) => jobs(at).list('waiting') },
  },
];
