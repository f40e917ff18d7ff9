import type { ObjectStore, StoredObject } from '../../ports/object-store.js';
import { CliError, ExitCode } from '../../terminal/cli-error.js';
import {
  BACKUP_FORMAT,
  copyName,
  encodeManifest,
  type HistoryHeader,
  INCOMPLETE_FILE,
  MANIFEST_FILE,
  nodeDirectory,
  requireSameCluster,
  segmentChecksum,
} from '../backup-manifest.js';
import { type MissingNode, type SnapshotOptions, topologyOf, withClusterSnapshot } from '../cluster-snapshot.js';
import type { Encryption } from '../history/age.js';
import { History, listIds, type Target } from '../history/history.js';
import { keyLosses, lossText, warnerOf } from '../history/key-losses.js';
import { prune, removeAll } from '../history/prune.js';
import {
  bytesOfParts,
  idOfObject,
  isSegmentFile,
  manifestName,
  manifestNames,
  objectName,
  partsOf,
  type RestorePoint,
  type SegmentPart,
} from '../history/restore-point.js';
import { requireNewestSide } from '../history/sides.js';
import { storeLogs } from '../history/store-logs.js';
import { countMainStores, withNames } from '../reported-keys.js';
import { verifyShared } from './verify-shared.js';

export interface RestorePointOptions extends SnapshotOptions {
  readonly target: Target;
  readonly encryption?: Encryption | undefined;
  /** The first backup in a target must be encrypted if the nodes encrypt their disks. */
  readonly guardsEncryptedDisks?: boolean | undefined;
  /** Shares nothing with the restore point before. */
  readonly isFull?: boolean | undefined;
  /** No other backup can be writing to the target, since the caller has locked it. */
  readonly isAlone?: boolean | undefined;
  /** Random hexadecimal digits. */
  readonly run: string;
  readonly nowMs: () => number;
  readonly onProgress: (doneBytes: number, allBytes: number) => void;
  readonly onWarning: (text: string) => void;
}

export interface AddedPoint {
  readonly manifest: RestorePoint;
  /** Whether it could build on an earlier backup. */
  readonly incremental: boolean;
  readonly segments: number;
  /** The bytes of all logs, and of those that were read from the nodes this time. */
  readonly bytes: number;
  readonly freshBytes: number;
  /** The nodes that could not be read. The backup still covers a majority of the replicas of every partition. */
  readonly missing: readonly MissingNode[];
}

/**
 * Gives a target the header of restore points. `first` is its single backup, if it has one, which becomes restore
 * point 1. Until the header is written, the target is as it was.
 */
export async function beginHistory(
  { client, onWarning }: RestorePointOptions,
  { target, single, header, damagedCopies }: History,
  first: RestorePoint | undefined,
): Promise<History> {
  const { store } = target;
  const cluster = topologyOf(client).clusterId;
  const formerFolders = single?.nodes.map(({ node }) => nodeDirectory(node)) ?? [];
  const wanted: HistoryHeader = header ?? { format: BACKUP_FORMAT, cluster, restorePoints: true, formerFolders };
  const bytes = encodeManifest(wanted, 2);
  if (single !== undefined && first !== undefined) {
    for (const name of manifestNames(first.id)) await store.write(name, encodeManifest(first));
    await store.write(MANIFEST_FILE, bytes);
    await store.remove(copyName(MANIFEST_FILE));
  } else if (damagedCopies.has(MANIFEST_FILE)) {
    await store.write(MANIFEST_FILE, bytes);
  } else if ((await store.create(MANIFEST_FILE, bytes)) && header !== undefined) {
    onWarning(`${target.name} does not honour conditional writes, so let no two backups write there at once`);
  }
  if (target.disk?.exists(INCOMPLETE_FILE)) await store.remove(INCOMPLETE_FILE);
  const history = await History.read(target);
  // A backup of another cluster may have begun here at the same moment.
  requireSameCluster(history.header?.cluster, cluster, target.name);
  return history;
}

/**
 * Adds the next restore point. It is complete once its manifest exists, and only one run can create that. So of two runs
 * at once one fails, and a run that is killed leaves only objects that no manifest names.
 */
export async function addRestorePoint(options: RestorePointOptions, history: History): Promise<AddedPoint> {
  const { target, encryption, run, nowMs, onProgress, onWarning } = options;
  const { store } = target;
  const id = (history.ids.at(-1) ?? 0) + 1;
  const recipients = encryption?.recipients ?? [];
  const earlier = (await history.points()).filter((point): point is RestorePoint => !('damage' in point));
  const newest = earlier.at(-1);
  const base =
    !options.isFull && newest?.id === id - 1 && `${newest.recipients}` === `${recipients}` ? newest : undefined;
  const objects = await history.objects();
  // What killed runs have left may be what fills the target.
  if (options.isAlone)
    await removeAll(
      store,
      objects.map(({ name }) => name).filter((name) => idOfObject(name) === id),
    );

  const written: string[] = [];
  const storePart = async (range: Uint8Array): Promise<SegmentPart> => {
    const stored = (await encryption?.encrypt(range)) ?? range;
    const object = objectName(id, run, written.length, encryption !== undefined);
    written.push(object);
    await store.write(object, stored);
    return { object, bytes: range.length, storedBytes: stored.length, checksum: segmentChecksum(stored) };
  };
  const giveUp = async (error: unknown): Promise<never> => {
    // The next backup removes what stays.
    await removeAll(store, written).catch(() => {});
    throw error;
  };
  const begun = new Date(nowMs()).toISOString();
  // This comes first, since the nodes keep overwritten values in memory while their snapshots are open.
  const { unusable, nextSlice } = await verifyShared(target, base, {
    isPresent: presenceIn(objects),
    nowMs: nowMs(),
    onWarning,
  });
  const isIntact = ({ object }: SegmentPart): boolean => !unusable.has(object);
  return withClusterSnapshot(options, async (snapshot) => {
    const { topology, snapshots, unfinished, applications, missing } = snapshot;
    if (options.guardsEncryptedDisks && snapshot.hasEncryptedDisks && encryption === undefined && newest === undefined)
      throw new CliError('encryption-needed', ExitCode.failed, WOULD_SHOW_DATA);
    requireNewestSide(topology.epoch, earlier, target.name);
    const storage = { earlier: base?.nodes ?? [], isIntact, storePart, onProgress };
    const counting = countMainStores(snapshots, topology);
    const nodes = await storeLogs(snapshots, storage).catch(giveUp);
    const { mainStores, names, failure } = await counting;
    const keys = withNames(snapshot.keys, names);
    if (failure !== undefined)
      onWarning(`this backup cannot tell whether an application has lost keys, since they are not counted: ${failure}`);
    // A warning is given before the manifest says so, in case this run is killed.
    const losses = keyLosses([...earlier, { id, keys, mainStores, unfinished, applications }]).map((loss) => {
      const warnedBy = warnerOf(loss, newest) ?? id;
      if (warnedBy === id) onWarning(lossText(loss, id, target.name));
      return { point: loss.point, database: loss.database, application: loss.application, warnedBy };
    });
    const point: RestorePoint = {
      format: BACKUP_FORMAT,
      id,
      cluster: topology.clusterId,
      clusterFormat: topology.format,
      epoch: topology.epoch,
      begun,
      completed: new Date(nowMs()).toISOString(),
      keys,
      mainStores,
      unfinished,
      applications,
      nextSlice,
      losses,
      recipients,
      nodes,
    };
    // After an error the manifest may exist, so the objects stay. The next backup removes those that nothing needs.
    if (!(await commit(history, point))) {
      const message = `another backup to ${target.name} ran at the same time and finished first. This one is dropped, and no restore point is harmed`;
      // The manifest may have existed for a while, so a later restore point may share the objects. Only pruning knows.
      await prune(target, undefined, nowMs()).catch(() => {});
      throw new CliError('backup-overtaken', ExitCode.failed, message);
    }
    await writeSecondCopy(store, point);
    const parts = partsOf(point);
    return {
      manifest: point,
      incremental: base !== undefined,
      segments: nodes.reduce((sum, log) => sum + log.segments.length, 0),
      bytes: bytesOfParts(parts),
      freshBytes: bytesOfParts(parts.filter(({ object }) => idOfObject(object) === id)),
      missing,
    };
  });
}

const WOULD_SHOW_DATA =
  'no backup is taken: the nodes encrypt their disks, and this backup would show all keys and values. Add --encrypt-to with a recipient from age-keygen, or --unencrypted';

/** Writes the manifest. False if another run has taken the id. */
async function commit(history: History, point: RestorePoint): Promise<boolean> {
  const { store } = history.target;
  const name = manifestName(point.id);
  if ((await listIds(store)).some((id) => id >= point.id)) return false;
  const bytes = encodeManifest(point);
  // A request that was repeated finds its own manifest.
  const isCreated =
    (await store.create(name, bytes)) || Buffer.compare((await store.read(name)) ?? NO_BYTES, bytes) === 0;
  if (!isCreated || (await listIds(store)).at(-1) === point.id) return isCreated;
  // This process has stood still. If that was before the write, the id may have been free because it was pruned.
  if (partsOf(point).every(presenceIn(await history.objects()))) return true;
  await store.remove(name);
  return false;
}

/** Writes the second copy of a manifest, and takes it back if the restore point has been pruned meanwhile. */
async function writeSecondCopy(store: ObjectStore, point: RestorePoint): Promise<void> {
  const [first, second] = manifestNames(point.id);
  await store.write(second, encodeManifest(point));
  if ((await store.read(first)) === undefined) await store.remove(second);
}

const NO_BYTES = new Uint8Array(0);

function presenceIn(objects: readonly StoredObject[]): (part: SegmentPart) => boolean {
  const byName = new Map(objects.map((object) => [object.name, object]));
  return ({ object, storedBytes }) => {
    const bytes = byName.get(object)?.bytes ?? 0;
    return isSegmentFile(object) ? bytes >= storedBytes : bytes === storedBytes;
  };
}
