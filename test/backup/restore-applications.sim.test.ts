import type { Client } from '@memdb/client';
import { RestorePart } from '../../src/backup/contents/restore-part.js';
import type { RestoreResult } from '../../src/backup/restore/restore-backup.js';
import { Applications, type WithUrls } from '../../src/provisioning/applications.js';
import { staged } from '../client/support/staged.js';
import { applicationClient, operatorOptions } from '../harness/simulator/actors/client/application-access.js';
import { type BackupStage, type StageRestore, stopAt } from './backup-stage.js';

const operatorOf = ({ cluster, ports }: BackupStage): Applications =>
  new Applications(operatorOptions(cluster, ports, 10_000));
const clientOf = ({ cluster, ports }: BackupStage, access: WithUrls): Client =>
  applicationClient(cluster, ports, access, { timeoutMs: 500, connectTimeoutMs: 500 });

/** Backs up an application with data of each kind, and begins its removal. */
async function backUpAndRemove(stage: BackupStage, beforeRemoval = (): void => {}): Promise<WithUrls> {
  const access = await operatorOf(stage).create('shop', { memory: '1MiB', databases: 2 });
  const db = clientOf(stage, access);
  await db.counter('ids').add(1000n, { consistency: 'serial' });
  await db.setMany(Array.from({ length: 200 }, (_, at) => [`order:${at}`, 'paid']));
  await db.atomic(1).set('job', 'open');
  await db.close();
  await stage.beginBackup();
  beforeRemoval();
  await operatorOf(stage).remove('shop');
  return access;
}

staged(
  'a restored application opens after its data, also after a refusal and an interruption',
  {},
  async (t, stage) => {
    const access = await backUpAndRemove(stage);
    const [client, operator] = [stage.adminClient(), operatorOf(stage)];
    const restore = (options = {}): Promise<RestoreResult> =>
      stage.beginRestore({ app: 'shop', client, keepsSecrets: true, ...options });
    await client.ready();

    await t.throwsAsync(restore({ limits: { keyBytes: 4, valueBytes: 4, elementBytes: 4 } }), {
      code: 'limit-exceeded',
    });
    t.regex(stage.warnings[0], /waiting for the removal/);
    t.deepEqual((await operator.registry.read()).newest.all, []);
    t.is((await stage.db.keys().next()).done, true);

    const onProgress = (): never => {
      throw new Error('interrupted');
    };
    await t.throwsAsync(restore({ onProgress }), { message: 'interrupted' });
    await t.throwsAsync(clientOf(stage, access).counter('ids').add(1n));
    await t.throwsAsync(operator.show('shop'), { message: /opens when its restore has ended.*--merge/ });
    await operator.create('blog', { memory: '1MiB', databases: 2 });

    t.deepEqual((await restore({ existing: 'merge' })).shortfalls, []);
    const db = clientOf(stage, access);
    t.is(await db.counter('ids').add(1n, { consistency: 'serial' }), 1001n);
    t.deepEqual([await db.get('order:199'), await db.atomic(1).get('job')], ['paid', 'open']);
    t.like(await operator.show('shop'), { state: 'active', limitBytes: 2 ** 20 });
  },
);

for (const app of ['shop', undefined])
  staged(`a restore of ${app ?? 'all'} revives no secret, until that is asked for afterwards`, {}, async (t, stage) => {
    const revoked = await backUpAndRemove(stage);
    const [client, operator] = [stage.adminClient(), operatorOf(stage)];
    await operator.registry.until(({ newest }) => newest.all.length === 0, 120_000);
    const onWriting = (): void => void t.regex(`${stage.warnings}`, /shop gets a new secret/);
    t.like(await stage.beginRestore({ client, onWriting, ...(app && { app }) }), { newSecrets: ['shop'] });
    await t.throwsAsync(clientOf(stage, revoked).get('order:1'), { message: /did not prove that it knows key/ });
    const renewed = await operator.show('shop');
    t.is(await clientOf(stage, renewed).atomic(1).get('job'), 'open');

    t.like(await stage.beginRestore({ client, existing: 'merge', app: 'shop' }), { newSecrets: [] });
    await clientOf(stage, renewed).delete('order:2');
    t.deepEqual(await stage.restoreSecrets(client, app), ['shop']);
    t.deepEqual(
      await clientOf(stage, revoked)
        .getMany(['order:1', 'order:2'])
        .then((all) => all.map(({ value }) => value)),
      ['paid', undefined],
    );
    await t.throwsAsync(clientOf(stage, renewed).get('order:1'), { message: /did not prove that it knows key/ });

    // A secret that a rotation has made is not taken for that of a restore.
    await operator.rotate('shop');
    await operator.finishRotation('shop');
    t.deepEqual(await stage.restoreSecrets(client, app), []);
    await stage.beginRestore({ client, existing: 'overwrite', keepsSecrets: true, ...(app && { app }) });
    t.is(await clientOf(stage, revoked).get('order:2'), 'paid');
  });

staged('a restore judges expiry by the clocks of the nodes, not by its own', { nodes: 3 }, async (t, stage) => {
  await stage.db.set('session', 'open', { ttlMs: 60_000 });
  await stage.beginBackup();
  await stage.db.delete('session');
  stage.world.clock('operator').jumpWall(3_600_000);
  t.like(await stage.beginRestore(), { written: 1, expired: 0, shortfalls: [] });
  t.is(await stage.db.get('session'), 'open');
});

staged(
  'a merge replaces no value that is written just after it has found the key absent',
  { nodes: 3 },
  async (t, stage) => {
    const { db } = stage;
    await Promise.all([db.set('string', 'old'), db.set('other', 'old'), stage.call(0, 'rpush', 'list', 'old')]);
    await stage.call(0, 'rpush', 'other-list', 'old');
    await stage.beginBackup();
    for (const key of ['string', 'other', 'list', 'other-list']) await stage.call(0, 'del', key);
    const pending = new Set<string>();
    const relayCommands: Client['relayCommands'] = async (key, commands, isWrite, options) => {
      if (isWrite && pending.delete(`${Buffer.from(key)}`)) await db.set(key, 'new');
      return db.relayCommands(key, commands, isWrite, options);
    };
    const client = new Proxy(db, {
      get: (_, name: keyof Client) => {
        const member = name === 'relayCommands' ? relayCommands : db[name];
        return typeof member === 'function' ? member.bind(db) : member;
      },
    });
    const onWriting = (): void => void pending.add('string').add('list');
    t.like(await stage.beginRestore({ client, existing: 'merge', onWriting }), { written: 2, kept: 2 });
    t.deepEqual([await db.get('string'), await db.get('list'), await db.get('other')], ['new', 'new', 'old']);
    t.is(await stage.call(0, 'llen', 'other-list'), 1);
  },
);

staged('the restore of a removed application names the node that it waits for', { nodes: 3 }, async (t, stage) => {
  await backUpAndRemove(stage, () => stage.cluster.crash('n3'));
  const client = stage.adminClient();
  await client.ready();
  await t.throwsAsync(stage.beginRestore({ app: 'shop', client }), { message: /Start it, or run: memdb remove 3$/ });
});

staged(
  'a database is restored by its own number after its application has got others, with a node dead',
  { nodes: 3 },
  async (t, stage) => {
    await backUpAndRemove(stage);
    const [client, operator] = [stage.adminClient(), operatorOf(stage)];
    const restore = (options = {}): Promise<RestoreResult> =>
      stage.beginRestore({ app: 'shop', client, existing: 'overwrite', ...options });
    await client.ready();
    await t.throwsAsync(restore({ partOfApp: { database: 1 } }), { message: /no open application shop/ });
    await operator.registry.until(({ newest }) => newest.all.length === 0, 120_000);
    const create = async (name: string): Promise<Client> =>
      applicationClient(stage.cluster, stage.ports, await operator.create(name, { memory: '1MiB', databases: 1 }));
    const [before, shop, after] = [await create('before'), await create('shop'), await create('after')];
    await t.throwsAsync(restore(), { message: /has 1 databases, and the backup has keys in its database 1/ });
    await t.throwsAsync(restore({ partOfApp: { database: 1 } }), {
      message: /no database 1: choose another with --as/,
    });
    stage.cluster.crash('n3');
    for (const hasOldManifest of [false, true]) {
      t.like(await restore({ partOfApp: { database: 1, as: 0 }, hasOldManifest }), { written: 1, counters: 0 });
      t.deepEqual(await Promise.all([before, shop, after].map((db) => db.atomic().get('job'))), [
        undefined,
        'open',
        undefined,
      ]);
      await shop.atomic().delete('job');
    }
    t.is(await shop.get('order:1'), undefined);
  },
);

staged('an application with fewer databases is restored if the others were empty', {}, async (t, stage) => {
  const [client, operator] = [stage.adminClient(), operatorOf(stage)];
  await clientOf(stage, await operator.create('shop', { memory: '1MiB', databases: 2 }))
    .atomic()
    .set('job', 'open');
  await stage.beginBackup();
  await operator.remove('shop');
  await operator.registry.until(({ newest }) => newest.all.length === 0, 120_000);
  const shop = clientOf(stage, await operator.create('shop', { memory: '1MiB', databases: 1 }));
  const blog = clientOf(stage, await operator.create('blog', { memory: '1MiB', databases: 1 }));
  await blog.atomic().set('job', 'other');
  await stage.beginRestore({ app: 'shop', client });
  t.deepEqual([await shop.atomic().get('job'), await blog.atomic().get('job')], ['open', 'other']);
});

staged(
  'a backup from before a database was given back restores the rest, and spares its new owner',
  {},
  async (t, stage) => {
    const [client, operator] = [stage.adminClient(), operatorOf(stage)];
    const shop = applicationClient(
      stage.cluster,
      stage.ports,
      await operator.create('shop', { memory: '1MiB', databases: 2 }),
    );
    await Promise.all([shop.set('order:7', 'paid'), shop.counter('ids').add(7n), shop.atomic(1).set('old', '1')]);
    await shop.atomic().set('job', 'open');
    await stage.beginBackup();
    await shop.atomic(1).delete('old');
    await operator.set('shop', { databases: 1 });
    await operator.create('blog', { memory: '1MiB', databases: 15 });
    const { all } = (await operator.registry.read()).newest;
    t.deepEqual(all.map(({ first }) => first).sort(), [32, 33]);
    const onReserved = (databases: readonly number[]): void => t.fail(`${databases} has turned LOADING`);
    const restore = (options: StageRestore): Promise<RestoreResult> =>
      stage.beginRestore({ client, existing: 'merge', onReserved, ...options });

    for (const hasOldManifest of [false, true])
      await t.throwsAsync(restore({ hasOldManifest }), { message: /has other databases than in the backup/ });
    await t.throwsAsync(restore({ part: new RestorePart({ database: 33 }), existing: 'refuse' }), {
      message: /blog has other/,
    });
    for (const partOfApp of [{}, { prefix: 'o' }, { store: 'redis' }] as const)
      await t.throwsAsync(restore({ app: 'shop', partOfApp }), { message: /in its database 1.*--store main/ });
    await Promise.all([shop.delete('order:7'), shop.atomic().delete('job')]);
    t.like(await restore({ app: 'shop', partOfApp: { prefix: 'order:' } }), { written: 1, counters: 0 });
    await Promise.all([shop.delete('order:7'), shop.counter('ids').delete()]);
    t.like(await restore({ app: 'shop', partOfApp: { store: 'main' }, existing: 'refuse' }), {
      written: 1,
      counters: 1,
    });
    t.deepEqual(
      [await shop.get('order:7'), await shop.counter('ids').get(), await shop.atomic().get('job')],
      ['paid', 7n, undefined],
    );
  },
);

for (const change of ['removed', 'created anew', 'shrunk'] as const)
  staged(`nothing is restored into an application that is ${change} during the download`, {}, async (t, stage) => {
    const [client, operator] = [stage.adminClient(), operatorOf(stage)];
    const settings = { memory: '1MiB', databases: 1 };
    const shop = clientOf(stage, await operator.create('shop', { ...settings, databases: 2 }));
    await shop.atomic().set('job', 'open');
    await stage.beginBackup();
    const { gate, reached, resume } = stopAt((request, name) => request === 'read' && !name.endsWith('.json'));
    const partOfApp = { database: 0, as: change === 'shrunk' ? 1 : 0 };
    const target = stage.target(gate);
    const restoring = stage.beginRestore({ app: 'shop', client, existing: 'overwrite', partOfApp, target });
    await reached;
    if (change === 'shrunk') await operator.set('shop', { databases: 1 });
    else {
      await operator.remove('shop');
      await operator.registry.until(({ newest }) => newest.all.length === 0, 120_000);
    }
    const heir = clientOf(stage, await operator.create(change === 'created anew' ? 'shop' : 'blog', settings));
    await heir.atomic().set('job', 'of the heir');
    resume();
    await t.throwsAsync(restoring, { message: /nothing is restored, because shop .* meanwhile/ });
    t.is(await heir.atomic().get('job'), 'of the heir');
  });

staged('an application is not restored from a backup that was taken during its removal', {}, async (t, stage) => {
  const [client, operator] = [stage.adminClient(), operatorOf(stage)];
  await backUpAndRemove(stage);
  await stage.beginBackup();
  await operator.registry.until(({ newest }) => newest.all.length === 0, 120_000);
  const shop = clientOf(stage, await operator.create('shop', { memory: '1MiB', databases: 2 }));
  for (const partOfApp of [{ database: 1 }, { prefix: 'order:' }, {}])
    await t.throwsAsync(stage.beginRestore({ app: 'shop', client, partOfApp }), {
      code: 'nothing-to-restore',
      message: /shop was being removed .* with --at/,
    });
  t.deepEqual([await shop.atomic(1).get('job'), await shop.get('order:199')], [undefined, undefined]);
});
