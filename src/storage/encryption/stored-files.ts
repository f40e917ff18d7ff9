import { deriveFileKey, type EncryptionKey, type EncryptionKeys } from '../../model/file-cipher.js';
import type { Disk } from '../../ports/disk.js';
import type { Random } from '../../ports/random.js';
import { compressedIdOf, LOG_DIRECTORY, segmentIdOf } from '../log/segment-header.js';
import { StorageError } from '../log/storage-error.js';

const SALT_BYTES = 16;
/** An encrypted file's name ends with the id of its key and its salt. */
const SUFFIX_PATTERN = /\.([0-9a-f]{8})-([0-9a-f]{32})$/;

/** How a segment's file is stored. */
export interface StoredFile {
  /** The path by which the log knows it. On disk, `suffix` follows. */
  readonly path: string;
  readonly suffix: string;
  /** The id of the operator's key, and the key of the file. Both are undefined if it is not encrypted. */
  readonly keyId?: string;
  readonly key?: Uint8Array;
}

/** Whether the log keeps names and values at this path. */
export function isSegmentPath(path: string): boolean {
  const name = path.slice(LOG_DIRECTORY.length + 1);
  return path.startsWith(`${LOG_DIRECTORY}/`) && (segmentIdOf(name) ?? compressedIdOf(name)) !== undefined;
}

export function withoutSuffix(storedPath: string): string {
  return storedPath.replace(SUFFIX_PATTERN, '');
}

/** Chooses how a new file is stored. */
export function newStoredFile(path: string, key: EncryptionKey | undefined, random: Random): StoredFile {
  if (key === undefined) return { path, suffix: '' };
  const salt = Buffer.alloc(SALT_BYTES);
  random.fill(salt);
  return { path, suffix: `.${key.id}-${salt.toString('hex')}`, keyId: key.id, key: deriveFileKey(key, salt) };
}

/** Describes a file by its path on disk. Throws `no-key` if `keys` cannot decrypt it. */
export function storedFileAt(storedPath: string, keys: EncryptionKeys): StoredFile {
  const [suffix, keyId, salt] = SUFFIX_PATTERN.exec(storedPath) ?? [];
  if (suffix === undefined) return { path: storedPath, suffix: '' };
  const path = withoutSuffix(storedPath);
  const key = keys.all.find(({ id }) => id === keyId);
  if (key !== undefined) return { path, suffix, keyId, key: deriveFileKey(key, Buffer.from(salt, 'hex')) };
  const ids = keys.all.map(({ id }) => id).join(', ');
  const has = ids === '' ? 'no key' : `only key ${ids}`;
  const message = `${path} is encrypted with key ${keyId}, and ${keys.source} has ${has}. Nothing was changed. Name a key file that has key ${keyId} in any line.`;
  throw new StorageError('no-key', storedPath, 0, message);
}

/**
 * The segments' files in a data directory. A path occurs twice if a crash has interrupted its conversion. Throws
 * `no-key` unless `keys` can decrypt all of them, since recovery would take such a file for a torn tail.
 */
export function listStoredFiles(disk: Disk, keys: EncryptionKeys): StoredFile[] {
  if (!disk.exists(LOG_DIRECTORY)) return [];
  return disk
    .list(LOG_DIRECTORY)
    .map((name) => `${LOG_DIRECTORY}/${name}`)
    .filter((storedPath) => isSegmentPath(withoutSuffix(storedPath)))
    .map((storedPath) => storedFileAt(storedPath, keys));
}

/** Like `listStoredFiles`, for a node that is about to write. It also throws if a doubtful first line would take effect. */
export function requireUsableKeys(disk: Disk, keys: EncryptionKeys): void {
  const files = listStoredFiles(disk, keys);
  if (keys.doubt !== undefined && (files.length === 0 || files.some(({ keyId }) => keyId !== keys.current?.id)))
    throw new StorageError('no-key', keys.source, 0, `${keys.doubt}. Nothing was changed.`);
}
