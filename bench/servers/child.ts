import { type ChildProcess, spawn } from 'node:child_process';
import { setTimeout as pause } from 'node:timers/promises';

/** Generous. When it passes, the caller fails with the child's output instead of hanging. */
const EVENT_DEADLINE_MS = 90_000;

export interface Ended {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
  readonly stdout: Buffer;
  readonly stderr: string;
}

export interface ChildSetup {
  readonly directory?: string | undefined;
  /** Added to the environment of this process. A variable that is undefined is removed. */
  readonly environment?: NodeJS.ProcessEnv | undefined;
  readonly input?: Uint8Array | undefined;
  /** Leads a process group, and signals go to all of it, as from a terminal. */
  readonly group?: boolean | undefined;
  readonly gid?: number | undefined;
  /** Opens a channel for messages to a child that runs on Node.js. */
  readonly messages?: boolean | undefined;
}

/** They are killed when this process exits. */
const running: Set<Child> = new Set();
process.once('exit', () => {
  for (const child of running) child.signal('SIGKILL');
});

/** A server or another program that a test or a benchmark has started, with all that it has printed. */
export class Child {
  readonly name: string;
  readonly pid: number;
  readonly process: ChildProcess;
  /** Resolves when the process has ended and its output is complete. */
  readonly ended: Promise<Ended>;
  readonly #isGroup: boolean;
  readonly #stdout: Buffer[] = [];
  #stderr = '';
  readonly #waiting: (() => void)[] = [];

  constructor(name: string, [command, ...words]: readonly string[], setup: ChildSetup = {}) {
    const child = spawn(command, words, {
      cwd: setup.directory,
      env: { ...process.env, ...setup.environment },
      stdio: setup.messages === true ? ['pipe', 'pipe', 'pipe', 'ipc'] : 'pipe',
      detached: setup.group === true,
      gid: setup.gid,
    });
    // The event repeats that the child has not started, or that a message came too late for it.
    child.on('error', () => {});
    if (child.pid === undefined) throw new Error(`${command} could not be started`);
    this.name = name;
    this.pid = child.pid;
    this.process = child;
    this.#isGroup = setup.group === true;
    child.stdout?.on('data', (chunk: Buffer) => {
      this.#stdout.push(chunk);
      this.#wakeWaiters();
    });
    child.stderr?.on('data', (chunk: Buffer) => {
      this.#stderr += chunk.toString();
      this.#wakeWaiters();
    });
    child.stdin?.on('error', () => {}).end(setup.input ?? '');
    running.add(this);
    this.ended = new Promise((resolve) =>
      child.once('close', (code, signal) => {
        running.delete(this);
        resolve({ code, signal, stdout: Buffer.concat(this.#stdout), stderr: this.#stderr });
        this.#wakeWaiters();
      }),
    );
  }

  get running(): boolean {
    return running.has(this);
  }

  get stdout(): string {
    return Buffer.concat(this.#stdout).toString();
  }

  get stderr(): string {
    return this.#stderr;
  }

  /** The last lines of each of its two streams, for the message about a failure. */
  tail(lines = 15): string {
    const last = (text: string): string[] => text.split('\n').filter(Boolean).slice(-lines);
    return [...last(this.stdout), ...last(this.#stderr)].join('\n');
  }

  /** Does nothing if the process has already exited, though its output may still be arriving. */
  signal(name: NodeJS.Signals): void {
    if (this.#isGroup) signalIfAlive(-this.pid, name);
    else this.process.kill(name);
  }

  async kill(): Promise<void> {
    if (this.running) this.signal('SIGKILL');
    await this.ended;
  }

  /** Resolves with the first match in its output; rejects if it exits or times out first. */
  printed(pattern: RegExp): Promise<RegExpExecArray> {
    return this.until(() => pattern.exec(this.stdout) ?? pattern.exec(this.#stderr), String(pattern));
  }

  /** Resolves with the first log line with this event that comes after the first `skip` ones. */
  logged(event: string, skip = 0): Promise<Record<string, unknown>> {
    return this.until(() => this.#logLines().filter((line) => line.event === event)[skip], `event ${event}`);
  }

  /** Calls `probe` whenever the child has printed something, until it finds what it looks for. */
  until<Found>(probe: () => Found | null | undefined, what: string): Promise<Found> {
    return new Promise((resolve, reject) => {
      const fail = (reason: string): void => {
        clearTimeout(deadline);
        reject(new Error(`${this.name}: ${reason} ${what}\nstdout: ${this.stdout}\nstderr: ${this.#stderr}`));
      };
      const deadline = setTimeout(() => fail('never printed'), EVENT_DEADLINE_MS);
      const check = (): void => {
        const found = probe();
        if (found !== null && found !== undefined) {
          clearTimeout(deadline);
          resolve(found);
        } else if (this.running) this.#waiting.push(check);
        else fail('ended without');
      };
      check();
    });
  }

  /** For a server that must be asked whether it is ready. Rejects if it exits or times out first. */
  async untilReady(
    isReady: () => Promise<boolean>,
    pauseMs = 20,
    timeoutMs: number = EVENT_DEADLINE_MS,
  ): Promise<void> {
    for (const deadline = performance.now() + timeoutMs; !(await isReady()); await pause(pauseMs)) {
      if (!this.running) throw new Error(`${this.name} ended before it served:\n${this.tail()}`);
      if (performance.now() > deadline) throw new Error(`${this.name} did not serve in time:\n${this.tail()}`);
    }
  }

  #wakeWaiters(): void {
    for (const check of this.#waiting.splice(0)) check();
  }

  #logLines(): Record<string, unknown>[] {
    const whole = this.#stderr.split('\n').slice(0, -1);
    return whole.filter((line) => line.startsWith('{')).map((line) => JSON.parse(line) as Record<string, unknown>);
  }
}

/** A process or group may be gone before its parent has been told. */
export function signalIfAlive(target: number, name: NodeJS.Signals): void {
  try {
    process.kill(target, name);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error;
  }
}
