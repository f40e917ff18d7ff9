import { inParallel } from '@memdb/client/tools';
import { type Disk, DiskError } from '../../ports/disk.js';
import type { ObjectStore, StoredObject } from '../../ports/object-store.js';
import { ObjectStoreError } from '../../ports/object-store.js';
import { CliError, ExitCode } from '../../terminal/cli-error.js';
import { shellWord } from '../../terminal/text-table.js';
import {
  BACKUP_FORMAT,
  type BackupManifest,
  copyName,
  damagedManifestError,
  decodeManifest,
  type HistoryHeader,
  MANIFEST_FILE,
  noBackupError,
  nodeDirectory,
} from '../backup-manifest.js';
import {
  DATA_FOLDER,
  idOfManifest,
  manifestName,
  manifestNames,
  POINTS_FOLDER,
  pointOfSingleBackup,
  type RestorePoint,
} from './restore-point.js';
import { isOfOldSide } from './sides.js';

/** Where backups are kept: a directory, or a prefix in a bucket. */
export interface Target {
  /** As the user typed it, for messages. */
  readonly name: string;
  readonly store: ObjectStore;
  /** Set for a directory. */
  readonly disk?: Disk | undefined;
}

/** A restore point whose manifest cannot be read. */
export interface DamagedPoint {
  readonly id: number;
  readonly damage: string;
}

/** Which restore point is meant: by its id, the newest that was complete at a time, or the newest of all. */
export type PointChoice = { readonly id: number } | { readonly atMs: number } | undefined;

/** Requests for small objects that are in flight at once. */
export const SMALL_REQUESTS_IN_FLIGHT = 8;

const MISSING = 'it is missing';

/** What a target held at one moment. */
export class History {
  readonly target: Target;
  /** Set if the target has one backup and no restore points. It then counts as restore point 1. */
  readonly single: BackupManifest | undefined;
  readonly header: HistoryHeader | undefined;
  /** In rising order. */
  readonly ids: readonly number[];
  /** Why each copy of a manifest that was passed over so far cannot be used, by its name. */
  readonly damagedCopies: Map<string, string> = new Map();

  private constructor(target: Target, top: BackupManifest | HistoryHeader | undefined, ids: readonly number[]) {
    this.target = target;
    if (top === undefined || 'restorePoints' in top) this.header = top;
    else this.single = top;
    this.ids = this.single === undefined ? ids : [1];
  }

  static async read(target: Target): Promise<History> {
    const top = await readCopy<BackupManifest | HistoryHeader>(target, MANIFEST_FILE);
    const ids = await listIds(target.store);
    if (typeof top === 'object') return new History(target, top, ids);
    // An older release leaves the copy of a single backup's manifest when it adds restore points.
    const mayBeSingle = target.disk !== undefined && ids.every((id) => id === 1);
    const copy = mayBeSingle ? await readCopy<BackupManifest>(target, copyName(MANIFEST_FILE)) : undefined;
    const standIn = typeof copy === 'object' ? copy : await new History(target, undefined, ids).#headerOfPoints();
    if (standIn === undefined && top !== undefined) throw damagedManifestError(target.name, top);
    const history = new History(target, standIn, ids);
    if (standIn !== undefined) history.damagedCopies.set(MANIFEST_FILE, top ?? MISSING);
    return history;
  }

  /** The header as the restore points imply it. The oldest one shares the most with a former single backup. */
  async #headerOfPoints(): Promise<HistoryHeader | undefined> {
    for (const id of this.ids) {
      const point = await this.point(id);
      if (point === undefined || 'damage' in point) continue;
      const formerFolders = point.nodes.map(({ node }) => nodeDirectory(node));
      return { format: BACKUP_FORMAT, cluster: point.cluster, restorePoints: true, formerFolders };
    }
    return undefined;
  }

  /** Like `read`, but throws `CliError` if the target has no backup. */
  static async require(target: Target): Promise<History> {
    const history = await History.read(target);
    if (history.ids.length === 0) throw noBackupError(target.disk, target.name);
    return history;
  }

  get hasRestorePoints(): boolean {
    return this.single === undefined && (this.header !== undefined || this.ids.length > 0);
  }

  /** Undefined if it has been pruned meanwhile. */
  async point(id: number): Promise<RestorePoint | DamagedPoint | undefined> {
    if (this.single !== undefined) return pointOfSingleBackup(this.single);
    let why: string | undefined;
    for (const name of manifestNames(id)) {
      const point = await readCopy<RestorePoint>(this.target, name);
      if (typeof point === 'object' && point.id === id) {
        if (name !== manifestName(id)) this.damagedCopies.set(manifestName(id), why ?? MISSING);
        return point;
      }
      why ??= typeof point === 'object' ? `it is the manifest of restore point ${point.id}` : point;
    }
    return why === undefined ? undefined : { id, damage: `${this.target.name}/${manifestName(id)} is damaged: ${why}` };
  }

  /** Adds the second copy of a manifest to `damagedCopies` if it is damaged. Releases before 0.6.0 wrote none. */
  async verifyCopy(id: number): Promise<void> {
    const name = copyName(this.single === undefined ? manifestName(id) : MANIFEST_FILE);
    const copy = await readCopy(this.target, name);
    if (typeof copy === 'string') this.damagedCopies.set(name, copy);
  }

  /** A sentence for each of `damagedCopies`. */
  get warnings(): string[] {
    return [...this.damagedCopies].map(
      ([name, why]) => `${this.target.name}/${name} is damaged: ${why}. The target has its content a second time`,
    );
  }

  /** The oldest first. */
  async points(): Promise<(RestorePoint | DamagedPoint)[]> {
    const points = await inParallel(this.ids, SMALL_REQUESTS_IN_FLIGHT, (id) => this.point(id));
    return points.filter((point) => point !== undefined);
  }

  /** The newest restore point whose manifest can be read. */
  async newestReadable(): Promise<RestorePoint | undefined> {
    for (const id of this.ids.toReversed()) {
      const point = await this.point(id);
      if (point !== undefined && !('damage' in point)) return point;
    }
    return undefined;
  }

  /** The ids of the restore points that were taken from the old side of a promotion. */
  async oldSideIds(): Promise<number[]> {
    // Damage to the other manifests is no warning about the chosen one.
    const all = await new History(this.target, this.single ?? this.header, this.ids).points();
    const points = all.filter((point): point is RestorePoint => !('damage' in point));
    return points.filter((point) => isOfOldSide(point, points)).map(({ id }) => id);
  }

  /** Throws `CliError` if there is no such restore point, or if a damaged one may be meant. Only an id chooses one of the old side. */
  async choose(choice: PointChoice): Promise<RestorePoint> {
    const listing = `\`memdb backups --from ${shellWord(this.target.name)}\``;
    const isById = choice !== undefined && 'id' in choice;
    const atMs = choice === undefined || isById ? Number.POSITIVE_INFINITY : choice.atMs;
    const passedOver = isById ? [] : await this.oldSideIds();
    const candidates = this.ids.filter((id) => (isById ? id === choice.id : !passedOver.includes(id))).reverse();
    for (const id of candidates) {
      const point = await this.point(id);
      if (point === undefined) continue;
      if ('damage' in point)
        throw new CliError(
          'backup-damaged',
          ExitCode.failed,
          `${point.damage}. Give --at the id of another restore point; ${listing} lists them`,
        );
      // A listing shows whole seconds, and the time that it shows must choose that restore point.
      if (Math.floor(Date.parse(point.completed) / 1000) * 1000 <= atMs) return point;
    }
    const meant = isById
      ? ` ${choice.id}`
      : Number.isFinite(atMs)
        ? ` that was complete at ${new Date(atMs).toISOString()}`
        : '';
    const message = `${this.target.name} has no restore point${meant}; ${listing} lists those that it has`;
    throw new CliError('no-restore-point', ExitCode.failed, message);
  }

  /** All objects in the folders that hold parts of segments. */
  async objects(): Promise<StoredObject[]> {
    const folders = [DATA_FOLDER, ...(this.header?.formerFolders ?? [])];
    return (await inParallel(folders, SMALL_REQUESTS_IN_FLIGHT, (folder) => this.target.store.list(folder))).flat();
  }
}

/** The ids of the restore points in a store, in rising order. */
export async function listIds(store: ObjectStore): Promise<number[]> {
  const ids = (await store.list(POINTS_FOLDER)).flatMap(({ name }) => idOfManifest(name) ?? []);
  return [...new Set(ids)].sort((one, other) => one - other);
}

/** One copy of a manifest, or why it is damaged; undefined if it is missing. */
async function readCopy<Manifest extends { readonly format: number }>(
  target: Target,
  name: string,
): Promise<Manifest | string | undefined> {
  try {
    const bytes = await target.store.read(name);
    return bytes && decodeManifest<Manifest>(bytes, target.name);
  } catch (error) {
    // A bad sector is damage, and a lack of rights is not.
    if (error instanceof DiskError && (error.cause as { code?: string } | undefined)?.code === 'EIO')
      return error.message;
    if (!(error instanceof ObjectStoreError) || error.isRefusal || error.isOfAccess) throw error;
    // This throws if the whole target is away.
    await listIds(target.store);
    return error.message;
  }
}

/** Removes both copies of a manifest. The second goes last, so a backup that writes it late notices the removal. */
export async function removeManifest(store: ObjectStore, id: number): Promise<void> {
  for (const name of manifestNames(id)) await store.remove(name);
}
