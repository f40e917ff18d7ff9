import { once } from 'node:events';
import { constants } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { ProcessFamily } from './process-family.js';

const FORWARDED: readonly NodeJS.Signals[] = ['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGQUIT'];
/** Only a parent is told of the end of a process, so the others are looked for at this interval. */
const POLL_MS = 50;

export interface SupervisedOptions {
  readonly environment: Readonly<Record<string, string | undefined>>;
  /** Whether the command's standard output goes to standard error. */
  readonly divertsOutput: boolean;
  /** Ends the command and what it has started: with SIGTERM, and after `graceMs` with SIGKILL. */
  readonly stop: AbortSignal;
  readonly graceMs: number;
  /** The time until SIGKILL for the processes that outlive a command which has ended after a signal. */
  readonly orphanGraceMs: number;
}

/**
 * Runs a command in a session of its own. All its processes get the signals of this process, and are killed with it.
 * Resolves with the exit code as a shell reports it: after any signal, only when all of them have ended.
 */
export async function runSupervised(words: readonly string[], options: SupervisedOptions): Promise<number> {
  const { environment, divertsOutput, stop, graceMs, orphanGraceMs } = options;
  const family = await ProcessFamily.create();
  const sent = new Set<NodeJS.Signals>();
  const timers: NodeJS.Timeout[] = [];
  const send = (signal: NodeJS.Signals): void => {
    sent.add(signal);
    family.signal(signal);
  };
  const endWithin = (ms: number): void => {
    // Many programs take a second SIGTERM as an order to skip their cleanup.
    if (!sent.has('SIGTERM')) send('SIGTERM');
    timers.push(setTimeout(send, ms, 'SIGKILL'));
  };
  const onStop = (): void => endWithin(graceMs);
  for (const signal of FORWARDED) process.on(signal, send);
  // Ctrl-Z would stop only this process, and leave the command running.
  process.on('SIGTSTP', ignore);
  stop.addEventListener('abort', onStop);
  try {
    stop.throwIfAborted();
    const child = family.startLeader(words, environment, divertsOutput ? 2 : 1);
    const [code, signal] = (await once(child, 'exit')) as [number | null, NodeJS.Signals];
    if (code !== null && sent.size === 0) return code;
    endWithin(orphanGraceMs);
    while (family.isAlive) {
      if (sent.has('SIGKILL')) send('SIGKILL');
      await sleep(POLL_MS);
    }
    return code ?? 128 + constants.signals[signal];
  } finally {
    for (const timer of timers) clearTimeout(timer);
    stop.removeEventListener('abort', onStop);
    process.off('SIGTSTP', ignore);
    for (const signal of FORWARDED) process.off(signal, send);
    family.dismissWatchdog();
  }
}

function ignore(): void {}
