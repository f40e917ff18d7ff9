import { mkdirSync } from 'node:fs';
import { DiskError } from '../../ports/disk.js';
import { blockFor } from '../process/system-time.js';
import { DirectoryLock } from './directory-lock.js';

const PAUSE_MS = 20;
/** Ten seconds at least. A turn takes milliseconds, and ends at once with a process that dies. */
const TRIES = 500;

/**
 * Runs `work` while no other process runs any for this `directory`, which is made if need be and holds nothing but the lock.
 * The event loop waits: for short work of command lines, never in a node.
 */
export function takeTurn<T>(directory: string, work: () => T): T {
  mkdirSync(directory, { recursive: true });
  const lock = new DirectoryLock(directory);
  for (let tries = 1; !isTaken(lock, tries === TRIES); tries++) blockFor(PAUSE_MS);
  try {
    return work();
  } finally {
    lock.release();
  }
}

function isTaken(lock: DirectoryLock, isLast: boolean): boolean {
  try {
    lock.acquire();
    return true;
  } catch (error) {
    if (isLast || !(error instanceof DiskError && error.kind === 'locked')) throw error;
    return false;
  }
}
