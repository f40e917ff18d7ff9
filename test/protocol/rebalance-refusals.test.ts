import { peakMemoryRefusal } from '@memdb/protocol';
import test from 'ava';

test('a rebalance is refused only if it would take a node that does not evict beyond its memory', (t) => {
  const refusal = (used: number, partitionsPeak: number, evicts = false): string | undefined =>
    peakMemoryRefusal([{ node: 4, partitionsBefore: 64, partitionsPeak }], () => [
      { name: 'max_memory', used, max: 100, evicts },
    ]);
  t.regex(refusal(96, 72) ?? '', /^node 4 would need 108 % of its storage.max_memory/);
  t.deepEqual([refusal(88, 72), refusal(96, 72, true), refusal(101, 64)], [undefined, undefined, undefined]);
});
