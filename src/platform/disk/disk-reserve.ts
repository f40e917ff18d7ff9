import { fstatSync, fsyncSync, ftruncateSync } from 'node:fs';
import { join } from 'node:path';
import { withFile } from './file-calls.js';

export const RESERVE_FILE_NAME = 'RESERVE';
export const RESERVE_BYTES: number = 4 * 1024 * 1024;
/** Disk space that a file needs beyond its content: a block and metadata. */
const FILE_OVERHEAD_BYTES: number = 64 * 1024;

/**
 * A file of zeros that reserves space for starting on a full disk. A node must write its new restart count and the
 * tail of the log before it can serve. The file shrinks by what is needed.
 */
export class DiskReserve {
  readonly #path: string;

  constructor(directory: string) {
    this.#path = join(directory, RESERVE_FILE_NAME);
  }

  get isWhole(): boolean {
    return this.#bytes >= RESERVE_BYTES;
  }

  /** Frees space for a file of `bytes`. Returns false, and frees none, if the reserve and `freeBytes` together are too little. */
  release(bytes: number, freeBytes: number): boolean {
    const size = this.#bytes;
    if (size === 0 || size + freeBytes < bytes) return false;
    withFile(this.#path, 'r+', (file) => {
      ftruncateSync(file, Math.max(0, size - bytes - FILE_OVERHEAD_BYTES));
      // A journaling file system reuses the blocks only after the truncation is synced.
      fsyncSync(file);
    });
    return true;
  }

  /** The current size of the reserve file; 0 if it is missing or not writable. */
  get #bytes(): number {
    try {
      return withFile(this.#path, 'r+', (file) => fstatSync(file).size);
    } catch {
      return 0;
    }
  }
}
