import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { closeSync, mkdtempSync, openSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as timers from 'node:timers';
import { runInThisContext } from 'node:vm';
import { program } from './child-node.js';
import type { NodeReport } from './process/parent-channel.js';

/** Jest gives its tests a copy of `process`, which never exits. */
const realProcess: NodeJS.Process = runInThisContext('process');

/** Taken at load, before a test fakes them. */
const { clearTimeout, setTimeout } = timers;

/** Below the ports that systems give to outgoing connections, one of which could take that of a killed node. */
const [PORT_MIN, PORT_MAX] = [12_000, 32_000];
const START_MS_MAX = 60_000;

/**
 * Cleans up after a process that a signal has ended. It reads the ids of the running nodes, a line at each change, until that process
 * is gone. A thread that a test runner terminates closes the pipe too.
 */
const CLEANER = `let text = '';
process.stdin.on('data', (more) => { text += more; }).on('close', () => {
  for (const id of text.split('\\n').at(-2)?.match(/\\d+/g) ?? []) try { process.kill(Number(id), 'SIGKILL'); } catch {}
  require('node:fs').rmSync(__dirname, { recursive: true, force: true, maxRetries: 10 });
});
`;

const open: Set<TestProcesses> = new Set();
const takenPorts: Set<number> = new Set();

function closeAll(): void {
  for (const processes of open) processes.closeNow();
}

/** The test runner's loaders, and settings for another cluster, are not for these processes. */
function environment(): NodeJS.ProcessEnv {
  return Object.fromEntries(
    Object.entries(process.env).filter(
      ([variable]) => !/^(?:MEMDB_|NODE_OPTIONS$|NODE_V8_COVERAGE$|NOTIFY_SOCKET$)/.test(variable),
    ),
  );
}

/** The message in the report of a command that has failed with `--json`. */
function messageIn(output: string): string | undefined {
  const [report] = /^{"error":.*/m.exec(output) ?? [];
  return report && JSON.parse(report).error.message;
}

function ignore(): void {}

/** The directory, ports and processes of a test's cluster. They keep this process alive only while it waits for them. */
export class TestProcesses {
  readonly directory: string = mkdtempSync(join(tmpdir(), 'memdb-test-'));
  readonly #running: Map<string, { readonly child: ChildProcess; readonly ended: Promise<unknown> }> = new Map();
  readonly #ports: number[] = [];
  readonly #cleaner: ChildProcess;

  constructor() {
    // In a process group of its own, it does not get the Ctrl-C.
    this.#cleaner = spawn(process.execPath, [this.write('cleaner.cjs', CLEANER)], {
      env: environment(),
      stdio: ['pipe', 'ignore', 'ignore'],
      detached: true,
      windowsHide: true,
    });
    this.#cleaner.unref();
    (this.#cleaner.stdin as Partial<Socket>).on?.('error', ignore).unref?.();
    if (open.size === 0) realProcess.on('exit', closeAll);
    open.add(this);
  }

  /** Returns the file's path. */
  write(name: string, text: string): string {
    writeFileSync(join(this.directory, name), text, { mode: 0o600 });
    return join(this.directory, name);
  }

  async freePort(host: string): Promise<number> {
    for (;;) {
      const port = randomInt(PORT_MIN, PORT_MAX);
      if (takenPorts.has(port)) continue;
      takenPorts.add(port);
      this.#ports.push(port);
      const error = await new Promise<NodeJS.ErrnoException | undefined>((resolve) => {
        const server = createServer().once('error', resolve);
        server.listen({ port, host, exclusive: true }, () => server.close(() => resolve(undefined)));
      });
      if (error === undefined) return port;
      if (error.code !== 'EADDRINUSE') throw error;
    }
  }

  /** Runs a node with the file `name`.toml, and resolves once it serves. A node ends by itself when its channel to this process does. */
  async start(name: string): Promise<void> {
    if (!open.has(this) || this.#running.has(name))
      throw new Error(`${name} cannot start: it runs, or its cluster was stopped`);
    const log = openSync(join(this.directory, `${name}.log`), 'a');
    const child = spawn(
      process.execPath,
      [program, 'server', '--config', join(this.directory, `${name}.toml`), '--parent-channel'],
      { env: environment(), stdio: ['ignore', log, log, 'ipc'] },
    );
    closeSync(log);
    const ended = new Promise((resolve) => child.once('exit', resolve).on('error', resolve)).finally(() => {
      this.#running.delete(name);
      this.#tellCleaner();
    });
    this.#running.set(name, { child, ended });
    this.#tellCleaner();
    child.unref();
    // Bun's channel has no such method.
    child.channel?.unref?.();
    let reason = 'it has reported nothing';
    let timer: NodeJS.Timeout | undefined;
    await new Promise<void>((resolve, reject) => {
      const fail = (why: string, code?: string): void =>
        reject(Object.assign(new Error(`MemDB's ${name} does not serve: ${why}`), { code }));
      timer = setTimeout(() => fail(reason), START_MS_MAX);
      void ended.then((how) => fail(`its process has ended (${how ?? 'by a signal'})`));
      child.on('message', (report: NodeReport) => {
        if (report.kind === 'serving') resolve();
        else if (report.kind === 'failed') fail(report.message, report.code);
        else if (report.kind === 'waiting') reason = report.reason;
      });
    }).finally(() => clearTimeout(timer));
  }

  #tellCleaner(): void {
    if (open.has(this)) this.#cleaner.stdin?.write(`${Array.from(this.#running.values(), ({ child }) => child.pid)}\n`);
  }

  /** Runs `memdb` with these words and variables, and returns its output. Rejects with its message. */
  command(words: readonly string[], variables: Readonly<Record<string, string>>): Promise<string> {
    const options = { env: { ...environment(), ...variables }, cwd: this.directory };
    return new Promise((resolve, reject) =>
      execFile(process.execPath, [program, ...words], options, (error, output, message) =>
        error === null ? resolve(output) : reject(new Error(messageIn(message + output) ?? error.message)),
      ),
    );
  }

  async kill(name: string): Promise<void> {
    const { child, ended } = this.#running.get(name) ?? {};
    child?.ref();
    child?.kill('SIGKILL');
    await ended;
  }

  async close(): Promise<void> {
    await Promise.all([...this.#running.keys()].map((name) => this.kill(name)));
    this.closeNow();
  }

  closeNow(): void {
    for (const { child } of this.#running.values()) child.kill('SIGKILL');
    for (const port of this.#ports.splice(0)) takenPorts.delete(port);
    rmSync(this.directory, { recursive: true, force: true, maxRetries: 3 });
    this.#cleaner.kill('SIGKILL');
    open.delete(this);
    if (open.size === 0) realProcess.off('exit', closeAll);
  }
}
