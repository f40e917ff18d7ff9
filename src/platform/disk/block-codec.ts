import { createRequire } from 'node:module';

/** Compresses and decompresses raw LZ4 blocks, which have no header, length or checksum. */
export interface BlockCodec {
  readonly name: string;
  /** Compresses into `target`, which is as long as `source`. Returns the block's length, 0 when it does not fit. */
  compress(source: Uint8Array, target: Uint8Array): number;
  /** Decompresses into `target`. False unless the content fills it exactly. */
  expand(block: Uint8Array, target: Uint8Array): boolean;
}

interface Lz4 {
  encodeBound(bytes: number): number;
  encodeBlock(source: Buffer, target: Buffer, start: number, end: number): number;
  decodeBlock(source: Buffer, target: Buffer, start: number, end: number): number;
}

interface Lz4Napi {
  compressSync(data: Buffer): Buffer;
  uncompressSync(data: Buffer): Buffer;
}

const require = createRequire(import.meta.url);
/** Size of the prefix with the uncompressed length, which `lz4-napi` puts before each block. */
const LENGTH_BYTES = 4;

/** Loads the `lz4` package, or else `lz4-napi`; undefined if neither is installed. Their blocks are compatible. */
export function loadBlockCodec(): BlockCodec | undefined {
  return loadLz4() ?? loadLz4Napi();
}

/** All installed codecs, the preferred one first. */
export function codecsInstalled(): BlockCodec[] {
  return [loadLz4(), loadLz4Napi()].filter((codec) => codec !== undefined);
}

function loadLz4(): BlockCodec | undefined {
  const module = tryRequire<Lz4>('lz4');
  return module && wrapLz4Package(module);
}

function loadLz4Napi(): BlockCodec | undefined {
  const module = tryRequire<Lz4Napi>('lz4-napi');
  return module && wrapLz4NapiPackage(module);
}

function tryRequire<Module>(name: string): Module | undefined {
  try {
    return require(name);
  } catch {
    // Both packages are optional, and may have failed to build.
    return undefined;
  }
}

function wrapLz4Package(lz4: Lz4): BlockCodec {
  let bound = Buffer.alloc(0);
  return {
    name: 'lz4',
    compress(source, target) {
      const most = lz4.encodeBound(source.length);
      if (bound.length < most) bound = Buffer.alloc(most);
      // `encodeBlock` does not check bounds, so it writes into a separate buffer sized for the worst case.
      const bytes = lz4.encodeBlock(bufferOf(source), bound, 0, bound.length);
      if (bytes <= 0 || bytes >= target.length) return 0;
      target.set(bound.subarray(0, bytes));
      return bytes;
    },
    expand(block, target) {
      return lz4.decodeBlock(bufferOf(block), bufferOf(target), 0, block.length) === target.length;
    },
  };
}

function wrapLz4NapiPackage(napi: Lz4Napi): BlockCodec {
  return {
    name: 'lz4-napi',
    compress(source, target) {
      const block = napi.compressSync(bufferOf(source)).subarray(LENGTH_BYTES);
      if (block.length >= target.length) return 0;
      target.set(block);
      return block.length;
    },
    expand(block, target) {
      // The length prefix comes from the caller, never from the untrusted block.
      const prefixed = Buffer.alloc(LENGTH_BYTES + block.length);
      prefixed.writeUInt32LE(target.length, 0);
      prefixed.set(block, LENGTH_BYTES);
      try {
        const content = napi.uncompressSync(prefixed);
        if (content.length !== target.length) return false;
        target.set(content);
        return true;
      } catch {
        return false;
      }
    },
  };
}

function bufferOf(bytes: Uint8Array): Buffer {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}
