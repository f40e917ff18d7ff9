import { readFileSync } from 'node:fs';
import test from 'ava';
import { parse } from 'yaml';
import { loadConfig } from '../../src/config/load-config.js';
import type { Document } from '../system/e2e/manager-api.js';
import { environmentOf, objectsIn } from '../system/kubernetes/objects.js';

function read(path: string): string {
  return readFileSync(new URL(`../../../${path}`, import.meta.url), 'utf8');
}

test('the chart and the manifest have the version and the alert rules of this release', (t) => {
  const { version } = JSON.parse(read('package.json'));
  t.like(parse(read('etc/helm/memdb/Chart.yaml')), { version, appVersion: version });
  t.true(read('etc/kubernetes/memdb.yaml').includes(`/memdb:${version}"`), 'run: npm run manifest');
  t.is(read('etc/helm/memdb/files/memdb-alerts.yml'), read('etc/prometheus/memdb-alerts.yml'), 'run: npm run manifest');
});

test('nodes and manager of the manifest load their settings without a warning, and use names that any namespace resolves', (t) => {
  const pod = { metadata: { name: 'memdb-0', namespace: 'shop' } };
  const containers = objectsIn(read('etc/kubernetes/memdb.yaml')).flatMap(
    ({ spec }) => spec.template?.spec.containers ?? [],
  );
  t.deepEqual(containers.map(({ args }: Document) => args[0]).sort(), ['manager', 'server']);
  for (const container of containers) {
    const memoryLimitBytes =
      container.resources.limits && Number.parseInt(container.resources.limits.memory, 10) * 2 ** 30;
    const machine = { hostName: 'memdb-0', memoryLimitBytes };
    const { config, warnings } = loadConfig({ environment: environmentOf(pod, container), machine });
    t.deepEqual(warnings, []);
    t.true(
      container.volumeMounts.some(({ mountPath }: Document) => mountPath === '/tmp'),
      'restores need it',
    );
    t.is(config.cluster.seeds[0].host, 'memdb-0.memdb.shop.svc.cluster.local');
    const { node, redis, manager } = config;
    const listeners =
      container.args[0] === 'server'
        ? [node.listen, node.http, redis.listen, redis.sentinelListen, redis.clusterListen]
        : [manager.listen, manager.grpcListen];
    for (const listener of listeners) t.is(listener?.host, '::', 'IPv4 and IPv6');
    if (container.args[0] === 'server') t.deepEqual(config.node.advertise, config.cluster.seeds[0]);
  }
});

test('Compose runs the manager beside the nodes, and publishes its port on loopback only', (t) => {
  const { services } = parse(read('etc/docker/compose.yaml'), { merge: true });
  t.like(services.manager, { command: ['manager'], network_mode: 'service:network', volumes: ['keys:/etc/memdb:ro'] });
  const environment = Object.fromEntries(
    Object.entries(services.manager.environment).map(([name, value]) => [name, String(value)]),
  );
  const { config, warnings } = loadConfig({ environment, machine: { hostName: 'h' } });
  t.deepEqual([config.manager.listen, config.cluster.seeds.length, warnings], [{ host: '0.0.0.0', port: 8080 }, 3, []]);
  t.true(services.network.ports.includes('127.0.0.1:8080-8081:8080-8081'));
});

test('a node takes any name of a Kubernetes node as its host', (t) => {
  const hostOf = (name: string): string =>
    loadConfig({ environment: { MEMDB_NODE_HOST: name }, machine: { hostName: 'h' } }).config.node.host;
  t.is(hostOf('h'.repeat(253)).length, 253);
  t.throws(() => hostOf('h'.repeat(254)), { message: /1 to 253 letters/ });
});

test('the timer and the CronJob end a hung backup after the same time', (t) => {
  const hours = /^TimeoutStartSec=(\d+)h$/m.exec(read('etc/memdb/memdb-backup.service'))?.[1];
  t.is(parse(read('etc/helm/memdb/values.yaml')).backup.deadlineSeconds, Number(hours) * 3600);
});
