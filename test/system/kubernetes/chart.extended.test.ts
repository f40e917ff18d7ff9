import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { devNull } from 'node:os';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { CHART, MANIFEST, renderManifest } from '../../../scripts/kubernetes-manifest.js';
import { parseKeys } from '../../../src/config/key-ring.js';
import { type LoadedConfig, loadConfig } from '../../../src/config/load-config.js';
import type { Document } from '../e2e/manager-api.js';
import { temporaryDirectory } from '../e2e/memdb-process.js';
import { CONTROL_PLANE_PROGRAMS, ControlPlane, hasPrograms } from './control-plane.js';
import { environmentOf, objectsIn } from './objects.js';

const MiB = 2 ** 20;
/** The longest name that a Kubernetes node can have. */
const MACHINE = `${'machine.'.repeat(31)}cloud`;

const EVERYTHING = {
  processes: 2,
  antiAffinity: 'preferred',
  zones: { spread: 'required' },
  tls: { enabled: true },
  encryption: { existingSecret: 'disk-key' },
  networkPolicy: { enabled: true },
  persistence: { storageClass: 'fast' },
  config: {
    storage: { eviction: 'lru', max_entries: 10_000_000 },
    manager: { cors_origins: ['https://a.example', 'https://b.example'] },
  },
  imagePullSecrets: [{ name: 'registry' }],
  nodeSelector: { disk: 'ssd' },
  tolerations: [{ operator: 'Exists' }],
  backup: {
    target: 's3://bucket/a b',
    keep: 1_000_000,
    encryptTo: ['age1one', 'age1two'],
    env: { AWS_REGION: 'eu-central-1' },
    existingSecret: 's3',
    serviceAccountName: 'backups',
    existingClaim: 'backups',
  },
  podLabels: { team: 'shop' },
  podAnnotations: { note: 'a: b' },
};
const MONITORED = { monitoring: { podMonitor: true, alertRules: true, labels: { release: 'prometheus' } } };
const LEAST = { replicas: 1, redis: { enabled: false }, manager: { enabled: false }, keys: { existingSecret: 'mine' } };

function valuesFile(t: ExecutionContext, values: object): string {
  const file = join(temporaryDirectory(t), 'values.json');
  writeFileSync(file, JSON.stringify({ tls: { enabled: false }, ...values }));
  return file;
}

function helm(...words: readonly string[]): string {
  return execFileSync('helm', [...words, '--kubeconfig', devNull], { encoding: 'utf8', stdio: 'pipe' });
}

function render(t: ExecutionContext, values: object): Document[] {
  return objectsIn(helm('template', 'cache', CHART, '--namespace', 'shop', '--values', valuesFile(t, values)));
}

function ofKind(objects: readonly Document[], kind: string): Document[] {
  return objects.filter((object) => object.kind === kind);
}

/** The configuration that the first pod loads. */
function nodeConfig(objects: readonly Document[], memoryLimitBytes?: number): LoadedConfig {
  const pod = { metadata: { name: 'cache-memdb-0', namespace: 'shop' }, spec: { nodeName: MACHINE } };
  const environment = environmentOf(pod, ofKind(objects, 'StatefulSet')[0].spec.template.spec.containers[0]);
  return loadConfig({ environment, machine: { hostName: pod.metadata.name, memoryLimitBytes } });
}

test('the chart passes helm lint, and the plain manifest is what it renders', (t) => {
  if (!hasPrograms(t, ['helm'])) return;
  for (const values of [{}, LEAST, { ...EVERYTHING, ...MONITORED }])
    t.regex(helm('lint', '--strict', CHART, '--values', valuesFile(t, values)), / 0 chart\(s\) failed/);
  t.is(readFileSync(MANIFEST, 'utf8'), renderManifest(), 'run: npm run manifest');
});

test('max_memory is the most that the memory limit allows without a warning, unless it is set', (t) => {
  if (!hasPrograms(t, ['helm'])) return;
  for (const [memory, bytes, processes, fitsMiB] of [
    ['2Gi', 2048 * MiB, 1, 1338],
    ['1.5Gi', 1536 * MiB, 2, 512],
    ['1G', 1e9, 1, 379],
    [3e9, 3e9, 1, 2077],
    ['480Mi', 480 * MiB, 1, 64],
    ['64Gi', 65_536 * MiB, 1, 16_384],
  ] as const) {
    const { config, warnings } = nodeConfig(render(t, { processes, resources: { limits: { memory } } }), bytes);
    t.deepEqual([config.storage.memoryBytesMax / MiB, warnings], [fitsMiB, []], String(memory));
  }
  const own = render(t, { resources: { limits: null }, config: { storage: { max_memory: '100MiB' } } });
  t.is(nodeConfig(own).config.storage.memoryBytesMax, 100 * MiB);
});

test('values that cannot work are refused with advice', (t) => {
  if (!hasPrograms(t, ['helm'])) return;
  for (const [values, message] of [
    [{ resources: { limits: { memory: '200Mi' } } }, /raise it to 480Mi/],
    [{ resources: { limits: { memory: '2GB' } } }, /set it to a size such as 2Gi/],
    [{ resources: { limits: null } }, /or set config\.storage\.max_memory/],
    [{ config: { cluster: { seeds: ['a:1'] } } }, /config\.cluster\.seeds: the chart sets this itself/],
    [{ config: { storage: { durability: 'none' } } }, /use "interval"/],
    [{ fullnameOverride: 'my.db' }, /choose another release name/],
    [{ replicaCount: 5 }, /replicaCount/],
    [{ backup: { target: '/backup' } }, /backup.existingClaim/],
    [{ replicas: 0 }, /replicas/],
    [{ tls: {} }, /tls\.enabled must be stated/],
  ] as const) {
    t.throws(() => render(t, values), { message });
  }
});

test('settings reach the nodes, and each installation gets keys of its own', (t) => {
  if (!hasPrograms(t, ['helm'])) return;
  const { config, warnings } = nodeConfig(render(t, EVERYTHING));
  t.deepEqual(warnings, []);
  t.like(config, {
    node: { advertise: { host: 'cache-memdb-0.cache-memdb.shop.svc.cluster.local' }, host: MACHINE, processes: 2 },
    redis: {
      loadBalancer: { host: 'cache-memdb-redis.shop.svc.cluster.local', port: 6379 },
      clusterListen: { port: 7000 },
      clusterAdvertise: { host: 'cache-memdb-redis.shop.svc.cluster.local', port: 7000 },
    },
    storage: { eviction: 'lru', entriesMax: 10_000_000 },
    manager: { corsOrigins: ['https://a.example', 'https://b.example'] },
  });
  const rings = [1, 2].map(() => parseKeys('keys.toml', ofKind(render(t, {}), 'Secret')[0].stringData['keys.toml']));
  const keys = rings.flatMap((ring) => (['node', 'client', 'admin'] as const).flatMap((role) => ring.all(role)));
  t.is(new Set(keys.map(({ secret }) => String(secret))).size, 6);
  t.deepEqual(ofKind(render(t, { ...LEAST, tls: { enabled: true, existingSecret: 'mine' } }), 'Secret'), []);
});

test('without TLS, nodes and manager are told to accept plain connections', (t) => {
  if (!hasPrograms(t, ['helm'])) return;
  const objects = render(t, {});
  t.is(nodeConfig(objects).config.tls.plain, 'accepted');
  const [manager] = ofKind(objects, 'Deployment')[0].spec.template.spec.containers;
  t.like(environmentOf({ metadata: { namespace: 'shop' } }, manager), { MEMDB_MANAGER_PLAIN: 'accepted' });
});

test('only the nodes get the encryption key', (t) => {
  if (!hasPrograms(t, ['helm'])) return;
  const objects = render(t, EVERYTHING);
  const holders = objects.filter((object) => JSON.stringify(object).includes('disk-key'));
  t.deepEqual(holders, ofKind(objects, 'StatefulSet'));
  const { volumes, containers } = holders[0].spec.template.spec;
  const { name, secret } = volumes.find((volume: Document) => volume.secret?.secretName === 'disk-key');
  const { mountPath } = containers[0].volumeMounts.find((mount: Document) => mount.name === name);
  t.is(nodeConfig(objects).config.storage.encryptionKeyFile, `${mountPath}/${secret.items[0].path}`);
  for (const values of [{}, { encryption: null }])
    t.is(nodeConfig(render(t, values)).config.storage.encryptionKeyFile, undefined);
});

test('a trial fits one small machine, and keeps the memory limit', (t) => {
  if (!hasPrograms(t, ['helm'])) return;
  const objects = render(t, { trial: true });
  const { affinity, containers, initContainers } = ofKind(objects, 'StatefulSet')[0].spec.template.spec;
  t.deepEqual(Object.keys(affinity.podAntiAffinity), ['preferredDuringSchedulingIgnoredDuringExecution']);
  for (const { resources } of [...containers, ...initContainers])
    t.deepEqual(resources, { requests: { cpu: '100m', memory: '224Mi' }, limits: { memory: '2Gi' } });
  t.is(nodeConfig(objects).config.node.host, MACHINE);
});

test('the seeds name pods beyond the founders, and are the same for any number of pods', (t) => {
  if (!hasPrograms(t, ['helm'])) return;
  const [three, ...larger] = [3, 5, 12].map((replicas) => nodeConfig(render(t, { replicas })).config.cluster);
  t.like(three, { founders: 3, seeds: { length: 9 } });
  t.deepEqual(larger, [three, three]);
});

test('helm template renders no job, which kubectl apply would run', (t) => {
  if (!hasPrograms(t, ['helm'])) return;
  for (const values of [{}, LEAST, EVERYTHING]) t.deepEqual(ofKind(render(t, values), 'Job'), []);
});

test('a target creates the CronJob of backups, whose pods may reach the nodes', (t) => {
  if (!hasPrograms(t, ['helm'])) return;
  t.deepEqual(ofKind(render(t, {}), 'CronJob'), []);
  const objects = render(t, EVERYTHING);
  const { metadata, spec } = ofKind(objects, 'CronJob')[0].spec.jobTemplate.spec.template;
  t.like(spec, { serviceAccountName: 'backups', containers: [{ envFrom: [{ secretRef: { name: 's3' } }] }] });
  const args = ['backup', '--to=s3://bucket/a b', '--keep=1000000', '--encrypt-to=age1one', '--encrypt-to=age1two'];
  t.deepEqual(spec.containers[0].args, args);
  t.like(environmentOf({ metadata: { namespace: 'shop' } }, spec.containers[0]), { AWS_REGION: 'eu-central-1' });
  const [peers] = ofKind(objects, 'NetworkPolicy')[0].spec.ingress[0].from;
  t.true(peers.podSelector.matchExpressions[0].values.includes(metadata.labels.app));
  const [daily] = ofKind(render(t, { backup: { target: 's3://b', keep: '14d' } }), 'CronJob');
  t.true(daily.spec.jobTemplate.spec.template.spec.containers[0].args.includes('--keep=14d'));
  t.is(daily.spec.jobTemplate.spec.activeDeadlineSeconds, 10_800);
  t.like(daily.spec.jobTemplate.spec.podFailurePolicy.rules, [{ action: 'Ignore', onExitCodes: { values: [4] } }]);
});

test('the pod for restores has what a backup has, and alone has the identity', (t) => {
  if (!hasPrograms(t, ['helm'])) return;
  t.deepEqual(ofKind(render(t, {}), 'Pod'), []);
  const objects = render(t, {
    backup: { target: '/backup', existingClaim: 'saved', existingSecret: 's3', caSecret: 'ca' },
    restore: { enabled: true, identitySecret: 'age' },
  });
  const [{ metadata, spec }] = ofKind(objects, 'Pod');
  const backup = ofKind(objects, 'CronJob')[0].spec.jobTemplate.spec.template;
  const { env, envFrom } = backup.spec.containers[0];
  t.deepEqual(metadata.labels, backup.metadata.labels);
  t.like(spec.containers[0], { env, envFrom });
  t.deepEqual(spec.volumes.slice(0, -1), backup.spec.volumes);
  for (const named of [spec.volumes, spec.containers[0].volumeMounts])
    t.deepEqual(
      named.map(({ name }: Document) => name),
      ['tmp', 'keys', 'backup', 'store-ca', 'identity'],
    );
});

test('the pod monitors name the jobs that the alert rules expect', (t) => {
  if (!hasPrograms(t, ['helm'])) return;
  const objects = render(t, { ...MONITORED, tls: { enabled: true, plain: 'accepted' } });
  const endpoints = ofKind(objects, 'PodMonitor').map(({ spec }) => spec.podMetricsEndpoints[0]);
  t.deepEqual(
    endpoints.map(({ scheme, relabelings }) => `${scheme} ${relabelings[0].replacement}`),
    ['http memdb', 'https memdb-manager'],
  );
  t.deepEqual(
    ofKind(objects, 'PrometheusRule')[0].spec,
    objectsIn(readFileSync(join(CHART, 'files/memdb-alerts.yml'), 'utf8'))[0],
  );
});

test('the network policy admits all pods of the chart to the nodes, and an empty list of clients admits nobody', (t) => {
  if (!hasPrograms(t, ['helm'])) return;
  const objects = render(t, { networkPolicy: { enabled: true, clients: [], monitoring: [] } });
  const [nodes, manager] = ofKind(objects, 'NetworkPolicy').map(({ spec }) => spec.ingress ?? []);
  t.deepEqual([nodes.length, manager.length], [1, 0]);
  const apps = objects.flatMap(({ spec }) => spec?.template?.metadata.labels.app ?? []);
  t.deepEqual(
    nodes[0].from[0].podSelector.matchExpressions[0].values.sort(),
    [...apps, 'cache-memdb-shrink', 'cache-memdb-backup', 'cache-memdb-repair'].sort(),
  );
});

test('an API server accepts the chart with all options under Pod Security "restricted"', async (t) => {
  if (!hasPrograms(t, CONTROL_PLANE_PROGRAMS)) return;
  const plane = await ControlPlane.start(t);
  await plane.makeRestrictedNamespace('shop');
  const apply = (values: object): Promise<string> => {
    const list = valuesFile(t, { apiVersion: 'v1', kind: 'List', items: render(t, values) });
    return plane.run(
      'kubectl',
      'apply',
      '--namespace=shop',
      '--dry-run=server',
      '--validate=strict',
      '--filename',
      list,
    );
  };
  for (const values of [LEAST, EVERYTHING]) t.regex(await apply(values), /statefulset\.apps\/cache-memdb created/);
  await t.throwsAsync(apply({ podSecurityContext: { seccompProfile: null } }), { message: /violate PodSecurity/ });
});
