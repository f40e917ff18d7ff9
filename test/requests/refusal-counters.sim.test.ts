import { createHash } from 'node:crypto';
import test from 'ava';
import { OPERATIONS } from '../../src/model/operation-table.js';
import { Traffic } from '../../src/redis/admin/traffic.js';
import { failureOf } from '../client/support/client-stage.js';
import { staged } from '../client/support/staged.js';
import { read } from '../docs/repository-files.js';
import { createApplication, isRefused } from '../provisioning/staged-applications.js';

staged(
  'the series that alerts read begin at 0, and a refused range names its application',
  { memoryBytesMax: 2 ** 21 },
  async (t, stage) => {
    const shop = await createApplication(stage, 'shop', { memory: 2 ** 22, databases: 2 });
    const telemetries = stage.cluster.names.map((name) => stage.cluster.ports(name).telemetry);
    const total = (name: string, labels: Record<string, string | number>): number =>
      telemetries.reduce((sum, telemetry) => sum + (telemetry.metric(name, labels) ?? Number.NaN), 0);
    const ranges = (): number[] => ['shop', ''].map((application) => total('ranges_refused_total', { application }));
    const database = (stage.cluster.node('n1').topology?.applications?.all[0].first ?? 0) + 1;
    t.deepEqual([...ranges(), total('redis_oom_errors_total', { database })], [0, 0, 0]);

    // Long names that share little, so that their index is large.
    const nameOf = (at: number): string => createHash('sha512').update(`${at}`).digest('hex').repeat(4);
    for (let at = 0; !(await isRefused(shop.set(nameOf(at), 'v')));) at++;
    t.deepEqual(ranges(), [0, 0]);
    t.regex(await failureOf(Array.fromAsync(shop.range())), /^memory-full/);
    t.deepEqual(ranges(), [1, 0]);

    const traffic = new Traffic(telemetries[0]);
    traffic.countError(traffic.addCommand(traffic.of(database), 'rpush'), 'OOM');
    t.is(total('redis_oom_errors_total', { database }), 1);
  },
);

staged('the refusals of a full application count for it, and not for the node', {}, async (t, stage) => {
  const shop = await createApplication(stage, 'shop', { memory: 2 ** 17 });
  const total = (name: string, labels: Record<string, string>): number =>
    stage.cluster.names.reduce((sum, node) => sum + (stage.cluster.ports(node).telemetry.metric(name, labels) ?? 0), 0);
  const refused = (): number => total('application_writes_refused_total', { application: 'shop' });
  for (const [store, operation] of [
    [shop, 'set'],
    [shop.atomic(), 'execute'],
  ] as const) {
    const before = refused();
    for (let at = 0; !(await isRefused(store.set(`k${at}`, 'v'.repeat(10_000))));) at++;
    t.true(refused() > before);
    t.is(total('operations_failed_total', { operation, code: 'memory-full', outcome: 'not-applied' }), 0);
  }
});

test('the alert on refused writes leaves out ranges, and nothing but reads', (t) => {
  const rule = /MemDbWritesRefused\n.*operation!~"([^"]+)"/.exec(read('etc/prometheus/memdb-alerts.yml'));
  const excluded = rule?.[1].split('|') ?? [];
  t.true(excluded.includes('range'));
  for (const one of excluded) t.is(OPERATIONS.find(({ name }) => name === one)?.effect, 'reads', one);
});
