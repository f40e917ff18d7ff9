import {
  closeSync,
  createReadStream,
  existsSync,
  fsyncSync,
  lchownSync,
  mkdirSync,
  openSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  unlinkSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { systemErrorCode } from './disk-error.js';

/** Suffix of a file while it is written. Those that a crash left are removed when the directory is locked. */
export const TEMPORARY_SUFFIX = '.tmp';
/** Only the user that runs the node may read its data. */
export const FILE_MODE = 0o600;

/** Opens a file for the duration of `use`. */
export function withFile<Result>(path: string, flags: string, use: (descriptor: number) => Result): Result {
  const descriptor = openSync(path, flags, FILE_MODE);
  try {
    return use(descriptor);
  } finally {
    closeSync(descriptor);
  }
}

/**
 * Gives what root has just created to the owner of its directory. Files are private, so a command that root runs by hand
 * would otherwise lock a service out of its own backups or log. It follows no link, which that owner may have placed.
 */
export function inheritOwner(path: string): void {
  if (process.geteuid?.() !== 0) return;
  const { uid, gid } = statSync(dirname(path));
  try {
    if (uid !== 0) lchownSync(path, uid, gid);
  } catch (error) {
    // Some file systems assign the owners themselves, and a container may lack the right or the user.
    if (!['EPERM', 'EACCES', 'EINVAL', 'ENOTSUP', 'ENOSYS'].includes(systemErrorCode(error))) throw error;
  }
}

/** Creates or replaces a file atomically and durably: temporary file, sync, rename, sync of the directory. */
export function createFile(path: string, write: (descriptor: number) => void): void {
  const temporary = path + TEMPORARY_SUFFIX;
  try {
    withFile(temporary, 'w', (descriptor) => {
      inheritOwner(temporary);
      write(descriptor);
      fsyncSync(descriptor);
    });
    renameSync(temporary, path);
    withFile(dirname(path), 'r', fsyncSync);
  } catch (error) {
    try {
      unlinkSync(temporary);
    } catch {
      // The first error says what is wrong, and the next start removes what is left.
    }
    throw error;
  }
}

/** Removes a file if it exists. Unlike `rmSync`, it throws errors that have the system's code. */
export function unlinkIfPresent(path: string): void {
  try {
    unlinkSync(path);
  } catch (error) {
    if (systemErrorCode(error) !== 'ENOENT') throw error;
  }
}

/** The text of a file; empty when it cannot be read. */
export function readTextFileOrEmpty(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return '';
  }
}

/**
 * Makes a directory and its missing parents; an existing one is no error. Replaces `mkdirSync` with `recursive`, which
 * loops forever when a directory answers ENOENT to every mkdir in it, as /proc does.
 */
export function makeDirectories(path: string, mode: number): void {
  try {
    mkdirSync(path, { mode });
    inheritOwner(path);
  } catch (error) {
    const code = systemErrorCode(error);
    if (code === 'EEXIST' && statSync(path, { throwIfNoEntry: false })?.isDirectory() === true) return;
    const parent = dirname(path);
    if (code !== 'ENOENT' || existsSync(parent)) throw error;
    makeDirectories(parent, mode);
    makeDirectories(path, mode);
  }
}

/** Names directly inside `directory`; none when it does not exist. */
export function namesIn(directory: string): string[] {
  try {
    return readdirSync(directory);
  } catch {
    return [];
  }
}

/** Removes files and whole directories `names` inside `directory`. */
export function removeInside(directory: string, names: readonly string[]): void {
  for (const name of names) rmSync(join(directory, name), { recursive: true, force: true });
}

/** All bytes of a file. Throws the system's error, whose code is `systemErrorCode(error)`. */
export function readWholeFile(path: string): Uint8Array {
  return readFileSync(path);
}

/** Whether there is a directory of this path. */
export function isDirectory(path: string): boolean {
  return statSync(path, { throwIfNoEntry: false })?.isDirectory() === true;
}

export function isFile(path: string): boolean {
  return statSync(path, { throwIfNoEntry: false })?.isFile() === true;
}

/** Whether a file is on the file system that has `directory`, or will have it once it is made. */
export function isOnSameFileSystem(file: string, directory: string): boolean {
  if (!existsSync(directory)) return directory !== dirname(directory) && isOnSameFileSystem(file, dirname(directory));
  return statSync(file).dev === statSync(directory).dev;
}

/** The bytes of a file of any size, in pieces. Fails with the system's error. */
export function readFileChunks(path: string): AsyncIterable<Uint8Array> {
  return createReadStream(path, { highWaterMark: 1024 * 1024 });
}
