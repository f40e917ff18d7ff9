import { createCipheriv, randomBytes } from 'node:crypto';
import type { ScratchFile } from '../../ports/scratch-file.js';
import { openScratchFile } from './scratch-file.js';

const CIPHER = 'aes-256-ctr';
const BLOCK_BYTES = 16;

/** A scratch file that is encrypted with a key which only this process has. The reader must notice changes itself. */
export function openEncryptedScratchFile(file: ScratchFile = openScratchFile()): ScratchFile {
  const key = randomBytes(32);
  let end = 0;
  /** In counter mode one operation encrypts and decrypts, from any block on. */
  const apply = (bytes: Uint8Array, position: number): Buffer => {
    const counter = Buffer.alloc(BLOCK_BYTES);
    counter.writeUIntBE(Math.floor(position / BLOCK_BYTES), BLOCK_BYTES - 6, 6);
    const cipher = createCipheriv(CIPHER, key, counter);
    cipher.update(counter.subarray(0, position % BLOCK_BYTES));
    return cipher.update(bytes);
  };
  return {
    append: (bytes) => {
      file.append(apply(bytes, end));
      end += bytes.length;
    },
    read: (position, length) => apply(file.read(position, length), position),
    close: () => file.close(),
  };
}
