import test from 'ava';
import { SimCluster } from '../world/sim-cluster.js';
import { SimWorld } from '../world/sim-world.js';
import { BrokenPromises } from './broken-promise.js';
import { OwedWatch, type Owing } from './owed-watch.js';

const NODE = 2;
const REPLICA = 5;

/** A node with one partition, which says that its replica is to be sent what stands above `lsn`, and has all up to `cursor`. */
function owing(lsn: number, replica: number = REPLICA, cursor = 0): Owing {
  const sets = { partitions: 1, ofPartition: () => ({ members: [NODE, replica] }) };
  return { sets, owedFrom: () => lsn, cursorOf: () => cursor };
}

function watched(): { readonly watch: OwedWatch; readonly broken: BrokenPromises } {
  const world = new SimWorld(1);
  const broken = new BrokenPromises(world);
  return { watch: new OwedWatch(world, new SimCluster(world, { nodes: 1 }), broken), broken };
}

const never = (): number => 0;

test('what a replica was never owed is remembered when the node names an earlier place, or none', (t) => {
  const { watch, broken } = watched();
  t.is(watch.of(NODE, REPLICA, 0), 0);
  watch.note(NODE, owing(632), never);
  for (const forgotten of [107, 0]) {
    watch.note(NODE, owing(forgotten), never);
    t.is(watch.of(NODE, REPLICA, 0), 632);
  }
  // It left, and is a replica again.
  watch.note(NODE, owing(0, REPLICA + 1), never);
  watch.note(NODE, owing(900), never);
  t.is(watch.of(NODE, REPLICA, 0), 900);
  t.deepEqual(broken.texts, []);
});

test('a node that forgets some of what it owes a replica is found out', (t) => {
  const { watch, broken } = watched();
  watch.note(NODE, owing(89), never);
  watch.note(NODE, owing(100), never);
  t.deepEqual(broken.texts, ['member 2 owed member 5 what stands above LSN 89 of partition 0, now above 100']);
});

test('what a replica has acknowledged it is not owed (seed 1800020107 of the load serial-moves)', (t) => {
  const { watch, broken } = watched();
  watch.note(NODE, owing(0, REPLICA, 13), never);
  watch.note(NODE, owing(13, REPLICA, 13), never);
  t.deepEqual(broken.texts, []);
});

test('what a node has dropped it had handed over, and owes nobody', (t) => {
  const { watch, broken } = watched();
  watch.note(NODE, owing(89), never);
  watch.note(NODE, owing(100), () => 100);
  t.deepEqual(broken.texts, []);
});
