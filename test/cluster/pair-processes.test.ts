import test from 'ava';
import { pairProcesses } from '../../src/cluster/epochs/pair-processes.js';

test('the processes of a server stay even where pairing with a smaller server would load them unevenly', (t) => {
  const [small, one, other] = [
    [1, 2],
    [11, 12, 13, 14],
    [21, 22, 23, 24],
  ];
  // The first process of the small server has all the partitions that it shares with `one`, and its second the others.
  const rows = Array.from({ length: 16 }, (_, partition) => [small, partition < 8 ? one : other]);
  const before = rows.map(([, large], partition) => [partition < 8 ? 1 : 2, large[0]]);
  const placed = pairProcesses(rows, before);
  const countOf = (node: number) => placed.filter((row) => row.includes(node)).length;
  t.deepEqual([small, one, other].flat().map(countOf), [8, 8, 2, 2, 2, 2, 2, 2, 2, 2]);
});
