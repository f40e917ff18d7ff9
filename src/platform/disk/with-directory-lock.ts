import { mkdirSync } from 'node:fs';
import { DiskError } from '../../ports/disk.js';
import { blockFor } from '../process/system-time.js';
import { DirectoryLock } from './directory-lock.js';

const LOCK_RETRY_MS = 20;
/** How often to try to take the lock: enough for ten seconds, whereas a holder keeps it for milliseconds. */
const LOCK_ATTEMPTS_MAX = 500;

/**
 * Runs `work` while holding the lock of `directory`, which is created if needed and holds nothing else. Blocks the
 * event loop, so it is for short work in commands, never in a node.
 */
export function withDirectoryLock<T>(directory: string, work: () => T): T {
  mkdirSync(directory, { recursive: true });
  const lock = new DirectoryLock(directory);
  for (let tries = 1; !tryAcquire(lock, tries === LOCK_ATTEMPTS_MAX); tries++) blockFor(LOCK_RETRY_MS);
  try {
    return work();
  } finally {
    lock.release();
  }
}

function tryAcquire(lock: DirectoryLock, isLast: boolean): boolean {
  try {
    lock.acquire();
    return true;
  } catch (error) {
    if (isLast || !(error instanceof DiskError && error.kind === 'locked')) throw error;
    return false;
  }
}
