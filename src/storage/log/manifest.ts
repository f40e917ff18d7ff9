import { readCounter, viewOf, writeCounter } from '@memdb/protocol';
import { contentHash } from '../../model/content-hash.js';
import type { Disk } from '../../ports/disk.js';
import type { Segment } from './segment.js';
import { LOG_DIRECTORY } from './segment-header.js';
import { StorageError } from './storage-error.js';

export const MANIFEST_PATH: string = `${LOG_DIRECTORY}/MANIFEST`;

const MAGIC_LOW = 0x444d454d; // "MEMD"
const MAGIC_HIGH = 0x4e414d42; // "BMAN"
const VERSION_FIELD_OFFSET = 8;
const VERSION = 3;
/** The same layout, in a log that may have encrypted files. Releases that cannot read those refuse this version. */
const ENCRYPTED_VERSION = 4;
const HEADER_BYTES = 48;
const ENTRY_BYTES = 24;
const COMPRESSED_FLAG = 1;
const CHECKSUM_BYTES = 4;

/** The manifest's entry for a sealed segment. Its records up to offset `end` are durable; later bytes are ignored. */
export interface ManifestSegment {
  readonly id: number;
  readonly generation: number;
  readonly firstLsn: number;
  readonly end: number;
  /** Whether the segment's file is compressed. */
  readonly compressed: boolean;
}

export function manifestEntryOf({ id, generation, firstLsn, tail, compressed }: Segment): ManifestSegment {
  return { id, generation, firstLsn, end: tail, compressed };
}

/**
 * Contents of the MANIFEST file, which lists the log's sealed segments. Newer segments are not listed: their headers
 * link them into a chain.
 */
export interface Manifest {
  /** The sealed segments, in LSN order. Their LSN ranges do not overlap. */
  readonly segments: readonly ManifestSegment[];
  /** Id of the first segment written after those listed. Unlisted files with a lower id are leftovers to remove. */
  readonly nextSegmentId: number;
  /**
   * Id and end offset of the predecessor that the header of segment `nextSegmentId` names. It may have been removed
   * since.
   */
  readonly previous: { readonly id: number; readonly end: number };
  /**
   * LSN of the first record of segment `nextSegmentId`. The listed segments may end earlier, if their newest records
   * were superseded.
   */
  readonly nextLsn: number;
  /** Number of partitions that the index was built for; 0 if it is not known yet. */
  readonly partitions: number;
  readonly hashSeed: number;
  /** Number of keys in the index when the manifest was written. Only used to size the index during recovery. */
  readonly keysHint: number;
}

/** The part of a manifest that lets recovery partition and size the index before it reads the first key. */
export type ManifestIndexSettings = Pick<Manifest, 'partitions' | 'hashSeed' | 'keysHint'>;

export const EMPTY_MANIFEST: Manifest = {
  segments: [],
  nextSegmentId: 1,
  previous: { id: 0, end: 0 },
  nextLsn: 1,
  partitions: 0,
  hashSeed: 0,
  keysHint: 0,
};

/** Serializes a manifest in the format described in docs/design/log-format.md, "Manifest". */
export function encodeManifest(manifest: Manifest): Uint8Array {
  const bytes = new Uint8Array(HEADER_BYTES + manifest.segments.length * ENTRY_BYTES + CHECKSUM_BYTES);
  const view = new DataView(bytes.buffer);
  view.setUint32(0, MAGIC_LOW, true);
  view.setUint32(4, MAGIC_HIGH, true);
  view.setUint32(VERSION_FIELD_OFFSET, VERSION, true);
  view.setUint32(12, manifest.segments.length, true);
  view.setUint32(16, manifest.nextSegmentId, true);
  view.setUint32(20, manifest.partitions, true);
  view.setUint32(24, manifest.hashSeed, true);
  view.setUint32(28, manifest.keysHint, true);
  view.setUint32(32, manifest.previous.id, true);
  view.setUint32(36, manifest.previous.end, true);
  writeCounter(view, 40, manifest.nextLsn);
  let at = HEADER_BYTES;
  for (const segment of manifest.segments) {
    view.setUint32(at, segment.id, true);
    view.setUint32(at + 4, segment.generation, true);
    writeCounter(view, at + 8, segment.firstLsn);
    view.setUint32(at + 16, segment.end, true);
    view.setUint32(at + 20, segment.compressed ? COMPRESSED_FLAG : 0, true);
    at += ENTRY_BYTES;
  }
  view.setInt32(at, contentHash(view, 0, at), true);
  return bytes;
}

/** Whether a valid manifest says that its log may have encrypted files. */
export function isManifestMarked(manifest: Uint8Array): boolean {
  return viewOf(manifest).getUint32(VERSION_FIELD_OFFSET, true) === ENCRYPTED_VERSION;
}

/** A copy of a valid manifest that says whether its log may have encrypted files. */
export function markManifest(manifest: Uint8Array, mayBeEncrypted: boolean): Uint8Array {
  const bytes = new Uint8Array(manifest);
  const [view, end] = [viewOf(bytes), bytes.length - CHECKSUM_BYTES];
  view.setUint32(VERSION_FIELD_OFFSET, mayBeEncrypted ? ENCRYPTED_VERSION : VERSION, true);
  view.setInt32(end, contentHash(view, 0, end), true);
  return bytes;
}

/**
 * Parses a manifest; undefined if it is truncated or damaged. Throws `unsupported-format` if it has another format
 * version.
 */
export function decodeManifest(bytes: Uint8Array): Manifest | undefined {
  const view = viewOf(bytes);
  const end = bytes.length - CHECKSUM_BYTES;
  // Every version has magic and version first and the checksum last, but its header may be shorter.
  if (end < VERSION_FIELD_OFFSET + 4 || bytes.length % 4 !== 0) return undefined;
  if (view.getUint32(0, true) !== MAGIC_LOW || view.getUint32(4, true) !== MAGIC_HIGH) return undefined;
  if (view.getInt32(end, true) !== contentHash(view, 0, end)) return undefined;
  const version = view.getUint32(VERSION_FIELD_OFFSET, true);
  if (version !== VERSION && version !== ENCRYPTED_VERSION) {
    const message = `${MANIFEST_PATH} has format ${version}, and this version of MemDB reads formats ${VERSION} and ${ENCRYPTED_VERSION}. Start the version that wrote it. To move the data to this one, take a backup there (memdb backup) and restore it here (memdb restore).`;
    throw new StorageError('unsupported-format', MANIFEST_PATH, VERSION_FIELD_OFFSET, message);
  }
  if (end < HEADER_BYTES) return undefined;
  const count = view.getUint32(12, true);
  if (end !== HEADER_BYTES + count * ENTRY_BYTES) return undefined;
  const segments: ManifestSegment[] = [];
  for (let at = HEADER_BYTES; at < end; at += ENTRY_BYTES) {
    segments.push({
      id: view.getUint32(at, true),
      generation: view.getUint32(at + 4, true),
      firstLsn: readCounter(view, at + 8),
      end: view.getUint32(at + 16, true),
      compressed: (view.getUint32(at + 20, true) & COMPRESSED_FLAG) !== 0,
    });
  }
  return {
    segments,
    nextSegmentId: view.getUint32(16, true),
    partitions: view.getUint32(20, true),
    hashSeed: view.getUint32(24, true),
    keysHint: view.getUint32(28, true),
    previous: { id: view.getUint32(32, true), end: view.getUint32(36, true) },
    nextLsn: readCounter(view, 40),
  };
}

/** The manifest of this directory; undefined when there is none. Throws `corrupt` when it is damaged. */
export function readManifest(disk: Disk): Manifest | undefined {
  if (!disk.exists(MANIFEST_PATH)) return undefined;
  const manifest = decodeManifest(disk.read(MANIFEST_PATH));
  if (manifest !== undefined) return manifest;
  throw new StorageError('corrupt', MANIFEST_PATH, 0, `${MANIFEST_PATH} is damaged. ${CORRUPTION_MESSAGE_SUFFIX}`);
}

/**
 * Last sentence of error messages about a corrupt log. It gives no advice, because the remedy depends on whether other
 * nodes have the data.
 */
export const CORRUPTION_MESSAGE_SUFFIX = 'Acknowledged data may be lost here, so the node does not start.';
