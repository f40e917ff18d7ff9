import { decrypt, encrypt } from '../../model/file-cipher.js';
import { type CompressedPlace, type CompressionKeys, DiskError } from '../../ports/disk.js';
import { type BlockCodec, loadBlockCodec } from './block-codec.js';
import { compressImage, decompressBlockRange, decompressImage } from './compressed-image.js';

/** Advice for the operator when no codec is installed. */
const MISSING_CODEC_ADVICE = 'neither of the packages lz4 and lz4-napi is installed: npm install lz4-napi';

/** The content of a compressed file. `key` decrypts `image` in place. Throws `DiskError` kind `no-codec` or `damaged`. */
export function expandFile(path: string, image: Uint8Array, key?: Uint8Array): Uint8Array {
  if (key !== undefined) decrypt(key, image, 0);
  const content = decompressImage(image, requireCodecFor(path));
  if (content instanceof Uint8Array) return content;
  throw checksumError(path, content.damagedAt);
}

/**
 * Decompresses about `length` bytes of a file, starting at `place`. Throws `DiskError` kind `no-codec` or `damaged`.
 */
export function expandFilePart(
  path: string,
  read: (at: number, bytes: number) => Uint8Array,
  place: CompressedPlace,
  length: number,
): { readonly content: Uint8Array; readonly next: CompressedPlace } {
  const part = decompressBlockRange(read, place, length, requireCodecFor(path));
  if ('content' in part) return part;
  throw checksumError(path, part.damagedAt);
}

/** The compressed file of the first `bytes` of the file `path`, whose `content` this may change. Throws `no-codec`. */
export function compressFile(path: string, content: Uint8Array, bytes: number, keys: CompressionKeys = {}): Uint8Array {
  if (keys.from !== undefined) decrypt(keys.from, content, 0);
  const image = compressImage(content.subarray(0, bytes), requireCodecFor(path));
  if (keys.to !== undefined) encrypt(keys.to, image, 0);
  return image;
}

/** The codec to compress or expand this file with. Throws `no-codec`. */
function requireCodecFor(path: string): BlockCodec {
  const codec = loadBlockCodec();
  if (codec === undefined) throw missingCodecError(path);
  return codec;
}

/** The error for compressing or expanding this file without a codec. */
export function missingCodecError(path: string): DiskError {
  return new DiskError('no-codec', path, `${path} cannot be compressed or expanded: ${MISSING_CODEC_ADVICE}`);
}

function checksumError(path: string, offset: number): DiskError {
  const message = `${path}: a checksum does not match at byte ${offset}`;
  return new DiskError('damaged', path, message, undefined, offset);
}
