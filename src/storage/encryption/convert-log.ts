import { decrypt, type EncryptionKeys, encrypt } from '../../model/file-cipher.js';
import { type Disk, DiskError } from '../../ports/disk.js';
import type { Random } from '../../ports/random.js';
import type { Telemetry } from '../../ports/telemetry.js';
import { isManifestMarked, MANIFEST_PATH, markManifest, readManifest } from '../log/manifest.js';
import { LOG_DIRECTORY } from '../log/segment-header.js';
import { EncryptedDisk } from './encrypted-disk.js';
import { listStoredFiles, newStoredFile, type StoredFile } from './stored-files.js';

/** For the manifest, and what a file system adds to a file. */
const ROOM_MARGIN_BYTES: number = 64 * 1024;

/**
 * Rewrites each file of a locked data directory that is not stored under the current key, and returns the disk that the
 * log is to use. Throws `no-key`, or that the disk is `full`, before it changes anything. After a crash at any point, the next start goes on with it,
 * towards whichever key is current then.
 */
export function convertLog(disk: Disk, keys: EncryptionKeys, random: Random, telemetry: Telemetry): Disk {
  const files = convertFiles(disk, keys, random);
  if (files > 0) telemetry.log('info', 'log-converted', { files, key: keys.current?.id ?? 'none' });
  return keys.current === undefined ? disk : new EncryptedDisk(disk, keys, random);
}

/** Returns how many files it has rewritten. */
function convertFiles(disk: Disk, keys: EncryptionKeys, random: Random): number {
  const { current } = keys;
  const files = listStoredFiles(disk, keys);
  // Without a manifest the log is new, or recovery refuses it.
  if (readManifest(disk) === undefined) return 0;
  const manifest = disk.read(MANIFEST_PATH);
  const wasMarked = isManifestMarked(manifest);
  if (keys.all.length === 0 && !wasMarked) return 0;
  const kept = new Map(files.filter(({ keyId }) => keyId === current?.id).map((file) => [file.path, file]));
  requireRoom(
    disk,
    files.filter(({ path }) => !kept.has(path)),
  );
  // An older release would overlook the encrypted files, so it must refuse the manifest for as long as one may exist.
  if (!wasMarked && current !== undefined) disk.replace(MANIFEST_PATH, markManifest(manifest, true));
  // A killed process may have left a copy whose name is not durable yet.
  disk.syncDirectory(LOG_DIRECTORY);
  let rewritten = 0;
  for (const old of files) {
    if (kept.get(old.path) === old) continue;
    if (!kept.has(old.path)) {
      const file = newStoredFile(old.path, current, random);
      const bytes = disk.read(old.path + old.suffix);
      if (old.key !== undefined) decrypt(old.key, bytes, 0);
      if (file.key !== undefined) encrypt(file.key, bytes, 0);
      disk.replace(file.path + file.suffix, bytes);
      kept.set(file.path, file);
      rewritten++;
    }
    disk.remove(old.path + old.suffix);
  }
  // The two files of a segment are equal only until the log appends to one, so the other must not come back.
  disk.syncDirectory(LOG_DIRECTORY);
  if (wasMarked && current === undefined) disk.replace(MANIFEST_PATH, markManifest(manifest, false));
  return rewritten;
}

/** A file exists twice while it is rewritten. */
function requireRoom(disk: Disk, files: readonly StoredFile[]): void {
  let bytes = 0;
  for (const { path, suffix } of files) {
    const file = disk.open(path + suffix, true);
    bytes = Math.max(bytes, file.size() + ROOM_MARGIN_BYTES);
    file.close();
  }
  if (bytes === 0 || disk.freeBytes() >= bytes) return;
  const message = `changing the encryption of the log needs ${bytes} bytes of free space, and the disk has ${disk.freeBytes()}. The log is unchanged. Free some, or put the former first line of the key file back`;
  throw new DiskError('full', LOG_DIRECTORY, message);
}
