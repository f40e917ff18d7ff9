import test from 'ava';
import { movement, type Placement } from 'hash-ring-ts';

function table(replicas: number, ...owners: number[]): Placement {
  return { partitions: owners.length / replicas, replicas, owners: Uint16Array.from(owners) };
}

test('reordering the same replicas in a preference list counts as no data movement', (t) => {
  t.deepEqual(movement(table(2, 0, 1, 1, 0), ['a', 'b'], table(2, 1, 0, 0, 1), ['a', 'b']), { moved: 0, necessary: 0 });
});

test('movement between two placement tables matches nodes by id, not by index', (t) => {
  t.deepEqual(movement(table(1, 0, 1), ['a', 'b'], table(1, 1, 0), ['b', 'a']), { moved: 0, necessary: 0 });
});

test('replicas that two nodes swap count as moved, but not towards the minimum necessary movement', (t) => {
  t.deepEqual(movement(table(1, 0, 1), ['a', 'b'], table(1, 1, 0), ['a', 'b']), { moved: 2, necessary: 0 });
});

test('raising the replication factor by one moves one slot per partition', (t) => {
  t.deepEqual(movement(table(1, 0, 0), ['a'], table(2, 0, 1, 1, 0), ['a', 'b']), { moved: 2, necessary: 2 });
});

test('dropping the slots of a node that left moves nothing', (t) => {
  t.deepEqual(movement(table(2, 0, 1, 0, 1), ['a', 'b'], table(1, 0, 0), ['b']), { moved: 0, necessary: 0 });
});

test('tables of different sizes cannot be compared', (t) => {
  const error = t.throws(() => movement(table(1, 0), ['a'], table(1, 0, 0), ['a']), { instanceOf: RangeError });
  t.is(error?.message, 'tables of 1 and 2 partitions cannot be compared');
});
