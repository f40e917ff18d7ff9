import { createCipheriv, createDecipheriv, hkdfSync } from 'node:crypto';

/** A file is encrypted in blocks of this size, each by itself (docs/design/log-format.md#encrypted-files). */
export const CIPHER_BLOCK_BYTES = 16;
export const ENCRYPTION_KEY_BYTES = 32;

/** The data unit of XTS. Each takes a cipher object, and OpenSSL can only begin at its start. */
const UNIT_BYTES: number = 16 * 1024;
const KEY_ID_BYTES = 4;
const FILE_KEY_BYTES = 64;

/** A key of the operator. Its `id` reveals nothing of the secret. */
export interface EncryptionKey {
  readonly id: string;
  readonly secret: Uint8Array;
}

/** The content of a key file. */
export interface EncryptionKeys {
  /** The key that files are written with; undefined if they are written unencrypted. */
  readonly current: EncryptionKey | undefined;
  /** The keys that files can be read with. */
  readonly all: readonly EncryptionKey[];
  /** For messages: the key file or, if there is none, the setting or option that would name it. */
  readonly source: string;
  /** Set if the first line may be a placeholder; it says why. A log that is stored so already goes on, and no other becomes so. */
  readonly doubt?: string;
}

export function encryptionKeyOf(secret: Uint8Array): EncryptionKey {
  return { id: Buffer.from(hkdfSync('sha256', secret, '', 'memdb key id', KEY_ID_BYTES)).toString('hex'), secret };
}

/** The key of one file. */
export function deriveFileKey({ secret }: EncryptionKey, salt: Uint8Array): Uint8Array {
  return new Uint8Array(hkdfSync('sha256', secret, salt, 'memdb log file', FILE_KEY_BYTES));
}

export function blockStart(position: number): number {
  return position - (position % CIPHER_BLOCK_BYTES);
}

export function blockEnd(position: number): number {
  return blockStart(position + CIPHER_BLOCK_BYTES - 1);
}

/** Encrypts in place. `position` in the file begins a block, and `bytes` end with a block or with the file. */
export function encrypt(key: Uint8Array, bytes: Uint8Array, position: number): void {
  const whole = blockStart(bytes.length);
  transformBlocks(createCipheriv, key, bytes.subarray(0, whole), position);
  if (whole < bytes.length) maskPartialBlock(key, bytes.subarray(whole), position + whole);
}

/** Decrypts in place, under the conditions of `encrypt`. A block of zeros was never written, and stays zeros. */
export function decrypt(key: Uint8Array, bytes: Uint8Array, position: number): void {
  const whole = blockStart(bytes.length);
  const view = new DataView(bytes.buffer, bytes.byteOffset, whole);
  let written = 0;
  for (let at = 0; at < whole; at += CIPHER_BLOCK_BYTES) {
    if (view.getInt32(at, true) !== 0) continue;
    if ((view.getInt32(at + 4, true) | view.getInt32(at + 8, true) | view.getInt32(at + 12, true)) !== 0) continue;
    if (written < at) transformBlocks(createDecipheriv, key, bytes.subarray(written, at), position + written);
    written = at + CIPHER_BLOCK_BYTES;
  }
  transformBlocks(createDecipheriv, key, bytes.subarray(written, whole), position + written);
  if (whole < bytes.length) maskPartialBlock(key, bytes.subarray(whole), position + whole);
}

/** Returns up to `length` bytes of a file from `position` on, in a buffer that the caller may change. */
export type ReadPart = (position: number, length: number) => Uint8Array;

/** Reads any part of a file that is encrypted with `key`. Without a key it is `read` itself. */
export function decrypting(key: Uint8Array | undefined, read: ReadPart): ReadPart {
  if (key === undefined) return read;
  return (position, length) => {
    const from = blockStart(position);
    const bytes = read(from, blockEnd(position + length) - from);
    decrypt(key, bytes, from);
    return bytes.subarray(position - from, position - from + length);
  };
}

const unit = new Uint8Array(UNIT_BYTES);
const tweak = Buffer.alloc(CIPHER_BLOCK_BYTES);

function transformBlocks(
  create: (algorithm: string, key: Uint8Array, tweak: Uint8Array) => { update(bytes: Uint8Array): Uint8Array },
  key: Uint8Array,
  bytes: Uint8Array,
  position: number,
): void {
  for (let at = 0; at < bytes.length;) {
    const skipped = (position + at) % UNIT_BYTES;
    const part = bytes.subarray(at, at + UNIT_BYTES - skipped);
    tweak.writeUInt32LE(Math.floor((position + at) / UNIT_BYTES));
    // The blocks of a unit do not depend on each other, so those before the part may hold anything.
    if (skipped !== 0) unit.set(part, skipped);
    const input = skipped === 0 ? part : unit.subarray(0, skipped + part.length);
    part.set(create('aes-256-xts', key, tweak).update(input).subarray(skipped));
    at += part.length;
  }
}

/**
 * Encrypts or decrypts the end of a file that is no whole block. Only a file that is written once has one. Ciphertext
 * stealing would spoil the durable block before it, if a power cut leaves an appended file with such a size.
 */
function maskPartialBlock(key: Uint8Array, bytes: Uint8Array, position: number): void {
  const mask = new Uint8Array(CIPHER_BLOCK_BYTES);
  transformBlocks(createCipheriv, key, mask, position);
  for (let at = 0; at < bytes.length; at++) bytes[at] ^= mask[at];
}
