import { type ChildProcess, spawn } from 'node:child_process';
import { closeSync, openSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { isNodeReport, type NodeReport } from './process/parent-channel.js';
import type { IpcChannel } from './process/remote-calls.js';

/** The `memdb` executable. The relative path is the same from the bundle and from the compiled files. */
const program = fileURLToPath(new URL('../../../bin/memdb.js', import.meta.url));

export interface ChildNodeOptions {
  readonly arguments: readonly string[];
  readonly environment: Readonly<Record<string, string | undefined>>;
  /** Standard output and error are appended to it. */
  readonly logFile: string;
  readonly onReport: (report: NodeReport) => void;
  /** Called once, last. `how` is a text for people; `code` is the exit code, or null if there is none. */
  readonly onExit: (how: string, code: number | null) => void;
}

/** A node in a process of its own. */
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

/** One of the processes of a server. */
export interface ChildServer {
  readonly channel: IpcChannel;
  /** Resolves, with a text for people, when the process has ended and its log is read. */
  readonly ended: Promise<string>;
  readonly signal: (name: 'SIGTERM' | 'SIGKILL') => void;
}

/** Starts a process for a supervisor, in a process group of its own too. `onLine` gets its log line by line. */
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
