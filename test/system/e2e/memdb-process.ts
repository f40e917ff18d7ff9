import { type ChildProcess, spawn } from 'node:child_process';
import { mkdtempSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { unexpectedErrorIn } from '../../harness/support/unexpected-errors.js';
import type { Teardown } from './teardown.js';

/** Generous. When it passes, the test fails with the program's output instead of hanging. */
const eventDeadlineMs = 90_000;

export const repository: string = fileURLToPath(new URL('../../../..', import.meta.url));

export interface Ended {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
  readonly stdout: Buffer;
  readonly stderr: string;
}

export interface StartOptions {
  readonly directory: string;
  /** The built checkout whose program runs, if not this one. */
  readonly checkout?: string | undefined;
  readonly environment?: Readonly<Record<string, string>>;
  readonly input?: Uint8Array;
  /** Leads a process group, and signals go to all of it, as from a terminal. */
  readonly group?: boolean;
  /** A wrapper command that `exec`s the program and so keeps the process id, such as `ip netns exec NAME`. */
  readonly through?: readonly string[];
}

/** On a timeout AVA sends SIGTERM and runs no teardowns, so these programs are tracked here. */
const started: Set<Program> = new Set();
process.once('SIGTERM', () => process.exit(143));
process.once('exit', () => {
  for (const program of started) if (program.running) program.signal('SIGKILL');
});

/** A program under test; it is killed when its test ends. */
export class Program {
  readonly ended: Promise<Ended>;
  readonly #child: ChildProcess;
  readonly #name: string;
  /** As `process.kill` takes it. */
  readonly #target: number;
  readonly #stdout: Buffer[] = [];
  #stderr = '';
  #waiting: (() => void)[] = [];
  #running = true;

  constructor(t: Teardown, script: string, words: readonly string[], options: StartOptions) {
    this.#name = words.join(' ');
    const [command = process.execPath, ...rest] = [...(options.through ?? []), process.execPath, script, ...words];
    const child = spawn(command, rest, {
      cwd: options.directory,
      env: { ...withoutMemDb(process.env), ...options.environment },
      stdio: 'pipe',
      detached: options.group === true,
    });
    this.#target = options.group === true ? -(child.pid ?? 0) : (child.pid ?? 0);
    this.#child = child;
    child.stdout.on('data', (chunk: Buffer) => {
      this.#stdout.push(chunk);
      this.#wakeWaiters();
    });
    child.stderr.on('data', (chunk: Buffer) => {
      this.#stderr += chunk.toString();
      this.#wakeWaiters();
    });
    child.stdin.on('error', () => {});
    child.stdin.end(options.input ?? '');
    this.ended = new Promise((resolve, reject) => {
      child.once('error', reject);
      child.once('close', (code, signal) => {
        this.#running = false;
        resolve({ code, signal, stdout: Buffer.concat(this.#stdout), stderr: this.#stderr });
        this.#wakeWaiters();
      });
    });
    started.add(this);
    t.teardown(async () => {
      if (this.#running) this.signal('SIGKILL');
      await this.ended;
      started.delete(this);
      const unexpected = unexpectedErrorIn(`${this.stdout}\n${this.#stderr}`);
      if (unexpected !== undefined) throw new Error(`${this.#name} has logged ${unexpected}`);
    });
  }

  get running(): boolean {
    return this.#running;
  }

  get pid(): number {
    return this.#child.pid ?? 0;
  }

  get stdout(): string {
    return Buffer.concat(this.#stdout).toString();
  }

  get stderr(): string {
    return this.#stderr;
  }

  /** Does nothing if the process has already exited, though its output may still be arriving. */
  signal(name: NodeJS.Signals): void {
    const hasEnded = this.#child.exitCode !== null || this.#child.signalCode !== null;
    if (!hasEnded || this.#target < 0) signalIfAlive(this.#target, name);
  }

  /** Resolves with the first match in its output; rejects if it exits or times out first. */
  async printed(pattern: RegExp): Promise<RegExpExecArray> {
    return await this.until(() => pattern.exec(this.stdout) ?? pattern.exec(this.#stderr), String(pattern));
  }

  /** Resolves with the first log line with this event that comes after the first `skip` ones. */
  async logged(event: string, skip = 0): Promise<Record<string, unknown>> {
    return await this.until(() => this.#logLines().filter((line) => line.event === event)[skip], `event ${event}`);
  }

  async until<Found>(probe: () => Found | null | undefined, what: string): Promise<Found> {
    const found = probe();
    if (found !== null && found !== undefined) return found;
    return await new Promise((resolve, reject) => {
      const give = (reason: string): void => {
        clearTimeout(deadline);
        reject(new Error(`memdb ${this.#name}: ${reason} ${what}\nstdout: ${this.stdout}\nstderr: ${this.#stderr}`));
      };
      const deadline = setTimeout(() => give('never printed'), eventDeadlineMs);
      const check = (): void => {
        const now = probe();
        if (now !== null && now !== undefined) {
          clearTimeout(deadline);
          resolve(now);
        } else if (this.#running) this.#waiting.push(check);
        else give('ended without');
      };
      check();
    });
  }

  #wakeWaiters(): void {
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const check of waiting) check();
  }

  #logLines(): Record<string, unknown>[] {
    const whole = this.#stderr.split('\n').slice(0, -1);
    return whole.filter((line) => line.startsWith('{')).map((line) => JSON.parse(line) as Record<string, unknown>);
  }
}

/** Starts `memdb` with `words`. */
export function startMemDb(t: Teardown, words: readonly string[], options: StartOptions): Program {
  return new Program(t, join(options.checkout ?? repository, 'bin/memdb.js'), words, options);
}

/** Commands that send requests to a cluster. */
const CLUSTER_COMMANDS =
  /^(backup|cas|contains|counter \w+|delete|explain|export|get|import|keys|kill|nodes|quorum-get|restore|ring|set|status)\b/;

/**
 * Runs `memdb` with `words` to completion. Adds a generous `--timeout` unless `words` have one, since other work on
 * the machine may delay any response.
 */
export async function runMemDb(t: Teardown, words: readonly string[], options: StartOptions): Promise<Ended> {
  const command = CLUSTER_COMMANDS.exec(words.join(' '))?.[0].split(' ') ?? [];
  const needsTimeout = command.length > 0 && !words.includes('--timeout');
  const timeoutFlags = needsTimeout ? ['--timeout', '60s'] : [];
  return await startMemDb(t, [...command, ...timeoutFlags, ...words.slice(command.length)], options).ended;
}

/** A directory that is removed when the test ends. */
export function temporaryDirectory(t: Teardown): string {
  const directory = mkdtempSync(join(tmpdir(), 'memdb-e2e-'));
  // A node whose supervisor was killed writes until it has noticed.
  t.teardown(() => rm(directory, { recursive: true, force: true, maxRetries: 10 }));
  return directory;
}

/** A process or group may be gone before its parent has been told. */
export function signalIfAlive(target: number, name: NodeJS.Signals): void {
  try {
    process.kill(target, name);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error;
  }
}

/** Whether a process with this number exists. */
export function isAlive(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return true;
  } catch {
    return false;
  }
}

/** Drops the MEMDB_… variables, which refer to the developer's own cluster. */
export function withoutMemDb(environment: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  return Object.fromEntries(Object.entries(environment).filter(([name]) => !name.startsWith('MEMDB_')));
}
