import { execFile } from 'node:child_process';
import { generateKeyPairSync, randomUUID } from 'node:crypto';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { request } from 'node:https';
import { delimiter, join } from 'node:path';
import { text } from 'node:stream/consumers';
import type { ExecutionContext } from 'ava';
import type { Child } from '../../../bench/servers/child.js';
import { freePorts } from '../e2e/free-ports.js';
import type { Document } from '../e2e/manager-api.js';
import { startServer, temporaryDirectory } from '../e2e/memdb-process.js';
import type { Teardown } from '../e2e/teardown.js';
import { hold } from '../fault/events.js';

/** Generous. When it passes, the test fails with a message instead of hanging. */
const DEADLINE_MS = 600_000;
const POLL_MS = 250;

export const CONTROL_PLANE_PROGRAMS: readonly string[] = [
  'helm',
  'kubectl',
  'etcd',
  'kube-apiserver',
  'kube-controller-manager',
];

/** Whether these programs are on the PATH. If not, the test logs `skipped: why` and passes. */
export function hasPrograms(t: ExecutionContext, programs: readonly string[]): boolean {
  const folders = (process.env.PATH ?? '').split(delimiter);
  const missing = programs.find((program) => !folders.some((folder) => existsSync(join(folder, program))));
  if (missing === undefined) return true;
  t.log(`skipped: ${missing} is not installed`);
  t.pass();
  return false;
}

/** Polls until `probe` gives something other than undefined or false. */
export async function eventually<Found>(
  what: () => string,
  probe: () => Promise<Found | undefined | false>,
): Promise<Found> {
  for (const deadline = Date.now() + DEADLINE_MS; Date.now() < deadline; await hold(POLL_MS)) {
    const found = await probe();
    if (found !== undefined && found !== false) return found;
  }
  throw new Error(`waited ${DEADLINE_MS} ms for ${what()}`);
}

/**
 * A real etcd, API server and controller manager on loopback, without scheduler and kubelets. No program sees the
 * user's kubeconfig or environment.
 */
export class ControlPlane {
  readonly #directory: string;
  readonly port: number;
  readonly #token: string = randomUUID();
  readonly #servers: Child[] = [];

  private constructor(directory: string, port: number) {
    this.#directory = directory;
    this.port = port;
  }

  static async start(t: Teardown): Promise<ControlPlane> {
    const plane = new ControlPlane(temporaryDirectory(t), await freePorts(t, 3));
    await plane.#start(t);
    return plane;
  }

  get certificate(): Buffer {
    return readFileSync(this.#file('apiserver.crt'));
  }

  /** Makes a namespace that enforces the Pod Security Standard "restricted", and warns of workloads that violate it. */
  async makeRestrictedNamespace(name: string): Promise<void> {
    const labels = {
      'pod-security.kubernetes.io/enforce': 'restricted',
      'pod-security.kubernetes.io/warn': 'restricted',
    };
    await this.call('POST', '/api/v1/namespaces', { metadata: { name, labels } });
    await eventually(
      () => `the controllers\n${this.#log}`,
      () => this.call('GET', `/api/v1/namespaces/${name}/serviceaccounts/default`),
    );
  }

  /** Resolves with the output. Rejects if the command fails, or the API server warns. */
  run(program: 'helm' | 'kubectl', ...words: readonly string[]): Promise<string> {
    return new Promise((resolve, reject) => {
      const all = ['--kubeconfig', this.#file('kubeconfig'), ...words];
      execFile(program, all, { env: this.#environment }, (error, stdout, stderr) => {
        if (error === null && !/warning/i.test(stderr)) resolve(stdout);
        else reject(error ?? new Error(stderr));
      });
    });
  }

  /** One request to the API. Resolves with undefined if the object does not exist. */
  call(method: 'GET' | 'POST' | 'PATCH' | 'DELETE', path: string, body?: object): Promise<Document> {
    const payload = body === undefined ? '' : JSON.stringify(body);
    const headers = {
      Authorization: `Bearer ${this.#token}`,
      Accept: 'application/json',
      'Content-Type': method === 'PATCH' ? 'application/merge-patch+json' : 'application/json',
      'Content-Length': Buffer.byteLength(payload),
    };
    return new Promise((resolve, reject) => {
      request({ host: '127.0.0.1', port: this.port, method, path, headers, ca: this.certificate }, (response) => {
        const { statusCode = 0 } = response;
        text(response).then((answer) => {
          if (statusCode === 404) resolve(undefined);
          else if (statusCode < 300) resolve(answer.startsWith('{') ? JSON.parse(answer) : answer);
          else reject(new Error(`${method} ${path}: ${answer}`));
        }, reject);
      })
        .on('error', reject)
        .end(payload);
    });
  }

  async #start(t: Teardown): Promise<void> {
    const [etcd, etcdPeer] = [1, 2].map((offset) => `http://127.0.0.1:${this.port + offset}`);
    const server = `https://127.0.0.1:${this.port}`;
    const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'prime256v1' });
    writeFileSync(this.#file('signing.pem'), privateKey.export({ type: 'sec1', format: 'pem' }));
    writeFileSync(this.#file('tokens.csv'), `${this.#token},test,test,system:masters\n`);
    const kubeconfig = {
      apiVersion: 'v1',
      kind: 'Config',
      clusters: [{ name: 'test', cluster: { server, 'certificate-authority': this.#file('apiserver.crt') } }],
      users: [{ name: 'test', user: { token: this.#token } }],
      contexts: [{ name: 'test', context: { cluster: 'test', user: 'test' } }],
      'current-context': 'test',
    };
    writeFileSync(this.#file('kubeconfig'), JSON.stringify(kubeconfig), { mode: 0o600 });
    this.#launch(t, 'etcd', {
      'data-dir': this.#file('etcd'),
      'listen-client-urls': etcd,
      'advertise-client-urls': etcd,
      'listen-peer-urls': etcdPeer,
      'initial-advertise-peer-urls': etcdPeer,
      'initial-cluster': `default=${etcdPeer}`,
    });
    this.#launch(t, 'kube-apiserver', {
      'etcd-servers': etcd,
      'bind-address': '127.0.0.1',
      'advertise-address': '127.0.0.1',
      'endpoint-reconciler-type': 'none',
      'secure-port': this.port,
      'cert-dir': this.#directory,
      'token-auth-file': this.#file('tokens.csv'),
      'authorization-mode': 'RBAC',
      'service-account-issuer': server,
      'service-account-key-file': this.#file('signing.pem'),
      'service-account-signing-key-file': this.#file('signing.pem'),
      'service-cluster-ip-range': '192.0.2.0/24',
    });
    await eventually(
      () => `the API server\n${this.#log}`,
      () => this.call('GET', '/readyz').catch(() => undefined),
    );
    this.#launch(t, 'kube-controller-manager', {
      kubeconfig: this.#file('kubeconfig'),
      'secure-port': 0,
      'leader-elect': false,
      controllers: 'statefulset,serviceaccount',
    });
  }

  #launch(t: Teardown, program: string, flags: Readonly<Record<string, string | number | boolean>>): void {
    const words = Object.entries(flags).map(([name, value]) => `--${name}=${value}`);
    const unset = Object.fromEntries(Object.keys(process.env).map((name) => [name, undefined]));
    this.#servers.push(startServer(t, [program, ...words], { environment: { ...unset, ...this.#environment } }));
  }

  get #log(): string {
    return this.#servers.map((server) => server.tail()).join('\n');
  }

  get #environment(): NodeJS.ProcessEnv {
    return { PATH: process.env.PATH, HOME: this.#directory };
  }

  #file(name: string): string {
    return join(this.#directory, name);
  }
}
