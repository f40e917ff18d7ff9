import test from 'ava';
import { SimCluster } from '../world/sim-cluster.js';
import { SimWorld } from '../world/sim-world.js';
import { BrokenPromises } from './broken-promise.js';
import { OwedWatch, type Owing } from './owed-watch.js';

const NODE = 2;
const REPLICA = 5;

/**
 * A fake node with one partition. It owes `replica` the records above `lsn`, and has acknowledgements up to `cursor`.
 */
function owing(lsn: number, replica: number = REPLICA, cursor = 0, epoch = 1): Owing {
  const sets = { epoch, partitions: 1, ofPartition: () => ({ members: [NODE, replica] }) };
  return { sets, owedFrom: () => lsn, cursorOf: () => cursor };
}

function watched(): { readonly watch: OwedWatch; readonly broken: BrokenPromises } {
  const world = new SimWorld(1);
  const broken = new BrokenPromises(world);
  return { watch: new OwedWatch(world, new SimCluster(world, { nodes: 1 }), broken), broken };
}

const never = (): number => 0;

test('the replication backlog check never lowers the LSN from which a node must send to a replica', (t) => {
  const { watch, broken } = watched();
  t.is(watch.of(NODE, REPLICA, 0), 0);
  watch.note(NODE, owing(632), never);
  for (const forgotten of [107, 0]) {
    watch.note(NODE, owing(forgotten), never);
    t.is(watch.of(NODE, REPLICA, 0), 632);
  }
  // The replica leaves, and then becomes a replica again.
  watch.note(NODE, owing(0, REPLICA + 1), never);
  watch.note(NODE, owing(900), never);
  t.is(watch.of(NODE, REPLICA, 0), 900);
  t.deepEqual(broken.texts, []);
});

test('the replication backlog check reports a node that skips records it must send to a replica', (t) => {
  const { watch, broken } = watched();
  watch.note(NODE, owing(89), never);
  watch.note(NODE, owing(100), never);
  t.deepEqual(broken.texts, ['member 2 owed member 5 what stands above LSN 89 of partition 0, now above 100']);
});

test('the replication backlog check lets a node skip records that the replica has acknowledged', (t) => {
  const { watch, broken } = watched();
  watch.note(NODE, owing(0, REPLICA, 13), never);
  watch.note(NODE, owing(13, REPLICA, 13), never);
  t.deepEqual(broken.texts, []);
});

test('the replication backlog check lets a node skip records of a partition that it has dropped', (t) => {
  const { watch, broken } = watched();
  watch.note(NODE, owing(89), never);
  watch.note(NODE, owing(100), () => 100);
  t.deepEqual(broken.texts, []);
});

test('the replication backlog check knows that a replica has dropped a partition in an epoch that the node missed', (t) => {
  const { watch } = watched();
  watch.note(NODE, owing(10), never);
  watch.note(REPLICA, owing(0, REPLICA + 1, 0, 2), never);
  watch.note(NODE, owing(0, REPLICA, 50, 3), never);
  watch.note(NODE, owing(0, REPLICA, 90, 4), never);
  t.is(watch.of(NODE, REPLICA, 0), 50);
});
