/**
 * The data directory. Paths are relative to it and use `/`.
 *
 * Synchronous calls either finish in the page cache or happen only while a node starts; everything that may
 * wait for a device takes a callback. What was written is durable only after `sync` (contents) and, for a name
 * that was created, renamed or removed, after `syncDirectory`.
 *
 * Only `EncryptedDisk` passes a file's `key`, to the calls that it cannot wrap without blocking or a codec.
 */
export interface Disk {
  /**
   * Creates the data directory and locks it. Call before changing anything there. Throws `DiskError` kind `locked` when
   * another process holds the lock.
   *
   * @returns a warning for the operator if the lock cannot exclude all other processes.
   */
  lock(): string | undefined;
  unlock(): void;
  /** File names in a directory, sorted; empty when the directory does not exist. */
  list(directory: string): string[];
  makeDirectory(directory: string): void;
  exists(path: string): boolean;
  /** The whole file, in a buffer of the caller's own. Throws `DiskError` kind `missing`. */
  read(path: string): Uint8Array;
  /** Replaces a small file atomically; durable on return. Blocks, so use it only at start-up. */
  replace(path: string, bytes: Uint8Array): void;
  /**
   * Replaces a file atomically and durably, without blocking the event loop. `bytes` must not change before `done` is
   * called.
   */
  replaceLater(path: string, bytes: Uint8Array, done: (error?: DiskError) => void, key?: Uint8Array): void;
  /**
   * Reads up to `length` bytes at `position`, off the event loop; fewer at the end of the file. `done` owns `bytes`.
   */
  readLater(
    path: string,
    position: number,
    length: number,
    done: (error: DiskError | undefined, bytes: Uint8Array) => void,
  ): void;
  /**
   * Compresses the first `bytes` of `from` into the file `to`, off the event loop. When `done` is called, `to` and its
   * name are durable, and `stored` is its size. The source must not change meanwhile.
   */
  compress(
    from: string,
    to: string,
    bytes: number,
    done: (error: DiskError | undefined, stored: number) => void,
    keys?: CompressionKeys,
  ): void;
  /**
   * The content of a file that `compress` made. Throws `DiskError` kind `missing`, `damaged` or `no-codec`. Blocks, so
   * use it only at start-up.
   */
  readCompressed(path: string, key?: Uint8Array): Uint8Array;
  /**
   * Reads and verifies about `length` bytes of a compressed file's content from `place` on, off the event loop; none at
   * the end. Pass `next` to the following call. Fails like `readCompressed`.
   */
  readCompressedLater(
    path: string,
    place: CompressedPlace,
    length: number,
    done: (error: DiskError | undefined, bytes: Uint8Array, next: CompressedPlace) => void,
    key?: Uint8Array,
  ): void;
  /** Renames a file within its directory; durable when `done` is called. `to` must not exist. */
  rename(from: string, to: string, done: (error?: DiskError) => void): void;
  /** Opens an existing file for reading and, unless `isReadOnly`, writing. Throws `DiskError` kind `missing`. */
  open(path: string, isReadOnly?: boolean): DiskFile;
  /** Creates `path` by writing `bytes` zeros. File and name are durable when `done` is called without an error. */
  preallocate(path: string, bytes: number, done: (error?: DiskError) => void): void;
  /** Removes a file; a missing one is no error. Blocks, so use it for small files or at start-up. */
  remove(path: string): void;
  /** Removes a file off the event loop, since freeing the blocks of a large one takes milliseconds. */
  removeLater(path: string, done: (error?: DiskError) => void): void;
  /** Free space on the file system. A quota may allow less. */
  freeBytes(): number;
  /** Syncs a directory, which makes its entries durable. */
  syncDirectory(directory: string): void;
}

/** The keys of the two files of `compress`; undefined for one that is not encrypted. */
export interface CompressionKeys {
  readonly from?: Uint8Array | undefined;
  readonly to?: Uint8Array | undefined;
}

/** A position in a compressed file: the offset in its content, and in the file itself. */
export interface CompressedPlace {
  readonly content: number;
  readonly file: number;
}

export const COMPRESSED_FILE_START: CompressedPlace = { content: 0, file: 0 };

export interface DiskFile {
  readonly path: string;
  size(): number;
  /** Reads up to `length` bytes at `position` into `target` at `offset`; returns how many there were. */
  read(target: Uint8Array, offset: number, length: number, position: number): number;
  /** Writes the whole range to the page cache. Throws `DiskError` kind `full` or `io`, possibly after a part. */
  write(source: Uint8Array, offset: number, length: number, position: number): void;
  /** Makes all that was written before this call durable. An error is final: never call it again on this file. */
  sync(done: (error?: DiskError) => void): void;
  close(): void;
}

/**
 * `damaged`: a checksum does not match. `no-codec`: no LZ4 package is installed. `no-descriptor`: too many files are
 * open, which says nothing about this one.
 */
export type DiskErrorKind = 'full' | 'io' | 'missing' | 'locked' | 'damaged' | 'no-codec' | 'no-descriptor';

/** An expected failure of the disk. `kind` says what the caller can do; never match on the message. */
export class DiskError extends Error {
  readonly kind: DiskErrorKind;
  readonly path: string;
  /** For kind `damaged`, the offset in the file. */
  readonly offset: number;
  constructor(kind: DiskErrorKind, path: string, message: string, cause?: unknown, offset: number = 0) {
    super(message, { cause });
    this.name = 'DiskError';
    this.kind = kind;
    this.path = path;
    this.offset = offset;
  }
}
