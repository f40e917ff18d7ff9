import { type ChangesBatch, jsonOfChanges, queue, type Space } from '@memdb/client';
import { beforeUpgrade, pinsIn, staged } from './support/staged.js';

const shown = ({ cleared, puts, isWhole }: ChangesBatch): string =>
  [
    ...cleared.map(({ after, before }) => `(${after ?? ''},${before ?? ''})`),
    ...puts.map(({ key, value }) => `${key}=${value}`),
    isWhole ? '.' : '…',
  ].join(' ');

/** Applies the changes since the last call, and returns the batches. */
function follower(space: Space, prefix = '') {
  const copy = new Map<string, string | undefined>();
  let since: string | undefined;
  const follow = async (): Promise<ChangesBatch[]> => {
    const batches = await Array.fromAsync(space.changes({ since, prefix }));
    for (const { cleared, puts, token } of batches) {
      for (const key of copy.keys()) if (cleared.some((range) => range.has(key))) copy.delete(key);
      for (const { key, value } of puts) copy.set(key, value);
      since = token;
    }
    return batches;
  };
  return { copy, follow };
}

staged(
  'a token outlasts restarts, a drop and a restore, and costs only what has changed',
  { nodes: 3 },
  async (t, stage) => {
    const acme = stage.db.space('acme');
    const { copy, follow } = follower(acme);
    const step = async () => (await follow()).map(shown);
    t.deepEqual(await step(), ['(,) .']);
    await acme.setMany(['a', 'b', 'c', 'd'].map((key) => [key, '1']));
    t.deepEqual(await step(), ['(,) a=1 b=1 c=1 d=1 .']);
    t.deepEqual(await step(), ['.']);
    await stage.beginBackup();
    await acme.transaction((tx) => [tx.delete('b'), tx.set('d', '2')]);
    for (const name of stage.cluster.names) stage.cluster.crash(name);
    stage.cluster.start();
    await stage.pause(200_000);
    t.deepEqual(await step(), ['(a,c) d=2 .']);
    await stage.beginRestore({ existing: 'overwrite' });
    await follow();
    t.deepEqual([...copy].sort().join(' '), 'a,1 b,1 c,1 d,1');
    await acme.drop();
    await acme.set('e', '3');
    await follow();
    t.deepEqual([...copy], [['e', '3']]);
  },
);

staged(
  'a pass of many pages ends beside a busy writer, on a state that the space had',
  { nodes: 3 },
  async (t, stage) => {
    const bank = stage.db.space('bank');
    await bank.setMany(Array.from({ length: 2500 }, (_, at) => [`k${1000 + at}`, '10']));
    let isMoving = true;
    const moving = (async () => {
      while (isMoving) await bank.transaction((tx) => [tx.add('k1000', -1), tx.add('k3499', 1)]);
    })();
    const { copy, follow } = follower(bank);
    t.deepEqual(
      (await follow()).map(({ isWhole }) => isWhole),
      [false, false, true],
    );
    t.is(
      copy.values().reduce((sum, value) => sum + Number(value), 0),
      25_000,
    );
    for await (const _ of bank.changes()) break;
    isMoving = false;
    await moving;
    await stage.pause(100);
    t.is(pinsIn(stage), 0);
  },
);

staged(
  'a live iterator yields each change of its prefix, and nothing for other keys or jobs',
  { nodes: 3 },
  async (t, stage) => {
    const acme = stage.db.space('acme');
    await using live = acme.changes({ prefix: 'k', live: true });
    const next = async () => shown((await live.next()).value as ChangesBatch);
    t.is(await next(), '(,) .');
    const waiting = next();
    await acme.set('other', 'v');
    await acme.enqueue(queue('q'), 1);
    await stage.pause(30_000);
    await acme.transaction((tx) => [tx.set('k1', 'a'), tx.set('k2', 'b', { ttlMs: 5000 })]);
    t.regex(await waiting, /k1=a k2=b \.$/);
    t.is(await next(), '(k1,) .');
    for (const name of stage.cluster.names) {
      stage.cluster.crash(name);
      await acme.set('k1', name, { timeoutMs: 20_000 });
      t.is(await next(), `k1=${name} .`);
      stage.cluster.start([name]);
      await stage.pause(5000);
    }
    await acme.expire({ expiresAt: new Date(4e12) });
    t.like((await live.next()).value, { cleared: [], puts: [], expiresAt: new Date(4e12) });
    await acme.drop();
    t.is(await next(), '(,) .');
    const pending = live.next();
    await live.return();
    t.true((await pending).done);
  },
);

staged('a batch has binary keys, collections and expiries, also as JSON', {}, async (t, { db }) => {
  const acme = db.space('acme');
  await acme.set(Uint8Array.of(0xfe), Uint8Array.of(0xff), { expiresAt: new Date(4e12) });
  await acme.hash('h').set('f', 'v');
  await acme.set('\u{1f600}', 'v');
  const [{ token }] = await Array.fromAsync(acme.changes({ values: false }));
  await acme.delete('\u{1f600}');
  await acme.hash('h').set('f', 'w');
  const [batch] = await Array.fromAsync(acme.changes({ since: ` ${token}\n` }));
  t.deepEqual(
    ['h', '\uffff', '\u{1f600}', Uint8Array.of(0xfe)].map((key) => batch.cleared[0].has(key)),
    [false, true, true, false],
  );
  t.like(jsonOfChanges(batch), {
    cleared: [{ after: 'h', beforeBase64: '/g==' }],
    puts: [{ key: 'h', collection: 'hash', value: undefined, version: batch.puts[0].version }],
  });
  t.like(jsonOfChanges((await Array.fromAsync(acme.changes()))[0]), {
    puts: [{ key: 'h' }, { keyBase64: '/g==', valueBase64: '/w==', expiresAt: new Date(4e12).toISOString() }],
  });
  t.throws(() => acme.changes({ since: 'now' }), { code: 'bad-request' });
  t.throws(() => acme.changes({ from: token } as object), { code: 'bad-request', message: /since/ });
  // The token of another prefix gets everything anew.
  t.deepEqual((await Array.fromAsync(acme.changes({ since: token, prefix: 'h' }))).map(shown), ['(,) h=undefined .']);
});

const { options, upgrade } = beforeUpgrade();
staged('a job or an expiry changes no key of a space that has no marks yet', options, async (t, stage) => {
  const writes = [(space: Space) => space.enqueue(queue('hooks'), 1), (space: Space) => space.expire({ ttlMs: 9e6 })];
  for (const at of writes.keys()) await stage.db.space(`old${at}`).set('a', '1');
  await upgrade(stage);
  for (const [at, write] of writes.entries()) {
    const space = stage.db.space(`old${at}`);
    const { follow } = follower(space);
    await follow();
    await write(space);
    t.deepEqual((await follow()).map(shown), ['.']);
    await space.delete('a');
    await space.set('b', '2');
    t.deepEqual((await follow()).map(shown), ['(,) b=2 .']);
  }
});
