import { type Client, MemDbError } from '@memdb/client';
import test from 'ava';
import { History } from '../../src/backup/history/history.js';
import { keyLosses } from '../../src/backup/history/key-losses.js';
import { withMethods } from '../../src/cli/cluster/client-views.js';
import { Applications } from '../../src/provisioning/applications.js';
import { operatorOptions } from '../harness/simulator/actors/client/application-access.js';
import { BackupStage } from './backup-stage.js';

const entries = (count: number, prefix: string) =>
  Array.from({ length: count }, (_, at) => [prefix + at, 'v'] as const);
const BACK_UP = 'backup --to B --keep 1';

/** The applications `shop` and `blog`. The latter has more keys than all that the former gets. */
async function twoApplications(nodes = 1): Promise<{ stage: BackupStage; operator: Applications }> {
  const stage = new BackupStage(1, { awaits: true, nodes });
  const operator = new Applications(operatorOptions(stage.cluster, stage.ports, 10_000));
  for (const name of ['shop', 'blog']) await stage.settle(operator.create(name, { memory: '4MiB', databases: 1 }));
  await stage.settle(stage.db.setMany(entries(300, 'blog:post:')));
  return { stage, operator };
}

/** A client to which the nodes refuse to count their keys. */
function withoutCounts(db: Client, error: MemDbError): Client {
  const openSnapshot: Client['openSnapshot'] = async (...words) =>
    Object.assign(await db.openSnapshot(...words), {
      countKeys: () => {
        throw error;
      },
    });
  return withMethods(db, { openSnapshot });
}

for (const [what, write, lose] of [
  ['keys', (db) => db.setMany(entries(100, 'shop:order:')), (db) => db.deleteRange({ prefix: 'shop:' })],
  ['only space', (db) => db.space('shop:acme').setMany(entries(100, 'k')), (db) => db.space('shop:acme').drop()],
  [
    'keys in a space',
    (db) => db.space('shop:acme').setMany(entries(100, 'k')),
    (db) => db.space('shop:acme').deleteRange({ start: 'k1' }),
  ],
] satisfies [string, (db: Client) => Promise<unknown>, (db: Client) => Promise<unknown>][]) {
  test.serial(`a backup spares the last restore point before a small application has lost its ${what}`, async (t) => {
    const { stage } = await twoApplications();
    await stage.settle<unknown>(write(stage.db));
    await stage.memdb(BACK_UP);
    await stage.settle<unknown>(lose(stage.db));
    const { code, text } = await stage.memdb(BACK_UP);
    t.is(code, 0);
    t.regex(
      text,
      /in shop's main store this backup has [01] keys, and the one before had 100\..*: memdb restore --app shop --store main --from B --at 1\n/,
    );
    t.regex(text, /2 kept, and 0 pruned/);
    t.notRegex(text, /database 0/);
    t.regex((await stage.memdb(BACK_UP)).text, /restore point 1 is pruned now.*2 pruned/s);
  });
}

test.serial(
  'dropping one tenant of many holds no pruning back, but dropping most does, however small they are',
  async (t) => {
    const stage = new BackupStage(1, { awaits: true });
    const tenants = Array.from({ length: 10 }, (_, at) => stage.db.space(`t${at}`));
    await stage.settle(
      Promise.all([
        ...tenants.map((one) => one.setMany(entries(5, 'k'))),
        stage.db.space('large').setMany(entries(99, 'k')),
      ]),
    );
    await stage.memdb(BACK_UP);
    await stage.settle(tenants[0].drop());
    t.regex((await stage.memdb(BACK_UP)).text, /^B: .*\n.*1 kept, and 1 pruned.\n$/);
    await stage.settle(stage.db.deleteRange({ prefix: 't' }));
    t.regex(
      (await stage.memdb(BACK_UP)).text,
      /counting a space as one key\) this backup has 1 keys.* had 10.*0 pruned/s,
    );
  },
);

test.serial('the warning of a removed application says how to restore it whole', async (t) => {
  const { stage, operator } = await twoApplications();
  const { first } = (await stage.backup()).manifest.applications?.find(({ name }) => name === 'shop') ?? { first: 0 };
  await stage.fill(first, 'job:', 20);
  await stage.backup();
  await stage.settle(operator.remove('shop'));
  await stage.settle(operator.registry.until(({ newest }) => newest.all.length === 1, 120_000));
  await stage.backup({ keep: { count: 1 } });
  t.regex(
    stage.warnings[0],
    /shop's Redis store this backup has 0 keys.*memdb restore --app shop --from s3:..b --at 2$/,
  );
  t.deepEqual((await History.read(stage.target())).ids, [2, 3]);
});

test.serial('the guard goes on across the upgrade from nodes that cannot count by application', async (t) => {
  const { stage } = await twoApplications();
  const { db, directory: target, warnings } = stage;
  const client = withoutCounts(db, new MemDbError('bad-request', 'this node does not know operation 0x2d'));
  await stage.settle(db.space('shop:acme').setMany(entries(1000, 'k')));
  await stage.backup({ client, target });
  await stage.backup({ target });
  t.deepEqual(warnings, []);
  await stage.backup({ client, target });
  const { text } = await stage.memdb('backups --from B');
  t.regex(text, /2 restore points, the last of which is 3, have one count for database 0/);
  t.regex(text, /\n1 .* 301 +db0=301\n2 .* 1300 +blog.main=300 shop.main=1000\n3 .* 301 +db0=301\n$/);
  t.regex((await stage.memdb('backups --from B --app shop')).text, /\n1 .* unknown\n2 .* 1000 +shop.main=1000\n/);
  t.regex((await stage.memdb('backups --from B --verify --at 3')).text, /1300 keys \(blog.main=300 shop.main=1000\)/);

  await stage.settle(db.deleteRange({ prefix: 'blog:' }));
  t.deepEqual((await stage.backup({ target, keep: { count: 1 } })).pruned?.removed, [1]);
  t.regex(warnings.join('\n'), /blog's main store .* --at 2\n.*database 0 .* has 1 keys, and the one before had 301/);

  const failing = withoutCounts(db, new MemDbError('timeout', 'no answer'));
  t.is((await stage.backup({ client: failing, target })).manifest.mainStores, undefined);
  t.regex(warnings.join(), /cannot tell whether an application has lost keys.*node 1: no answer/);
});

test.serial(
  'the nodes count exactly, over many pages, with more nodes than replicas and one of them down',
  async (t) => {
    const { stage } = await twoApplications(4);
    const { db } = stage;
    const large = db.space('shop:large');
    await stage.settle(
      Promise.all([
        db.setMany(entries(4000, 'shop:k')),
        db.setMany(entries(7, 'shopping:')),
        db.set('shop:brief', 'v', { ttlMs: 1000 }),
        large.setMany(entries(1500, 'k')),
        ...entries(200, 'lasting').map(([key]) => large.set(key, 'v', { ttlMs: 3_600_000 })),
        ...entries(250, 'shop:t').map(([name]) => db.space(name).setMany(entries(2, 'k'))),
      ]),
    );
    await stage.fill(3, 'shop:', 5);
    await stage.settle(stage.pause(2000));
    stage.cluster.crash('n2');
    t.deepEqual((await stage.backup()).manifest.mainStores, [
      { application: '', keys: 7 },
      { application: 'blog', keys: 300 },
      { application: 'shop', keys: 6200 },
    ]);
  },
);

test.serial('memdb backups shows the keys of each application, and with --space those of a tenant', async (t) => {
  const { stage } = await twoApplications();
  const acme = stage.db.space('shop:tenant:acme');
  for (const change of [
    () => stage.db.set('other', 'v'),
    () => acme.setMany([...entries(50, 'doc:'), ['plan', 'pro']]),
    () => acme.deleteRange({ prefix: 'doc:' }),
  ]) {
    await stage.settle<unknown>(change());
    await stage.memdb('backup --to B');
  }
  const list = (words: string) => stage.memdb(`backups --from B ${words}`.trim());
  t.regex(
    (await list('')).text,
    /^ID.*\n1 .* 301 +db0=1 blog.main=300\n2 .* 352 +db0=1 blog.main=300 shop.main=51\n3 .* 302 .*=1\n$/,
  );
  t.like(JSON.parse((await list('--json --at 2')).text).restorePoints[0], {
    keys: { 0: 352 },
    mainStores: [
      { application: '', keys: 1 },
      { application: 'blog', keys: 300 },
      { application: 'shop', keys: 51 },
    ],
  });
  const { code, text } = await list('--app shop --space tenant:acme');
  t.deepEqual([code, text.replaceAll(/ +\S+Z /g, '')], [0, 'ID  COMPLETED             KEYS\n3 1\n2 51\n1 absent\n']);
  t.like(JSON.parse((await list('--app shop --space tenant:acme --json --at 2')).text), {
    restorePoints: [{ id: 2, found: true, keys: 51 }],
  });
  t.like(await list('--app shpo'), {
    code: 3,
    text: 'memdb: no restore point has an application "shpo"; they have blog, shop\n',
  });
  const forgotten = await list('--space tenant:acme');
  t.true(forgotten.code === 3 && forgotten.text.endsWith('add --app\n'), forgotten.text);

  const { disk } = stage.ports;
  for (const name of disk.list('data')) if (name.startsWith('0000000003-')) disk.remove(`data/${name}`);
  const damaged = await list('--app shop --space tenant:acme');
  t.is(damaged.code, 1);
  t.regex(damaged.text, /restore point 3 is damaged.*\n3 .* unknown\n2 .* 51\n/s);
});

test('an application is followed by its name, whatever the numbers of its databases', (t) => {
  const at = (id: number, name: string, first: number) => ({
    id,
    keys: { [first]: 10 },
    applications: [{ name, first, count: 1 }],
  });
  t.deepEqual(keyLosses([at(1, 'shop', 32), at(2, 'shop', 40)]), []);
  t.like(keyLosses([at(1, 'shop', 32), at(2, 'wiki', 32)]), [{ point: 1, keysLeft: 0, flags: '--app shop' }]);
});
