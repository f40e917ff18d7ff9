import { readFileSync, writeFileSync, writeSync } from 'node:fs';
import { decrypting } from '../model/file-cipher.js';
import { type CompressedPlace, type CompressionKeys, DiskError, type DiskErrorKind } from '../ports/disk.js';
import { DeviceReader } from './disk/device-reader.js';
import { compressFile, expandFilePart } from './disk/expand-file.js';
import { createFile } from './disk/file-calls.js';
import { serveRequestsInWorker } from './worker-thread.js';

/** A file operation for the disk worker thread. `path` is absolute; `name` is the path shown in error messages. */
export type DiskRequest = DiskAction & { readonly name: string; readonly path: string; readonly bytes: number };

type DiskAction =
  /** Creates a file of `bytes` zeros. */
  | { readonly kind: 'preallocate' }
  /** Creates a compressed file from the first `bytes` of the file `from`. */
  | { readonly kind: 'compress'; readonly from: string; readonly keys: CompressionKeys | undefined }
  /** Reads `bytes`, or fewer at the end of the file. */
  | { readonly kind: 'read'; readonly position: number }
  /** Reads about `bytes` of a compressed file's content. */
  | { readonly kind: 'expand'; readonly place: CompressedPlace; readonly key: Uint8Array | undefined };

export interface DiskReply {
  /** Size of the file that was created. */
  readonly bytes?: number;
  /** The bytes that a `read` or `expand` request has read. */
  readonly content?: Uint8Array;
  /** For a compressed file, where the next read continues. */
  readonly next?: CompressedPlace;
  /** Why the request failed. If absent, it succeeded, and any file that it created is durable. */
  readonly error?: DiskReplyError;
}

/** An error in a form that can cross threads. `kind` and `offset` are set if it was a `DiskError`. */
export interface DiskReplyError {
  readonly code: string;
  readonly message: string;
  readonly kind?: DiskErrorKind;
  readonly offset?: number;
}

/**
 * Zeros to write into preallocated files. With `fallocate` instead, each block's first sync would write metadata. Linux
 * caches a file in pieces as large as these writes, and each later write and sync walks through its whole piece.
 */
const zeros = new Uint8Array(64 * 1024);
const device = new DeviceReader();

serveRequestsInWorker(performDiskRequest, ({ content }) =>
  content === undefined ? [] : [content.buffer as ArrayBuffer],
);

function performDiskRequest(request: DiskRequest): DiskReply {
  const { name, path, bytes } = request;
  try {
    switch (request.kind) {
      case 'read':
        return { content: device.read(path, (read) => read(request.position, bytes)) };
      case 'expand':
        return device.read(path, (read) => expandFilePart(name, decrypting(request.key, read), request.place, bytes));
      case 'preallocate':
        createFile(path, (descriptor) => writeZeros(descriptor, bytes));
        return { bytes };
      case 'compress': {
        const image = compressFile(request.from, readFileOfAtLeast(request.from, bytes), bytes, request.keys);
        createFile(path, (descriptor) => writeFileSync(descriptor, image));
        return { bytes: image.length };
      }
    }
  } catch (error) {
    return { error: toReplyError(error) };
  }
}

function toReplyError(error: unknown): DiskReplyError {
  if (error instanceof DiskError) {
    const { kind, message, offset } = error;
    return { code: '', kind, message, offset };
  }
  const { code = '', message } = error as NodeJS.ErrnoException;
  return { code, message };
}

function writeZeros(descriptor: number, bytes: number): void {
  for (let written = 0; written < bytes;) {
    written += writeSync(descriptor, zeros, 0, Math.min(zeros.length, bytes - written), written);
  }
}

function readFileOfAtLeast(path: string, bytes: number): Uint8Array {
  const content = readFileSync(path);
  if (content.length < bytes) throw new Error(`${path} ends before byte ${bytes}`);
  return content;
}
