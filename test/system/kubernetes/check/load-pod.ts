import { join } from 'node:path';
import { buildSync } from 'esbuild';
import { eventually, type Namespace } from './namespace.js';

const PORT = 8000;

/** What one client has seen. `errors` and `longestMs` are of the time since the report before. */
export interface DoorReport {
  readonly name: string;
  readonly acknowledged: number;
  readonly lost: readonly string[];
  readonly errors: readonly string[];
  readonly longestMs: number;
}

/** Starts the pod `load`, with the image of MemDB for its Node.js, and with the clients of this checkout. */
export async function startLoad(
  namespace: Namespace,
  image: string,
  clientUrl: string,
  redisUrl: string,
): Promise<void> {
  const env = {
    MEMDB_URL: clientUrl,
    REDIS_URL: redisUrl,
    LOAD_PORT: `${PORT}`,
    NODE_EXTRA_CA_CERTS: '/etc/memdb-tls/ca.crt',
  };
  const container = {
    name: 'load',
    image,
    command: ['sh', '-c', 'until [ -e /tmp/load.cjs ]; do sleep 1; done; exec node /tmp/load.cjs'],
    env: Object.entries(env).map(([name, value]) => ({ name, value })),
    resources: { requests: { cpu: '100m' } },
    securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: ['ALL'] } },
    volumeMounts: [{ name: 'tls', mountPath: '/etc/memdb-tls' }],
  };
  const spec = {
    restartPolicy: 'Never',
    terminationGracePeriodSeconds: 1,
    securityContext: { runAsNonRoot: true, runAsUser: 10_001, seccompProfile: { type: 'RuntimeDefault' } },
    volumes: [{ name: 'tls', secret: { secretName: 'memdb-tls', items: [{ key: 'ca.crt', path: 'ca.crt' }] } }],
    containers: [container],
  };
  await namespace.make({ apiVersion: 'v1', kind: 'Pod', metadata: { name: 'load' }, spec });
  await namespace.kubectl('wait', 'pod/load', '--for=condition=Ready', '--timeout=10m');
  const entryPoints = [join(import.meta.dirname, 'load-main.js')];
  const [{ text }] = buildSync({ entryPoints, bundle: true, platform: 'node', write: false }).outputFiles;
  await namespace.kubectlWith(
    text,
    'exec',
    '--stdin',
    'load',
    '--',
    'sh',
    '-c',
    'cat > /tmp/part && mv /tmp/part /tmp/load.cjs',
  );
  await eventually(() => readLoad(namespace));
}

export async function readLoad(namespace: Namespace): Promise<DoorReport[]> {
  const program = `fetch('http://127.0.0.1:${PORT}').then(async (answer) => {
    console.log(await answer.text());
    process.exitCode = Number(!answer.ok);
  })`;
  return JSON.parse(await namespace.kubectl('exec', 'load', '--', 'node', '--eval', program));
}
