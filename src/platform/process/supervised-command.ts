import { spawn } from 'node:child_process';
import { constants } from 'node:os';
import type { Writable } from 'node:stream';

const FORWARDED: readonly NodeJS.Signals[] = ['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGQUIT'];
/**
 * Leaves a watchdog in the process group, and then becomes the command. The watchdog kills the group if descriptor 3 ends
 * without a line, which it does when this process dies.
 */
const LAUNCHER = `(trap '' INT TERM HUP QUIT; (read line || kill -s KILL 0) <&3 >/dev/null 2>&1 &); exec "$@" 3<&-`;

export interface SupervisedOptions {
  readonly environment: Readonly<Record<string, string | undefined>>;
  /** Whether the command's standard output goes to standard error. */
  readonly divertsOutput: boolean;
  /** Ends the command and what it has started: with SIGTERM, and after `graceMs` with SIGKILL. */
  readonly stop: AbortSignal;
  readonly graceMs: number;
}

/**
 * Runs a command in a process group of its own, which gets the signals of this process, and is killed with it. Resolves with
 * the exit code as a shell reports it.
 */
export async function runSupervised(words: readonly string[], options: SupervisedOptions): Promise<number> {
  const { environment, divertsOutput, stop, graceMs } = options;
  const send = (signal: NodeJS.Signals): void => signalGroup(child.pid, signal);
  let timer: NodeJS.Timeout | undefined;
  const terminate = (): void => {
    send('SIGTERM');
    timer = setTimeout(send, graceMs, 'SIGKILL');
  };
  for (const signal of FORWARDED) process.on(signal, send);
  // Ctrl-Z would stop only this process, and leave the command running.
  process.on('SIGTSTP', ignore);
  const child = spawn('/bin/sh', ['-c', LAUNCHER, 'memdb', ...words], {
    env: environment,
    detached: true,
    stdio: [0, divertsOutput ? 2 : 1, 2, 'pipe'],
  });
  // The watchdog may have been killed with its group.
  const watchdog = (child.stdio[3] as Writable).on('error', ignore);
  stop.addEventListener('abort', terminate);
  try {
    return await new Promise((resolve, reject) => {
      child.once('error', reject);
      child.once('exit', (code, signal) => resolve(code ?? 128 + constants.signals[signal as NodeJS.Signals]));
    });
  } finally {
    if (timer !== undefined) send('SIGKILL');
    clearTimeout(timer);
    stop.removeEventListener('abort', terminate);
    process.off('SIGTSTP', ignore);
    for (const signal of FORWARDED) process.off(signal, send);
    watchdog.end('\n');
  }
}

function signalGroup(leader: number | undefined, signal: NodeJS.Signals): void {
  try {
    if (leader !== undefined) process.kill(-leader, signal);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error;
  }
}

function ignore(): void {}
