import { COMPACTED_OVERHEAD_BYTES } from '../log/compacted-segment.js';
import type { Segment } from '../log/segment.js';
import { SEGMENT_LSN_RANGE_MAX } from '../log/segment.js';

/**
 * A segment with more than this fraction of live data is never compacted: over 9 bytes would be copied per byte freed.
 */
export const LIVE_FRACTION_TO_COMPACT_MAX = 0.9;
/**
 * While the log is idle, only segments with less than this fraction of live data are compacted, so at most 3 bytes are
 * copied per byte freed.
 */
export const IDLE_LIVE_FRACTION_TO_COMPACT_MAX = 0.75;

export interface ChoiceOptions {
  /** Neighbours up to this share are merged into an output that is not half full, so that segments stay large. */
  readonly neighbourShareMax?: number;
  /** Whether the resident memory behind a segment's last record counts as dead. */
  readonly countsUnusedMemory?: boolean;
}

/**
 * Chooses the segments to compact next: the one with the smallest live share, and its neighbours as long as their kept
 * records fit into one segment. Only neighbours are merged, so that segments stay in LSN order for cursors.
 *
 * `compactable[i]` says whether `ordered[i]` may be compacted. If no share is below `shareMax`, the result is two
 * neighbours below `smallBytes`, even fully live ones, or else empty.
 */
export function chooseSegments(
  ordered: readonly Segment[],
  compactable: readonly boolean[],
  shareMax: number,
  segmentBytes: number,
  smallBytes: number,
  { neighbourShareMax = shareMax, countsUnusedMemory = false }: ChoiceOptions = {},
): Segment[] {
  const shares = fractionsKeptByCompaction(ordered, compactable, countsUnusedMemory);
  const seed = shares.indexOf(Math.min(...shares));
  const blocker = findSegmentBlockingPurge(ordered, compactable);
  if (blocker !== undefined && blocker.share < Math.min(shareMax, shares[seed])) return [blocker.segment];
  if (seed === -1 || shares[seed] >= shareMax) return findSmallAdjacentPair(ordered, compactable, smallBytes);
  let first = seed;
  let last = seed;
  let bytes = COMPACTED_OVERHEAD_BYTES + ordered[seed].keptBytes;
  for (;;) {
    const before = shares[first - 1] ?? 1;
    const after = shares[last + 1] ?? 1;
    if (Math.min(before, after) >= (2 * bytes < segmentBytes ? neighbourShareMax : shareMax)) break;
    const next = before <= after ? first - 1 : last + 1;
    bytes += ordered[next].keptBytes;
    if (bytes > segmentBytes || !lsnRangeFitsOneSegment(ordered[Math.min(first, next)], ordered[Math.max(last, next)]))
      break;
    if (next < first) first = next;
    else last = next;
  }
  return ordered.slice(first, last + 1);
}

/**
 * Finds the next segment that blocks compaction from dropping purged tombstones, because it may hold old versions
 * that they hide. The returned `share`, from 0 to 1, is the part of all such segments that compaction would copy.
 */
function findSegmentBlockingPurge(
  ordered: readonly Segment[],
  compactable: readonly boolean[],
): { readonly segment: Segment; readonly share: number } | undefined {
  // While an output is not durable, each compaction would keep all purged records, and add another such output.
  if (ordered.some(({ awaitsFile }) => awaitsFile)) return undefined;
  const blockedFrom = lowestSupersedingLsnOfOlderSegments(ordered);
  const hasLate = ordered.some(({ hasLateVersion }) => hasLateVersion);
  const isBlocked = (segment: Segment, index: number): boolean =>
    compactable[index] && segment.mayHoldNeededTombstones && (hasLate || blockedFrom[index] <= segment.lastLsn);
  const blockersOf = (blocked: number): Segment[] =>
    ordered.filter(
      (one, index) => one.hasLateVersion || (index < blocked && lowestSupersedingLsn(one) <= ordered[blocked].lastLsn),
    );
  const first = ordered.findIndex(isBlocked);
  if (first === -1) return undefined;
  const [segment] = blockersOf(first);
  if (!compactable[ordered.indexOf(segment)]) return undefined;
  const moved = blockersOf(ordered.findLastIndex(isBlocked)).reduce((sum, { liveBytes }) => sum + liveBytes, 0);
  const freed = ordered.filter(isBlocked).reduce((sum, { keptBytes, liveBytes }) => sum + keptBytes - liveBytes, 0);
  return { segment, share: moved / (moved + freed) };
}

/** The lowest LSN of a record that may have superseded a version in this segment. */
function lowestSupersedingLsn(segment: Segment): number {
  return segment.deadBytes === 0 ? Number.POSITIVE_INFINITY : segment.cleanLsn + 1;
}

/** For each segment, the lowest LSN of a record that may have superseded a version in an older segment. */
function lowestSupersedingLsnOfOlderSegments(ordered: readonly Segment[]): number[] {
  let lowest = Number.POSITIVE_INFINITY;
  return ordered.map((segment) => {
    const before = lowest;
    lowest = Math.min(lowest, lowestSupersedingLsn(segment));
    return before;
  });
}

/**
 * Returns the first two adjacent segments that are compactable and smaller than `smallBytes`; empty if there are none.
 */
function findSmallAdjacentPair(
  ordered: readonly Segment[],
  compactable: readonly boolean[],
  smallBytes: number,
): Segment[] {
  const isSmall = (index: number): boolean => compactable[index] && ordered[index].tail < smallBytes;
  for (let first = 0; first + 1 < ordered.length; first++) {
    if (!isSmall(first) || !isSmall(first + 1) || !lsnRangeFitsOneSegment(ordered[first], ordered[first + 1])) continue;
    return ordered.slice(first, first + 2);
  }
  return [];
}

function lsnRangeFitsOneSegment(first: Segment, last: Segment): boolean {
  return last.lastLsn - first.firstLsn < SEGMENT_LSN_RANGE_MAX;
}

/**
 * True if the purged tombstones in the group hide no version outside it, so compaction may drop them. A hidden
 * version is either a dead record in an older segment, or arrived late and was superseded at once.
 */
export function mayDropPurgedTombstones(ordered: readonly Segment[], group: readonly Segment[]): boolean {
  const first = ordered.indexOf(group[0]);
  const { lastLsn } = group[group.length - 1];
  return ordered.every((segment, index) => {
    if (group.includes(segment)) return true;
    return !mayRevealOlderVersion(segment) && (index > first || lowestSupersedingLsn(segment) > lastLsn);
  });
}

/**
 * Whether recovery might read an outdated version from this segment after the key's newer one. This includes a
 * compacted segment that is not durable yet: recovery would read its sources, with the records that it omits.
 */
function mayRevealOlderVersion(segment: Segment): boolean {
  return segment.hasLateVersion || segment.awaitsFile;
}

/** Fraction of each segment that compaction would keep; 1 for segments that cannot be compacted now. */
function fractionsKeptByCompaction(
  ordered: readonly Segment[],
  compactable: readonly boolean[],
  countsUnusedMemory: boolean,
): number[] {
  const lates = ordered.filter(mayRevealOlderVersion).length;
  const blockedFrom = lowestSupersedingLsnOfOlderSegments(ordered);
  return ordered.map((segment, index) => {
    if (!compactable[index]) return 1;
    // The condition of `mayDropPurgedTombstones` for this segment alone.
    const lateElsewhere = lates - (mayRevealOlderVersion(segment) ? 1 : 0);
    const drops = lateElsewhere === 0 && blockedFrom[index] > segment.lastLsn;
    const kept = drops ? segment.liveBytes : segment.keptBytes;
    const records = Math.max(segment.tail, countsUnusedMemory ? segment.touchedBytes : 0) - COMPACTED_OVERHEAD_BYTES;
    return records <= 0 ? 0 : kept / records;
  });
}
