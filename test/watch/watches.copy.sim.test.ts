import type { Client, KeyWatch } from '@memdb/client';
import test from 'ava';
import { clientOn, pass, withClient } from '../client/support/client-stage.js';

/** Keeps a copy as the guide does. `kinds` has all events. */
function follow(watch: KeyWatch, copy: Map<string, string> = new Map()) {
  const kinds: string[] = [];
  const run = async (): Promise<void> => {
    for await (const { kind, key, value } of watch) {
      kinds.push(`${kind} ${key ?? ''}`.trim());
      if (kind === 'gap') copy.clear();
      if (kind === 'put') copy.set(key, value);
      if (kind === 'delete') copy.delete(key);
    }
  };
  void run();
  return { copy, kinds };
}

const flagsOf = (db: Client, from?: string): KeyWatch => db.watch({ prefix: 'flag:', from });

for (const [when, awayMs, isOtherWatched] of [
  ['before the expiry', 1000, false],
  ['after the expiry', 10_000, false],
  ['after the purge of a quiet log', 130_000, false],
  ['after the purge of a quiet log that others follow', 190_000, true],
] as const)
  test(`a copy loses a value that expires, if its watch resumes ${when}`, (t) =>
    withClient({ nodes: 1 }, async (db, cluster) => {
      if (isOtherWatched) follow(db.watch({ prefix: 'other:' }));
      await Promise.all([db.set('flag:sale', 'on', { ttlMs: 5000 }), db.set('flag:lasting', 'on')]);
      const first = flagsOf(db);
      const { copy } = follow(first);
      await pass(cluster, 1000);
      await first.return();
      await pass(cluster, awayMs);
      const { kinds } = follow(flagsOf(await clientOn(cluster, 'restarted'), first.token), copy);
      await pass(cluster, 6000);
      t.deepEqual([...copy.keys()], ['flag:lasting']);
      if (awayMs < 60_000) t.deepEqual(kinds, ['delete flag:sale']);
    }));

test('only watched values get a tombstone when they expire, and a purge waits for it', (t) =>
  withClient({}, async (db, cluster) => {
    await Promise.all(['flag:sale', 'cached'].map((key) => db.set(key, 'on', { ttlMs: 3000, consistency: 'all' })));
    const { kinds } = follow(flagsOf(db, 'now'));
    const stores = cluster.names.flatMap((name) => cluster.node(name).store ?? []);
    const scans = stores.map(({ expired }) => expired);
    // The scan of a large node takes that long.
    for (const scan of scans) scan.scanForExpired = () => [];
    await pass(cluster, 100_000);
    for (const scan of scans) Reflect.deleteProperty(scan, 'scanForExpired');
    await pass(cluster, 1000);
    t.deepEqual(kinds, ['synced', 'delete flag:sale']);
    t.deepEqual(
      stores.map(({ tombstones }) => tombstones),
      [1, 1, 1],
    );
  }));

test('a collection is not called deleted, and a value that it has replaced leaves the copy', (t) =>
  withClient({ nodes: 1 }, async (db, cluster) => {
    await db.set('flag:testers', 'nobody');
    const watch = flagsOf(db);
    while ((await watch.next()).value?.kind !== 'synced');
    await db.delete('flag:testers');
    await db.setOf('flag:testers').add(['ada']);
    await db.setOf('flag:regions').add(['eu']);
    const { kinds } = follow(watch);
    await pass(cluster, 100);
    t.deepEqual(kinds, ['delete flag:testers', 'collection flag:testers', 'collection flag:regions']);
  }));

for (const database of [0, 16])
  test(`a watch from now on database ${database} reports what is written after the call, however late it is read`, (t) =>
    withClient({}, async (db, cluster) => {
      const keys = db.database(database);
      await keys.set('flag:earlier', 'on', { consistency: database === 0 ? 'all' : 'quorum' });
      for (let round = 0; round < 3; round++) {
        const watch = keys.watch({ prefix: 'flag:', from: 'now' });
        const names = ['set', 'cas', 'many'].map((call) => `flag:${call}${round}`);
        await Promise.all([
          keys.set(names[0], '1'),
          keys.cas(names[1], undefined, '1'),
          keys.setMany([[names[2], '1']]),
        ]);
        await pass(cluster, 100);
        const { copy, kinds } = follow(watch);
        await pass(cluster, 100);
        t.deepEqual([kinds[0], [...copy.keys()].sort()], ['synced', names.sort()]);
        await watch.return();
      }
    }));

test('a watch from now that no node answers in time lets other calls go on, and begins with a gap', (t) =>
  withClient({}, async (db, cluster) => {
    await db.set('flag:sale', 'on', { consistency: 'all' });
    for (const node of ['n1', 'n2']) cluster.crash(node);
    await pass(cluster, 3000);
    const { kinds } = follow(flagsOf(db, 'now'));
    t.is(await db.get('flag:sale', { consistency: 'one', timeoutMs: 30_000 }), 'on');
    cluster.start(['n1', 'n2']);
    await pass(cluster, 5000);
    t.deepEqual(kinds.slice(0, 3), ['gap', 'put flag:sale', 'synced']);
  }));
