import { isBalanced, isTakenUp, newNodeUuid, serverOf, type WireTopology } from '@memdb/protocol';
import test from 'ava';
import { preferenceListsOf } from '../../src/cluster/epochs/epoch-roles.js';
import { composeFirstEpoch } from '../../src/cluster/epochs/first-epoch.js';
import { ReplicaSets } from '../../src/cluster/epochs/replica-sets.js';
import { advanceReconfiguration, beginReconfiguration } from '../../src/cluster/reconfiguration/epoch-transitions.js';
import { scattered, unordered } from '../harness/support/old-placements.js';
import { testUuid } from '../harness/support/test-keys.js';

const PARTITIONS = 128;

function record(server: number, zone: string, process = 1) {
  const uuid = newNodeUuid(new Uint8Array(16).fill(server), { sibling: testUuid(server), process, processes: 8 });
  return { uuid, address: `h${server}:${process}`, http: '', zone, host: `h${server}`, weight: 1 };
}

/** A server in each of the zones. */
function founded(zones: readonly string[], { processes = 1 } = {}): WireTopology {
  const records = zones.flatMap((zone, server) =>
    Array.from({ length: processes }, (_, at) => record(server, zone, at + 1)),
  );
  return composeFirstEpoch(new Uint8Array(16), records, { partitions: PARTITIONS, replicationFactor: 3 }, 5);
}

const inOneZone = (servers: number): string[] => Array(servers).fill('');
const sortedLists = (topology: WireTopology) => preferenceListsOf(topology).map((list) => list.toSorted().join());

/** How often each name occurs, the highest count first. */
function countsOf(names: readonly unknown[]): number[] {
  return [...new Set(names)].map((name) => names.filter((one) => one === name).length).sort((a, b) => b - a);
}

function firstReplicasOf(topology: WireTopology) {
  return preferenceListsOf(topology).map(([first]) => topology.nodes.filter(({ number }) => number === first)[0]);
}

test('partitions with the same replicas list them in one order, also after a join', (t) => {
  for (const servers of [1, 2, 3, 4, 5, 7, 12]) {
    let topology = founded(inOneZone(servers));
    t.true(isBalanced(topology));
    topology = beginReconfiguration(topology, [{ kind: 'join', record: record(servers, '') }]);
    while (topology.pending !== undefined) topology = advanceReconfiguration(topology);
    const orders = new Set(preferenceListsOf(topology).map(String));
    t.is(orders.size, new Set(sortedLists(topology)).size, `${servers} servers`);
  }
});

test('first replicas are spread over nodes, servers and zones as far as the copysets allow', (t) => {
  const firsts = (topology: WireTopology) => countsOf(firstReplicasOf(topology).map(({ number }) => number));
  t.deepEqual(firsts(founded(inOneZone(4))), [32, 32, 32, 32]);
  const ofFive = firsts(founded(inOneZone(5)));
  t.true(ofFive.length === 5 && ofFive[0] <= 1.25 * (PARTITIONS / 5), `${ofFive}`);
  const twelve = founded([...'abcabcabcabc']);
  t.deepEqual(countsOf(firstReplicasOf(twelve).map(({ zone }) => zone)), [64, 32, 32]);
  const withProcesses = founded(inOneZone(3), { processes: 4 });
  t.deepEqual(countsOf(firstReplicasOf(withProcesses).map(({ uuid }) => serverOf(uuid))), [64, 32, 32]);
});

test('a standby comes last, whether its name says so or the other replicas share a zone', (t) => {
  const layouts = [
    ['standby', 'home-1', 'home-2'],
    ['far', 'home', 'home'],
    ['eu-standby', 'a', 'b', 'eu-standby', 'a', 'b', 'eu-standby', 'a', 'b'],
  ];
  for (const zones of layouts) {
    const topology = founded(zones);
    const lastZones = preferenceListsOf(topology).map((list) => topology.nodes[list[2] - 1].zone);
    t.deepEqual([...new Set(lastZones)], [zones[0]]);
  }
});

test('an upgraded cluster gets one order by a rebalance, at once and without a copy', (t) => {
  for (const servers of [3, 5, 12]) {
    const upgraded = unordered(founded(inOneZone(servers)));
    t.false(isBalanced(upgraded));
    t.false(isBalanced(beginReconfiguration(upgraded, [{ kind: 'weigh', node: 1, weight: 1.01 }])));
    const joining = beginReconfiguration(upgraded, [{ kind: 'join', record: record(servers, '') }]);
    t.false(isTakenUp(joining, { kind: 'rebalance' }));
    const next = beginReconfiguration(upgraded, [{ kind: 'rebalance' }]);
    t.true(next.pending === undefined && isBalanced(next));
    t.deepEqual(sortedLists(next), sortedLists(upgraded));
  }
});

test('chores are spread over all replicas, also where they are scattered', (t) => {
  const partitions = Array.from({ length: PARTITIONS }, (_, at) => at);
  for (const servers of [3, 9]) {
    const sets = new ReplicaSets(founded(inOneZone(servers)), 1);
    const counts = countsOf(partitions.map((partition) => sets.choreOrder(partition)[0]));
    t.true(counts.length === servers && counts[0] - counts[servers - 1] <= 1, `${counts}`);
    for (const partition of partitions)
      t.deepEqual(sets.choreOrder(partition).toSorted(), sets.preference(partition).toSorted());
  }
  const old = new ReplicaSets(scattered(founded(inOneZone(16))), 1);
  const ofScattered = countsOf(partitions.map((partition) => old.choreOrder(partition)[0]));
  t.true(ofScattered.length === 16 && ofScattered[0] < 2 * (PARTITIONS / 16), `${ofScattered}`);
});
