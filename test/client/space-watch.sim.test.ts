import type { KeyWatch, WatchEvent } from '@memdb/client';
import { SimRandom } from '../harness/simulator/world/sim-random.js';
import { beforeUpgrade, staged } from './support/staged.js';

async function take(watch: KeyWatch, count: number): Promise<string[]> {
  const events: (WatchEvent | undefined)[] = [];
  while (events.length < count) events.push((await watch.next()).value);
  return events.map((event) => [event?.kind, event?.key, event?.value].join(' ').trim());
}

staged(
  'a watch follows a space from before its first write, through a drop and its expiry',
  { nodes: 3 },
  async (t, stage) => {
    const acme = stage.db.space('acme');
    const watch = acme.watch();
    t.deepEqual(await take(watch, 2), ['gap', 'synced']);
    await Promise.all([stage.db.space('acme2').set('a', 'of another'), stage.db.set('acme3', 'no space')]);
    await acme.transaction((tx) => [tx.set('a', '1'), tx.set('b', '1')]);
    t.deepEqual(await take(watch, 2), ['put a 1', 'put b 1']);
    await acme.drop();
    await acme.set('a', '1');
    t.deepEqual(await take(watch, 2), ['delete b', 'put a 1']);
    await acme.drop();
    t.deepEqual(await take(watch, 1), ['delete a']);
    await stage.pause(120_000);
    await acme.set('a', '2');
    const { value: event } = await watch.next();
    t.like(event, { kind: 'put', value: '2', stamp: (await acme.getVersion('a')).stamp });
    await acme.expire({ ttlMs: 1000 });
    t.deepEqual(await take(watch, 2), ['put a 2', 'delete a']);
    await acme.set('c', '3');
    t.deepEqual(await take(acme.watch({ from: watch.token }), 3), ['gap', 'put c 3', 'synced']);
    await t.throwsAsync(take(stage.db.space('acme3').watch(), 2), { code: 'wrong-type' });
  },
);

staged('a watch from now learns of the expiry of a key that it has never reported', {}, async (t, { db }) => {
  await db.space('acme').set('kept', 'v');
  await db.space('acme').set('brief', 'v', { ttlMs: 1000 });
  t.deepEqual(await take(db.space('acme').watch({ from: 'now' }), 2), ['synced', 'delete brief']);
});

staged('an idle watch only polls, and a change reads only the changed values', { nodes: 3 }, async (t, stage) => {
  const acme = stage.db.space('acme');
  await acme.setMany(Array.from({ length: 1100 }, (_, at) => [`k${at}`, 'v']));
  const watch = acme.watch();
  t.is((await take(watch, 1102)).at(-1), 'synced');
  const next = take(watch, 1);
  await stage.pause(5000);
  const before = stage.db.stats.operations;
  await stage.pause(20_000);
  t.true(stage.db.stats.operations - before <= 3);
  await acme.set('k999', 'new');
  t.deepEqual(await next, ['put k999 new']);
  t.true(stage.db.stats.operations - before <= 7, `${stage.db.stats.operations - before} requests`);
});

staged('a copy that a watch keeps ends up equal, while nodes die and return', { nodes: 3 }, async (t, stage) => {
  const random = new SimRandom(7);
  const acme = stage.db.space('acme');
  const watched = (await stage.restricted({ read: ['acme'] })).space('acme');
  const copy = new Map<string, string>();
  let gaps = 0;
  const following = (async (): Promise<void> => {
    for await (const { kind, key, value } of watched.watch()) {
      if (kind === 'gap') gaps++;
      if (kind === 'put') copy.set(key, value);
      if (kind === 'delete') copy.delete(key);
      if (key === 'last') break;
    }
  })();
  for (let step = 0; step < 150; step++) {
    const [key, node] = [`k${random.below(6)}`, `n${1 + Math.floor(step / 50)}`];
    if (step % 50 === 10) stage.cluster.crash(node);
    if (step % 50 === 30) stage.cluster.start([node]);
    if (random.chance(0.05)) await acme.drop();
    else await (random.chance(0.3) ? acme.delete(key) : acme.set(key, `${step}`));
    await stage.pause(random.below(300));
  }
  await acme.set('last', 'v');
  await following;
  t.deepEqual(
    [[...copy].sort(), gaps],
    [(await Array.fromAsync(acme.entries())).map(({ key, value }) => [key, value]), 1],
  );
});

staged('a put tells when its key ends with the space, and comes again when that changes', {}, async (t, { db }) => {
  const acme = db.space('acme');
  const [soon, later, latest] = [2e12, 3e12, 4e12].map((ms) => new Date(ms));
  await acme.set('own', '1', { expiresAt: later });
  await acme.set('plain', '1');
  const watch = acme.watch({ from: 'now' });
  await watch.next();
  for (const [expiresAt, told] of [
    [latest, [later, latest]],
    [soon, [soon, soon]],
    [undefined, [later, undefined]],
  ] as const) {
    await (expiresAt === undefined ? acme.persist() : acme.expire({ expiresAt }));
    t.deepEqual([(await watch.next()).value?.expiresAt, (await watch.next()).value?.expiresAt], [...told]);
  }
  await watch.return();
});

staged('a watch delivers a transaction in one batch, whose last event is whole', { nodes: 3 }, async (t, { db }) => {
  const bank = db.space('bank');
  const names = Array.from({ length: 1500 }, (_, at) => `k${at}`);
  await bank.setMany(names.map((name) => [name, '10']));
  const writing = (async () => {
    for (let step = 0; step < 30; step++)
      await bank.transaction((tx) => [tx.add(`k${step}`, -10), tx.add('k999', 10), tx.delete(`k${step}`)]);
    await bank.set('last', '0');
  })();
  const copy = new Map<string, number>();
  for await (const events of bank.watch().batches()) {
    for (const { kind, key, value } of events) {
      if (kind === 'put') copy.set(key, Number(value));
      if (kind === 'delete') copy.delete(key);
    }
    t.is(
      copy.values().reduce((sum, value) => sum + value),
      15_000,
    );
    t.deepEqual(
      events.map(({ isWhole }) => isWhole === true),
      events.map((_, at) => at === events.length - 1),
    );
    if (copy.has('last')) break;
  }
  await writing;
  t.is(copy.size, 1471);
});

const LARGE = { valueBytesMax: 512 * 1024, segmentBytes: 4 * 1024 * 1024, hasUsualFuel: true };
staged(
  'a state of over 16 MiB comes in several batches, and only its last event is whole',
  LARGE,
  async (t, { db }) => {
    const large = db.space('large');
    const watch = large.watch({ from: 'now' }).batches();
    await watch.next();
    for (let at = 0; at < 80; at++) await large.set(`k${at}`, 'a'.repeat(256 * 1024));
    const batches = [(await watch.next()).value, (await watch.next()).value] as WatchEvent[][];
    t.deepEqual(
      batches.flat().map(({ isWhole }) => isWhole),
      [...Array(79).fill(undefined), true],
    );
  },
);

staged('a resumed watch has a gap only once it meets a deletion of which it has no name', {}, async (t, { db }) => {
  const acme = db.space('acme');
  await acme.setMany(['a', 'b'].map((key) => [key, '1']));
  const first = acme.watch();
  await take(first, 4);
  await acme.set('b', '2');
  const resumed = acme.watch({ from: first.token });
  t.deepEqual(await take(resumed, 1), ['put b 2']);
  await acme.delete('a');
  t.deepEqual(await take(resumed, 3), ['gap', 'put b 2', 'synced']);
  await acme.delete('b');
  t.deepEqual(await take(resumed, 1), ['delete b']);
  // That is the token of all watches of spaces before format 10.
  t.deepEqual(await take(acme.watch({ from: 'AQ' }), 2), ['gap', 'synced']);
});

const { options, upgrade } = beforeUpgrade();
staged('a watch works before format 10, and goes on across the switch without a gap', options, async (t, stage) => {
  const acme = stage.db.space('acme');
  await acme.setMany(['a', 'b', 'c'].map((key) => [key, '1']));
  const watches = [acme.watch(), acme.watch({ from: 'now' })];
  const expect = async (...events: string[]) => {
    for (const watch of watches) t.deepEqual(await take(watch, events.length), events);
  };
  t.deepEqual(await take(watches[0], 4), ['gap', 'put a 1', 'put b 1', 'put c 1']);
  await expect('synced');
  await acme.transaction((tx) => [tx.delete('a'), tx.set('d', '1')]);
  await expect('delete a', 'put d 1');
  await acme.expire({ expiresAt: new Date(4e12) });
  await expect('put b 1', 'put c 1', 'put d 1');
  await acme.delete('b');
  await upgrade(stage);
  await acme.set('c', '2');
  await expect('delete b', 'put c 2');
  await acme.delete('d');
  await expect('delete d');
});
