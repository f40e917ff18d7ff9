import { execFile } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { promisify } from 'node:util';
import test from 'ava';
import { CHART } from '../../../scripts/kubernetes-manifest.js';
import type { Document } from '../e2e/manager-api.js';
import { temporaryDirectory } from '../e2e/memdb-process.js';
import { CONTROL_PLANE_PROGRAMS, ControlPlane, eventually, hasPrograms } from './control-plane.js';

const PODS = '/api/v1/namespaces/shop/pods';

// Without a kubelet no pod starts, so the cluster is down, and this test runs the job's program.
test('the upgrade of a cluster that is down deletes its outdated pods, unless one serves, and may do no more', async (t) => {
  if (!hasPrograms(t, CONTROL_PLANE_PROGRAMS)) return;
  const plane = await ControlPlane.start(t);
  await plane.makeRestrictedNamespace('shop');
  const kubectl = (...words: string[]): Promise<string> => plane.run('kubectl', '--namespace=shop', ...words);
  const helm = (verb: string, values: string): Promise<string> =>
    plane.run('helm', '--namespace=shop', verb, 'memdb', CHART, `--set=tls.enabled=false,${values}`);
  const pods = async (): Promise<Document[]> => (await plane.call('GET', `${PODS}?labelSelector=app%3Dmemdb`)).items;
  const updated = async (): Promise<boolean[]> =>
    (await pods()).map(({ metadata }) => metadata.annotations?.try === 'second');
  const until = (wanted: boolean[]): Promise<boolean> =>
    eventually(
      () => `updated pods: ${wanted}`,
      async () => `${await updated()}` === `${wanted}`,
    );

  t.regex(await helm('install', 'podAnnotations.try=first'), /stay Pending .* --set trial=true/);
  await until([false, false, false]);
  t.is(await kubectl('get', 'jobs,roles', '--output=name'), '');
  t.regex(await helm('upgrade', 'podAnnotations.try=second'), /logs job\/memdb-repair-2/);
  await until([false, false, true]);

  const may = (...words: string[]): Promise<boolean> =>
    kubectl('auth', 'can-i', ...words, '--as=system:serviceaccount:shop:memdb-repair').then(Boolean, () => false);
  const asked = [
    ['delete', 'pod/memdb-0'],
    ['delete', 'pod/other'],
    ['list', 'pods'],
    ['patch', 'statefulset/memdb'],
    ['get', 'secret/memdb-keys'],
  ];
  t.deepEqual(await Promise.all(asked.map((words) => may(...words))), [true, false, false, false, false]);

  const folder = temporaryDirectory(t);
  writeFileSync(join(folder, 'token'), (await kubectl('create', 'token', 'memdb-repair')).trim());
  writeFileSync(join(folder, 'ca.crt'), plane.certificate);
  const [{ command, env: variables }] = JSON.parse(await kubectl('get', 'job/memdb-repair-2', '--output=json')).spec
    .template.spec.containers;
  const env = {
    ...Object.fromEntries(variables.map(({ name, value }: Document) => [name, value])),
    ...{
      ACCOUNT_FOLDER: folder,
      ROUND_MS: '1',
      KUBERNETES_SERVICE_HOST: '127.0.0.1',
      KUBERNETES_SERVICE_PORT: `${plane.port}`,
    },
  };
  const repair = async (): Promise<string> =>
    (await promisify(execFile)(process.execPath, command.slice(1), { env })).stdout;
  const setStatus = (status: object): Promise<Document> => plane.call('PATCH', `${PODS}/memdb-0/status`, { status });

  await setStatus({ conditions: [{ type: 'Ready', status: 'True' }] });
  t.regex(await repair(), /^the cluster serves/);
  let readiness = 200;
  const host = `127.${(plane.port >> 8) & 255}.${plane.port & 255}.2`;
  const node = createServer((_, response) => response.writeHead(readiness).end());
  await new Promise<void>((resolve, reject) => node.on('error', reject).listen(10_100, host, resolve));
  t.teardown(() => node.close());
  await setStatus({ conditions: [{ type: 'Ready', status: 'False' }], podIP: host, podIPs: [{ ip: host }] });
  t.regex(await repair(), /^the cluster serves/, 'before the kubelet has probed it');
  t.deepEqual(await updated(), [false, false, true]);
  readiness = 503;
  const unschedulable = { conditions: [{ type: 'PodScheduled', status: 'False', reason: 'Unschedulable' }] };
  const { metadata: waiting } = await plane.call('PATCH', `${PODS}/memdb-2/status`, { status: unschedulable });
  t.regex(await repair(), /deleted together: memdb-0, memdb-1\n$/);
  await until([true, true, true]);
  t.not((await pods())[2].metadata.uid, waiting.uid, 'the scheduler gets a new pod');
  t.regex(await repair(), /^no pod is outdated/);

  await helm('upgrade', 'podAnnotations.try=third,repair.enabled=false');
  t.is(await kubectl('get', 'jobs,roles', '--output=name'), '');
});
