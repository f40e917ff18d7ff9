import type { ClusterTopology } from '@memdb/client';
import { describeCluster, describeNodes } from '@memdb/clustermanager/parts/cluster/describe.js';
import type { NodeStatus } from '@memdb/clustermanager/parts/cluster/node-report.js';
import type { NodeView } from '@memdb/clustermanager/parts/cluster/node-view.js';
import { Rates } from '@memdb/clustermanager/parts/cluster/rates.js';
import { describeEpochTransition } from '@memdb/clustermanager/parts/cluster/reconfiguration-text.js';
import type { Watcher } from '@memdb/clustermanager/parts/cluster/watcher.js';
import test from 'ava';
import { SETTLED } from '../harness/support/settled.js';

type Pending = NonNullable<ClusterTopology['pending']>;

function topology(epoch: number, numbers: readonly number[], more: Partial<ClusterTopology> = {}): ClusterTopology {
  const place = { weight: 1, address: 'h:1', http: '', zone: '', host: 'h' };
  const nodes = numbers.map((number) => ({ ...place, number, uuid: `${number}`, standing: 'member' as const }));
  return {
    ...{ epoch, clusterId: new Uint8Array(16), hashSeed: 1, partitions: 2, replicas: 1, highestNumber: 9, nodes },
    ...{ owners: new Uint16Array([1, 2]), ...SETTLED, ...more },
  };
}

function pending(changes: Pending['changes'], isPaused = false): Pending {
  return { begun: 2, isPaused, changes, replicas: 1, owners: new Uint16Array([1, 3]) };
}

test('the event feed describes the start, pause, resumption and result of a reconfiguration', (t) => {
  const eventText = (before: ClusterTopology, after: ClusterTopology): string => {
    const { kind, message } = describeEpochTransition(before, after);
    return `${kind} ${message}`;
  };
  const leave = [{ kind: 'leave' as const, node: 2 }];
  const before = topology(1, [1, 2]);
  const begun = topology(2, [1, 2], { pending: pending(leave) });
  const paused = topology(3, [1, 2], { pending: pending(leave, true) });
  t.is(eventText(before, begun), 'change-pending Epoch 2: node 2 leaves.');
  t.is(eventText(begun, paused), 'change-paused Epoch 3: paused: node 2 leaves.');
  t.is(
    eventText(paused, topology(4, [1, 2], { pending: pending(leave) })),
    'change-pending Epoch 4: it goes on: node 2 leaves.',
  );
  const left = topology(4, [1], { removed: [{ number: 2, uuid: '2' }] });
  t.is(eventText(begun, left), 'change-ended Epoch 4: node 2 has left.');
  t.is(eventText(begun, topology(4, [1, 2])), 'change-aborted Epoch 4: aborted, nothing moves: node 2 leaves.');
  // The manager has missed the pending epoch.
  t.is(eventText(before, left), 'change-ended Epoch 4: node 2 has left.');
  t.is(eventText(before, topology(3, [1, 2, 3])), 'change-ended Epoch 3: node 3 has joined.');
  const join = topology(2, [1, 2], { pending: pending([{ kind: 'join', node: 3 }]) });
  t.is(eventText(join, topology(3, [1, 2, 3])), 'change-ended Epoch 3: node 3 has joined.');
  t.is(eventText(join, topology(3, [1, 2])), 'change-aborted Epoch 3: aborted, nothing moves: node 3 joins.');
  t.is(eventText(left, topology(5, [1])), "epoch Epoch 5: the cluster's configuration has changed.");
});

test('the event feed names the settings that an epoch changes', (t) => {
  const withSettings = (epoch: number, settings: Record<string, string>) =>
    topology(epoch, [1], { settings: Object.entries(settings).map(([name, value]) => ({ name, value })) });
  const before = withSettings(1, { kept: '1', changed: '1MiB', dropped: '1' });
  const after = withSettings(2, { kept: '1', changed: '2MiB', added: 'yes' });
  t.is(
    describeEpochTransition(before, after).message,
    'Epoch 2: changed is now 2MiB, added is now yes, dropped is no longer set.',
  );
  const joining = { pending: pending([{ kind: 'join', node: 3 }]) };
  const throttled = withSettings(3, { 'transfer.rate': '1MiB', 'placement.steps': '1', 'copies.before': '3' });
  t.is(
    describeEpochTransition(topology(2, [1], joining), { ...throttled, ...joining }).message,
    'Epoch 3: it goes on: node 3 joins; transfer.rate is now 1MiB.',
  );
  t.is(
    describeEpochTransition(withSettings(1, { format: '5' }), withSettings(2, { format: '6' })).message,
    'Epoch 2: the cluster has format 6.',
  );
});

test('a joining node or paused reconfiguration keeps health ok, and no replication lag is listed for departed nodes', (t) => {
  const { nodes: all, ...rest } = topology(2, [1, 2, 3], { pending: pending([{ kind: 'join', node: 3 }], true) });
  const nodes = all.map((node) => (node.number === 3 ? { ...node, standing: 'joining' as const } : node));
  const member = (number: number): object => ({ number, reachable: number > 0, stream: 'live', lagRecords: 0 });
  const storage = {
    keys: 0,
    tombstones: 0,
    liveBytes: 0,
    deadBytes: 0,
    accountedBytes: 0,
    logBytesOnDisk: 0,
    segments: 1,
  };
  const status = {
    ...{ members: [1, 2, 0].map(member), storage, transfer: { partitions: 1, filled: 1, bytesTaken: 7 } },
  } as unknown as NodeStatus;
  const views = nodes.map(
    (node): NodeView => ({
      ...{
        ...node,
        id: node.uuid,
        sinceMs: 0,
        isSinceKnown: true,
        metrics: undefined,
        heardAtMs: 0,
        unheardBy: [],
        status,
        reason: 'why',
      },
      state: node.number === 3 ? 'starting' : 'up',
    }),
  );
  const watcher = { topology: { nodes, ...rest }, nodes: views, rates: new Rates() } as unknown as Watcher;
  const cluster = describeCluster(watcher, { name: '', lastError: '', nowMs: 0 });
  t.deepEqual([cluster.health, cluster.reasons], ['ok', []]);
  t.like(cluster.pending, {
    isPaused: true,
    changes: ['node 3 joins'],
    partitionsMoving: 1,
    copies: 3,
    bytesTaken: 21,
  });
  t.deepEqual(
    describeNodes(watcher, 0).map(({ lag }) => lag.map(({ number }) => number)),
    [[1, 2], [1, 2], []],
  );
});
