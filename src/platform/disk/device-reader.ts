import { closeSync, constants, openSync, readSync } from 'node:fs';
import { systemErrorCode } from './disk-error.js';

/** Direct I/O needs offsets, lengths and buffers aligned to the device's block size. This is a multiple of it. */
const BLOCK_BYTES = 4096;
/** The minimum alignment, in bytes, of a newly allocated buffer. */
const MEMORY_ALIGNMENT = 16;
/** The open flag for direct I/O; 0 on systems other than Linux, which lack it. */
const O_DIRECT: number = constants.O_DIRECT ?? 0;

/**
 * Reads files with direct I/O. Other reads are served by the page cache, so a bit that flipped on the device would go
 * unnoticed until a reboot. Falls back to cached reads where the file system has no direct I/O.
 */
export class DeviceReader {
  #memory: Uint8Array = new Uint8Array(0);
  /** Where in `#memory` an aligned block begins, once that is known. */
  #start: number | undefined;

  /** Opens a file for the duration of `use`. `readPart` returns fewer bytes only at the end of the file. */
  read<Result>(path: string, use: (readPart: (position: number, length: number) => Uint8Array) => Result): Result {
    const { descriptor, isDirect } = openPreferringDirectIo(path);
    try {
      return use((position, length) => {
        const part = isDirect ? this.#readDirect(descriptor, position, length) : undefined;
        return part ?? readInto(descriptor, new Uint8Array(length), position, 1);
      });
    } finally {
      closeSync(descriptor);
    }
  }

  /** Reads a byte range with direct I/O. Returns undefined if the file system refuses every buffer alignment. */
  #readDirect(descriptor: number, position: number, length: number): Uint8Array | undefined {
    const skipped = position % BLOCK_BYTES;
    const bytes = Math.ceil((skipped + length) / BLOCK_BYTES) * BLOCK_BYTES;
    if (this.#memory.length < bytes + BLOCK_BYTES) {
      this.#memory = new Uint8Array(bytes + BLOCK_BYTES);
      this.#start = undefined;
    }
    // JavaScript cannot see addresses, so try each offset until the kernel accepts one as aligned.
    const last = this.#start ?? BLOCK_BYTES - MEMORY_ALIGNMENT;
    for (let start = this.#start ?? 0; start <= last; start += MEMORY_ALIGNMENT) {
      try {
        const target = this.#memory.subarray(start, start + bytes);
        const blocks = readInto(descriptor, target, position - skipped, BLOCK_BYTES);
        this.#start = start;
        return blocks.slice(skipped, skipped + length);
      } catch (error) {
        if (systemErrorCode(error) !== 'EINVAL') throw error;
      }
    }
    return undefined;
  }
}

function openPreferringDirectIo(path: string): { readonly descriptor: number; readonly isDirect: boolean } {
  try {
    return { descriptor: openSync(path, constants.O_RDONLY | O_DIRECT), isDirect: O_DIRECT !== 0 };
  } catch (error) {
    if (systemErrorCode(error) !== 'EINVAL') throw error;
    return { descriptor: openSync(path, constants.O_RDONLY), isDirect: false };
  }
}

/** Fills `target` from `position` on, as far as the file goes. A partial block means the end of the file. */
function readInto(descriptor: number, target: Uint8Array, position: number, blockBytes: number): Uint8Array {
  let done = 0;
  while (done < target.length) {
    const count = readSync(descriptor, target, done, target.length - done, position + done);
    done += count;
    if (count === 0 || count % blockBytes !== 0) break;
  }
  return target.subarray(0, done);
}
