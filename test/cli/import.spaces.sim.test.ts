import type { Client } from '@memdb/client';
import type { BackupStage } from '../backup/backup-stage.js';
import { readTenants, writeTenants } from '../backup/tenants.js';
import { staged } from '../client/support/staged.js';
import { intercepted } from '../harness/support/intercepted-client.js';
import { application, fileWith, linesOf } from './sim-application.js';

const LATER = new Date('2100-01-01T00:00:00Z');
/** A space of the first size takes one request, and one of the second is staged. */
const SIZES = [3, 2100];
const keysOf = (space: string, count: number, value: string) =>
  Array.from({ length: count }, (_, at) => ({ space, key: `k${at}`, value }));

async function shop(stage: BackupStage) {
  const { db, memdb } = await application(stage, 'shop');
  /** Returns the exit code, and what the command has printed. */
  const run = async (line: string, lines: object[], wrap?: (client: Client) => Client) => {
    const [command, ...options] = line.split(' ');
    const { code, text } = await memdb([command, 'f.jsonl', ...options], fileWith(linesOf(...lines)), wrap);
    return `${code} ${text.replace(/^memdb: only an export.*\n/m, '')}`;
  };
  /** How many keys of a space have each value. */
  const values = async (space: string) => {
    const groups = Map.groupBy(await Array.fromAsync(db.space(space).range()), ({ value }) => value);
    return Object.fromEntries([...groups].map(([value, { length }]) => [value, length]));
  };
  return { db, memdb, run, values };
}

staged('an import removes keys of a space only if it is asked to', {}, async (t, stage) => {
  const { db, run, values } = await shop(stage);
  for (const size of SIZES) {
    const name = `t${size}`;
    const file = (value: string) => keysOf(name, size, value);
    t.is(await run('import', file('a')), `0 ${size} keys stored (${size} keys in 1 space)\n`);
    t.regex(await run('import', file('b')), /^0 /);
    await db.space(name).setMany([
      ['new', 'n'],
      ['newer', 'n'],
    ]);

    const refusal = /has 2 keys that the file lacks, such as "new". Use --merge-spaces .* --replace-spaces/;
    t.regex(await run('import --dry-run', file('c')), RegExp(`^1 keys +${size}: .*${refusal.source}`, 's'));
    t.regex(await run('import', file('c')), RegExp(`^1 .*${refusal.source}.*0 keys stored; ${size} refused`, 's'));
    t.regex(await run('import --dry-run --replace-spaces', file('c')), /^0 .*to remove +2 keys/s);
    t.regex(await run('import --dry-run --merge-spaces', file('c')), /^0 /);
    t.deepEqual(await values(name), { b: size, n: 2 });

    t.is(await run('import --merge-spaces', file('c')), `0 ${size} keys stored (${size} keys in 1 space)\n`);
    t.deepEqual(await values(name), { c: size, n: 2 });
    const { 1: json } = (await run('import --replace-spaces --json', file('d'))).split(/^0 /);
    t.like(JSON.parse(json), { keys: size, keysInSpaces: size, spaces: 1, removed: 2, refused: 0 });
    t.deepEqual(await values(name), { d: size });
  }
  t.deepEqual((await Array.fromAsync(db.keys())).sort(), ['t2100', 't3'], 'no staging key is left');
});

staged('a key that a program writes during an import stays', { nodes: 3 }, async (t, stage) => {
  const { db, run, values } = await shop(stage);
  /** Writes before the steps of the import that have this command, with a count from 1. */
  const writing = (command: string, write: (count: number) => unknown) => {
    let count = 0;
    return (client: Client) => intercepted(client, (names) => names.includes(command) && write(++count));
  };
  for (const [size, command, nth, expected] of [
    [3, 'memdb.commit', 1, { b: 3, n: 1 }],
    [2100, 'memdb.root', 2, { a: 2100, n: 1 }],
  ] as const) {
    const name = `t${size}`;
    await run('import', keysOf(name, size, 'a'));
    // This step comes after the import has compared the keys.
    const late = writing(command, (count) => count === nth && db.space(name).set('new', 'n'));
    t.regex(await run('import', keysOf(name, size, 'b'), late), 'b' in expected ? /^0 / : /^1 .*such as "new"/);
    t.deepEqual(await values(name), expected);
  }
  await db.space('t2100').delete('new');
  const busy = writing('memdb.root', (count) => db.space('t2100').set('k0', `${count}`));
  t.regex(await run('import', keysOf('t2100', 2100, 'b'), busy), /^1 .*keeps writing/);
  const creating = writing('memdb.adopt', () => db.space('fresh').set('new', 'n'));
  t.regex(await run('import', keysOf('fresh', 2100, 'b'), creating), /^1 .*has been taken meanwhile/);
  t.deepEqual(await values('fresh'), { n: 1 });
});

staged('a space replaces a string or hash of its name only if it is asked to', {}, async (t, stage) => {
  const { db, run, values } = await shop(stage);
  for (const size of SIZES) {
    const [text, hash] = [`text${size}`, `hash${size}`];
    await db.set(text, 'stays');
    await db.hash(hash).set('field', 'stays');
    const file = [...keysOf(text, size, 'a'), ...keysOf(hash, size, 'a')];
    for (const options of ['', ' --dry-run', ' --if-absent', ' --merge-spaces'])
      t.regex(await run(`import${options}`, file), /^1 (.*a key of another type has its name){2}/s);
    t.deepEqual([await db.get(text), await db.hash(hash).get('field')], ['stays', 'stays']);
    t.regex(await run('import --replace-spaces', file), /^0 .*; 2 removed/);
    t.deepEqual([await values(text), await values(hash)], [{ a: size }, { a: size }]);
  }
});

staged('--if-absent fails for a space that lacks keys, unless it may add them', {}, async (t, stage) => {
  const { db, run, values } = await shop(stage);
  for (const size of SIZES) {
    const name = `t${size}`;
    const file = keysOf(name, size, 'a').map((line) => ({ ...line, spaceExpiresAt: LATER }));
    await db.space(name).setMany([
      ['k1', 'n'],
      ['new', 'n'],
    ]);
    t.regex(await run('import --if-absent', file), RegExp(`^1 .*lacks ${size - 1} keys of the file.*--merge-spaces`));
    t.deepEqual(await values(name), { n: 2 });
    t.regex(await run('import --if-absent --merge-spaces', file), RegExp(`^0 ${size - 1} keys stored .*; 1 existed`));
    t.deepEqual([await values(name), await db.space(name).expiresAt()], [{ a: size - 1, n: 2 }, undefined]);
    t.is(await run('import --if-absent', file), `0 0 keys stored; ${size} existed and stay as they are\n`);
    t.regex(await run('import --merge-spaces', file), /^0 /);
    t.deepEqual([await values(name), await db.space(name).expiresAt()], [{ a: size, n: 1 }, undefined]);
  }
});

staged('a merge writes keys of all types, and their expiries', {}, async (t, stage) => {
  const [original, copy] = [await application(stage, 'shop'), await application(stage, 'copy')];
  const names = ['t1', 't10', 'large'];
  const read = async (app: string) =>
    Object.values(
      await readTenants(
        stage.db,
        names.map((name) => `${app}:${name}`),
      ),
    );
  await writeTenants(stage.db, stage.ports.clock.wallMs(), 'shop:');
  for (const name of names) {
    await copy.db.space(name).set('own', 'v');
    const expiresAt = await original.db.space(name).expiresAt();
    if (expiresAt !== undefined) await copy.db.space(name).expire({ expiresAt });
  }
  const file = fileWith((await original.memdb(['export'])).text);
  t.like(await copy.memdb(['import', 'f', '--merge-spaces'], file), {
    code: 0,
    text: '2511 keys stored (2511 keys in 3 spaces)\n',
  });
  for (const name of names) t.true(await copy.db.space(name).contains('own'));
  for (const name of names) await copy.db.space(name).delete('own');
  t.deepEqual(await read('copy'), await read('shop'));
});

staged('the expiry of a space may stand in any of its lines, and is removed only on purpose', {}, async (t, stage) => {
  const { db, run, values } = await shop(stage);
  for (const size of SIZES) {
    const name = `t${size}`;
    const ending = (spaceExpiresAt: Date) => [
      ...keysOf(name, size, 'a'),
      { space: name, key: 'z', value: 'a', spaceExpiresAt },
    ];
    const past = new Date(stage.ports.clock.wallMs() - 60_000);
    t.is(await run('import', ending(past)), `0 0 keys stored; ${size + 1} had expired\n`);
    t.deepEqual(await values(name), {});
    t.regex(await run('import', ending(LATER)), /^0 /);
    t.regex(await run(`compare --space ${name}`, ending(LATER)), /^0 /);
    const lasting = [...keysOf(name, size, 'b'), { space: name, key: 'z', value: 'b' }];
    t.regex(await run('import', lasting), /^1 .*it has an expiry/);
    t.regex(await run('import --merge-spaces', lasting), /^0 /);
    t.deepEqual(await db.space(name).expiresAt(), LATER);
    t.regex(
      await run(`compare --space ${name}`, lasting),
      RegExp(`^3 main store, space "${name}": its expiry is none`),
    );
    t.regex(await run('import --replace-spaces', lasting), /^0 /);
    t.is(await db.space(name).expiresAt(), undefined);
  }
  const gone = { key: 'otp', value: '7', expiresAt: new Date(stage.ports.clock.wallMs() - 60_000) };
  const file = [{ space: 'a', ...gone }, ...keysOf('b', 1, 'v'), { space: 'b', ...gone }];
  t.is(await run('import', file), '0 1 key stored (1 key in 1 space); 2 had expired\n');
  t.regex(
    await run('import --mirror --yes --space b', file),
    /^0 0 keys stored; 1 had expired; 1 unchanged; 0 removed/,
  );
  t.deepEqual((await Array.fromAsync(db.keys())).sort(), ['b', 't2100', 't3']);
});

staged('a sorted export keeps its spaces whole, and joined exports are read in turn', {}, async (t, stage) => {
  const [{ db, memdb }, copy] = [await shop(stage), await application(stage, 'copy')];
  await db.space('t').setMany([
    ['a', '1'],
    ['b', '2'],
    ['c', '3'],
  ]);
  await db.space('t').expire({ expiresAt: LATER });
  const first = (await memdb(['export'])).text;
  const sorted = linesOf(...first.trim().split('\n').sort());
  t.regex(sorted, /export:ends.*\n.*export:begins/);
  t.like(await copy.memdb(['import', 'f', '--replace-spaces'], fileWith(sorted)), { code: 0 });
  t.like(await copy.memdb(['compare', 'f'], fileWith(first)), { code: 0 });

  await db.space('t').delete('a');
  const joined = fileWith(first + (await memdb(['export'])).text);
  t.regex((await copy.memdb(['import', 'f'], joined)).text, /line 4: .*such as "a"/);
  t.like(await copy.memdb(['import', 'f', '--replace-spaces'], joined), { code: 0 });
  t.deepEqual(await Array.fromAsync(copy.db.space('t').keys()), ['b', 'c']);
  t.like(await copy.memdb(['compare', 'f'], joined), {
    code: 0,
    text: '2 keys of the source compared: no difference\n',
  });
});

staged(
  'compare and --mirror count each key in a space, and a mirror removes none for a broken file',
  {},
  async (t, stage) => {
    const { db, run, values } = await shop(stage);
    const main = { store: 'main', key: 'plain', value: 'v' };
    await run('import', [...keysOf('a', 5, 'v'), ...keysOf('b', 2, 'v'), ...keysOf('gone', 4, 'v'), main]);
    const file = [...keysOf('a', 3, 'v'), ...keysOf('b', 3, 'v'), ...keysOf('new', 2, 'v'), main];

    const { differences, count, keys } = JSON.parse((await run('compare --json', file)).slice(2));
    t.deepEqual([count, keys], [9, 9]);
    t.deepEqual(
      differences.map(({ space, key, difference }: Record<string, string>) => `${space} ${key} ${difference.slice(8)}`),
      [
        'a k3 MemDB',
        'a k4 MemDB',
        'b k2 the source',
        'new k0 the source',
        'new k1 the source',
        ...[0, 1, 2, 3].map((at) => `gone k${at} MemDB`),
      ],
    );
    t.regex(await run('import --mirror --dry-run', file), /^0 keys +9: .*spaces +3,.*to remove +6 keys/s);

    const broken = await run('import --mirror --yes', [...file, { key: 'no value' }]);
    t.regex(
      broken,
      /^1 .*"a" is not stored: that would remove keys.*\n3 keys stored .*; 3 unchanged; none removed.*; 4 refused/s,
    );
    t.deepEqual([await values('a'), await values('gone')], [{ v: 5 }, { v: 4 }]);
    t.is(await run('import --mirror --yes', file), '0 0 keys stored; 9 unchanged; 6 removed\n');
    t.deepEqual([await values('a'), await Array.fromAsync(db.spaces())], [{ v: 3 }, ['a', 'b', 'new']]);
  },
);

staged('an empty space is exported, imported, compared and mirrored with its expiry', {}, async (t, stage) => {
  const [original, { db, memdb, run, values }] = [await application(stage, 'original'), await shop(stage)];
  await original.db.space('trial').set('a', '1');
  await original.db.space('trial').expire({ expiresAt: LATER });
  await original.db.space('trial').delete('a');
  const line = { store: 'main', space: 'trial', spaceExpiresAt: LATER.toISOString() };
  for (const words of [['export'], ['export', '--space', 'trial']])
    t.like(JSON.parse((await original.memdb(words)).text), { ...line, key: undefined });

  t.regex(await run('compare', [line]), /^3 main store, space "trial": only in the source/);
  t.is(await run('import', [line]), '0 0 keys stored (0 keys in 1 space)\n');
  t.deepEqual([await values('trial'), await db.space('trial').expiresAt()], [{}, LATER]);
  t.regex(await run('compare', [line]), /^0 /);
  t.regex(await run('import', keysOf('trial', 1, 'v')), /^1 .*it has an expiry/);

  await db.space('trial').set('new', 'n');
  t.regex(await run('import', [line]), /^1 .*such as "new"/);
  t.regex(await run('import --mirror --yes', [line]), /^0 .*; 1 removed/);
  t.deepEqual([await values('trial'), await db.space('trial').expiresAt()], [{}, LATER]);

  await db.atomic(0).set('job', 'stays');
  const table = fileWith(`space,spaceExpiresAt,key,value\nother,${line.spaceExpiresAt},,\nother,,a,1\n`);
  t.regex((await memdb(['compare', 'f'], table)).text, /space "trial": only in MemDB/);
  t.like(await memdb(['import', 'f', '--mirror', '--yes'], table), { code: 0 });
  t.deepEqual([await Array.fromAsync(db.spaces()), await db.space('other').expiresAt()], [['other'], LATER]);
  t.is(await db.atomic(0).get('job'), 'stays', 'a file of spaces is one of the main store');
});

staged(
  'in format 9 an import refuses an empty space',
  { nodes: 1, formats: new Map([['n1', 9]]) },
  async (t, stage) => {
    const { db, run } = await shop(stage);
    const line = { space: 'trial', spaceExpiresAt: LATER };
    t.regex(await run('import', [line]), /^1 .*needs cluster format 10/);
    const gone = { ...line, key: 'otp', value: '7', expiresAt: new Date(stage.ports.clock.wallMs() - 60_000) };
    t.is(await run('import', [gone]), '0 0 keys stored; 1 had expired\n');
    t.regex(await run('compare', [gone]), /^0 /);
    t.deepEqual(await Array.fromAsync(db.keys()), []);
  },
);
