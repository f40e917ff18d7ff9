import test from 'ava';
import { COMPACTED_ID_FIRST } from '../../src/storage/log/segment-header.js';
import { verifySegment } from '../../src/storage/recovery/log-inspect.js';
import { StorageWorld } from '../harness/support/storage-world.js';

test('log verify accepts the LSN gaps in a compacted segment', (t) => {
  const world = new StorageWorld(1);
  let counter = 0;
  for (let round = 0; round < 20; round++) {
    for (let index = 0; index < 60; index++) {
      if (round === 0 || index % 3 !== 0) world.set(`key-${index}`, `${round}`.padEnd(400, '.'), ++counter);
    }
    world.settle();
  }
  world.run(60_000);
  const snapshot = world.store.snapshot();
  const compacted = snapshot?.segments.filter(({ segment }) => segment.id >= COMPACTED_ID_FIRST) ?? [];
  t.true(compacted.length > 0, 'nothing was compacted');
  for (const { segment, bytes } of compacted) {
    const report = verifySegment(segment.bytes.slice(0, bytes));
    t.is(report.problem, undefined);
    t.is(report.bytes, bytes);
    t.is(report.lastLsn, segment.lastLsn);
    t.true(report.lastLsn - report.firstLsn >= report.records, 'there is no gap in it');
  }
  snapshot?.release();
});
