import { type ChildProcess, spawn } from 'node:child_process';
import { closeSync, openSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { isNodeReport, type NodeReport } from './process/parent-channel.js';
import type { IpcChannel } from './process/remote-calls.js';

/** The `memdb` executable. The relative path is the same from the bundle and from the compiled files. */
export const program: string = fileURLToPath(new URL('../../../bin/memdb.js', import.meta.url));

export interface ChildNodeOptions {
  readonly arguments: readonly string[];
  readonly environment: Readonly<Record<string, string | undefined>>;
  /** The file to which the child's standard output and standard error are appended. */
  readonly logFile: string;
  readonly onReport: (report: NodeReport) => void;
  /** Called once when the child has ended. `how` describes the cause for people; `code` is the exit code, if any. */
  readonly onExit: (how: string, code: number | null) => void;
}

/** A handle to a MemDB node that runs in a child process. */
export interface ChildNode {
  readonly pid: number | undefined;
  readonly running: boolean;
  signal(name: 'SIGTERM' | 'SIGKILL'): void;
}

/**
 * Starts `memdb` with `arguments`. The child has its own process group, so Ctrl-C reaches only this process, which then
 * sends each node one signal. The child detects this process's exit through an IPC channel.
 */
export function startChildNode(options: ChildNodeOptions): ChildNode {
  const log = openSync(options.logFile, 'a', 0o600);
  let running = true;
  let child: ChildProcess;
  try {
    child = spawn(process.execPath, [...process.execArgv, program, ...options.arguments], {
      env: options.environment,
      stdio: ['ignore', log, log, 'ipc'],
      detached: true,
    });
  } finally {
    closeSync(log);
  }
  const ended = (how: string, code: number | null): void => {
    if (!running) return;
    running = false;
    options.onExit(how, code);
  };
  child.on('message', (message) => {
    if (isNodeReport(message)) options.onReport(message);
  });
  child.once('error', (error) => ended(error.message, null));
  child.once('exit', (code, signal) => ended(signal === null ? `exit code ${code}` : signal, code));
  return {
    pid: child.pid,
    get running() {
      return running;
    },
    signal: (name) => {
      if (running) child.kill(name);
    },
  };
}

/** A handle to one child process of a multi-process server, as its supervisor holds it. */
export interface ChildServer {
  readonly channel: IpcChannel;
  /** Resolves with the exit code or signal as text, once the process has ended and all its log output was read. */
  readonly ended: Promise<string>;
  readonly signal: (name: 'SIGTERM' | 'SIGKILL') => void;
}

/** Starts a supervised server process in its own process group. `onLine` receives each line of its log. */
export function startChildServer(
  environment: Readonly<Record<string, string | undefined>>,
  onLine: (channel: string) => void,
): ChildServer {
  const child = spawn(process.execPath, [...process.execArgv, program, 'server', '--supervised'], {
    // Only the supervisor notifies systemd that the service is ready.
    env: { ...environment, NOTIFY_SOCKET: undefined },
    stdio: ['ignore', 'inherit', 'pipe', 'ipc'],
    serialization: 'advanced',
    detached: true,
  });
  if (child.stderr) createInterface({ input: child.stderr }).on('line', onLine);
  const ended = new Promise<string>((resolve) => {
    child.on('error', (error) => resolve(error.message));
    child.once('close', (code, signal) => resolve(signal ?? `exit code ${code}`));
  });
  return { channel: child, ended, signal: (name) => void child.kill(name) };
}
