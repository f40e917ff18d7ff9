import { readFileSync } from 'node:fs';
import { systemErrorCode } from './disk-error.js';
import { readTextFileOrEmpty } from './file-calls.js';

/** Distinguishes a process from a later one with the same pid. */
export interface ProcessIdentity {
  readonly pid: number;
  /** Clock ticks between boot and the start of the process; empty where there is no `/proc`. */
  readonly startTicks: string;
  /** Changes with each boot of the machine; empty where there is no `/proc`. */
  readonly bootId: string;
}

/** The identity (pid, start time and boot id) of the current process. */
export function ownIdentity(): ProcessIdentity {
  return { pid: process.pid, startTicks: startTicks(process.pid) ?? '', bootId: bootId() };
}

/**
 * Whether the process with this identity is still running. A zombie, a later process with the same pid, and a process
 * in another PID namespace (a container), which is invisible, all give false.
 */
export function isRunning(identity: ProcessIdentity): boolean {
  if (identity.bootId !== bootId()) return false;
  const ticks = startTicks(identity.pid);
  if (ticks === undefined) return false;
  return ticks === '' || identity.startTicks === '' || ticks === identity.startTicks;
}

function bootId(): string {
  return readTextFileOrEmpty('/proc/sys/kernel/random/boot_id').trim();
}

/** The start time of a process in clock ticks since boot; '' if unknown, undefined if no such process runs. */
function startTicks(pid: number): string | undefined {
  try {
    return parseProcessStartTime(readFileSync(`/proc/${pid}/stat`, 'utf8'));
  } catch {
    return processExists(pid) ? '' : undefined;
  }
}

/** Reads fields 3 (state) and 22 (start) of `/proc/pid/stat`. Field 2, the name, may hold blanks and brackets. */
export function parseProcessStartTime(stat: string): string | undefined {
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  const state = fields[0];
  return state === 'Z' || state === 'X' ? undefined : fields[19];
}

function processExists(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return true;
  } catch (error) {
    return systemErrorCode(error) === 'EPERM';
  }
}
