import { RestorePart } from '../../src/backup/contents/restore-part.js';
import { applySettings } from '../../src/backup/restore/restore-settings.js';
import { KeyRing } from '../../src/config/key-ring.js';
import { Rights } from '../../src/model/rights.js';
import { staged } from '../client/support/staged.js';
import { applicationClient, operatorOptions } from '../harness/simulator/actors/client/application-access.js';
import { libraryClient } from '../harness/simulator/actors/connections.js';
import { TEST_KEYS } from '../harness/support/test-keys.js';
import { operatorOf } from './staged-applications.js';

const key = { id: 'shop', secret: new Uint8Array(32).fill(7) };
const ring = new KeyRing([
  ...(['client', 'node', 'admin', 'apps'] as const).map((role) => ({ ...TEST_KEYS[role], role })),
  { ...key, role: 'client', rights: new Rights('shop', { atomicFrom: 48, flush: false }) },
  {
    id: 'writer',
    secret: new Uint8Array(32).fill(8),
    role: 'client',
    rights: new Rights('writer', { write: ['blog:'] }),
  },
]);

staged(
  'an application takes over an access key with its data, while its program runs',
  { keysOf: () => ring },
  async (t, stage) => {
    const operator = operatorOf(stage);
    const old = libraryClient(stage.cluster, stage.ports, { key });
    for (let at = 0; at < 20; at++) await old.atomic(3).set(`k${at}`, 'x'.repeat(4096));
    for (const [name, settings, message] of [
      ['shop', { takeOver: undefined }, /with --take-over shop/],
      ['shop', { takeOver: 'writer' }, /no access key "writer" with atomic_from; it has shop/],
      ['shop', { memory: '64KiB' }, /give it a memory of 1MiB or more/],
      ['shop', { databases: 2 }, /gets all databases/],
      ['blog', {}, /writes blog:/],
    ] as const)
      await t.throwsAsync(operator.create(name, { memory: '1MiB', takeOver: 'shop', ...settings }), { message });

    const access = await operator.create('shop', { memory: '1MiB', takeOver: 'shop' });
    t.regex(access.warnings.join(), /remove it from every keys file.* flush/);
    await old.atomic(3).set('k0', 'later');
    t.is(await applicationClient(stage.cluster, stage.ports, access).atomic(3).get('k0'), 'later');
    const { newest } = await operator.registry.until((view) => view.newest.usedBytes.shop > 19 * 4096);
    t.true(newest.usedBytes.shop > 19 * 4096);
    await t.throwsAsync(operator.create('twin', { memory: '1MiB', takeOver: 'shop' }), {
      message: /belong to the application shop/,
    });
    await t.throwsAsync(operator.set('shop', { databases: 4 }), { message: /keys file has them too/ });
  },
);

staged(
  'a backup from before a take-over is restored by the numbers of its databases',
  { keysOf: () => ring },
  async (t, stage) => {
    const [client, old] = [stage.adminClient(), libraryClient(stage.cluster, stage.ports, { key })];
    await old.atomic(3).set('k', 'before');
    await stage.beginBackup();
    await operatorOf(stage).create('shop', { memory: '1MiB', takeOver: 'shop' });
    await old.atomic(3).set('k', 'after');
    const restore = (options: object) => stage.beginRestore({ client, existing: 'overwrite', ...options });
    const partOfApp = { database: 3, as: 3 };
    await t.throwsAsync(restore({ part: new RestorePart({ database: 51 }) }), { message: /with --database and --as/ });
    await restore({ part: new RestorePart({ database: 51, as: 51 }) });
    t.is(await old.atomic(3).get('k'), 'before');
    await t.throwsAsync(restore({ app: 'shop', partOfApp }), { message: /taken over .* --database N --as N/ });

    await stage.beginBackup();
    await old.atomic(3).set('k', 'after');
    await restore({ app: 'shop', partOfApp });
    t.is(await old.atomic(3).get('k'), 'before');
  },
);

staged('a take-over warns of the settings of its databases', { keysOf: () => ring }, async (t, stage) => {
  const settings = [
    { name: 'database.47.max_memory', value: '1MiB' },
    { name: 'database.48.eviction', value: 'allkeys-lru' },
    { name: 'database.49.eviction', value: 'noeviction' },
    { name: 'database.51.max_memory', value: '1MiB' },
  ];
  await applySettings(settings, operatorOptions(stage.cluster, stage.ports, 10_000));
  const { warnings } = await operatorOf(stage).create('shop', { memory: '8MiB', takeOver: 'shop' });
  const found = warnings.filter((one) => one.includes('--unset'));
  t.is(found.length, 3);
  t.regex(found[0], /^database 0 .* evicts by allkeys-lru.*memdb setting database.48.eviction --unset$/);
  t.regex(found[1], /^database 1 .* follows the eviction of the application.*database.49.eviction --unset$/);
  t.regex(found[2], /^database 3 .* limit of 1MiB.*memdb setting database.51.max_memory --unset$/);
});
