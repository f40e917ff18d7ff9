import { CIPHER_BLOCK_BYTES, type EncryptionKeys, encryptionKeyOf } from '../../../../src/model/file-cipher.js';
import { type StoredFile, storedFileAt, withoutSuffix } from '../../../../src/storage/encryption/stored-files.js';
import type { SimDiskImage } from './sim-disk-image.js';

/** Every key that a simulated node may get. */
export const SIM_ENCRYPTION_KEYS: EncryptionKeys = {
  current: undefined,
  all: [1, 2, 3].map((byte) => encryptionKeyOf(new Uint8Array(32).fill(byte))),
  source: 'the key file',
};

const described = new WeakMap<SimDiskImage, Map<string, StoredFile>>();

/** Lets a disk hold encrypted files. These need a device that never tears a block of the cipher. */
export function allowEncryption(image: SimDiskImage): void {
  image.tearBytes = CIPHER_BLOCK_BYTES;
  if (!described.has(image)) described.set(image, new Map());
}

/** For checks and faults: where the file that the log knows by `path` is on the disk, and its key if it has one. */
export function storedAt(image: SimDiskImage, path: string): { path: string; key: Uint8Array | undefined } {
  const known = described.get(image);
  const storedPath = known && image.paths().find((each) => each.startsWith(path) && withoutSuffix(each) === path);
  if (known === undefined || storedPath === undefined) return { path, key: undefined };
  const file = known.getOrInsertComputed(storedPath, () => storedFileAt(storedPath, SIM_ENCRYPTION_KEYS));
  return { path: storedPath, key: file.key };
}
