import { createHash } from 'node:crypto';
import { capabilitiesOf } from '@memdb/protocol';
import type { Disk } from '../ports/disk.js';
import { IDENTITY_FILE } from '../storage/recovery/identity-file.js';
import { CliError, ExitCode } from '../terminal/cli-error.js';
import { shellWord } from '../terminal/text-table.js';

/** One segment file of a backup (docs/backup-format.md). */
export interface BackupSegment {
  /** Path of the segment file, relative to the backup's directory. */
  readonly file: string;
  readonly id: number;
  readonly generation: number;
  /** The backup covers the file up to this offset. */
  readonly bytes: number;
  readonly capacity: number;
  /** SHA-256 of the part of the file that the backup covers, in hexadecimal. */
  readonly checksum: string;
  /** Set if the file has records of collections. */
  readonly hasCollections?: true;
}

/** The manifest entry for one node's log: the node's identity and the segment files that were backed up. */
export interface BackupNode {
  readonly node: string;
  readonly number: number;
  readonly lastLsn: number;
  readonly segments: readonly BackupSegment[];
}

/** Describes what a backup by `memdb salvage` may lack. */
export interface SalvageLosses {
  /** Nodes whose logs are not in the salvaged backup. */
  readonly missing: readonly { readonly number: number; readonly address: string }[];
  readonly partitions: number;
  /** Number of partitions with some replicas in the backup, but no majority. Their last writes may be missing. */
  readonly behind: number;
  /** Number of partitions with no replica in the backup. */
  readonly lost: number;
  /** The number of places in the logs that could not be read. */
  readonly damaged: number;
}

export interface BackupManifest {
  /** A program refuses a backup whose records it may not understand: 2 has collections, and 3 journals. */
  readonly format: 1 | 2 | 3;
  /** UUID of the cluster. */
  readonly cluster: string;
  readonly epoch: number;
  /** When the backup began, in ISO 8601. The backup holds every write acknowledged before then. */
  readonly begun: string;
  readonly nodes: readonly BackupNode[];
  /** What the backup may lack. Set only by `memdb salvage`; other backups hold every acknowledged write. */
  readonly salvaged?: SalvageLosses;
}

/** Name of the manifest file. A directory counts as a backup only if it contains this file. */
export const MANIFEST_FILE = 'BACKUP.json';
/** Name of a marker file that exists while a backup runs, and stays if the backup is interrupted. */
export const INCOMPLETE_FILE = 'INCOMPLETE';

export function markIncomplete(disk: Disk, nowMs: number): void {
  disk.replace(INCOMPLETE_FILE, Buffer.from(`begun ${new Date(nowMs).toISOString()}\n`));
}

/** The lowest format that describes these logs. */
export function manifestFormatOf(nodes: readonly BackupNode[], clusterFormat: number): BackupManifest['format'] {
  if (capabilitiesOf(clusterFormat).journals) return 3;
  return nodes.some(({ segments }) => segments.some(({ hasCollections }) => hasCollections)) ? 2 : 1;
}

/** Writes the manifest, which completes a backup. The caller syncs the directory afterwards. */
export function writeManifest(disk: Disk, manifest: BackupManifest): void {
  const text = JSON.stringify({ manifest, checksum: manifestChecksum(manifest) }, undefined, 2);
  disk.replace(MANIFEST_FILE, Buffer.from(`${text}\n`));
  disk.remove(INCOMPLETE_FILE);
}

/** The manifest of a complete backup; undefined when there is none. Throws `CliError` when it is damaged. */
export function readManifest(disk: Disk, directory: string): BackupManifest | undefined {
  if (!disk.exists(MANIFEST_FILE)) return undefined;
  let document: { readonly manifest?: BackupManifest; readonly checksum?: unknown };
  try {
    document = JSON.parse(Buffer.from(disk.read(MANIFEST_FILE)).toString());
  } catch {
    return damaged(directory, 'it is not JSON');
  }
  const { manifest, checksum } = document;
  if (manifest === undefined || checksum !== manifestChecksum(manifest))
    return damaged(directory, 'its checksum is wrong');
  if (![1, 2, 3].includes(manifest.format)) {
    const message = `${directory} was written by a later version of memdb (format ${manifest.format}); use that one`;
    throw new CliError('unsupported-format', ExitCode.failed, message);
  }
  return manifest;
}

/** Like `readManifest`, but throws `CliError` if there is no backup. */
export function requireManifest(disk: Disk, directory: string): BackupManifest {
  const manifest = readManifest(disk, directory);
  if (manifest !== undefined) return manifest;
  // Segments at the top level mean the log of a node. The user must not be advised to make a backup there.
  const segment = disk.list('.').find((name) => name.endsWith('.seg'));
  if (segment !== undefined) {
    const message = `${directory} is the log of a node, and no backup; check its files one by one: memdb log verify ${shellWord(`${directory}/${segment}`)}`;
    throw new CliError('no-backup', ExitCode.failed, message);
  }
  if (disk.exists(IDENTITY_FILE)) {
    const message = `${directory} is the data directory of a node, and no backup. \`memdb log verify FILE\` checks a file in its folder log, and \`memdb salvage --from ${shellWord(directory)} --to DIR\` makes a backup of it once the node is stopped`;
    throw new CliError('no-backup', ExitCode.failed, message);
  }
  const begun = disk.exists(INCOMPLETE_FILE);
  const message = begun
    ? `the backup in ${directory} was interrupted; run \`memdb backup --to ${shellWord(directory)}\` again: it goes on where it stopped`
    : `there is no backup in ${directory}; make one with \`memdb backup --to ${shellWord(directory)}\``;
  throw new CliError(begun ? 'backup-incomplete' : 'no-backup', ExitCode.failed, message);
}

/** The path of a segment. Id and generation identify its contents, so different segments never share a file. */
export function segmentFile(node: string, id: number, generation: number): string {
  return `${nodeDirectory(node)}/${hex(id, 16)}-${hex(generation, 8)}.seg`;
}

export function nodeDirectory(node: string): string {
  return `nodes/${node}`;
}

/** The checksum of a segment's bytes, as the manifest has it. */
export function segmentChecksum(bytes: Uint8Array): string {
  return createHash('sha256').update(bytes).digest('hex');
}

function manifestChecksum(manifest: BackupManifest): string {
  return segmentChecksum(Buffer.from(JSON.stringify(manifest)));
}

function hex(value: number, digits: number): string {
  return value.toString(16).padStart(digits, '0');
}

function damaged(directory: string, why: string): never {
  const message = `${directory}/${MANIFEST_FILE} is damaged: ${why}. Without it the backup cannot be trusted; take another one into an empty directory`;
  throw new CliError('backup-damaged', ExitCode.failed, message);
}
