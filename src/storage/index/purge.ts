import { compareStamps } from '@memdb/protocol';
import { RecordKind, recordCounter, recordExpiresAtMs, recordNode } from '../../model/record.js';
import { verifyRecord } from '../log/verify-record.js';
import type { KeptFloor } from './floors.js';
import type { KeyDirectory } from './key-directory.js';

/** Size of a floor's meta record, to pass to `Store.room` before a purge. */
export const FLOOR_RECORD_BYTES = 64;

/** The new floor of a partition. */
export interface PurgePlan {
  readonly floor: KeptFloor;
  /** Number of versions that it erases, at least one. */
  readonly versions: number;
}

/**
 * Finds the highest safe floor, given that every other owner durably held this log up to `evidenceLsn`
 * (docs/design/copies.md#purging-deletions). Undefined when nothing can be purged. Costs 30 ns a key.
 *
 * A tombstone or expired value with a later LSN may be unknown to some owner. It stays, and the floor does not rise
 * past it; if it arrived below the current floor, as evictions do, it does not hold the floor back. Deadlines up to
 * `cutoffMs` have passed. A floor's cutoff never falls, so after a clock error it may lie in the future. A value that
 * this cutoff covers but that has not expired also keeps the floor from rising past it.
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
    // Serial keys are never purged, deleted or expired: `recordExpiresAtMs` is 0 for them.
    if (segment.kindAt(offset) !== RecordKind.tombstone) {
      const expiresAtMs = recordExpiresAtMs(view, offset);
      if (expiresAtMs === 0 || expiresAtMs > cutoff) return;
      isOver = expiresAtMs <= cutoffMs;
    }
    // A flipped bit in a stamp could raise the floor arbitrarily, and for good.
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
