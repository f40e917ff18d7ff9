import { staged } from './support/staged.js';

staged(
  'a watch on an atomic database reports transactions, commands, expiries and flushes, and resumes',
  { nodes: 3 },
  async (t, stage) => {
    const database = stage.db.database(16);
    await database.set('k0', 'old');
    let watch = database.watch({ prefix: 'k', collections: true });
    const next = async (...expected: string[]): Promise<void> => {
      for (const text of expected) {
        const { value: event } = await watch.next();
        t.is([event?.kind, event?.key, event?.value ?? event?.collection].join(' ').trim(), text);
      }
    };
    await next('gap', 'put k0 old', 'synced');
    await database.transaction((tx) => {
      tx.set('other', 'x');
      tx.set('k1', 'a');
      tx.delete('k0');
    });
    await next('put k1 a', 'delete k0');
    await stage.call(16, 'hset', 'k2', 'f', 'v');
    watch = database.watch({ prefix: 'k', collections: true, from: watch.token });
    await next('put k2 hash');
    await stage.call(16, 'flushdb');
    await next('gap', 'synced');
    await database.set('k4', 'last');
    await next('put k4 last');
    await database.delete('k4');
    while (stage.cluster.names.some((name) => stage.cluster.node(name).store?.serial.keys !== 0))
      await stage.pause(500);
    await next('delete k4');
    await database.set('k3', 'brief', { ttlMs: 1000 });
    await next('put k3 brief', 'delete k3');
  },
);

staged('it lists more than one reply holds, and shows only what the access key may read', {}, async (t, stage) => {
  await stage.db.database(16).setMany(Array.from({ length: 150 }, (_, at) => [`a${at}`, 'x'.repeat(30_000)]));
  const watch = stage
    .withGrants({ read: ['a'] })
    .database(16)
    .watch();
  const keys = new Set<string | undefined>();
  for await (const { kind, key } of watch) {
    if (kind === 'synced')
      await stage.db.database(16).setMany([
        ['secret', ''],
        ['a last', ''],
      ]);
    if (key === 'a last') break;
    if (kind === 'put') keys.add(key);
  }
  t.is(keys.size, 150);
  await t.throwsAsync(
    stage
      .withGrants({ databases: [0] })
      .database(16)
      .watch()
      .next(),
    { code: 'not-permitted' },
  );
});

staged('a watch on another database has only its keys', {}, async (t, { db }) => {
  for (const number of [0, 3]) await db.database(number).set('k', `${number}`);
  for (const number of [0, 3]) {
    const seen: string[] = [];
    for await (const { kind, key, value } of db.database(number).watch()) {
      if (kind === 'synced') break;
      if (kind === 'put') seen.push(key + value);
    }
    t.deepEqual(seen, [`k${number}`]);
  }
});
