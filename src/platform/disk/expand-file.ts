import { type CompressedPlace, DiskError } from '../../ports/disk.js';
import { type BlockCodec, loadBlockCodec } from './block-codec.js';
import { decompressBlockRange, decompressImage } from './compressed-image.js';

/** Advice for the operator when no codec is installed. */
const MISSING_CODEC_ADVICE = 'neither of the packages lz4 and lz4-napi is installed: npm install lz4-napi';

/** The content of a compressed file. Throws `DiskError` kind `no-codec` or `damaged`. */
export function expandFile(path: string, image: Uint8Array): Uint8Array {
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

/** The codec to compress or expand this file with. Throws `no-codec`. */
export function requireCodecFor(path: string): BlockCodec {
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
