import test from 'ava';
import { LEVEL } from '../harness/simulator/actors/bare-client.js';
import { SimCluster } from '../harness/simulator/world/sim-cluster.js';
import { SimSession } from '../harness/simulator/world/sim-session.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';

/** Enough space for the small files written at startup, but not for a log file. */
const START_BYTES = 40_000;

test('a crashed node restarts on a full disk: it serves reads, refuses writes, and resumes when there is space', (t) => {
  for (let seed = 0; seed < 4; seed++) {
    const world = new SimWorld(seed);
    const cluster = new SimCluster(world, { nodes: 1 });
    cluster.start();
    cluster.awaitReady();
    const [name = ''] = cluster.names;
    const { behaviour } = world.disk(name);
    behaviour.capacityBytes = world.disk(name).usedBytes();
    const before = new SimSession(cluster);
    t.is(before.set(name, 'key', 'value').error, undefined);
    let full = false;
    while (!full) full = before.set(name, 'large', 'x'.repeat(20_000)).error?.code === 'storage-full';
    cluster.crash(name, { powerLoss: true });
    behaviour.capacityBytes = world.disk(name).usedBytes() + START_BYTES;
    cluster.start();
    cluster.awaitReady();
    const session = new SimSession(cluster, 'later');
    t.is(session.get(name, 'key', LEVEL.one).value, 'value');
    t.is(session.set(name, 'key', 'other').error?.code, 'storage-full');
    behaviour.capacityBytes = Number.POSITIVE_INFINITY;
    world.run(world.nowMs + 5000);
    t.is(session.set(name, 'key', 'other').error, undefined);
    t.is(session.get(name, 'key').value, 'other');
  }
});
