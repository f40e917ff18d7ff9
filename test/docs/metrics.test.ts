import { readFileSync } from 'node:fs';
import test from 'ava';
import { registerTlsMetrics } from '../../src/daemon/node-tls.js';
import { joinMetrics } from '../../src/platform/telemetry/join-metrics.js';
import { JsonTelemetry } from '../../src/platform/telemetry/json-telemetry.js';
import { RedisServer, type RedisServerOptions } from '../../src/redis/endpoint/redis-server.js';
import { SentinelServer, type SentinelServerOptions } from '../../src/redis/sentinel/sentinel-server.js';
import { SimCluster } from '../harness/simulator/world/sim-cluster.js';
import { SimSession } from '../harness/simulator/world/sim-session.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';
import { SimZones } from '../harness/simulator/world/sim-zones.js';

const read = (path: string): string => readFileSync(new URL(`../../../${path}`, import.meta.url), 'utf8');

/** The metric names in a text, without `memdb_` and without the affixes of histograms and rules. */
function namesIn(text: string): string[] {
  const found = text.matchAll(/\bmemdb_([a-z_]+)/g);
  return [...new Set([...found].map(([, name = '']) => name.replace(/_(bucket|count|sum)$/, '')))];
}

/** All metrics that a node of a three-node cluster registers after serving and refusing requests. */
function exported(): Set<string> {
  const world = new SimWorld(1);
  world.network.divideInto(new SimZones([1, 1, 1]));
  const cluster = new SimCluster(world, {
    nodes: 3,
    eviction: 'lru',
    memoryBytesMax: 64 * 2 ** 20,
    compression: true,
  });
  cluster.start();
  cluster.awaitReady();
  const session = new SimSession(cluster);
  const salts = ['00000000-0000-4000-8000-000000000001'];
  const next = { name: 'a', first: 32, count: 1, limitBytes: 1e6, eviction: 'noeviction', salts, removal: 0 } as const;
  cluster.node('n1').reconfigurer?.submit({ kind: 'application', revision: 0, name: 'a', next }, false);
  world.run(world.nowMs + 2000);
  // One operation in 64 is timed.
  for (let at = 0; at < 64; at++) session.set('n1', `key-${at}`, 'value');
  session.set('n1', '', 'refused');
  const telemetry = new JsonTelemetry();
  registerTlsMetrics(telemetry, { expiresMs: 0 }, () => 0);
  // Registers the Redis metrics. The servers do not listen, so they need no other options.
  const broker = { watchPeerTopics: () => undefined };
  new RedisServer({
    telemetry,
    broker,
    turn: { addFirstStage: () => {} },
    inspection: {},
    peers: {},
  } as unknown as RedisServerOptions);
  new SentinelServer({ telemetry } as unknown as SentinelServerOptions);
  const { counters, gauges, histograms } = telemetry.reading();
  const process = [counters, gauges, histograms].flatMap(Object.keys).map((name) => name.replace(/\{.*/, ''));
  return new Set([...cluster.ports('n1').telemetry.names, ...process, ...namesIn(joinMetrics([]))]);
}

test('dashboards and alert rules use only existing metrics, and every metric is documented', (t) => {
  const names = exported();
  const panels = namesIn(read('etc/grafana/memdb-dashboard.json'));
  const rules = namesIn(read('etc/prometheus/memdb-alerts.yml')).filter((name) => !name.startsWith('manager_'));
  t.true(panels.length > 30 && rules.length > 6);
  for (const [place, used] of Object.entries({ panels, rules })) {
    const unknown = used.filter((name) => !names.has(name));
    t.deepEqual(unknown, [], place);
  }
  const rows = read('docs/metrics.md').matchAll(/^\| (`.*?) \|/gm);
  const explained = [...rows].flatMap(([, cell = '']) =>
    [...cell.matchAll(/`([a-z_]+)/g)].map(([, name = '']) => name),
  );
  const ofManager = explained.filter((name) => name.startsWith('manager_'));
  t.deepEqual([...names].filter((name) => !explained.includes(name)).sort(), [], 'docs/metrics.md lacks these');
  t.deepEqual(
    explained.filter((name) => !names.has(name) && !ofManager.includes(name)),
    [],
    'docs/metrics.md speaks of these',
  );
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
  const made = [...read('docs/metrics.md').matchAll(/job_name: (\S+)/g)].map(([, job]) => job);
  t.true(asked.length > 0);
  for (const job of asked) t.true(made.includes(job), job);
});
