// The program of templates/repair.yaml. It deletes the outdated pods of a StatefulSet at once, if none of its pods serves.
import { readFileSync } from 'node:fs';
import http from 'node:http';
import https from 'node:https';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { checkServerIdentity } from 'node:tls';

const { NAMESPACE, STATEFUL_SET, ACCOUNT_FOLDER, KUBERNETES_SERVICE_HOST, KUBERNETES_SERVICE_PORT } = process.env;
const ROUND_MS = Number(process.env.ROUND_MS ?? 2000);
/** So many rounds in a row without a serving pod prove that the cluster is down. */
const ROUNDS_DOWN = 5;
/** A cluster that has served through so many rounds is left to the rolling update. Deleted pods get as long to end. */
const ROUNDS_MAX = 30;
const PODS = `/api/v1/namespaces/${NAMESPACE}/pods`;

function send(protocol, options, body) {
  return new Promise((resolve, reject) => {
    const onAnswer = (answer) => text(answer).then((said) => resolve({ status: answer.statusCode, said }), reject);
    protocol
      .request({ ...options, signal: AbortSignal.timeout(5000) }, onAnswer)
      .on('error', reject)
      .end(body);
  });
}

/** Resolves with undefined if the object is gone, or another has taken its name. */
async function callApi(method, path, document) {
  const body = document === undefined ? '' : JSON.stringify(document);
  const headers = {
    Authorization: `Bearer ${readFileSync(`${ACCOUNT_FOLDER}/token`, 'utf8')}`,
    'Content-Type': 'application/json',
    'Content-Length': Buffer.byteLength(body),
  };
  const server = {
    host: KUBERNETES_SERVICE_HOST,
    port: KUBERNETES_SERVICE_PORT,
    ca: readFileSync(`${ACCOUNT_FOLDER}/ca.crt`),
    // Some releases of Node.js match no IPv6 address, so the name of the service counts too.
    checkServerIdentity: (host, seen) => checkServerIdentity(host, seen) && checkServerIdentity('kubernetes', seen),
  };
  const { status, said } = await send(https, { ...server, method, path, headers }, body);
  if (status === 404 || status === 409) return undefined;
  if (status >= 300) throw new Error(`${method} ${path}: ${status} ${said}`);
  return JSON.parse(said);
}

/** A new pod serves before the kubelet first probes it, so this sends the same probe, which trusts any certificate too. */
async function serves({ spec, status }) {
  if (status.conditions?.some((one) => one.type === 'Ready' && one.status === 'True')) return true;
  if (status.podIP === undefined) return false;
  const { ports, readinessProbe } = spec.containers.find(({ name }) => name === 'memdb');
  const { path, port, scheme } = readinessProbe.httpGet;
  const probe = { host: status.podIP, port: ports.find(({ name }) => name === port).containerPort, path };
  const answer = await send(scheme === 'HTTPS' ? https : http, { ...probe, rejectUnauthorized: false }).catch(() => {});
  return answer?.status === 200;
}

/** Undefined until the controller has seen the new template. */
async function readPods() {
  const set = await callApi('GET', `/apis/apps/v1/namespaces/${NAMESPACE}/statefulsets/${STATEFUL_SET}`);
  if (set === undefined) throw new Error(`there is no StatefulSet ${STATEFUL_SET}`);
  if (set.status.observedGeneration !== set.metadata.generation) return undefined;
  const names = Array.from({ length: set.spec.replicas }, (_, ordinal) => `${STATEFUL_SET}-${ordinal}`);
  const all = (await Promise.all(names.map((name) => callApi('GET', `${PODS}/${name}`)))).filter(Boolean);
  const isOutdated = ({ metadata }) => metadata.labels['controller-revision-hash'] !== set.status.updateRevision;
  return { all, outdated: all.filter(isOutdated) };
}

async function deleteAll(pods) {
  for (const { metadata } of pods)
    await callApi('DELETE', `${PODS}/${metadata.name}`, { preconditions: { uid: metadata.uid } });
}

/** An outdated pod may keep new ones off its machine, and the scheduler would try those again only after five minutes. */
async function rescheduleOnceOutdatedAreGone() {
  const isUnschedulable = ({ status }) => status.conditions?.some(({ reason }) => reason === 'Unschedulable');
  for (let round = 0; round < ROUNDS_MAX; round++, await sleep(ROUND_MS)) {
    const pods = await readPods();
    if (pods?.outdated.length === 0) return await deleteAll(pods.all.filter(isUnschedulable));
  }
}

async function repair() {
  for (let down = 0, serving = 0; serving < ROUNDS_MAX; await sleep(ROUND_MS)) {
    const pods = await readPods();
    if (pods === undefined) continue;
    if (pods.outdated.length === 0) return 'no pod is outdated';
    if ((await Promise.all(pods.all.map(serves))).includes(true)) [down, serving] = [0, serving + 1];
    else if (++down === ROUNDS_DOWN) {
      await deleteAll(pods.outdated);
      await rescheduleOnceOutdatedAreGone();
      const names = pods.outdated.map(({ metadata }) => metadata.name);
      return `no pod serves, so these were deleted together: ${names.join(', ')}`;
    }
  }
  return 'the cluster serves, so its pods are replaced one at a time';
}

process.on('SIGTERM', () => process.exit(1));
console.log(await repair());
