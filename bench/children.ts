import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { Child } from './servers/child.js';

const STOP_TIMEOUT_MS = 20_000;

/** The core that servers are pinned to, and the one for generators. */
export const SERVER_CORE = 0;
export const GENERATOR_CORE = 1;

export interface ChildOptions {
  /** Pin to one core with `taskset`; undefined: wherever the kernel likes. */
  readonly core?: number | undefined;
  readonly env?: Readonly<Record<string, string>>;
  /** The port at which it is dialled by its peers. */
  readonly peerPort?: number;
  /** Open a message channel (for children that are ours). */
  readonly messages?: boolean;
}

/** Every process and temporary directory of a run, so that nothing outlives it. */
export class Children {
  readonly directory: string;
  private readonly running: Set<Child> = new Set();
  /** What a server with this `peerPort` is started with, so that faults can tell it from the others. */
  marksOf: ((peerPort: number) => { readonly gid: number; readonly env: Readonly<Record<string, string>> }) | undefined;

  constructor(parentDirectory: string) {
    this.directory = mkdtempSync(join(parentDirectory, 'memdb-bench-'));
  }

  /** A directory of its own below the run's. */
  makeDirectory(name: string): string {
    return mkdtempSync(join(this.directory, `${name}-`));
  }

  start(name: string, command: string, args: readonly string[], options: ChildOptions = {}): Child {
    const marks = options.peerPort === undefined ? undefined : this.marksOf?.(options.peerPort);
    const child = new Child(name, [...endsWithUs(), ...pinnedTo(options.core), command, ...args], {
      environment: { ...options.env, ...marks?.env },
      gid: marks?.gid,
      messages: options.messages,
    });
    this.running.add(child);
    void child.ended.then(() => this.running.delete(child));
    return child;
  }

  /** Asks the process to end (SIGTERM) and waits; one that does not is killed. */
  async stop(child: Child): Promise<void> {
    child.process.kill('SIGTERM');
    const timer = setTimeout(() => child.process.kill('SIGKILL'), STOP_TIMEOUT_MS);
    await child.ended;
    clearTimeout(timer);
  }

  /** Ends every process that still runs, for a part that failed half-way. */
  async killAll(): Promise<void> {
    await Promise.all([...this.running].map((child) => child.kill()));
  }

  /** Ends everything at once and removes the files. Synchronous: it also runs from signal handlers. */
  destroy(): void {
    for (const child of this.running) child.process.kill('SIGKILL');
    rmSync(this.directory, { recursive: true, force: true, maxRetries: 10, retryDelay: 50 });
  }
}

/**
 * Below the ephemeral ports, since an outgoing connection could take one of those before its server listens. None of
 * them is among the ports that `fetch` refuses, such as 6566.
 */
const PORTS = { first: 6700, count: 3300 };
let portsTried = process.pid;

/** A port that nobody listens on. */
export async function freePort(): Promise<number> {
  return (await freePorts(1))[0];
}

/** This many consecutive ports that nobody listens on. */
export async function freePorts(count: number): Promise<number[]> {
  for (;;) {
    const first = PORTS.first + (portsTried % PORTS.count);
    portsTried += count;
    const ports = Array.from({ length: count }, (_, offset) => first + offset);
    if ((await Promise.all(ports.map(isFree))).every(Boolean)) return ports;
  }
}

function isFree(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer();
    server.once('error', () => resolve(false));
    server.listen(port, '127.0.0.1', () => server.close(() => resolve(true)));
  });
}

/** Whether `command` can be started here; the text is its version line. */
export function versionOf(command: string, args: readonly string[]): string | undefined {
  const result = spawnSync(command, args, { encoding: 'utf8' });
  if (result.error !== undefined || result.status !== 0) return undefined;
  return result.stdout.split('\n', 1)[0].trim();
}

let taskset: boolean | undefined;
let setpriv: boolean | undefined;

/** Whether processes can be pinned to a core. */
export function hasTaskset(): boolean {
  taskset ??= versionOf('taskset', ['--version']) !== undefined;
  return taskset;
}

function pinnedTo(core: number | undefined): string[] {
  return core !== undefined && hasTaskset() ? ['taskset', '-c', String(core)] : [];
}

/** The kernel ends the child when this process ends, even by SIGKILL: prctl(2), PR_SET_PDEATHSIG. */
function endsWithUs(): string[] {
  setpriv ??= versionOf('setpriv', ['--pdeathsig', 'KILL', 'true']) !== undefined;
  return setpriv ? ['setpriv', '--pdeathsig', 'KILL'] : [];
}
