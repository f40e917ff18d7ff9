import { BACKUP_FORMAT, type BackupManifest, type BackupNode, copyName } from '../backup-manifest.js';

/** The manifests and names of restore points (docs/design/backup-format.md#restore-points). */

/** A range of a segment, stored as an object that never changes. */
export interface SegmentPart {
  readonly object: string;
  /** The length of the range. It begins where the part before it ends. */
  readonly bytes: number;
  /** The length and SHA-256 of the object. A checksum of the range itself would let its keys be guessed. */
  readonly storedBytes: number;
  readonly checksum: string;
}

export interface StoredSegment {
  readonly id: number;
  readonly generation: number;
  readonly parts: readonly SegmentPart[];
}

export interface StoredLog extends Omit<BackupNode, 'segments'> {
  readonly segments: readonly StoredSegment[];
}

/** The note that a restore point has most of the keys of a database or main store, and later ones do not. */
export interface LossWarning {
  readonly point: number;
  readonly database: number;
  /** Set for a main store, as in `MainStoreKeys`. */
  readonly application?: string | undefined;
  /** The restore point whose backup has warned of it. */
  readonly warnedBy: number;
}

export interface RestorePoint extends Omit<BackupManifest, 'nodes'> {
  /** One above that of the restore point before it. */
  readonly id: number;
  readonly completed: string;
  /** To whom all its objects are encrypted, sorted; empty if they are not. */
  readonly recipients: readonly string[];
  readonly losses?: readonly LossWarning[] | undefined;
  readonly nodes: readonly StoredLog[];
}

export const POINTS_FOLDER = 'points';
export const DATA_FOLDER = 'data';

const padded = (id: number): string => `${id}`.padStart(10, '0');

export function manifestName(id: number): string {
  return `${POINTS_FOLDER}/${padded(id)}.json`;
}

/** Both copies of a manifest, in the order in which they are written, read and removed. */
export function manifestNames(id: number): string[] {
  return [manifestName(id), copyName(manifestName(id))];
}

/** The id of either copy of a manifest. */
export function idOfManifest(name: string): number | undefined {
  const id = /^points\/(\d{10})\.json(\.copy)?$/.exec(name)?.[1];
  return id === undefined ? undefined : Number(id);
}

/** `run` tells apart the runs that try to write the same restore point. */
export function objectName(id: number, run: string, index: number, isEncrypted: boolean): string {
  return `${DATA_FOLDER}/${padded(id)}-${run}-${index}${isEncrypted ? '.age' : ''}`;
}

/** The restore point for which an object was written; undefined for one that is no part of a backup. */
export function idOfObject(name: string): number | undefined {
  if (isSegmentFile(name)) return 1;
  const id = /^data\/(\d{10})-[0-9a-f]+-\d+(\.age)?$/.exec(name)?.[1];
  return id === undefined ? undefined : Number(id);
}

/** Whether an object is a file of a single backup. Such a file goes on behind its part. */
export function isSegmentFile(name: string): boolean {
  return /^nodes\/[^/]+\/[0-9a-f]{16}-[0-9a-f]{8}\.seg$/.test(name);
}

/** An empty object that keeps a restore point from being pruned until some time. */
export function holdName(id: number, untilMs: number, run: string): string {
  return `${POINTS_FOLDER}/${padded(id)}.hold-${Math.ceil(untilMs)}-${run}`;
}

export function holdOf(name: string): { readonly id: number; readonly untilMs: number } | undefined {
  const [, id, untilMs] = /^points\/(\d{10})\.hold-(\d+)-[0-9a-f]+$/.exec(name) ?? [];
  return id === undefined ? undefined : { id: Number(id), untilMs: Number(untilMs) };
}

export function partsOf({ nodes }: RestorePoint): SegmentPart[] {
  return nodes.flatMap(({ segments }) => segments.flatMap(({ parts }) => parts));
}

export function bytesOfParts(parts: readonly SegmentPart[]): number {
  return parts.reduce((sum, { bytes }) => sum + bytes, 0);
}

/** A single backup as the first restore point. Its files stay where they are. */
export function pointOfSingleBackup(manifest: BackupManifest): RestorePoint {
  const nodes = manifest.nodes.map((log) => ({
    ...log,
    segments: log.segments.map(({ id, generation, file, bytes, checksum }) => ({
      id,
      generation,
      parts: [{ object: file, bytes, storedBytes: bytes, checksum }],
    })),
  }));
  return {
    ...manifest,
    format: BACKUP_FORMAT,
    id: 1,
    completed: manifest.completed ?? manifest.begun,
    recipients: [],
    nodes,
  };
}
