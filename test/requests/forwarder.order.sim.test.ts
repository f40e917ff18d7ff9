import test from 'ava';
import { LEVEL } from '../harness/simulator/actors/bare-client.js';
import { hashOf } from '../harness/simulator/world/sim-anti-entropy.js';
import { SimCluster } from '../harness/simulator/world/sim-cluster.js';
import { SimSession } from '../harness/simulator/world/sim-session.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';

/**
 * A write is forwarded to a replica that does not answer. If the next write of the connection went to another replica,
 * the first could be stamped later and win (`npm run sim -- --seed 2 --workload bare`).
 */
test('a write is not forwarded to a second replica while an earlier write of its connection to that key is pending', (t) => {
  const world = new SimWorld(1);
  const cluster = new SimCluster(world, { nodes: 4 });
  cluster.start();
  cluster.awaitReady();
  const session = new SimSession(cluster);
  const [key, ...replicas] = keyOfOthers(cluster, 'n1');
  const connection = session.to('n1');
  const other = session.to('n2');
  session.set('n1', key, 'before');
  world.cut('n1', replicas[0]);
  const answers: { what: string; outcome: string; counter: number }[] = [];
  const note =
    (what: string) =>
    ({ error, counter }: { error?: { outcome: string }; counter: number }): void => {
      answers.push({ what, outcome: error?.outcome ?? 'acknowledged', counter });
    };
  connection.set(key, 'first', LEVEL.quorum, note('first'), 20_000);
  const suspected = (): boolean => cluster.node('n1').membership?.reachable(numberOf(cluster, replicas[0])) === false;
  t.true(world.runUntil(suspected, world.nowMs + 10_000));
  connection.set(key, 'second', LEVEL.quorum, note('second'), 20_000);
  world.run(world.nowMs + 100);
  t.deepEqual(answers, []);
  // Other connections, and other keys, have nothing to wait for.
  t.is(session.set('n1', keyOfOthers(cluster, 'n1', key)[0], 'other').error, undefined);
  other.set(key, 'of another connection', LEVEL.quorum, note('other'), 20_000);
  world.run(world.nowMs + 100);
  t.is(answers.at(-1)?.outcome, 'acknowledged');
  world.heal();
  t.true(world.runUntil(() => answers.length === 3, world.nowMs + 10_000));
  t.deepEqual(
    answers.map(({ what, outcome }) => `${what} ${outcome}`),
    ['other acknowledged', 'first acknowledged', 'second acknowledged'],
  );
  t.is(session.get('n3', key).value, 'second');
  t.deepEqual([...cluster.fatal], []);
});

test('a forwarded read sees the write before it on its connection, though a majority of replicas gets that late', (t) => {
  const world = new SimWorld(1);
  const cluster = new SimCluster(world, { nodes: 4 });
  cluster.start();
  cluster.awaitReady();
  const session = new SimSession(cluster);
  const [key, first] = keyOfOthers(cluster, 'n1');
  session.set('n1', key, 'before', LEVEL.all);
  // The coordinator syncs slowly and holds its streams back, so the two others could answer a read by themselves.
  Object.assign(world.disk(first).behaviour, { syncMsMin: 300, syncMsMax: 300 });
  for (const stream of cluster.node(first).replication?.streams ?? []) {
    if (stream === undefined) continue;
    stream.flush = () => {};
    world.at(world.nowMs + 250, () => Reflect.deleteProperty(stream, 'flush'));
  }
  const connection = session.to('n1');
  const answers: (string | undefined)[] = [];
  connection.set(key, 'own', LEVEL.quorum, ({ error }) => answers.push(error?.outcome ?? 'acknowledged'));
  connection.get(key, LEVEL.quorum, ({ value }) => answers.push(value));
  world.runUntil(() => answers.length === 2, world.nowMs + 10_000);
  t.deepEqual(answers, ['acknowledged', 'own']);
});

/** A key of which the node is not a replica, followed by the names of its replicas in preference order. */
function keyOfOthers(cluster: SimCluster, name: string, except?: string): [string, ...string[]] {
  const { replication, number } = cluster.node(name);
  if (replication === undefined) throw new Error(`${name} is not in a cluster`);
  for (let index = 0; ; index++) {
    const key = `key-${index}`;
    const replicas = [...replication.sets.preferenceListOfHash(hashOf(cluster, key))];
    if (replicas.includes(number) || key === except) continue;
    return [
      key,
      ...replicas.map((replica) => cluster.names.find((each) => cluster.node(each).number === replica) ?? ''),
    ];
  }
}

function numberOf(cluster: SimCluster, name: string): number {
  return cluster.node(name).number;
}
