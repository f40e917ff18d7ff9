import { inParallel } from '@memdb/client/tools';
import type { Disk } from '../../ports/disk.js';
import type { ObjectStore, StoredObject } from '../../ports/object-store.js';
import { CliError, ExitCode } from '../../terminal/cli-error.js';
import { shellWord } from '../../terminal/text-table.js';
import {
  type BackupManifest,
  decodeManifest,
  decodeTopManifest,
  type HistoryHeader,
  MANIFEST_FILE,
  noBackupError,
} from '../backup-manifest.js';
import {
  DATA_FOLDER,
  idOfManifest,
  manifestName,
  POINTS_FOLDER,
  pointOfSingleBackup,
  type RestorePoint,
} from './restore-point.js';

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

/** What a target held at one moment. */
export class History {
  readonly target: Target;
  /** Set if the target has one backup and no restore points. It then counts as restore point 1. */
  readonly single: BackupManifest | undefined;
  readonly header: HistoryHeader | undefined;
  /** In rising order. */
  readonly ids: readonly number[];

  private constructor(target: Target, top: BackupManifest | HistoryHeader | undefined, ids: readonly number[]) {
    this.target = target;
    if (top === undefined || 'restorePoints' in top) this.header = top;
    else this.single = top;
    this.ids = this.single === undefined ? ids : [1];
  }

  static async read(target: Target): Promise<History> {
    const top = await target.store.read(MANIFEST_FILE);
    return new History(target, top && decodeTopManifest(top, target.name), await listIds(target.store));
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
    const { store, name } = this.target;
    const bytes = await store.read(manifestName(id));
    const point = bytes && decodeManifest<RestorePoint>(bytes, name);
    if (typeof point !== 'string' && (point === undefined || point.id === id)) return point;
    const why = typeof point === 'string' ? point : `it is the manifest of restore point ${point.id}`;
    return { id, damage: `${name}/${manifestName(id)} is damaged: ${why}` };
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

  /** Throws `CliError` if there is no such restore point, or if a damaged one may be meant. */
  async choose(choice: PointChoice): Promise<RestorePoint> {
    const listing = `\`memdb backups --from ${shellWord(this.target.name)}\``;
    const isById = choice !== undefined && 'id' in choice;
    const atMs = choice === undefined || isById ? Number.POSITIVE_INFINITY : choice.atMs;
    const candidates = isById ? this.ids.filter((id) => id === choice.id) : this.ids.toReversed();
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
  return ids.sort((one, other) => one - other);
}
