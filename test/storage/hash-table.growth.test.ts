import { Namespace } from '@memdb/protocol';
import test from 'ava';
import { KeyIndex, unmixHash } from '../../src/storage/index/hash-table.js';
import type { SegmentTable } from '../../src/storage/log/segment-table.js';

test('a table that is filled in scan order reaches its size early, and ends no larger than any other', (t) => {
  const keys = 40_000;
  // No two hashes are equal, so no record is read.
  const index = new KeyIndex({} as SegmentTable, 1);
  const noKey = new DataView(new ArrayBuffer(0));
  for (let at = 0; at < keys; at++) {
    index.find(unmixHash(Math.floor((at / keys) * 2 ** 32)), noKey, 0, 0, Namespace.key);
    index.insertAtFoundSlot(at + 1);
    if (at === keys / 8) t.true(index.slotsOf(0) > 0.9 * keys, `${index.slotsOf(0)} slots`);
  }
  t.true(keys / index.slotsOf(0) >= 0.64);
});
