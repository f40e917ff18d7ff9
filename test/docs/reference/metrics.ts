import { startManager } from '@memdb/clustermanager';
import { registerTlsMetrics } from '../../../src/daemon/node-tls.js';
import { joinMetrics } from '../../../src/platform/telemetry/join-metrics.js';
import { JsonTelemetry } from '../../../src/platform/telemetry/json-telemetry.js';
import { RedisServer, type RedisServerOptions } from '../../../src/redis/endpoint/redis-server.js';
import { SentinelServer, type SentinelServerOptions } from '../../../src/redis/sentinel/sentinel-server.js';
import { SimCluster } from '../../harness/simulator/world/sim-cluster.js';
import { SimSession } from '../../harness/simulator/world/sim-session.js';
import type { MetricDescription } from '../../harness/simulator/world/sim-telemetry.js';
import { SimWorld } from '../../harness/simulator/world/sim-world.js';
import { SimZones } from '../../harness/simulator/world/sim-zones.js';
import { managerApp } from '../../harness/support/manager-app.js';
import { page, table } from './markdown.js';

/** All metrics that a node of a three-node cluster registers after serving and refusing requests. */
function ofNode(): MetricDescription[] {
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
  return [...cluster.ports('n1').telemetry.descriptions.values(), ...telemetry.families()];
}

function ofSupervisor(): MetricDescription[] {
  const found = joinMetrics([]).matchAll(/^# HELP memdb_(\S+) (.*)\n# TYPE \S+ (\w+)/gm);
  return [...found].map(([, name, help, kind]) => ({ name, help, kind, labelNames: ['process'] }));
}

/** The manager has no seeds, and so dials nothing. */
async function ofManager(): Promise<MetricDescription[]> {
  const telemetry = new JsonTelemetry({ write: () => {} });
  const manager = await startManager({ ...managerApp({}).context.options, telemetry });
  await manager.close();
  return [...telemetry.families()].filter(({ name }) => name.startsWith('manager_'));
}

function tableOf(metrics: readonly MetricDescription[]): string {
  const distinct = [...new Map(metrics.map((metric) => [metric.name, metric])).values()];
  const rows = distinct
    .sort((one, other) => (one.name < other.name ? -1 : 1))
    .map(({ name, labelNames, kind, help }) => [
      `\`memdb_${name}${labelNames.length > 0 ? `{${labelNames}}` : ''}\``,
      kind,
      help,
    ]);
  return table(['name', 'type', 'meaning'], rows);
}

export async function metricsPage(): Promise<string> {
  return page('Metrics', [
    'Nodes and managers serve these at `/metrics`. [Monitoring](monitoring.md) explains sampling and the labels of Redis clients, and [the glossary](../design/glossary.md) the terms.',
    '## Nodes',
    'A database has its series only while it has keys, commands or a limit.',
    tableOf([...ofNode(), ...ofSupervisor()]),
    '## Managers',
    'A manager also has the metrics above for its process, its certificate and its reloads.',
    tableOf(await ofManager()),
  ]);
}
