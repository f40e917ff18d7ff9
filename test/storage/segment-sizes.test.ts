import test from 'ava';
import { SegmentSizes } from '../../src/storage/log/segment-sizes.js';
import { SegmentTable } from '../../src/storage/log/segment-table.js';

const MIB = 2 ** 20;

function sizeAt(liveMib: number, settingMib: number, largestMib: number): number {
  const table = Object.defineProperty(new SegmentTable(largestMib * MIB), 'liveBytes', { value: liveMib * MIB });
  return new SegmentSizes(settingMib * MIB, table).bytes / MIB;
}

test('segments exceed their setting only where larger ones of an earlier setting leave too few slots', (t) => {
  t.is(sizeAt(12_000, 16, 16), 16);
  t.is(sizeAt(400, 16, 128), 16);
  // 128 slots of 16 MiB would end at 2 GiB.
  t.is(sizeAt(2048, 16, 128), 128);
});
