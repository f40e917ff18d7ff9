import { compareStamps } from '@memdb/protocol';
import { RecordKind, recordCounter, recordExpiresAtMs, recordNode } from '../../model/record.js';
import { verifyRecord } from '../log/verify-record.js';
import type { KeptFloor } from './floors.js';
import type { KeyDirectory } from './key-directory.js';

/** Bytes that a floor's meta record takes: asked of `Store.room` before a purge. */
export const FLOOR_RECORD_BYTES = 64;

/** What a purge of a partition may erase on the evidence at hand. */
export interface PurgePlan {
  readonly floor: KeptFloor;
  /** Versions that it erases, at least one. */
  readonly versions: number;
}

/**
 * The highest floor that the evidence carries: every other owner held, durably, all that this log held up to
 * `evidenceLsn` (docs/design/copies.md#purging-deletions). A tombstone or expired value that came later may be unknown
 * to some owner: it stays, and the floor stays below it, or where it is if that came in below the present floor, as
 * evictions do. Deadlines up to `cutoffMs` have passed. A cutoff never falls, so that of the present floor may be ahead
 * of the time after a clock was. Hence a value that the cutoff covers, and that is not over, keeps the floor below
 * itself too. Undefined when nothing can go. Walks over the partition once: 30 ns a key.
 */
export function planPurge(
  directory: KeyDirectory,
  partition: number,
  evidenceLsn: number,
  cutoffMs: number,
): PurgePlan | undefined {
  const { segments, floors, versions } = directory;
  if (versions.mortal[partition] === 0) return undefined;
  const current = floors.of(partition);
  const cutoff = Math.max(current.cutoffMs, cutoffMs);
  const stamps: { readonly counter: number; readonly node: number }[] = [];
  let limit = Number.POSITIVE_INFINITY;
  let limitNode = 0;
  directory.index.each(partition, (_hash, location) => {
    const segment = segments.segmentAt(location);
    const offset = segments.offsetAt(location);
    const { view } = segment;
    let isOver = true;
    // What a serial key is stays, deleted or expired: `recordExpiresAtMs` is 0 for it.
    if (segment.kindAt(offset) !== RecordKind.tombstone) {
      const expiresAtMs = recordExpiresAtMs(view, offset);
      if (expiresAtMs === 0 || expiresAtMs > cutoff) return;
      isOver = expiresAtMs <= cutoffMs;
    }
    // A flipped bit in a stamp would raise the floor to anywhere, for good.
    verifyRecord(segment, offset);
    const counter = recordCounter(view, offset);
    const node = recordNode(view, offset);
    const isBelow = compareStamps(counter, node, current.counter, current.node) <= 0;
    const isKnown = segment.lsnAt(offset) <= evidenceLsn;
    if (isKnown && (isOver || isBelow)) stamps.push({ counter, node });
    else if (isBelow) return;
    else if (compareStamps(counter, node, limit, limitNode) < 0) {
      limit = counter;
      limitNode = node;
    }
  });
  let { counter, node } = current;
  let count = 0;
  for (const stamp of stamps) {
    if (compareStamps(stamp.counter, stamp.node, limit, limitNode) > 0) continue;
    count++;
    if (compareStamps(stamp.counter, stamp.node, counter, node) <= 0) continue;
    counter = stamp.counter;
    node = stamp.node;
  }
  return count === 0 ? undefined : { floor: { counter, node, cutoffMs: cutoff, lsn: evidenceLsn }, versions: count };
}
