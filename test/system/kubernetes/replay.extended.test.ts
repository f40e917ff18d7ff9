import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect } from '@memdb/client';
import test, { type ExecutionContext } from 'ava';
import { Redis } from 'ioredis';
import { CHART, MANIFEST } from '../../../scripts/kubernetes-manifest.js';
import type { Document } from '../e2e/manager-api.js';
import { ManagerApi } from '../e2e/manager-api.js';
import { temporaryDirectory } from '../e2e/memdb-process.js';
import { makeKey } from '../e2e/single-node.js';
import { Ledger } from '../fault/ledger.js';
import { Load } from '../fault/load.js';
import { stopAndVerify } from '../fault/loaded.js';
import { can } from '../fault/machine.js';
import { readBack } from '../fault/read-back.js';
import { CONTROL_PLANE_PROGRAMS, ControlPlane, eventually, hasPrograms } from './control-plane.js';
import { StandInKubelet } from './stand-in-kubelet.js';

const NAMESPACE = 'shop';
const DOMAIN = `${NAMESPACE}.svc.cluster.local`;
const SEEDS = [0, 1, 2].map((ordinal) => `memdb-${ordinal}.memdb.${DOMAIN}:10000`);

/** A control plane with a namespace under Pod Security "restricted", whose pods run. Undefined if the test is skipped. */
async function startKubernetes(t: ExecutionContext, isIpv6 = false) {
  if (!hasPrograms(t, CONTROL_PLANE_PROGRAMS) || !can(t, 'namespaces', 'containers')) return undefined;
  t.timeout(1_800_000);
  const plane = await ControlPlane.start(t);
  await plane.makeRestrictedNamespace(NAMESPACE);
  const kubelet = new StandInKubelet(t, plane, NAMESPACE, { isIpv6 });
  const memdb = async (...words: string[]): Promise<Document> =>
    JSON.parse((await kubelet.exec('memdb-0', ...words, '--json', '--timeout=20s')).stdout.toString());
  return {
    kubelet,
    memdb,
    helm: (...words: string[]) => plane.run('helm', '--namespace', NAMESPACE, ...words),
    kubectl: (...words: string[]) => plane.run('kubectl', '--namespace', NAMESPACE, ...words),
    async secret(name: string, entry: string): Promise<string> {
      const { data } = await plane.call('GET', `/api/v1/namespaces/${NAMESPACE}/secrets/${name}`);
      return Buffer.from(data[entry], 'base64').toString();
    },
    /** Waits until exactly this many pods of the workload exist, and all are current and ready. */
    async rolledOut(pods: number, workload = 'statefulsets/memdb'): Promise<void> {
      await eventually(
        () => `${pods} ready pods of ${workload}\n${kubelet.logs()}`,
        async () => {
          const { metadata, status } = await plane.call('GET', `/apis/apps/v1/namespaces/${NAMESPACE}/${workload}`);
          const counts = [status.replicas, status.readyReplicas, status.updatedReplicas];
          return status.observedGeneration === metadata.generation && counts.every((count) => count === pods);
        },
      );
    },
    async healthy(nodes: number): Promise<void> {
      let status: Document;
      await eventually(
        () => `${nodes} healthy nodes: ${JSON.stringify(status)}`,
        async () => {
          status = await memdb('status');
          return status.health === 'healthy' && status.nodes === nodes && status.pending === null;
        },
      );
    },
  };
}

test.serial('with the chart and TLS, 3 → 5 → 3 → 5 pods, a rollback and an upgrade fail no write', async (t) => {
  const kubernetes = await startKubernetes(t);
  if (kubernetes === undefined) return;
  const { kubelet, memdb, helm, secret, rolledOut, healthy } = kubernetes;
  const upgrade = (value: string) => helm('upgrade', 'memdb', CHART, '--reuse-values', '--set', value);
  await helm('install', 'memdb', CHART, '--set', 'tls.enabled=true,readinessDelaySeconds=15');
  t.regex(await helm('get', 'hooks', 'memdb'), /name: memdb-shrink/, 'a rollback to this revision may shrink');
  await rolledOut(3);
  await rolledOut(1, 'deployments/memdb-manager');
  t.deepEqual((await memdb('nodes')).nodes.map(({ zone }: Document) => zone).sort(), ['a', 'b', 'c']);
  t.notRegex(kubelet.logs(), /config-warning|not-encrypted/);
  const secrets = (): Promise<string[]> =>
    Promise.all([secret('memdb-keys', 'keys.toml'), secret('memdb-tls', 'tls.key')]);
  const firstSecrets = await secrets();
  const firstPod = kubelet.pod('memdb-0');

  const tls = { ca: await secret('memdb-tls', 'ca.crt') };
  const client = await connect(`memdb://${await secret('memdb-keys', 'client-key')}@${SEEDS}`, {
    tls,
    timeoutMs: 20_000,
  });
  t.teardown(() => client.close());
  const ledger = new Ledger();
  const load = new Load(t, client, ledger, { writers: 2 });
  const settled = async (pods: number): Promise<void> => {
    await rolledOut(pods);
    await healthy(pods);
    await load.more('acknowledged', 100);
    t.deepEqual([...ledger.codes], [], `failed writes on the way to ${pods} pods\n${kubelet.logs()}`);
  };
  for (const pods of [5, 3, 5]) {
    await upgrade(`replicas=${pods}`);
    await settled(pods);
  }
  await helm('rollback', 'memdb');
  await settled(3);
  t.is(kubelet.pod('memdb-0'), firstPod, 'scaling restarts no pod');
  await upgrade('image.tag=next');
  await settled(3);
  t.not(kubelet.pod('memdb-0'), firstPod);
  await stopAndVerify(t, { client, ledger, load });
  t.deepEqual([...ledger.codes], []);
  t.deepEqual(await secrets(), firstSecrets);

  // A Redis client asks the service for Sentinel, which leads to any pod, and checks the name of each certificate.
  const { password } = JSON.parse((await kubelet.exec('memdb-0', 'redis-url', '--json')).stdout.toString());
  const redis = new Redis({
    ...{ name: 'memdb', password, sentinelPassword: password, tls, enableTLSForSentinelMode: true },
    sentinels: [{ host: kubelet.pod('memdb-1').address, port: 26_379 }],
    sentinelTLS: { ...tls, servername: `memdb-sentinel.${DOMAIN}` },
  });
  t.teardown(() => redis.disconnect());
  t.is(await redis.set('through', 'Sentinel'), 'OK');
  t.is(await client.get('through'), 'Sentinel');

  await helm('uninstall', 'memdb');
  t.deepEqual(await secrets(), firstSecrets, 'the keys stay with the volumes');
});

test.serial(
  'with the plain manifest on IPv6, a scale-down without a handover is explained, undone and done safely',
  async (t) => {
    const kubernetes = await startKubernetes(t, true);
    if (kubernetes === undefined) return;
    const { kubelet, memdb, kubectl, rolledOut, healthy } = kubernetes;
    const scale = async (pods: number): Promise<void> => {
      await kubectl('scale', 'statefulset', 'memdb', '--replicas', String(pods));
      await rolledOut(pods);
    };
    const [node, app, admin] = await Promise.all(['node', 'client', 'admin'].map((role) => makeKey(t, role, role)));
    const keysFile = join(temporaryDirectory(t), 'keys.toml');
    writeFileSync(keysFile, node.table + app.table + admin.table);
    await kubectl('create', 'secret', 'generic', 'memdb-keys', `--from-file=${keysFile}`);
    await kubectl('apply', '--filename', MANIFEST);
    await rolledOut(3);
    await scale(5);
    await healthy(5);
    const client = await connect(`memdb://client:${app.secret}@${SEEDS}`, { timeoutMs: 20_000 });
    t.teardown(() => client.close());
    const ledger = new Ledger();
    const load = new Load(t, client, ledger, { writers: 2 });
    await load.more('acknowledged', 100);
    await load.stop();

    await scale(3);
    const [advice] = (await memdb('status')).advice;
    t.regex(
      advice,
      /scaled down from 5 pods to 3\. .* kubectl scale statefulset memdb --replicas 5 --namespace shop\./,
    );
    await scale(5);
    await healthy(5);

    t.like(await memdb('shrink', '3', '--yes'), { done: true });
    // Until they are scaled away, the kubelet restarts the containers of the pods that have left.
    const { programs } = kubelet.pod('memdb-4');
    await eventually(
      () => 'a restart of memdb-4',
      async () => programs.length > 2,
    );
    t.regex(programs[1].stderr, /it holds no data/);
    await healthy(3);
    await scale(3);
    await scale(4);
    await healthy(4);
    t.deepEqual(await readBack(client, ledger), []);

    await rolledOut(1, 'deployments/memdb-manager');
    const url = `http://[${kubelet.pod('memdb-manager').address}]:8080`;
    const { body } = await new ManagerApi(url, '').call('POST', '/login', { adminKey: admin.secret });
    t.is((await new ManagerApi(url, body.token).call('GET', '/cluster')).status, 200);
  },
);
