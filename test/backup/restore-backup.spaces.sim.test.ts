import type { Client } from '@memdb/client';
import test from 'ava';
import { RestorePart } from '../../src/backup/contents/restore-part.js';
import { salvageLogs } from '../../src/backup/take/salvage-logs.js';
import { withMethods } from '../../src/cli/cluster/client-views.js';
import { registerPromote } from '../../src/cli/commands/promote.js';
import { Applications } from '../../src/provisioning/applications.js';
import { staged } from '../client/support/staged.js';
import { operatorOptions } from '../harness/simulator/actors/client/application-access.js';
import { runCommand } from '../harness/simulator/actors/command-line.js';
import { BackupStage } from './backup-stage.js';
import { readTenants, writeTenants } from './tenants.js';

const NAMES = ['large', 't1', 't10'];
const SIZES: Record<string, number> = { large: 2501, t1: 4, t10: 6 };
const ABSENT = { expiresAt: undefined, keys: {} };
const only = (space: string) => ({ part: new RestorePart({ space }) });

/** Backs up the tenants, and returns what they hold. */
async function backUpTenants(stage: BackupStage): Promise<Record<string, unknown>> {
  await writeTenants(stage.db, stage.ports.clock.wallMs());
  await stage.beginBackup();
  return readTenants(stage.db);
}

staged('a restore brings spaces back with all types and expiries, but not what has expired', {}, async (t, stage) => {
  const { db } = stage;
  await db.space('over').set('otp', '1', { ttlMs: 5000 });
  await db.space('ended').set('plan', 'trial');
  await db.space('ended').expire({ ttlMs: 5000 });
  await db.space('t1').set('brief', '1', { ttlMs: 5000 });
  await db.set('plain', 'v');
  await backUpTenants(stage);
  await stage.pause(6000);
  const saved = await readTenants(db);
  await db.deleteRange({ start: 'a' });
  t.like(await stage.beginRestore({ client: undefined }), { keys: 2512, spaces: 3, keysInSpaces: 2511, expired: 3 });
  t.like(await stage.beginRestore(), { written: 2512, differing: 0, shortfalls: [] });
  t.deepEqual(await readTenants(db), saved);
  t.deepEqual((await Array.fromAsync(db.keys())).sort(), ['large', 'plain', 't1', 't10']);
});

staged(
  'one space is restored alone, kept whole by a merge, and replaced whole by an overwrite',
  {},
  async (t, stage) => {
    const { db } = stage;
    const saved = await backUpTenants(stage);
    for (const name of NAMES) {
      await db.deleteRange({ start: 'a' });
      t.like(await stage.beginRestore(only(name)), { written: SIZES[name], shortfalls: [] });
      t.deepEqual(await Array.fromAsync(db.keys()), [name]);
      const space = db.space(name);
      await Promise.all([space.deleteRange({ start: 'l' }), space.set('added', 'later'), space.persist()]);
      const changed = await readTenants(db, [name]);
      await t.throwsAsync(stage.beginRestore(only(name)), { code: 'cluster-not-empty', message: /--overwrite/ });
      const kept = (await space.size()).keys - 1;
      const merged = await stage.beginRestore({ ...only(name), existing: 'merge' });
      t.like(merged, { written: 0, kept, missing: SIZES[name] - kept, differing: 0 });
      t.regex(
        merged.shortfalls.join(),
        new RegExp(`^1 space of the cluster lacks .* --space ${name} --as ${name}-restored `),
      );
      t.deepEqual(await readTenants(db, [name]), changed);
      t.like(await stage.beginRestore({ ...only(name), existing: 'overwrite' }), {
        written: SIZES[name],
        removed: 1,
        differing: 0,
      });
      t.deepEqual(await readTenants(db, [name]), { [name]: saved[name] });
      await space.drop();
      await db.set(name, 'a string');
      for (const mergesSpaces of [false, true]) {
        const { shortfalls, ...counts } = await stage.beginRestore({ ...only(name), existing: 'merge', mergesSpaces });
        t.like({ ...counts, reasons: shortfalls.length }, { kept: 0, written: 0, missing: SIZES[name], reasons: 1 });
        t.is(await db.get(name), 'a string');
      }
      t.like(await stage.beginRestore({ ...only(name), existing: 'overwrite' }), {
        written: SIZES[name],
        differing: 0,
      });
    }
  },
);

staged('a merge keeps a space that a client creates while the restore writes it', {}, async (t, stage) => {
  const { db } = stage;
  await backUpTenants(stage);
  await db.deleteRange({ start: 'a' });
  const relayCommands: Client['relayCommands'] = async (key, commands, isWrite, options) => {
    if (isWrite && NAMES.includes(`${Buffer.from(key)}`)) await db.space(key).set('new', 'v');
    return db.relayCommands(key, commands, isWrite, options);
  };
  t.like(await stage.beginRestore({ client: withMethods(db, { relayCommands }), existing: 'merge' }), {
    written: 0,
    missing: 2511,
  });
  for (const name of NAMES) t.deepEqual(await Array.fromAsync(db.space(name).keys()), ['new']);
});

staged(
  'a merge of spaces adds the keys of all types that they lack, and keeps every newer write',
  {},
  async (t, stage) => {
    const { db } = stage;
    const saved = await backUpTenants(stage);
    await db.space('t1').drop();
    await db.space('t10').set('new', 'v');
    await db.space('t10').deleteMany(['logo', 'hash', 'set', 'zset', 'list', 'stream']);
    await db.space('large').deleteRange({ start: 'k2' });
    let hasWritten = false;
    // A client writes one of the missing keys after the restore has found it absent.
    const relayCommands: Client['relayCommands'] = async (key, commands, isWrite, options) => {
      const isMeant = isWrite && commands.some((words) => words.some((word) => `${Buffer.from(word)}` === 'k7'));
      if (isMeant && !hasWritten) await db.space('large').set('k7', 'newer');
      hasWritten ||= isMeant;
      return db.relayCommands(key, commands, isWrite, options);
    };
    const client = withMethods(db, { relayCommands });
    t.like(await stage.beginRestore({ client, existing: 'merge', mergesSpaces: true }), {
      ...{ written: 2511 - 1113, kept: 1113 },
      ...{ differing: 1, missing: 0, shortfalls: [] },
    });
    t.deepEqual([await db.space('large').get('k7'), await db.space('t10').get('new')], ['newer', 'v']);
    await Promise.all([db.space('large').set('k7', '7'), db.space('t10').delete('new')]);
    t.deepEqual(await readTenants(db), saved);
  },
);

test.serial('a tenant that has lost half of its keys gets them back, beside itself or into itself', async (t) => {
  const stage = new BackupStage(1, { awaits: true, nodes: 3 });
  const { db, cluster, ports } = stage;
  await stage.settle(new Applications(operatorOptions(cluster, ports, 10_000)).create('shop', { memory: '4MiB' }));
  const acme = db.space('shop:tenant:acme');
  const contents = async (name: string) =>
    Object.fromEntries(
      (await stage.settle(Array.fromAsync(db.space(`shop:${name}`).range()))).map(({ key, value }) => [key, value]),
    );
  const before = { 'doc:1': 'a', 'doc:2': 'b', plan: 'pro', seats: '5' };
  await stage.settle(acme.setMany(Object.entries(before)));
  await stage.memdb('backup --to B');
  await stage.settle(
    acme.deleteMany(['doc:1', 'doc:2']).then(() =>
      acme.setMany([
        ['seats', '6'],
        ['doc:3', 'c'],
      ]),
    ),
  );
  const after = await contents('tenant:acme');
  const restore = async (words: string, code: number, expected: RegExp): Promise<void> => {
    const result = await stage.memdb(`restore --from B ${words}`);
    t.regex(result.text, expected);
    t.is(result.code, code, words);
  };
  const space = '--app shop --space tenant:acme';

  for (const part of ['', '--app shop ', `${space} `])
    await restore(
      `${part}--merge`,
      1,
      /"tenant:acme" of shop lacks 2 keys.*--merge-spaces.* --app shop --space tenant:acme --as tenant:acme-restored .*\n0 keys restored;.* 2 keys existed.* 1 keys differ.* 2 keys are missing; NOT COMPLETE/s,
    );
  await restore(space, 1, /has a space "tenant:acme".*--merge-spaces.*--as NAME.*--overwrite/);
  await restore(`${space} --as copy --dry-run`, 0, /4 keys would be restored/);
  await restore(`${space} --as copy`, 0, /\n4 keys restored; 4 keys of the backup are in 1 space\n/);
  await restore(`${space} --as copy`, 1, /has a space "copy"/);
  await restore('--space shop:tenant:acme --as shop:7', 0, /4 keys restored/);
  t.deepEqual([await contents('copy'), await contents('7'), await contents('tenant:acme')], [before, before, after]);
  await restore(`${space} --as=`, 2, /--as is empty/);
  await restore('--app shop --database 0 --as copy', 2, /a name only with --space/);
  await restore('--app shop --space tenant:none --as other', 1, /has no space "tenant:none".* --space tenant:none`/);
  await restore(`${space} --merge-spaces --overwrite`, 2, /cannot be used with/);

  await restore(
    `${space} --merge-spaces`,
    0,
    /\n2 keys restored;.* 2 keys existed and stay as they are; 1 keys differ/,
  );
  t.deepEqual(await contents('tenant:acme'), { ...before, ...after });
  await restore(`${space} --merge`, 0, /0 keys restored/);
  await restore(
    `${space} --overwrite`,
    0,
    /"tenant:acme" of shop loses 1 newer key.*\n4 keys restored;.* 1 newer keys of spaces are removed/s,
  );
  t.deepEqual(await contents('tenant:acme'), before);
});

staged('a space is whole or absent after an interruption at any write, and after a refusal', {}, async (t, stage) => {
  const { db } = stage;
  const saved = await backUpTenants(stage);
  await db.space('large').drop();
  let [allowed, isRestored] = [0, false];
  for (; !isRestored; allowed += 2) {
    let left = allowed;
    const relayCommands: Client['relayCommands'] = (key, commands, isWrite, options) =>
      isWrite && left-- <= 0 ? Promise.reject(new Error('ended')) : db.relayCommands(key, commands, isWrite, options);
    const client = withMethods(db, { relayCommands });
    await stage.beginRestore({ ...only('large'), client }).catch((error) => t.is(error.message, 'ended'));
    isRestored = await db.contains('large');
    t.deepEqual(await readTenants(db, ['large']), { large: isRestored ? saved.large : ABSENT });
  }
  t.true(allowed > 4);

  const small = new BackupStage(2, { awaits: true, valueBytesMax: 1024 });
  const restore = async (): Promise<void> => {
    await small.db.space('t10').set('old', 'stays');
    const { shortfalls } = await small.beginRestore({ ...only('t10'), target: stage.target(), existing: 'overwrite' });
    t.regex(shortfalls.join(), /1 values are not restored/);
    t.deepEqual(
      [await Array.fromAsync(small.db.keys()), await Array.fromAsync(small.db.space('t10').keys())],
      [['t10'], ['old']],
    );
  };
  await small.settle(restore());
});

test.serial(
  'a space whose keys have expired since the backup keeps its expiry, unless the cluster cannot',
  async (t) => {
    const stage = new BackupStage(1, { awaits: true });
    const trial = stage.db.space('trial');
    await stage.settle(trial.set('otp', '7', { ttlMs: 5000 }).then(() => trial.expire({ ttlMs: 3_600_000 })));
    const expiresAt = await stage.settle(trial.expiresAt());
    await stage.backup();
    await stage.settle(trial.drop().then(() => stage.pause(6000)));
    t.like(await stage.restore(), { keys: 0, spaces: 1, expired: 1, shortfalls: [] });
    t.deepEqual(await stage.settle(Promise.all([trial.expiresAt(), Array.fromAsync(trial.keys())])), [expiresAt, []]);

    const older = new BackupStage(2, { awaits: true, formats: new Map([['n1', 9]]) });
    await older.settle(older.pause(7000));
    t.like(await older.restore({ target: stage.target() }), { shortfalls: ['1 values are not restored'] });
    t.regex(older.warnings.join(), /"trial".*needs cluster format 10/);
  },
);

staged('an overwrite puts no string or collection in the place of a space', {}, async (t, stage) => {
  const { db } = stage;
  await Promise.all([db.set('a', 'v'), db.hash('b').set('f', 'v'), db.set('c', 'v')]);
  await stage.beginBackup();
  await db.deleteRange({ start: 'a' });
  for (const name of ['a', 'b']) await db.space(name).set('plan', 'pro');
  const { shortfalls } = await stage.beginRestore({ existing: 'overwrite' });
  t.regex(shortfalls.join(), /2 values are not restored/);
  t.deepEqual(await Promise.all([db.space('a').get('plan'), db.space('b').get('plan'), db.get('c')]), [
    'pro',
    'pro',
    'v',
  ]);
});

staged('the spaces of an application are restored with it, or alone', {}, async (t, stage) => {
  const { db, cluster, ports } = stage;
  const operator = new Applications(operatorOptions(cluster, ports, 10_000));
  await operator.create('shop', { memory: '4MiB', databases: 1 });
  const names = NAMES.map((name) => `shop:${name}`);
  await writeTenants(db, ports.clock.wallMs(), 'shop:');
  const saved = await readTenants(db, names);
  await stage.beginBackup();
  await operator.remove('shop');
  const client = stage.adminClient();
  await client.ready();
  t.like(await stage.beginRestore({ app: 'shop', client }), { written: 2511, shortfalls: [] });
  t.deepEqual(await readTenants(db, names), saved);
  for (const name of names) await db.space(name).drop();
  t.like(await stage.beginRestore({ app: 'shop', client, partOfApp: { space: 't1' } }), { written: 4 });
  t.deepEqual(await Array.fromAsync(db.keys()), ['shop:t1']);
});

staged('a merge needs room only for the keys that a space lacks', {}, async (t, stage) => {
  const { db, cluster, ports } = stage;
  await new Applications(operatorOptions(cluster, ports, 10_000)).create('shop', { memory: '4MiB', databases: 1 });
  const spaces = Object.entries({ large: 170, a: 40, b: 40, c: 40, d: 40, e: 40 });
  const keysOf = (count: number) => Array.from({ length: count }, (_, at) => `k${at}`);
  for (const [name, count] of spaces)
    for (const key of keysOf(count)) await db.space(`shop:${name}`).set(key, 'v'.repeat(10_000));
  await stage.beginBackup();
  for (const [name, count] of spaces) await db.space(`shop:${name}`).deleteMany(keysOf(count / 2));
  await stage.pause(3000);
  const client = stage.adminClient();
  await client.ready();
  const restored = await stage.beginRestore({ app: 'shop', client, existing: 'merge', mergesSpaces: true });
  t.like(restored, { written: 185, shortfalls: [] });
});

test.serial('spaces outlast a promotion, and are salvaged from a node that it has given up', async (t) => {
  const stage = new BackupStage(1, { awaits: true, nodes: 3 });
  const { db, cluster, ports, world } = stage;
  const saved = await stage.settle(writeTenants(db, ports.clock.wallMs()).then(() => readTenants(db)));
  await stage.settle(stage.pause(1500));
  for (const name of ['n2', 'n3']) cluster.crash(name);
  await stage.settle(stage.pause(2000));
  const connect = async (): Promise<Client> => {
    const client = stage.adminClient();
    await client.ready();
    return client;
  };
  t.like(await stage.settle(runCommand(ports, connect, [registerPromote], ['promote', '--yes'])), { code: 0 });
  t.deepEqual(await stage.settle(readTenants(db)), saved);
  await stage.settle(db.space('large').transaction((tx) => tx.set('after', 'v')));

  const fresh = new BackupStage(2, { awaits: true });
  const sources = [{ directory: 'n2', disk: world.createPorts('n2').disk }];
  salvageLogs({ sources, disk: fresh.ports.disk, directory: 'saved', nowMs: 0, onProgress: () => {} });
  t.like(await fresh.restore({ target: fresh.directory }), { written: 2511 });
  t.deepEqual(await fresh.settle(readTenants(fresh.db)), saved);
});
