import { blockEnd, blockStart, CIPHER_BLOCK_BYTES, decrypt, decrypting, encrypt } from '../../model/file-cipher.js';
import type { DiskError, DiskFile } from '../../ports/disk.js';

/** An append begins where the end marker of the one before it does, which is in one of the last two blocks. */
const TAIL_BYTES: number = 2 * CIPHER_BLOCK_BYTES;

/** Most writes are encrypted here, since a buffer for each would cost more than the cipher. */
const scratch = new Uint8Array(256 * 1024);

/** An open file that is encrypted on disk. It is for appends: a write fills the rest of its last block with zeros. */
export class EncryptedFile implements DiskFile {
  readonly path: string;
  readonly #file: DiskFile;
  readonly #key: Uint8Array;
  /** The end of the last write before encryption, and its position. It saves the next append a read. */
  #tail: Uint8Array = new Uint8Array(0);
  #tailPosition = 0;

  constructor(file: DiskFile, key: Uint8Array) {
    this.path = file.path;
    this.#file = file;
    this.#key = key;
  }

  size(): number {
    return this.#file.size();
  }

  read(target: Uint8Array, offset: number, length: number, position: number): number {
    if (position === blockStart(position) && length === blockStart(length)) {
      const count = this.#file.read(target, offset, length, position);
      decrypt(this.#key, target.subarray(offset, offset + count), position);
      return count;
    }
    const part = decrypting(this.#key, (from, bytes) => {
      const blocks = new Uint8Array(bytes);
      return blocks.subarray(0, this.#file.read(blocks, 0, bytes, from));
    })(position, length);
    target.set(part, offset);
    return part.length;
  }

  write(source: Uint8Array, offset: number, length: number, position: number): void {
    const from = blockStart(position);
    const kept = position - from;
    const bytes = blockEnd(position + length) - from;
    const blocks = bytes <= scratch.length ? scratch.subarray(0, bytes) : new Uint8Array(bytes);
    const inTail = from - this.#tailPosition;
    if (inTail >= 0 && inTail < this.#tail.length) blocks.set(this.#tail.subarray(inTail, inTail + kept));
    else blocks.fill(0, this.read(blocks, 0, kept, from), kept);
    blocks.set(source.subarray(offset, offset + length), kept);
    blocks.fill(0, kept + length);
    const tail = blocks.slice(-TAIL_BYTES);
    encrypt(this.#key, blocks, from);
    this.#file.write(blocks, 0, blocks.length, from);
    this.#tail = tail;
    this.#tailPosition = from + blocks.length - tail.length;
  }

  sync(done: (error?: DiskError) => void): void {
    this.#file.sync(done);
  }

  close(): void {
    this.#file.close();
  }
}
