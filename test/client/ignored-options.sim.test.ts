import type { Client, CreateClientOptions } from '@memdb/client';
import test from 'ava';
import { libraryClient } from '../harness/simulator/actors/connections.js';
import type { SimCluster } from '../harness/simulator/world/sim-cluster.js';
import { all, pass, proposerOf, withClient } from './support/client-stage.js';

type Call = (db: Client, options: never) => Promise<unknown>;

const BY_MAJORITY: Readonly<Record<string, Call>> = {
  cas: (db, options) => db.cas('k', undefined, 'v', options),
  compareAndSet: (db, options) => db.compareAndSet('k', { expected: 'v', next: 'w' }, options),
  change: (db, options) => db.change('n', { then: { add: 1 } }, options),
  update: (db, options) => db.json<number>().update('j', (count = 0) => count + 1, options),
  'a write of a collection': (db, options) => db.hash('h').set('f', 'v', options),
  'a read of a collection': (db, options) => db.hash('h').get('f', options),
  'a scan of a collection': (db, options) => all(db.hash('h').scan(options)),
  transaction: (db, options) => db.database(16).transaction((tx) => tx.get('k'), options),
  lock: async (db, options) => (await db.lock('l', options)).release(),
  keys: (db, options) => all(db.keys(options)),
  range: (db, options) => all(db.range(options)),
  quorumGet: (db, options) => db.quorumGet('k', options),
};

const BY_ALL: Readonly<Record<string, Call>> = {
  set: (db, options) => db.set('k', 'v', options),
  get: (db, options) => db.get('k', options),
  getMany: (db, options) => db.getMany(['k'], options),
  entries: (db, options) => all(db.entries(options)),
  'a serial set': (db) => db.set('k', 'v', { consistency: 'serial' }),
  'a serial add': (db) => db.counter('c', { consistency: 'serial' }).add(1n),
  'counter.delete': (db, options) => db.counter('c').delete(options),
};

let machines = 0;

/** The warnings of a new client that makes the call twice. */
async function warningsOf(
  cluster: SimCluster,
  call: Call,
  options: object | undefined,
  clientOptions: Partial<CreateClientOptions> = {},
): Promise<string[]> {
  const warnings: string[] = [];
  const ports = { ...cluster.world.createPorts(`warned-${machines++}`), warn: (text: string) => warnings.push(text) };
  const db = libraryClient(cluster, ports, clientOptions);
  await db.ready();
  for (let round = 0; round < 2; round++) await call(db, options as never);
  await db.close();
  return warnings;
}

test("a call that a majority decides warns once of 'all', from its options or from the client's", (t) =>
  withClient({}, async (_db, cluster) => {
    const ALL = { consistency: 'all' } as const;
    for (const [name, call] of Object.entries({ ...BY_MAJORITY, ...BY_ALL })) {
      const expected = name in BY_MAJORITY ? [true] : [];
      for (const warnings of [await warningsOf(cluster, call, ALL), await warningsOf(cluster, call, undefined, ALL)])
        t.deepEqual(
          warnings.map((text) => /onsistency ('all' )?has no effect/.test(text)),
          expected,
          name,
        );
      t.deepEqual(await warningsOf(cluster, call, undefined), [], name);
    }
  }));

test('more replies than replicas are warned of once', (t) =>
  withClient({}, async (_db, cluster) => {
    t.deepEqual(await warningsOf(cluster, BY_MAJORITY.quorumGet, { replies: 3 }), []);
    t.deepEqual(await warningsOf(cluster, BY_MAJORITY.quorumGet, { replies: 4 }), [
      'quorumGet cannot get 4 replies from 3 replicas. It waits for all of them.',
    ]);
  }));

test('a serial setMany and the adds of a serial handle outlast their node, and count once', (t) =>
  withClient({}, async (db, cluster) => {
    const sales = db.counter('sales', { consistency: 'serial' });
    t.is(await sales.add(1n), 1n);
    t.is(await sales.add(1n, { consistency: 'quorum' }), undefined);
    const proposer = await proposerOf(db, cluster, 'k');
    const entries = ['k', 'l', 'm', ''].map((key) => [key, 'v'] as const);
    const results = db.setMany(entries, { consistency: 'serial' });
    const sums = Promise.all([sales.add(5n), sales.subtract(2n)]);
    await pass(cluster, 0.3);
    cluster.crash(proposer);
    t.deepEqual(
      (await results).map(({ key, error }) => `${key} ${error?.code}`),
      ['k undefined', 'l undefined', 'm undefined', ' key-empty'],
    );
    await sums;
    t.is(await sales.get(), 5n);
  }));
