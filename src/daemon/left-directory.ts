import { removeInside } from '../platform/disk/file-calls.js';
import { FileDisk } from '../platform/disk/file-disk.js';
import { extraProcessNumbers, processDirectory, removeProcessDirectory } from '../platform/disk/process-directories.js';
import type { Disk } from '../ports/disk.js';
import { LOG_DIRECTORY } from '../storage/log/segment-header.js';
import { IDENTITY_FILE, readIdentity } from '../storage/recovery/identity-file.js';

/** Holds the UUID of a node that is no longer a member and has no data. It says nothing about a later node there. */
const LEFT_FILE = 'LEFT';

/** Records in its data directory that a node is no longer a member and has no data. Throws `DiskError`. */
export function markAsLeft(disk: Disk, uuid: string): void {
  disk.replace(LEFT_FILE, Buffer.from(uuid));
}

/**
 * Empties a data directory if all its nodes are marked as left, and returns whether it did. The next server there joins
 * as a new one. An interrupted call can be repeated. Throws `DiskError` if a server runs on such a directory.
 */
export function clearIfLeft(dataDir: string): boolean {
  const disk = new FileDisk(dataDir);
  const hasServerLeft = (): boolean =>
    hasLeft(disk) &&
    extraProcessNumbers(dataDir).every((process) => hasLeft(new FileDisk(processDirectory(dataDir, process))));
  if (!hasServerLeft()) return false;
  disk.lock();
  try {
    if (!hasServerLeft()) return false;
    for (const process of extraProcessNumbers(dataDir)) removeProcessDirectory(dataDir, process);
    // In this order, so that a new identity never meets the old log.
    for (const name of [LOG_DIRECTORY, IDENTITY_FILE, LEFT_FILE]) {
      removeInside(dataDir, [name]);
      disk.syncDirectory('');
    }
    return true;
  } finally {
    disk.unlock();
  }
}

function hasLeft(disk: Disk): boolean {
  return disk.exists(LEFT_FILE) && Buffer.from(disk.read(LEFT_FILE)).toString() === readIdentity(disk)?.uuid;
}
