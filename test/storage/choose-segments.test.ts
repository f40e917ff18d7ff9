import test from 'ava';
import { chooseSegments, mayDropPurgedTombstones } from '../../src/storage/compaction/choose-segments.js';
import type { Segment } from '../../src/storage/log/segment.js';

const BYTES = 1_000_000;

/** Full segments of 100 LSNs each. What is neither live nor purged is dead. */
function logOf(...fields: (Partial<Segment> & { purged?: number })[]): Segment[] {
  return fields.map(({ liveBytes = 0, purged = 0, ...rest }, at) => {
    const place = { firstLsn: 100 * at + 1, lastLsn: 100 * at + 100, tail: BYTES, cleanLsn: 0 };
    const bytes = {
      liveBytes,
      keptBytes: liveBytes + purged,
      deadBytes: BYTES - liveBytes,
      mayHoldNeededTombstones: purged > 0,
    };
    return { ...place, ...bytes, ...rest } as Segment;
  });
}

function chosen(log: Segment[]): number[] {
  const atRest = log.map(() => true);
  return chooseSegments(log, atRest, 0.75, BYTES, 0).map((segment) => log.indexOf(segment));
}

const OLD = { liveBytes: BYTES - 100 };
const PURGED = { purged: BYTES };

test('a mostly live segment is compacted if that lets enough purged tombstones in other segments be dropped', (t) => {
  t.deepEqual(chosen(logOf(OLD, { liveBytes: 0.9 * BYTES, purged: 0.1 * BYTES })), []);
  t.deepEqual(chosen(logOf(OLD, PURGED)), [0]);
  t.deepEqual(chosen(logOf(PURGED, { liveBytes: BYTES, hasLateVersion: true })), [1]);
});

test('an already compacted segment blocks the removal of a tombstone only if the tombstone was written later', (t) => {
  const log = logOf({ ...OLD, cleanLsn: 250 }, PURGED, PURGED);
  t.deepEqual([mayDropPurgedTombstones(log, [log[1]]), mayDropPurgedTombstones(log, [log[1], log[2]])], [true, false]);
  t.deepEqual(chosen(log), [1]);
  t.deepEqual(chosen(logOf({ ...OLD, cleanLsn: 350 }, OLD, PURGED, PURGED)), [1]);
});

test('compaction does not start to drop purged tombstones until the previous compaction is on disk', (t) => {
  t.deepEqual(chosen(logOf({ liveBytes: BYTES, awaitsFile: true }, PURGED, PURGED)), []);
});
