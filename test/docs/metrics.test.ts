import test from 'ava';
import { SimCluster } from '../harness/simulator/world/sim-cluster.js';
import { SimSession } from '../harness/simulator/world/sim-session.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';
import { read } from './repository-files.js';

/** The metric names in a text, without `memdb_` and without the affixes of histograms and rules. */
function namesIn(text: string): string[] {
  const found = text.matchAll(/\bmemdb_([a-z_]+)/g);
  return [...new Set([...found].map(([, name = '']) => name.replace(/_(bucket|count|sum)$/, '')))];
}

test('dashboards and alert rules use only existing metrics', (t) => {
  const names = new Set(namesIn(read('docs/reference/metrics.md')));
  const panels = namesIn(read('etc/grafana/memdb-dashboard.json'));
  const rules = namesIn(read('etc/prometheus/memdb-alerts.yml'));
  t.true(panels.length > 30 && rules.length > 6);
  for (const [place, used] of Object.entries({ panels, rules })) {
    const unknown = used.filter((name) => !names.has(name));
    t.deepEqual(unknown, [], place);
  }
});

test('an overwritten value counts as dead bytes until compaction frees it', (t) => {
  const cluster = new SimCluster(new SimWorld(2), { nodes: 3 });
  cluster.start();
  cluster.awaitReady();
  const session = new SimSession(cluster);
  const bytes = (use: string): number => cluster.ports('n1').telemetry.metric('record_bytes', { use }) ?? Number.NaN;
  session.set('n1', 'key', 'x'.repeat(5000));
  const [live, dead] = [bytes('live'), bytes('dead')];
  session.set('n1', 'key', 'short');
  t.true(bytes('live') < live - 4000);
  t.true(bytes('dead') > dead + 4000);
});

test('alert rules use only jobs that the example Prometheus configuration defines', (t) => {
  const asked = [...read('etc/prometheus/memdb-alerts.yml').matchAll(/job="([^"]+)"/g)].map(([, job]) => job);
  const made = [...read('docs/guide/production.md').matchAll(/job_name: (\S+)/g)].map(([, job]) => job);
  t.true(asked.length > 0);
  for (const job of asked) t.true(made.includes(job), job);
});
