import { readTenants, writeTenants } from '../backup/tenants.js';
import { staged } from '../client/support/staged.js';
import { application, fileWith, linesOf } from './sim-application.js';

const NAMES = ['t1', 't10', 'large'];
const of = (app: string): string[] => NAMES.map((name) => `${app}:${name}`);

staged('spaces are exported, imported into another application, compared and mirrored', {}, async (t, stage) => {
  const [shop, copy] = [await application(stage, 'shop'), await application(stage, 'copy')];
  await writeTenants(stage.db, stage.ports.clock.wallMs(), 'shop:');
  await shop.db.set('plain', 'v');
  const saved = Object.values(await readTenants(stage.db, of('shop')));
  const exported = await shop.memdb(['export']);
  t.is(exported.code, 0);
  t.regex(exported.text, /^\{"store":"main","space":"t1","key":"plan","value":"pro"[,}]/m);
  const run = (...words: string[]) => copy.memdb([words[0], 'f.jsonl', ...words.slice(1)], fileWith(exported.text));
  t.like(await run('import'), { code: 0, text: '2512 keys stored (2511 keys in 3 spaces)\n' });
  t.deepEqual(Object.values(await readTenants(stage.db, of('copy'))), saved);
  t.like(await run('compare'), { code: 0 });

  await copy.db.space('large').list('log').popLast();
  await copy.db.space('t1').set('extra', 'v');
  await copy.db.space('t2').set('plan', 'free');
  const { code, text } = await run('compare');
  t.is(code, 3);
  t.regex(text, /space "large", key "log": its length is 2500 in the source, 2499 in MemDB/);
  t.regex(text, /space "t1", key "extra": only in MemDB/);
  t.regex(text, /space "t2", key "plan": only in MemDB\n2512 keys .* 3 differences/s);
  t.like(await run('compare', '--space', 't10'), { code: 0 });
  t.regex((await run('import', '--if-absent')).text, /2512 existed/);
  t.regex((await run('import', '--space', 't1', '--replace-spaces')).text, /^4 keys stored .*; 1 removed/m);
  t.regex((await run('import', '--space', 't')).text, /has no whole space "t"/);
  t.regex((await run('import', '--mirror', '--yes')).text, /^1 key stored .*; 2511 unchanged; 1 removed/m);
  t.deepEqual(Object.values(await readTenants(stage.db, of('copy'))), saved);
  t.deepEqual((await Array.fromAsync(copy.db.keys())).sort(), ['large', 'plain', 't1', 't10']);

  const one = (await shop.memdb(['export', '--space', 't1'])).text.trim().split('\n');
  t.deepEqual(new Set(one.map((line) => JSON.parse(line).space)), new Set(['t1']));
  t.like(await shop.memdb(['export', '--space', 't']), { code: 3 });
  const rdb = await shop.memdb(['export', '--format', 'rdb', '--store', 'main']);
  t.is(rdb.code, 1);
  t.regex(rdb.text, /plain.*3 spaces with 2511 keys left out, since Redis has no such type: (?=.*"t10")/s);
});

staged('an export has each space from one moment, with a dead node', { nodes: 3 }, async (t, stage) => {
  const { db, memdb } = await application(stage, 'shop');
  await stage.db.space('blog:t').set('post', 'x'.repeat(5000));
  const sizes = { small: 2, medium: 200, large: 3000 };
  const namesOf = (size: number): string[] => Array.from({ length: size }, (_, at) => `k${at}`);
  for (const [name, size] of Object.entries(sizes))
    for (let at = 0; at < size; at += 200)
      await db.space(name).setMany(
        namesOf(size)
          .slice(at, at + 200)
          .map((key) => [key, 'x'.repeat(100)]),
      );
  stage.cluster.crash('n3');
  await stage.pause(2000);
  let [rounds, isOver] = [0, false];
  const writing = (async () => {
    for (; !isOver; rounds++, await stage.pause(20))
      for (const [name, size] of Object.entries(sizes))
        await db.space(name).setMany([0, size >> 1, size - 1].map((at) => [`k${at}`, `moved ${rounds}`]));
  })();
  await stage.pause(100);
  const acknowledged = rounds - 1;
  const { code, text } = await memdb(['export']);
  isOver = true;
  await writing;
  t.is(code, 0);
  const lines = text
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line));
  for (const [name, size] of Object.entries(sizes)) {
    const values = lines.filter(({ space }) => space === name).map(({ value }) => value);
    const moved = new Set(values.filter((value) => value.startsWith('moved')));
    t.deepEqual([values.length, moved.size], [size, 1], name);
    t.true(Number([...moved][0].slice(6)) >= acknowledged);
  }
  const request = { database: 0, space: Buffer.from('blog:t'), session: 0, chunk: 0 };
  const restricted = await stage.restricted({ read: ['shop:'] });
  await t.throwsAsync(restricted.admin.databasePages(stage.cluster.node('n1').number, request), {
    code: 'not-permitted',
  });
});

staged('an import stores a space whole or not at all', {}, async (t, stage) => {
  const { db, memdb } = await application(stage, 'shop');
  const line = (space: string, key: string, more = {}) => ({ space, key, value: 'v', ...more });
  const part = (number: number, more: boolean) => ({
    space: 'a',
    key: 'l',
    type: 'list',
    part: number,
    more,
    elements: ['e'],
  });
  const many = Array.from({ length: 4500 }, (_, at) => line('a', `k${at}`));
  const plain = { store: 'main', key: 'plain', value: 'v' };
  await db.space('a').set('old', 'stays');
  for (const [file, reason] of [
    [linesOf(line('a', '1'), line('a', '2', { ttl: 'soon' }), line('a', '3')), /line 2 is rejected/],
    [linesOf('{"space":"a","key":"1","val', line('a', '2')), /line 1 is rejected/],
    [linesOf({ ...line('a', '1'), 'export:begins': null }, ...many), /cut off/],
    [
      linesOf({ ...line('a', '1'), 'export:begins': null }, { ...plain, 'export:begins': null, 'export:ends': null }),
      /cut off/,
    ],
    [
      linesOf(line('a', '1', { spaceExpiresAt: 4e9 }), line('a', '2', { spaceExpiresAt: 4e9 + 1 })),
      /another spaceExpiresAt/,
    ],
    [linesOf(line('a', '1'), part(1, true)), /last part of a collection is missing/],
    [linesOf(part(1, true), part(3, false)), /missing before line 2/],
    [linesOf(line('a', '1'), line('a', '2', { value: 'x'.repeat(40_000) })), /the space "a" is not stored/],
    [linesOf(line('a', '1', { database: 16 })), /belongs to the main store/],
    [linesOf({ store: 'main', key: 'a', value: 'v' }), /space/],
  ] as const) {
    const { code, text } = await memdb(['import', 'f.jsonl', '--replace-spaces'], fileWith(file));
    t.is(code, 1, text);
    t.regex(text, reason);
    t.deepEqual([await Array.fromAsync(db.space('a').keys()), await Array.fromAsync(db.spaces())], [['old'], ['a']]);
  }
  const apart = fileWith(linesOf(line('a', '1'), line('c', '1'), line('a', '2')));
  const ofFile = await memdb(['import', 'f.jsonl'], apart);
  t.regex(`${ofFile.code} ${ofFile.text}`, /^1 .*"a" is left out: its lines must follow each other/s);
  t.deepEqual(
    [await Array.fromAsync(db.space('a').keys()), await Array.fromAsync(db.space('c').keys())],
    [['old'], ['1']],
  );
  const ofPipe = await memdb(['import', '-'], { ...apart, isFile: () => false });
  t.regex(`${ofPipe.code} ${ofPipe.text}`, /^1 .*line 3 .* may now hold only its first lines/s);
  t.like(
    await memdb(['import', 'f.csv', '--replace-spaces'], fileWith('space,key,value,ttl\na,plan,pro,\na,otp,7,1m\n')),
    { code: 0 },
  );
  t.deepEqual(await Array.fromAsync(db.space('a').keys()), ['otp', 'plan']);
  t.not((await db.space('a').getVersion('otp')).expiresAt, undefined);
});
