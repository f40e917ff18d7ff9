import { readSync, statfsSync, statSync, utimesSync } from 'node:fs';
import { basename } from 'node:path';
import { blockFor } from '../process/system-time.js';
import { systemErrorCode } from './disk-error.js';
import { withFile } from './file-calls.js';
import { LOCK_FILE_NAME } from './lock-holder.js';
import { listFilesExceptOtherProcesses } from './process-directories.js';

/** How long to watch for file reads. A running node's disk scrub reads a file at least every four seconds. */
const ACCESS_TIME_WATCH_MS = 10_000;
const POLL_MS = 100;

/**
 * Whether any process, on any machine, uses the files below a directory, judging by their access times. Undefined if
 * the file system records none. Blocks for `watchMs` before it returns false.
 */
export function isDirectoryUsed(directory: string, watchMs: number = ACCESS_TIME_WATCH_MS): boolean | undefined {
  try {
    return isAnyFileReadWithin(nonEmptyDataFiles(directory), watchMs);
  } catch (error) {
    // A file that was listed a moment ago is gone: another process writes.
    if (systemErrorCode(error) === 'ENOENT') return true;
    throw error;
  }
}

function nonEmptyDataFiles(directory: string): string[] {
  return listFilesExceptOtherProcesses(directory).filter(
    (path) => !basename(path).startsWith(LOCK_FILE_NAME) && statSync(path).size > 0,
  );
}

function isAnyFileReadWithin(files: readonly string[], watchMs: number): boolean | undefined {
  const [first] = files;
  if (first === undefined) return false;
  resetAccessTime(first);
  withFile(first, 'r', (file) => readSync(file, new Uint8Array(1), 0, 1, 0));
  if (!wasReadSinceAccessTimeReset(first)) return undefined;
  for (const path of files) resetAccessTime(path);
  for (let waitedMs = 0; waitedMs < watchMs; waitedMs += POLL_MS) {
    blockFor(POLL_MS);
    if (files.some(wasReadSinceAccessTimeReset)) return true;
  }
  return false;
}

/** Magic numbers (statfs(2)) of ext4, XFS, Btrfs, ZFS, F2FS, bcachefs, tmpfs and overlays. */
const LOCAL_FILE_SYSTEMS: ReadonlySet<number> = new Set([
  0xef53, 0x58465342, 0x9123683e, 0x2fc12fc1, 0xf2f52010, 0xca451a4e, 0x01021994, 0x794c7630,
]);

/** Whether no other machine can write to this directory. */
export function isOnLocalFileSystem(directory: string): boolean {
  return LOCAL_FILE_SYSTEMS.has(statfsSync(directory).type);
}

/** Resets the access time. Most file systems update it only while it is older than the modification time. */
function resetAccessTime(path: string): void {
  utimesSync(path, 0, statSync(path).mtimeMs / 1000);
}

function wasReadSinceAccessTimeReset(path: string): boolean {
  return statSync(path).atimeMs !== 0;
}
