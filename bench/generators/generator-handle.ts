import { join } from 'node:path';
import type { ChildOptions, Children } from '../children.js';
import type { Child } from '../servers/child.js';
import type { Answer, CallsSetup, Credentials, Job, QueueSetup, RunResult, ScaleSetup } from './jobs.js';
import { redisPassword } from './redis-opening.js';

/** Jobs that say what they found. */
type Measured = Job & { readonly kind: 'closed' | 'load' };

const GENERATOR_FILE = join(import.meta.dirname, 'generator-process.js');
const PIPELINE_FILE = join(import.meta.dirname, 'pipeline-process.js');
const GROUP_FILE = join(import.meta.dirname, 'group-process.js');
const BULLMQ_FILE = join(import.meta.dirname, 'bullmq-process.js');
const CLIENT_FILE = join(import.meta.dirname, 'client-process.js');
const CALLS_FILE = join(import.meta.dirname, 'calls-process.js');
const JAVA_FILE = join(import.meta.dirname, 'java-process.js');
const SCALE_FILE = join(import.meta.dirname, 'scale-process.js');
const COORDINATION_FILE = join(import.meta.dirname, 'coordination-process.js');

/** A process that sends pre-encoded requests. Credentials are for MemDB. */
export function startGenerator(
  children: Children,
  wire: 'memdb' | 'memdb-serial' | 'redis' | 'etcd',
  core: number | undefined,
  credentials?: Credentials,
): GeneratorHandle {
  const env = credentials === undefined ? {} : { MEMDB_BENCH_CREDENTIALS: JSON.stringify(credentials) };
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

function queueEnvironment(database: number, credentials: Credentials | undefined): Record<string, string> {
  return {
    MEMDB_BENCH_DATABASE: String(database),
    ...(credentials === undefined ? {} : { MEMDB_BENCH_PASSWORD: redisPassword(credentials) }),
  };
}

/** A process with the producers and workers of a BullMQ queue. */
export function startBullMq(children: Children, setup: QueueSetup): GeneratorHandle {
  return new GeneratorHandle(children, 'bullmq', [BULLMQ_FILE], { env: { MEMDB_BENCH_SETUP: JSON.stringify(setup) } });
}

/** A process with the readers of a consumer group. Credentials are for MemDB. */
export function startGroupReaders(children: Children, database: number, credentials?: Credentials): GeneratorHandle {
  return new GeneratorHandle(children, 'readers', [GROUP_FILE], { env: queueEnvironment(database, credentials) });
}

/** A process that calls a client library; `url` says where the server is. */
export function startClient(
  children: Children,
  library: 'memdb' | 'ioredis',
  core: number | undefined,
  url: string,
): GeneratorHandle {
  const options = { core, env: { MEMDB_BENCH_URL: url } };
  return new GeneratorHandle(children, `client-${library}`, [CLIENT_FILE, library], options);
}

/** A process that makes transfers or takes turns at a lock; `url` is MemDB's, or the list of etcd's hosts. */
export function startCoordination(
  children: Children,
  library: 'memdb' | 'etcd3',
  load: 'transfers' | 'hand-overs',
  url: string,
): GeneratorHandle {
  const options = { env: { MEMDB_BENCH_URL: url } };
  return new GeneratorHandle(children, `${load}-${library}`, [COORDINATION_FILE, library, load], options);
}

/** A process with the load for three nodes. */
export function startScaleLoad(children: Children, setup: ScaleSetup): GeneratorHandle {
  return new GeneratorHandle(children, setup.load, [SCALE_FILE], { env: { MEMDB_BENCH_SETUP: JSON.stringify(setup) } });
}

/** A process with the callers of a client library. */
export function startCalls(children: Children, setup: CallsSetup): GeneratorHandle {
  return new GeneratorHandle(children, setup.call, [CALLS_FILE], { env: { MEMDB_BENCH_SETUP: JSON.stringify(setup) } });
}

/** The same with the Java client. */
export function startJavaCalls(children: Children, setup: CallsSetup): GeneratorHandle {
  const options = { env: { MEMDB_BENCH_SETUP: JSON.stringify(setup) } };
  return new GeneratorHandle(children, `java-${setup.call}`, [JAVA_FILE, children.makeDirectory('java')], options);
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
    const result = await this.ask(job);
    if (result === undefined) throw new Error(`${this.child.name} measured nothing`);
    if (result.errors > 0 || result.mismatches > 0) {
      const found = `${result.errors} error replies, ${result.mismatches} wrong values`;
      throw new Error(`${this.child.name}: ${found}\n${this.child.tail(3)}`);
    }
    return result;
  }

  async ask(job: Job): Promise<RunResult | undefined> {
    const answer = await new Promise<Answer>((resolve, reject) => {
      const { process: channel } = this.child;
      const onExit = (): void => reject(new Error(`${this.child.name} ended:\n${this.child.tail()}`));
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
