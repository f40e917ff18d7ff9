import { encodeTopology, formatOf, MemDbError } from '@memdb/protocol';
import test, { type ExecutionContext } from 'ava';
import { withFormatVersion } from '../../src/cluster/epochs/formats.js';
import { FORMAT_HIGHEST, FORMAT_OLDEST } from '../../src/model/cluster-format.js';
import { LEVEL } from '../harness/simulator/actors/bare-client.js';
import { SimCluster } from '../harness/simulator/world/sim-cluster.js';
import { SimSession } from '../harness/simulator/world/sim-session.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';

const INITIAL_MEMBERS = ['n1', 'n2', 'n3'];
/** Longer than any voter waits before it proposes in place of the driver. */
const LONG_MS = 25_000;
const REFUSAL =
  /The cluster has format \d+, and .* offers only format \d+\. .*version.*without setting cluster\.format/;

/** Three initial members and a spare fourth node. The `older` ones offer only the format of the previous release. */
function running(seed: number, older: readonly string[], initialMembers = INITIAL_MEMBERS) {
  const world = new SimWorld(seed);
  const formats = new Map(older.map((name) => [name, FORMAT_OLDEST]));
  const cluster = new SimCluster(world, { nodes: 4, initialMembers: initialMembers.length, formats });
  cluster.start(initialMembers);
  cluster.awaitReady(initialMembers);
  const formatAt = (name: string) => cluster.node(name).replication?.sets.format;
  const until = (what: () => boolean, ms = 5000) => world.runUntil(what, world.nowMs + ms);
  return {
    world,
    cluster,
    until,
    restart(name: string, format: number) {
      if (world.isRunning(name)) cluster.crash(name, { powerLoss: false });
      formats.set(name, format);
      cluster.start([name]);
    },
    switches: (names = initialMembers, ms = 5000) =>
      until(() => names.every((name) => formatAt(name) === FORMAT_HIGHEST), ms),
    staysInOldest: () => !until(() => formatOf(cluster.topology ?? { settings: [] }) !== FORMAT_OLDEST, LONG_MS),
  };
}

/** `duplicate-node`: its peers refused it. Otherwise it ended by itself. */
function ends(t: ExecutionContext, { cluster, until }: ReturnType<typeof running>, name: string, code: string): void {
  t.true(
    until(() => cluster.fatal.has(name), LONG_MS),
    cluster.log(),
  );
  const error = cluster.fatal.get(name);
  t.is(error instanceof MemDbError && error.code, code as never);
  t.regex(error?.message ?? '', REFUSAL);
  cluster.fatal.delete(name);
  t.deepEqual([...cluster.fatal], []);
}

test('a new cluster starts with the highest format version that all initial members support', (t) => {
  for (const older of [[], ['n1'], ['n3']]) {
    const { cluster } = running(1, older);
    const { topology } = cluster;
    t.is(topology?.epoch, 1);
    const offered = older.includes('n1') ? FORMAT_OLDEST : FORMAT_HIGHEST;
    t.like(cluster.node('n1').status(), { formats: { known: FORMAT_HIGHEST, offered } });
    t.is(topology && formatOf(topology), older.length === 0 ? FORMAT_HIGHEST : FORMAT_OLDEST);
  }
});

test('upgrading the last node raises the cluster format version in a single epoch, and no data is lost', (t) => {
  for (const initialMembers of [INITIAL_MEMBERS, INITIAL_MEMBERS.slice(0, 1)]) {
    const run = running(2, initialMembers, initialMembers);
    const session = new SimSession(run.cluster);
    t.is(session.set('n1', 'key', 'value').error, undefined);
    for (const name of initialMembers) {
      t.true(run.staysInOldest());
      run.restart(name, FORMAT_HIGHEST);
    }
    t.true(run.switches());
    run.world.run(run.world.nowMs + 3000);
    t.is(run.cluster.topology?.epoch, 2);
    t.is(session.contains('n1', 'key'), true);
    t.deepEqual([...run.cluster.fatal], []);
  }
});

test('an unreachable node blocks a format upgrade until it returns or is removed', (t) => {
  for (const how of ['returns', 'is removed']) {
    const run = running(3, ['n2']);
    run.cluster.shutDown('n3');
    run.restart('n2', FORMAT_HIGHEST);
    t.true(run.staysInOldest());
    if (how === 'returns') run.restart('n3', FORMAT_HIGHEST);
    else t.is(run.cluster.node('n1').reconfigurer?.submit({ kind: 'remove', node: 3 }, false), undefined);
    t.true(run.switches(['n1', 'n2']), how);
  }
});

test('a joining node that supports only the oldest format version keeps the cluster from upgrading its format', (t) => {
  const run = running(4, ['n2']);
  const { cluster, until } = run;
  run.restart('n4', FORMAT_OLDEST);
  t.true(until(() => cluster.node('n1').topology?.pending !== undefined));
  t.is(cluster.node('n1').reconfigurer?.submit({ kind: 'pause' }, false), undefined);
  cluster.crash('n2');
  t.true(until(() => cluster.topology?.pending?.isPaused === true));
  run.restart('n2', FORMAT_HIGHEST);
  t.true(run.staysInOldest());
  run.restart('n4', FORMAT_HIGHEST);
  t.true(run.switches(cluster.names as string[]));
  t.is(cluster.topology?.nodes[3].standing, 'joining');
});

test('another voter upgrades the cluster format version if the usual proposer cannot reach all nodes', (t) => {
  const run = running(5, ['n3']);
  run.world.cut('n1', 'n3');
  run.restart('n3', FORMAT_HIGHEST);
  t.true(run.switches(INITIAL_MEMBERS, LONG_MS));
});

test('if the last node is upgraded during a network partition, the cluster format is upgraded once that heals', (t) => {
  const run = running(10, ['n3']);
  for (const other of ['n1', 'n2']) run.world.cut('n3', other);
  run.restart('n3', FORMAT_HIGHEST);
  t.true(run.staysInOldest());
  run.world.heal();
  t.true(run.switches());
});

test('a node of an older format cannot join until it is upgraded', (t) => {
  const run = running(6, []);
  run.restart('n4', FORMAT_OLDEST);
  ends(t, run, 'n4', 'unsupported-version');
  t.is(run.cluster.topology?.epoch, 1);
  run.restart('n4', FORMAT_HIGHEST);
  run.cluster.awaitReady(run.cluster.names);
});

test('a cluster format upgrade drops the queued join request of an older node, and its retry is refused', (t) => {
  const run = running(17, ['n3']);
  const { cluster, until } = run;
  cluster.crash('n3');
  run.restart('n4', FORMAT_OLDEST);
  t.true(until(() => cluster.node('n1').reconfigurer?.waiting.length === 1));
  run.restart('n3', FORMAT_HIGHEST);
  t.true(run.switches());
  ends(t, run, 'n4', 'unsupported-version');
  t.regex(cluster.log(['n4']), /founding-waits.*The cluster has format/);
  t.false(until(() => cluster.topology?.nodes.length !== 3));
});

test('a node that is downgraded during a cluster format upgrade stays disconnected until it is upgraded again', (t) => {
  const run = running(8, ['n3']);
  const { cluster, world, until } = run;
  run.restart('n3', FORMAT_HIGHEST);
  t.true(until(() => cluster.node('n1').epochs?.hasUndecidedValue === true));
  for (const other of ['n2', 'n3']) {
    world.cut('n1', other);
    world.reset('n1', other);
  }
  run.restart('n3', FORMAT_OLDEST);
  cluster.awaitReady(['n2', 'n3']);
  t.is(cluster.topology?.epoch, 1);
  const session = new SimSession(cluster);
  t.is(session.set('n3', 'key', 'value').error, undefined);

  world.heal('n1', 'n2');
  ends(t, run, 'n3', 'duplicate-node');
  world.heal();
  t.true(run.switches(['n1', 'n2']));
  run.restart('n3', FORMAT_OLDEST);
  ends(t, run, 'n3', 'duplicate-node');
  run.restart('n3', FORMAT_HIGHEST);
  cluster.awaitReady();
  t.true(session.contains('n3', 'key'));
  t.is(session.set('n3', 'other', 'value', LEVEL.all).error, undefined);
});

test('a node exits when its log or a peer shows a newer cluster format version than it supports', (t) => {
  const alone = running(9, [], ['n1']);
  alone.restart('n1', FORMAT_OLDEST);
  ends(t, alone, 'n1', 'unsupported-version');

  const run = running(9, []);
  const { epochs } = run.cluster.node('n2');
  epochs?.learnDecidedEpoch(encodeTopology(withFormatVersion({ ...epochs.current, epoch: 2 }, FORMAT_HIGHEST + 1)));
  ends(t, run, 'n2', 'unsupported-version');
  run.restart('n2', FORMAT_HIGHEST);
  run.cluster.awaitReady();
  t.is(run.cluster.topology?.epoch, 1, 'the node has not logged that epoch');
});

/** Seed 44 of the load `watch`. */
test('an older node that hears of its removal and of a higher format at once departs, and is not told to upgrade', (t) => {
  const { cluster, world, until } = running(20, ['n3']);
  const { epochs, number } = cluster.node('n3');
  if (epochs === undefined) throw new Error('n3 is in no cluster');
  const { current } = epochs;
  const [nodes, owners] = [
    current.nodes.filter((node) => node.number !== number),
    current.owners.filter((owner) => owner !== number),
  ];
  const without = {
    ...current,
    epoch: current.epoch + 2,
    nodes,
    owners,
    replicas: 2,
    replicationFactor: 2,
  };
  epochs.learnDecidedEpoch(encodeTopology(withFormatVersion(without, FORMAT_HIGHEST)));
  t.deepEqual([...cluster.fatal], []);
  t.true(until(() => !world.isRunning('n3')));
  t.regex(cluster.log(), /this node was removed from the cluster/);
});
