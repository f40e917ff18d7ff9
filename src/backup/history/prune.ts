import { inParallel } from '@memdb/client/tools';
import type { ObjectStore } from '../../ports/object-store.js';
import { History, listIds, removeManifest, SMALL_REQUESTS_IN_FLIGHT, type Target } from './history.js';
import { keyLosses, warnerOf } from './key-losses.js';
import { holdOf, idOfObject, POINTS_FOLDER, partsOf, type RestorePoint } from './restore-point.js';
import { isOfOldSide } from './sides.js';

/** Which restore points stay: so many of the newest, or those completed within a time. */
export type Retention = { readonly count: number } | { readonly ageMs: number };

export interface Pruned {
  /** The ids of the restore points that were removed. */
  readonly removed: readonly number[];
  /** How many restore points are left. */
  readonly left: number;
}

/**
 * Removes the restore points that `keep` does not cover, and then the objects that no restore point needs. Without
 * `keep` these are only what interrupted runs have left. The last restore point with most of the keys of a database or
 * main store stays unless a backup before the newest has warned of their loss.
 *
 * It needs no lock. A backup that can still complete builds only on the newest restore point, which always stays, and
 * writes its own objects under a higher id, which are left alone.
 */
export async function prune(
  target: Target,
  keep: Retention | undefined,
  nowMs: number,
  onWarning?: (text: string) => void,
): Promise<Pruned> {
  const { store } = target;
  const history = await History.read(target);
  const all = await history.points();
  const points = all.filter((point): point is RestorePoint => !('damage' in point));
  const newest = points.at(-1);
  if (newest === undefined || history.single !== undefined) return { removed: [], left: all.length };
  // Once an id is no longer the highest it may be pruned, and written again by a run that is about to be dropped.
  if ((await listIds(store)).at(-1) !== history.ids.at(-1)) return prune(target, keep, nowMs, onWarning);
  // A restore point that lacks a database, or is of the old side, displaces none that is whole.
  const whole = points.filter((point) => !point.unfinished && !isOfOldSide(point, points));
  const staying = new Set([...coveredBy(keep, points, nowMs), ...coveredBy(keep, whole, nowMs)]);
  const covered = points.filter((point) => staying.has(point));
  const held = await heldIds(store, nowMs);
  // A damaged manifest has no time, and so goes when it is older than all that stay.
  const outdated = all.filter((point) =>
    'damage' in point ? keep !== undefined && point.id < covered[0].id : !covered.includes(point),
  );
  const unheld = outdated.map(({ id }) => id).filter((id) => !held.has(id));
  const losses = keyLosses(points).filter(({ point }) => unheld.includes(point));
  const spared = losses.filter((loss) => (warnerOf(loss, newest) ?? newest.id) === newest.id).map(({ point }) => point);
  const removed = unheld.filter((id) => !spared.includes(id));
  for (const { point, keys, keysLeft, place } of losses) {
    const fate = spared.includes(point)
      ? 'stays until a later backup prunes it'
      : 'is pruned now, as an earlier backup has warned';
    onWarning?.(`restore point ${point} ${fate}: it has ${keys} keys in ${place}, and the newest has ${keysLeft}`);
  }
  await inParallel(removed, SMALL_REQUESTS_IN_FLIGHT, (id) => removeManifest(store, id));

  const needed = new Set<string>();
  // Without its manifest, a restore point may need any object up to its id. That is so for a damaged one, and for one
  // that some run has removed just as a restore took its hold.
  const unknown = await heldIds(store, nowMs);
  for (const point of all.filter(({ id }) => !removed.includes(id))) {
    if ('damage' in point) unknown.add(point.id);
    else {
      unknown.delete(point.id);
      for (const { object } of partsOf(point)) needed.add(object);
    }
  }
  const sparedId = Math.max(0, ...unknown);
  const unused = (await history.objects()).filter(({ name }) => {
    const id = idOfObject(name);
    return id !== undefined && id > sparedId && id <= newest.id && !needed.has(name);
  });
  await removeAll(
    store,
    unused.map(({ name }) => name),
  );
  return { removed, left: all.length - removed.length };
}

/**
 * The restore points that `keep` covers, and always the newest. A time without backups counts as at most half of the
 * retention, so neither a paused schedule nor a wrong clock ages all restore points at once.
 */
function coveredBy(
  keep: Retention | undefined,
  points: readonly RestorePoint[],
  nowMs: number,
): readonly RestorePoint[] {
  if (keep === undefined) return points;
  if ('count' in keep) return points.slice(-keep.count);
  let [ageMs, laterMs] = [0, nowMs];
  return points.toReversed().filter(({ completed }) => {
    const atMs = Math.min(laterMs, Date.parse(completed));
    ageMs += Math.min(laterMs - atMs, keep.ageMs / 2);
    laterMs = atMs;
    return ageMs < keep.ageMs || Date.parse(completed) >= nowMs - keep.ageMs;
  });
}

/** The restore points that are being read. Removes the holds that have lapsed. */
async function heldIds(store: ObjectStore, nowMs: number): Promise<Set<number>> {
  const held = new Set<number>();
  for (const { name } of await store.list(POINTS_FOLDER)) {
    const hold = holdOf(name);
    if (hold !== undefined && hold.untilMs > nowMs) held.add(hold.id);
    else if (hold !== undefined) await store.remove(name);
  }
  return held;
}

export async function removeAll(store: ObjectStore, names: readonly string[]): Promise<void> {
  await inParallel(names, SMALL_REQUESTS_IN_FLIGHT, (name) => store.remove(name));
}
