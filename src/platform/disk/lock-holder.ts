import { randomBytes } from 'node:crypto';
import { hostname } from 'node:os';
import { isRunning, ownIdentity, type ProcessIdentity } from './process-identity.js';

/** The name of a data directory's lock file. It is also the prefix of any temporary lock files. */
export const LOCK_FILE_NAME = 'LOCK';

/** The lock file's content is padded to this size, so that one write replaces all earlier content. */
const LOCK_FILE_BYTES = 512;

/** The identity of the process that holds the directory lock, as stored in the file `LOCK`. */
export interface LockHolder extends ProcessIdentity {
  /** Host name of the machine or container; empty if an earlier version wrote the file. */
  readonly host: string;
  /** Whether the process also holds the kernel lock. If so, a free lock proves that it has ended. */
  readonly kernelLock: boolean;
}

/** The content of `LOCK` for this process. Earlier versions expect a `token` that is new for each holder. */
export function ownLockFileContent(kernelLock: boolean): string {
  const token = randomBytes(8).toString('hex');
  return JSON.stringify({ ...ownIdentity(), host: hostname(), kernelLock, token }).padEnd(LOCK_FILE_BYTES);
}

/** Parses the content of the lock file. Returns undefined if it is empty or invalid, as after a power cut. */
export function parseLockHolder(text: string): LockHolder | undefined {
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch {
    return undefined;
  }
  if (typeof value !== 'object' || value === null) return undefined;
  const { pid, startTicks, bootId, host, kernelLock } = value as Partial<Record<keyof LockHolder, unknown>>;
  if (typeof pid !== 'number' || typeof startTicks !== 'string' || typeof bootId !== 'string') return undefined;
  return { pid, startTicks, bootId, host: typeof host === 'string' ? host : '', kernelLock: kernelLock === true };
}

/** Describes the holder for an error message. */
export function describeLockHolder(holder: LockHolder | undefined): string {
  if (holder === undefined) return 'another process';
  if (isRunning(holder)) return `process ${holder.pid}`;
  return `process ${holder.pid} of ${holder.host === '' ? 'another container or machine' : `the container or machine ${holder.host}`}`;
}
