import { fileURLToPath } from 'node:url';
import { type Child, type ChildOptions, type Children, logTail } from '../children.js';
import type { Answer, Credentials, Job, RunResult } from './jobs.js';
import { redisPassword } from './redis-opening.js';

/** Jobs that say what they found. */
type Measured = Job & { readonly kind: 'closed' | 'open' | 'load' | 'scan' | 'watch' | 'chores' };

const GENERATOR_FILE = fileURLToPath(new URL('./generator-process.js', import.meta.url));
const PIPELINE_FILE = fileURLToPath(new URL('./pipeline-process.js', import.meta.url));
const ETCD_CAS_FILE = fileURLToPath(new URL('./etcd-cas-process.js', import.meta.url));
const SCAN_FILE = fileURLToPath(new URL('./scan-process.js', import.meta.url));
const WATCH_FILE = fileURLToPath(new URL('./watch-process.js', import.meta.url));
const CHORES_FILE = fileURLToPath(new URL('./chores-process.js', import.meta.url));
const BULLMQ_FILE = fileURLToPath(new URL('./bullmq-process.js', import.meta.url));
const CLIENT_FILE = fileURLToPath(new URL('./client-process.js', import.meta.url));

/**
 * A process that sends pre-encoded requests. Credentials are for MemDB; without them no handshake takes place. The token is for
 * servers of HTTP.
 */
export function startGenerator(
  children: Children,
  wire: `${'memdb' | 'memdb-serial'}${'' | '-fresh'}` | 'memdb-one' | 'redis' | 'memcached' | 'etcd' | 'http',
  core: number | undefined,
  credentials?: Credentials,
  token?: string,
): GeneratorHandle {
  const env = {
    ...(credentials === undefined ? {} : { MEMDB_BENCH_CREDENTIALS: JSON.stringify(credentials) }),
    ...(token === undefined ? {} : { MEMDB_BENCH_TOKEN: token }),
  };
  return new GeneratorHandle(children, `generator-${wire}`, [GENERATOR_FILE, wire], { core, env });
}

/** A process that runs loads of Redis commands. Credentials are for MemDB. */
export function startPipelines(
  children: Children,
  core: number | undefined,
  credentials?: Credentials,
): GeneratorHandle {
  const env = credentials === undefined ? {} : { MEMDB_BENCH_PASSWORD: redisPassword(credentials) };
  return new GeneratorHandle(children, 'pipelines', [PIPELINE_FILE], { core, env });
}

/** A process that runs loads of GET and SET as ranges and puts of etcd. */
export function startEtcdPipelines(children: Children): GeneratorHandle {
  return new GeneratorHandle(children, 'etcd-pipelines', [PIPELINE_FILE, 'etcd'], { env: {} });
}

/** A process with the producers and workers of a BullMQ queue. Credentials are for MemDB. */
export function startBullMq(children: Children, database: number, credentials?: Credentials): GeneratorHandle {
  const env = {
    MEMDB_BENCH_DATABASE: String(database),
    ...(credentials === undefined ? {} : { MEMDB_BENCH_PASSWORD: redisPassword(credentials) }),
  };
  return new GeneratorHandle(children, 'bullmq', [BULLMQ_FILE], { env });
}

/** A process that calls a client library, which is named or is the entry file of a checkout's client; `url` says where the server is. */
export function startClient(
  children: Children,
  library: 'memdb' | 'ioredis' | URL,
  core: number | undefined,
  url: string,
): GeneratorHandle {
  const options = { core, env: { MEMDB_BENCH_URL: url } };
  return new GeneratorHandle(
    children,
    `client-${library instanceof URL ? 'memdb' : library}`,
    [CLIENT_FILE, String(library)],
    options,
  );
}

/** A process whose clients all add to one key of etcd. */
export function startEtcdAdder(children: Children): GeneratorHandle {
  return new GeneratorHandle(children, 'etcd-adders', [ETCD_CAS_FILE], { core: undefined, env: {} });
}

/** A process that lists all keys of a MemDB node. */
export function startScanner(children: Children, core: number | undefined, credentials: Credentials): GeneratorHandle {
  const env = { MEMDB_BENCH_CREDENTIALS: JSON.stringify(credentials) };
  return new GeneratorHandle(children, 'scanner', [SCAN_FILE], { core, env });
}

/** A process that holds watches at a MemDB node. */
export function startWatcher(children: Children, credentials: Credentials): GeneratorHandle {
  const env = { MEMDB_BENCH_CREDENTIALS: JSON.stringify(credentials) };
  return new GeneratorHandle(children, 'watcher', [WATCH_FILE], { core: undefined, env });
}

/** A process that backs up the MemDB node with this port, and writes to its cluster. */
export function startChores(children: Children, url: string, port: number): GeneratorHandle {
  return new GeneratorHandle(children, 'chores', [CHORES_FILE, String(port)], { env: { MEMDB_BENCH_URL: url } });
}

/** The harness's end of a process that loads a server. */
export class GeneratorHandle {
  private readonly children: Children;
  private readonly child: Child;

  constructor(children: Children, name: string, args: readonly string[], options: ChildOptions) {
    this.children = children;
    this.child = children.start(name, process.execPath, args, { ...options, messages: true });
  }

  get pid(): number {
    return this.child.pid;
  }

  async connect(ports: readonly number[], connections: number): Promise<void> {
    await this.ask({ kind: 'connect', ports, connections });
  }

  /** Runs a job that measures; an error or a wrong value in any reply fails the benchmark. */
  async measure(job: Measured): Promise<RunResult> {
    const result = await this.measureUnchecked(job);
    if (result.errors > 0 || result.mismatches > 0) {
      const found = `${result.errors} error replies, ${result.mismatches} wrong values`;
      throw new Error(`${this.child.name}: ${found}\n${logTail(this.child, 3)}`);
    }
    return result;
  }

  /** As `measure`, against a responder that is known to answer nonsense. */
  async measureUnchecked(job: Measured): Promise<RunResult> {
    const result = await this.ask(job);
    if (result === undefined || result.operations === 0) throw new Error(`${this.child.name} measured nothing`);
    return result;
  }

  async ask(job: Job): Promise<RunResult | undefined> {
    const answer = await new Promise<Answer>((resolve, reject) => {
      const { process: channel } = this.child;
      const onExit = (): void => reject(new Error(`${this.child.name} ended:\n${logTail(this.child)}`));
      channel.once('exit', onExit);
      channel.once('message', (message) => {
        channel.removeListener('exit', onExit);
        resolve(message as Answer);
      });
      channel.send(job);
    });
    if (answer.kind === 'failed') throw new Error(`${this.child.name}: ${answer.message}`);
    return answer.result;
  }

  async stop(): Promise<void> {
    await this.children.stop(this.child);
  }
}
