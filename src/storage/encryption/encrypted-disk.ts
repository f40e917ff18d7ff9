import { blockEnd, blockStart, decrypt, type EncryptionKeys, encrypt } from '../../model/file-cipher.js';
import type { CompressedPlace, Disk, DiskError, DiskFile } from '../../ports/disk.js';
import type { Random } from '../../ports/random.js';
import { MANIFEST_PATH, markManifest } from '../log/manifest.js';
import { EncryptedFile } from './encrypted-file.js';
import { isSegmentPath, listStoredFiles, newStoredFile, type StoredFile, withoutSuffix } from './stored-files.js';

/**
 * Shows a data directory as if its segments' files were not encrypted (docs/design/log-format.md#encrypted-files). It
 * reads each with the key that its name asks for, and writes new ones with the current key.
 */
export class EncryptedDisk implements Disk {
  readonly #disk: Disk;
  readonly #keys: EncryptionKeys;
  readonly #random: Random;
  readonly #files: Map<string, StoredFile>;

  /** Nobody else may change the directory from now on. Throws `no-key` unless `keys` can decrypt all its files. */
  constructor(disk: Disk, keys: EncryptionKeys, random: Random) {
    this.#disk = disk;
    this.#keys = keys;
    this.#random = random;
    this.#files = new Map(listStoredFiles(disk, keys).map((file) => [file.path, file]));
  }

  list(directory: string): string[] {
    return [...new Set(this.#disk.list(directory).map(withoutSuffix))];
  }

  exists(path: string): boolean {
    return this.#disk.exists(this.#storedPath(path));
  }

  read(path: string): Uint8Array {
    const [bytes, key] = [this.#disk.read(this.#storedPath(path)), this.#keyOf(path)];
    if (key !== undefined) decrypt(key, bytes, 0);
    return bytes;
  }

  readLater(
    path: string,
    position: number,
    length: number,
    done: (error: DiskError | undefined, bytes: Uint8Array) => void,
  ): void {
    const [from, key] = [blockStart(position), this.#keyOf(path)];
    this.#disk.readLater(this.#storedPath(path), from, blockEnd(position + length) - from, (error, blocks) => {
      if (key !== undefined) decrypt(key, blocks, from);
      done(error, blocks.subarray(position - from, position - from + length));
    });
  }

  readCompressed(path: string): Uint8Array {
    return this.#disk.readCompressed(this.#storedPath(path), this.#keyOf(path));
  }

  readCompressedLater(
    path: string,
    place: CompressedPlace,
    length: number,
    done: (error: DiskError | undefined, bytes: Uint8Array, next: CompressedPlace) => void,
  ): void {
    this.#disk.readCompressedLater(this.#storedPath(path), place, length, done, this.#keyOf(path));
  }

  open(path: string, isReadOnly?: boolean): DiskFile {
    const [file, key] = [this.#disk.open(this.#storedPath(path), isReadOnly), this.#keyOf(path)];
    return key === undefined ? file : new EncryptedFile(file, key);
  }

  replace(path: string, bytes: Uint8Array): void {
    const key = this.#create(path);
    const stored = key === undefined ? this.#marked(path, bytes) : new Uint8Array(bytes);
    if (key !== undefined) encrypt(key, stored, 0);
    this.#disk.replace(this.#storedPath(path), stored);
  }

  replaceLater(path: string, bytes: Uint8Array, done: (error?: DiskError) => void): void {
    const key = this.#create(path);
    this.#disk.replaceLater(this.#storedPath(path), this.#marked(path, bytes), done, key);
  }

  compress(
    from: string,
    to: string,
    bytes: number,
    done: (error: DiskError | undefined, stored: number) => void,
  ): void {
    const keys = { from: this.#keyOf(from), to: this.#create(to) };
    this.#disk.compress(this.#storedPath(from), this.#storedPath(to), bytes, done, keys);
  }

  preallocate(path: string, bytes: number, done: (error?: DiskError) => void): void {
    this.#create(path);
    this.#disk.preallocate(this.#storedPath(path), bytes, done);
  }

  /** A recycled file keeps its key, so that its old header stays readable. */
  rename(from: string, to: string, done: (error?: DiskError) => void): void {
    const file = this.#files.get(from);
    if (file !== undefined) this.#files.set(to, { ...file, path: to });
    this.#disk.rename(this.#storedPath(from), this.#storedPath(to), (error) => {
      if (error === undefined) this.#files.delete(from);
      done(error);
    });
  }

  remove(path: string): void {
    this.#disk.remove(this.#storedPath(path));
    this.#files.delete(path);
  }

  removeLater(path: string, done: (error?: DiskError) => void): void {
    this.#disk.removeLater(this.#storedPath(path), done);
    this.#files.delete(path);
  }

  lock(): string | undefined {
    return this.#disk.lock();
  }

  unlock(): void {
    this.#disk.unlock();
  }

  makeDirectory(directory: string): void {
    this.#disk.makeDirectory(directory);
  }

  freeBytes(): number {
    return this.#disk.freeBytes();
  }

  syncDirectory(directory: string): void {
    this.#disk.syncDirectory(directory);
  }

  #storedPath(path: string): string {
    return path + (this.#files.get(path)?.suffix ?? '');
  }

  #keyOf(path: string): Uint8Array | undefined {
    return this.#files.get(path)?.key;
  }

  /** Returns the key of a file that is about to be written; undefined if it is not to be encrypted. */
  #create(path: string): Uint8Array | undefined {
    if (isSegmentPath(path) && !this.#files.has(path))
      this.#files.set(path, newStoredFile(path, this.#keys.current, this.#random));
    return this.#keyOf(path);
  }

  #marked(path: string, bytes: Uint8Array): Uint8Array {
    return path === MANIFEST_PATH ? markManifest(bytes, true) : bytes;
  }
}
