import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import type { Document } from '../../e2e/manager-api.js';
import { hold } from '../../fault/events.js';

/** Generous, since a cluster may first pull the image and make volumes. */
const DEADLINE_MS = 900_000;
const POLL_MS = 2000;

/** A namespace of its own in the cluster of one context. Every command names both. */
export class Namespace {
  readonly name: string = `memdb-check-${randomBytes(4).toString('hex')}`;
  readonly #context: string;

  constructor(context: string) {
    this.#context = context;
  }

  /** Fails if the name is taken. */
  async create(): Promise<void> {
    const labels = { 'pod-security.kubernetes.io/enforce': 'restricted' };
    await this.make({ apiVersion: 'v1', kind: 'Namespace', metadata: { name: this.name, labels } });
  }

  async remove(): Promise<void> {
    await this.kubectl('delete', 'namespace', this.name, '--wait=false');
  }

  kubectl(...words: readonly string[]): Promise<string> {
    return this.kubectlWith('', ...words);
  }

  kubectlWith(input: string, ...words: readonly string[]): Promise<string> {
    return run('kubectl', [`--context=${this.#context}`, `--namespace=${this.name}`, ...words], input);
  }

  helm(...words: readonly string[]): Promise<string> {
    return run('helm', [`--kube-context=${this.#context}`, `--namespace=${this.name}`, ...words], '');
  }

  async make(object: object): Promise<void> {
    await this.kubectlWith(JSON.stringify(object), 'create', '--filename=-');
  }

  async get(...words: readonly string[]): Promise<Document> {
    return JSON.parse(await this.kubectl('get', ...words, '--output=json'));
  }

  async secret(name: string, entry: string): Promise<string> {
    return Buffer.from((await this.get('secret', name)).data[entry], 'base64').toString();
  }

  /** Runs `memdb` in a pod, and parses its result. */
  async memdb(pod: string, ...words: readonly string[]): Promise<Document> {
    return JSON.parse(await this.kubectl('exec', pod, '--', 'memdb', ...words, '--json'));
  }
}

/** Repeats `attempt` until it does not throw. */
export async function eventually<Result>(attempt: () => Promise<Result>): Promise<Result> {
  for (const deadline = Date.now() + DEADLINE_MS; ; await hold(POLL_MS)) {
    try {
      return await attempt();
    } catch (error) {
      if (Date.now() > deadline) throw error;
    }
  }
}

function run(program: string, words: readonly string[], input: string): Promise<string> {
  // These would lead Helm to another server than that of the context.
  const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith('HELM_KUBE')));
  return new Promise((resolve, reject) => {
    const child = execFile(program, words, { env, timeout: DEADLINE_MS, maxBuffer: 2 ** 26 }, (error, stdout) =>
      error === null ? resolve(stdout) : reject(new Error(`${error.message}${stdout}`)),
    );
    // A command that reads no input may have ended already.
    child.stdin?.on('error', () => {}).end(input);
  });
}
