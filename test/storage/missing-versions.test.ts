import type { AuditVersion } from '@memdb/protocol';
import test from 'ava';
import { RecordKind } from '../../src/model/record.js';
import { missingVersions } from '../../src/storage/index/missing-versions.js';
import { NO_WATERMARK } from '../../src/storage/index/watermarks.js';

const value = (hash: number, counter: number, node = 1): AuditVersion => ({
  hash,
  counter,
  node,
  kind: RecordKind.value,
});
const tombstone = (hash: number, counter: number): AuditVersion => ({
  hash,
  counter,
  node: 1,
  kind: RecordKind.tombstone,
});

test("a peer's version counts as missing if it is newer or its key is absent here, but not if it is older", (t) => {
  const own = [value(1, 10), value(2, 10), value(3, 10, 2)];
  const theirs = [value(1, 10), value(2, 11), value(3, 10, 1), value(4, 1)];
  t.deepEqual(missingVersions(own, theirs, NO_WATERMARK), [value(2, 11), value(4, 1)]);
});

test('a missing version is detected even if another key has the same hash', (t) => {
  // The peer lists both, this replica holds the newer one: the older may be another key.
  t.deepEqual(missingVersions([value(1, 20)], [value(1, 20), value(1, 10)], NO_WATERMARK), [value(1, 10)]);
  t.deepEqual(missingVersions([value(1, 20), value(1, 30)], [value(1, 10)], NO_WATERMARK), [value(1, 10)]);
});

test('a tombstone that was purged here is not fetched again, but one newer than the purge is', (t) => {
  const watermark = { counter: 44, node: 1, cutoffMs: 0 };
  t.deepEqual(missingVersions([], [tombstone(1, 44), tombstone(2, 45)], watermark), [tombstone(2, 45)]);
  // This replica holds an older value: the tombstone still has to hide it.
  t.deepEqual(missingVersions([value(3, 20)], [tombstone(3, 30)], watermark), [tombstone(3, 30)]);
});
