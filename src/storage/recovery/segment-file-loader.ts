import type { DiskFile } from '../../ports/disk.js';

/** Size of one read: small enough to stay in the CPU cache until it is copied, large enough for few system calls. */
const CHUNK_BYTES: number = 64 * 1024;

/**
 * Reads segment files during recovery, in chunks through one small buffer.
 *
 * Files are preallocated, so much of the last one is zeros. Untouched memory is zeros too, and costs neither RAM nor
 * page faults, so chunks of zeros are not copied. Copying the others from a cached buffer is no slower than reading
 * into fresh memory, and up to a third faster where page faults are expensive.
 */
export class SegmentFileLoader {
  readonly #chunk: Uint8Array = new Uint8Array(CHUNK_BYTES);
  readonly #zeros: Uint8Array = new Uint8Array(CHUNK_BYTES);

  /** Reads the file into `memory`; `fresh` says that it is zeroed. Returns the offset after which all is zeros. */
  load(file: DiskFile, memory: Uint8Array, fresh: boolean): number {
    let end = 0;
    for (let at = 0; at < memory.length; at += CHUNK_BYTES) {
      const bytes = this.#readChunk(file, at, memory.length);
      if (bytes > 0) {
        memory.set(this.#chunk.subarray(0, bytes), at);
        end = at + bytes;
      } else if (!fresh) {
        memory.fill(0, at, at + CHUNK_BYTES);
      }
    }
    return end;
  }

  /** Whether a file holds nothing but zeros. */
  isAllZero(file: DiskFile): boolean {
    const size = file.size();
    for (let at = 0; at < size; at += CHUNK_BYTES) if (this.#readChunk(file, at, size) > 0) return false;
    return true;
  }

  /** Reads the chunk at `position` into the buffer. Returns its length, or 0 if it is all zeros. */
  #readChunk(file: DiskFile, position: number, end: number): number {
    const bytes = file.read(this.#chunk, 0, Math.min(CHUNK_BYTES, end - position), position);
    return Buffer.compare(this.#chunk.subarray(0, bytes), this.#zeros.subarray(0, bytes)) === 0 ? 0 : bytes;
  }
}
