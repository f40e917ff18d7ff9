import { type ChildProcess, spawn } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { closeSync, mkdtempSync, openSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { clearTimeout, setTimeout } from 'node:timers';
import { runInThisContext } from 'node:vm';
import { program } from './child-node.js';
import type { NodeReport } from './process/parent-channel.js';

/** Jest gives its tests a copy of `process`, which never exits. */
const realProcess: NodeJS.Process = runInThisContext('process');

/** Below the ports that systems give to outgoing connections, one of which could take that of a killed node. */
const [PORT_MIN, PORT_MAX] = [12_000, 32_000];
const START_MS_MAX = 60_000;

const open: Set<TestProcesses> = new Set();
const takenPorts: Set<number> = new Set();

function closeAll(): void {
  for (const processes of open) processes.closeNow();
}

/** The directory, ports and processes of a test's cluster. They keep this process alive only while it waits for them. */
export class TestProcesses {
  readonly directory: string = mkdtempSync(join(tmpdir(), 'memdb-test-'));
  readonly #running: Map<string, { readonly child: ChildProcess; readonly ended: Promise<unknown> }> = new Map();
  readonly #ports: number[] = [];

  constructor() {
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
    // The test runner's loaders, and settings for another cluster, are not for this node.
    const env = Object.fromEntries(
      Object.entries(process.env).filter(
        ([variable]) => !/^(?:MEMDB_|NODE_OPTIONS$|NODE_V8_COVERAGE$|NOTIFY_SOCKET$)/.test(variable),
      ),
    );
    const child = spawn(
      process.execPath,
      [program, 'server', '--config', join(this.directory, `${name}.toml`), '--parent-channel'],
      { env, stdio: ['ignore', log, log, 'ipc'] },
    );
    closeSync(log);
    const ended = new Promise((resolve) => child.once('exit', resolve).on('error', resolve)).finally(() =>
      this.#running.delete(name),
    );
    this.#running.set(name, { child, ended });
    child.unref();
    child.channel?.unref();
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
    open.delete(this);
    if (open.size === 0) realProcess.off('exit', closeAll);
  }
}
