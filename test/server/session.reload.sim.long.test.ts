import test from 'ava';
import { SimCluster } from '../harness/simulator/world/sim-cluster.js';
import { SimSession } from '../harness/simulator/world/sim-session.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';

const MiB = 1024 * 1024;

interface Reloaded {
  readonly world: SimWorld;
  readonly cluster: SimCluster;
  readonly session: SimSession;
  readonly long: string;
}

/** Three nodes and a client, all connected, after which the named nodes reload a higher limit. */
function reloaded(names: readonly string[]): Reloaded {
  const world = new SimWorld(1);
  world.network.behaviour.windowBytes = 4 * MiB;
  let valueBytesMax = MiB;
  const cluster = new SimCluster(world, {
    nodes: 3,
    segmentBytes: 16 * MiB,
    get valueBytesMax() {
      return valueBytesMax;
    },
  });
  cluster.start();
  cluster.awaitReady();
  const session = new SimSession(cluster);
  session.set('n1', 'short', 'x');
  valueBytesMax = 12 * MiB;
  for (const name of names) cluster.reload(name);
  world.run(world.nowMs + 1000);
  return { world, cluster, session, long: 'x'.repeat(valueBytesMax) };
}

test('a value size limit raised by a reload also applies to connections that are already open', (t) => {
  const { session, long } = reloaded(['n1', 'n2', 'n3']);
  t.is(session.set('n1', 'long', long).error, undefined);
  t.is(session.get('n2', 'long').value?.length, long.length);
});

test('when only one node has raised its value size limit, it keeps accepting writes, and all nodes can read them', (t) => {
  const { cluster, session, long } = reloaded(['n1']);
  t.is(session.set('n1', 'long', long).error, undefined);
  t.is(session.set('n1', 'short', 'y').error, undefined);
  const { quorum, error } = session.quorumGet('n2', 'long', 255);
  t.is(error, undefined);
  t.deepEqual(
    quorum?.responses.map(({ kind }) => kind),
    ['same', 'same', 'same'],
  );
  cluster.crash('n1');
  t.is(session.get('n2', 'long').value?.length, long.length);
});
