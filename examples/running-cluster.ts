/**
 * The development cluster that the examples work with: they kill its nodes, and leave it as healthy as they want to find it.
 */
import { spawn } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { MemDbError } from '@memdb/client';

const memdb = join(import.meta.dirname, '..', 'bin', 'memdb.js');
const lookMs = 50;

interface ClusterNode {
  /** Empty when it is no longer part of the cluster. */
  readonly id: string;
  readonly address: string;
  /** null while it is down. */
  readonly pid: number | null;
}

interface ClusterFile {
  readonly clientUrl: string;
  /** Of one node; null if none has a Redis port. */
  readonly redisUrl: string | null;
  readonly sentinel?: { readonly name: string; readonly addresses: readonly string[] };
  readonly nodes: readonly ClusterNode[];
}

/** Options of ioredis, to connect through Sentinel. */
export interface SentinelOptions {
  readonly name: string;
  readonly sentinels: { host: string; port: number }[];
  readonly password?: string;
  readonly sentinelPassword?: string;
}

export class RunningCluster {
  readonly #program: string;
  readonly #directory: string;
  /** Process numbers of the nodes that were killed here: `cluster.json` may name them for a moment more. */
  readonly #killed: Set<number> = new Set();
  readonly #starting: Map<string, Promise<void>> = new Map();

  /** `directory` is that of `memdb dev --data`. */
  constructor(program: string, directory: string) {
    this.#program = program;
    this.#directory = directory;
  }

  get clientUrl(): string {
    return this.#read().clientUrl;
  }

  /** What `memdb redis-url --sentinel` prints. */
  get sentinelOptions(): SentinelOptions {
    const { redisUrl, sentinel } = this.#read();
    if (redisUrl === null || sentinel === undefined) return { name: '', sentinels: [] };
    const { password } = new URL(redisUrl);
    const sentinels = sentinel.addresses
      .map((address) => new URL(`redis://${address}`))
      .map(({ hostname, port }) => ({ host: hostname, port: Number(port) }));
    return { name: sentinel.name, sentinels, password, sentinelPassword: password };
  }

  /** The nodes that run. */
  get running(): readonly ClusterNode[] {
    return this.#read().nodes.filter((node) => node.pid !== null && !this.#killed.has(node.pid));
  }

  /** Kills the last node that runs, or with `skip` one before it; returns its address. */
  kill(skip = 0): string | null {
    const { running } = this;
    const victim = running[running.length - 1 - (skip % running.length)];
    if (victim === undefined || victim.pid === null) return null;
    process.kill(victim.pid, 'SIGKILL');
    this.#killed.add(victim.pid);
    return victim.address;
  }

  /** Has every node run again that is down, as `memdb dev start` does. Resolves once they serve. */
  async startStopped(): Promise<void> {
    const running = new Set(this.running.map(({ id }) => id));
    const stopped = this.#read().nodes.filter(({ id }) => id !== '' && !running.has(id));
    await Promise.all(stopped.map(({ id }) => this.#startOnce(id)));
  }

  #startOnce(id: string): Promise<void> {
    const start = this.#starting.get(id) ?? this.#start(id).finally(() => this.#starting.delete(id));
    this.#starting.set(id, start);
    return start;
  }

  async #start(id: string): Promise<void> {
    const find = (): { place: number; pid: number | null } => {
      const { nodes } = this.#read();
      const index = nodes.findIndex((node) => node.id === id);
      return { place: index + 1, pid: nodes[index]?.pid ?? null };
    };
    // `memdb dev start` refuses a node of which nobody has noted yet that it died.
    while (find().pid !== null) await delay(lookMs);
    const { place } = find();
    const words = ['dev', 'start', `${place}`, '--data', this.#directory];
    // It goes on when this program has ended, until the cluster stops.
    const node = spawn(process.execPath, [memdb, ...words], { stdio: 'ignore', detached: true });
    while (find().pid === null) {
      if (node.exitCode !== null) {
        throw new Error(`node${place} does not start; see why with: npx --no-install memdb ${words.join(' ')}`);
      }
      await delay(lookMs);
    }
    node.unref();
  }

  #read(): ClusterFile {
    const path = join(this.#directory, 'cluster.json');
    try {
      return JSON.parse(readFileSync(path, 'utf8')) as ClusterFile;
    } catch {
      const advice = 'start one with `npm start`, or pass --data DIR';
      process.stderr.write(`${this.#program}: no running cluster (there is no ${path}): ${advice}\n`);
      return process.exit(4);
    }
  }
}

/**
 * Whatever ends the program does so with a sentence, and with the exit codes of `memdb`; a stack trace is left to what
 * nobody expects.
 */
export function explainFailures(program: string, usage: string): void {
  process.on('uncaughtException', (error: NodeJS.ErrnoException) => {
    const { code = '', message } = error;
    const isUsage = code.startsWith('ERR_PARSE_ARGS');
    const isExpected = isUsage || error instanceof MemDbError || error.syscall !== undefined;
    process.stderr.write(`${program}: ${isExpected ? message : error.stack}\n`);
    if (isUsage) process.stderr.write(usage);
    process.exit(isUsage ? 2 : exitCodeOf(error));
  });
}

function exitCodeOf(error: Error): number {
  if (!(error instanceof MemDbError)) return 1;
  if (error.outcome === 'unknown') return 5;
  return error.retryable ? 4 : 1;
}
