import { staged } from '../client/support/staged.js';
import { RawSpace } from '../harness/support/raw-space.js';
import { application } from './sim-application.js';

staged('the commands for keys work in a space, and show it in the main store', {}, async (t, stage) => {
  const { db, memdb } = await application(stage, 'shop');
  const run = async (line: string): Promise<string> => {
    const { code, text } = await memdb(line.split(' '));
    return `${code} ${text}`;
  };
  t.is(await run('set plan pro --space acme'), '0 stored\n');
  t.is(await run('cas seats 5 --absent --space acme'), '0 applied\n');
  t.is(await run('redis hset acme name Ada --space acme'), '0 1\n');
  t.deepEqual([await db.space('acme').get('seats'), await Array.fromAsync(db.keys())], ['5', ['acme']]);
  t.is(await run('get plan --space acme'), '0 pro');
  t.is(await run('contains plan --space other'), '3 false\n');
  t.regex(
    await run('get acme --space acme'),
    /^0 hash of 1 element\n {2}"name": "Ada"\n.*memdb redis --app shop --space acme HSCAN/s,
  );
  t.is(await run('keys --space acme'), '0 acme\nplan\nseats\n');
  t.is(await run('keys --space acme --reverse --limit 1'), '0 seats\n');
  t.regex(await run('keys --space acme --long --prefix pl'), /^0 string +3 ?B .* "plan"\n$/);

  t.is(
    await run('get acme'),
    '0 space of 3 keys\n  "acme"\n  "plan"\n  "seats"\nList its keys: memdb keys --app shop --space acme\n',
  );
  t.regex(await run('keys --long'), /^0 space +\d+ ?B +3 +- +"acme"\n/);
  for (const line of ['set acme v', 'delete acme']) t.regex(await run(line), /^1 .*space/);
  t.regex(await run('redis flushall --space acme'), /^1 /);
  for (const line of ['get plan --space=', 'get plan --space acme --database 1']) t.regex(await run(line), /^2 /);

  t.is(await run('delete plan --space acme'), '0 deleted\n');
  t.regex(
    await run('delete --prefix se --space acme --yes'),
    /^0 deleted 1 key with the prefix "se" in the space "acme"/,
  );
  t.deepEqual(await Array.fromAsync(db.space('acme').keys()), ['acme']);
  t.regex(await run('delete --prefix ac --yes'), /^0 deleted 1 space with 1 key, with the prefix "ac"/);
  t.deepEqual(await Array.fromAsync(db.keys()), []);
});

staged('a deletion by prefix counts the spaces, and the keys in them', {}, async (t, stage) => {
  const { db, memdb } = await application(stage, 'shop');
  await db.space('t:a').setMany(Array.from({ length: 1200 }, (_, at) => [`order:${at}`, 'tea'] as const));
  for (const name of ['t:b', 'u']) await db.space(name).set('plan', 'pro');
  await db.set('t:plain', 'v');
  await db.hash('t:cart').set('tea', '2');
  const figures = `2 keys and 2 spaces with 1,201 keys, with the prefix "t:" in shop's main store`;
  const words = ['delete', '--prefix', 't:'];
  t.like(await memdb([...words, '--dry-run']), { code: 0, text: `${figures}; nothing was deleted\n` });
  t.like(JSON.parse((await memdb([...words, '--dry-run', '--json'])).text), {
    counted: 4,
    deleted: 0,
    spaces: 2,
    keysInSpaces: 1201,
  });
  // The result tells what was deleted, which need not be what was counted.
  const readLine = () =>
    db
      .space('t:b')
      .set('seats', '5')
      .then(() => 'y');
  t.like(await memdb(words, { inputIsTerminal: true, readLine }), {
    code: 0,
    text: `Delete ${figures}? [y/N] deleted ${figures.replace('1,201', '1,202')}\n`,
  });
  t.deepEqual(await Array.fromAsync(db.keys()), ['u']);
});

staged('an empty prefix is refused with advice for the place that the command names', {}, async (t, stage) => {
  const { db, memdb } = await application(stage, 'shop');
  const advice = async (...place: string[]): Promise<string> => {
    const { code, text } = await memdb(['delete', '--prefix', '', '--yes', ...place]);
    t.is(code, 2);
    return text.trim();
  };
  for (const store of [db, db.atomic(0), db.atomic(1)]) await store.set('k', 'v');
  t.notRegex(await advice(), /FLUSHDB/);
  t.regex(await advice('--space', 'acme'), /the space "acme".*memdb space drop --app shop/);
  const flush = (await advice('--database', '1')).split('run memdb ')[1].split(' ');
  t.like(await memdb(flush), { code: 0 });
  t.deepEqual([await db.get('k'), await db.atomic(0).get('k'), await db.atomic(1).get('k')], ['v', 'v', undefined]);
});

staged('memdb space lists, sizes, expires and drops spaces', {}, async (t, stage) => {
  const { db, memdb } = await application(stage, 'shop');
  const run = (line: string) => memdb(['space', ...line.split(' ')]);
  for (const name of ['t:b', 't:a', 'u']) await db.space(name).set('plan', 'pro');
  await db.set('t:plain', 'v');
  t.like(await run('list --prefix t:'), { code: 0, text: 't:a\nt:b\n' });
  t.deepEqual(JSON.parse((await run('list --limit 1 --json')).text), { spaces: ['t:a'], count: 1, complete: false });
  t.like(await run('expire u --ttl 1h'), { code: 0 });
  const [size, expiresAt] = [await db.space('u').size(), (await db.space('u').expiresAt())?.toISOString()];
  t.deepEqual(JSON.parse((await run('size u --json')).text), {
    space: 'u',
    found: true,
    jobs: 0,
    receipts: 0,
    indexes: 0,
    ...size,
    expiresAt,
  });
  t.like(await run('expire u --never'), { code: 0 });
  t.regex((await run('size u')).text, /^1 key, \d+ ?B\n$/);
  t.regex((await run('drop u')).text, /add --yes/);
  t.like(await run('drop u --yes'), { code: 0, text: 'dropped\n' });
  for (const line of ['drop u --yes', 'size u', 'expire u --ttl 1s']) t.like(await run(line), { code: 3 });
  t.like(await run('drop t:plain --yes'), { code: 1 });
  t.deepEqual((await Array.fromAsync(db.keys())).sort(), ['t:a', 't:b', 't:plain']);
});

staged('memdb space shows jobs, receipts and indexes, and queries an index', {}, async (t, stage) => {
  const { db, memdb } = await application(stage, 'shop');
  const run = async (line: string, io = {}): Promise<string> => {
    const { code, text } = await memdb(`space ${line}`.split(' '), io);
    return `${code} ${text}`;
  };
  const [space, mail] = ['acme', 'mail'].map((name) => new RawSpace(stage.db, `shop:${name}`, 'shop:q'));
  const row = (at: number): string => JSON.stringify({ status: at % 2 ? 'open' : '7', at });
  await db.space('acme').setMany(Array.from({ length: 2500 }, (_, at) => [`t:${at}`, row(at)] as const));
  await space.build('["t:",0,"status","at"]');
  await space.run('memdb.build', '["t:",1,"at"]');
  await space.run('memdb.keep', 'r'.repeat(16), 2e12, 'yes');
  for (const one of [space, mail]) await one.enqueueMany(2);
  t.regex(await run('size acme'), /^0 2500 keys, 2 jobs, 1 receipt and 2 indexes, [\d.]+ ?KiB\n$/);
  t.like(JSON.parse((await run('size mail --json')).slice(2)), { found: true, keys: 0, jobs: 2, indexes: 0 });
  t.regex(
    await run('indexes acme'),
    /\ncomplete +2500 +\S+ +no +"t:" +"status,at"\n40% +1000 +\S+ +yes +"t:" +"at"\n$/,
  );

  const query = (words: string) => run(`query acme --prefix t: --by status,at ${words}`.trim());
  t.is(await query('open --start 2 --end 6'), `0 t:3 ${row(3)}\nt:5 ${row(5)}\n`);
  t.deepEqual([await query('"7" --count'), await query('7 --count')], ['0 1250\n', '0 0\n']);
  t.is((await query('')).split('\n').length, 2501);
  const { rows, cursor, complete } = JSON.parse((await query('open --reverse --limit 1 --json')).slice(2));
  t.deepEqual([rows, complete], [[{ key: 't:2499', value: row(2499) }], false]);
  t.regex(
    await query(`open --reverse --limit 2 --cursor ${cursor}`),
    /^0 t:2497 .*\nt:2495 .*\nmemdb: .* --cursor \S+\n$/,
  );
  t.regex(await query(`open --cursor ${cursor}`), /^[12] .*Invalid cursor/);
  t.regex(await query('open 1 2'), /^[12] .*more values/);
  t.regex(await run('query acme --prefix t: --by at 7'), /^1 .*not complete/);
  t.regex(await run('query acme --prefix t: --by owner'), /^3 .*no index/);

  const agreeing = { inputIsTerminal: true, readLine: async () => 'y' };
  t.regex(await run('drop mail', agreeing), /^0 Drop the space "mail", with 0 keys, 2 jobs, .*dropped/);
  t.regex(await run('indexes mail'), /^3 /);
});
