import { BUDGETS_TOPIC, type Notices, USAGE_CHANGES_TOPIC, USAGE_TOPIC } from '../../src/model/notices.js';
import type { ReplicationComponents } from '../../src/server/replication-components.js';
import type { BackupStage } from '../backup/backup-stage.js';
import { staged } from '../client/support/staged.js';
import { createApplication, usedAt } from '../provisioning/staged-applications.js';

const SETTINGS = { memory: '1MiB', databases: 1 };
const VALUE = 'x'.repeat(1000);

const usesOf = (stage: BackupStage, name: string): number[] => [
  ...new Set(stage.cluster.names.map((node) => usedAt(stage, node, name))),
];

staged('idle applications add nothing to the reports of a busy one', { nodes: 4, partitions: 16 }, async (t, stage) => {
  const db = await createApplication(stage, 'shop', SETTINGS);
  let bytes = 0;
  const { coordinator } = (stage.cluster.node('n1').replication as ReplicationComponents).serial;
  const { notices } = coordinator.options as unknown as { notices: Notices };
  for (const topic of [USAGE_TOPIC, USAGE_CHANGES_TOPIC, BUDGETS_TOPIC])
    notices.listen(topic, { onMessage: (_, { payload }) => (bytes += payload.length), onGap: () => {} });
  const reportedBytes = async (tag: string): Promise<number> => {
    await stage.pause(2000);
    bytes = 0;
    for (let at = 0; at < 100; at++) await Promise.all([db.set(`${tag}${at}`, 'v'), stage.pause(50)]);
    return bytes;
  };
  const alone = await reportedBytes('a');
  for (let at = 0; at < 12; at++) {
    const idle = await createApplication(stage, `idle${at}`, { ...SETTINGS, eviction: 'allkeys-lru' });
    await idle.setMany(Array.from({ length: 30 }, (_, key) => [`k${key}`, 'v']));
    await idle.close();
  }
  const among = await reportedBytes('b');
  t.true(alone > 0 && among < 1.5 * alone, `${among} and ${alone}`);
});

staged(
  `all nodes come to know the same use, after lost reports and a restart`,
  { nodes: 5, partitions: 16 },
  async (t, stage) => {
    const { world, cluster } = stage;
    const db = await createApplication(stage, 'shop', SETTINGS);
    const keys = Array.from({ length: 40 }, (_, at) => `k${at}`);
    await db.setMany(keys.map((key) => [key, VALUE]));
    await db.atomic().set('k', VALUE);
    await stage.pause(500);
    t.is(usesOf(stage, 'shop').length, 1);
    t.true(usedAt(stage, 'n1', 'shop') > 41 * VALUE.length);
    cluster.crash('n5');
    for (const name of ['n2', 'n3']) world.cut('n1', name);
    await stage.pause(6000);
    await Promise.allSettled(keys.slice(10).map((key) => db.set(key, 'v')));
    world.heal();
    cluster.start(['n5']);
    await stage.pause(12_000);
    t.is(usesOf(stage, 'shop').length, 1);
    t.true(usedAt(stage, 'n5', 'shop') < 30 * VALUE.length);
  },
);
