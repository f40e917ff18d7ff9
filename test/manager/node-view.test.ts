import { describeCluster, describeNodes } from '@memdb/clustermanager/parts/cluster/describe.js';
import { healthOf, limitEvents } from '@memdb/clustermanager/parts/cluster/health.js';
import type { NodeMetrics, NodeStatus } from '@memdb/clustermanager/parts/cluster/node-report.js';
import {
  deriveNodeState,
  isUnlistedByPeers,
  type NodeView,
  type PollResult,
  peerViewsOf,
} from '@memdb/clustermanager/parts/cluster/node-view.js';
import { histogramDelta, quantile, Rates } from '@memdb/clustermanager/parts/cluster/rates.js';
import type { Watcher } from '@memdb/clustermanager/parts/cluster/watcher.js';
import { EventLog } from '@memdb/clustermanager/parts/events/event-log.js';
import test from 'ava';
import { SETTLED } from '../harness/support/settled.js';

const metrics: NodeMetrics = { counters: {}, gauges: {}, histograms: {}, bounds: [0.001, 0.01] };

function status(number: number, heard: Readonly<Record<number, boolean>>, more: Partial<NodeStatus> = {}): NodeStatus {
  const members = Object.entries(heard).map(([other, reachable]) => ({ number: Number(other), reachable }));
  return {
    ...{ uuid: '', number, generation: 1, phase: 'running', ready: true, epoch: 1, members },
    ...{ lastLsn: 0, durableLsn: 0, connections: 0, pending: 0, ...more },
  };
}

function answered(
  number: number,
  heard: Readonly<Record<number, boolean>>,
  more: Partial<NodeStatus> = {},
): PollResult {
  return { kind: 'answered', status: status(number, heard, more), metrics };
}

const silent: PollResult = { kind: 'silent', reason: 'It is quiet.' };

function stateOf(number: number, answers: ReadonlyMap<number, PollResult>): string {
  return deriveNodeState(answers.get(number) ?? silent, peerViewsOf(number, answers)).state;
}

test('a node that does not answer the manager is shown as dead if its peers have lost it too, else as unreachable', (t) => {
  const missed = new Map([
    [1, answered(1, { 3: false })],
    [2, answered(2, { 3: false })],
    [3, silent],
  ]);
  t.is(stateOf(3, missed), 'dead');
  t.is(stateOf(1, missed), 'up');
  t.is(deriveNodeState(silent, peerViewsOf(3, missed)).reason, 'It is quiet. Nodes 1 and 2 do not hear from it.');
  const heard = new Map([...missed, [1, answered(1, { 3: true })] as const]);
  t.is(stateOf(3, heard), 'unreachable');
  t.is(stateOf(3, new Map([[3, silent]])), 'unreachable');
});

test('a node is shown as dead if no peer reaches it, and as suspect if peers reach it but suspect it', (t) => {
  const saying = (reachable: boolean, state: string): ReadonlyMap<number, PollResult> =>
    new Map([1, 2].map((number) => [number, answered(number, {}, { members: [{ number: 3, reachable, state }] })]));
  for (const state of ['alive', 'suspect', 'dead']) t.is(stateOf(3, saying(false, state)), 'dead');
  t.is(stateOf(3, saying(true, 'suspect')), 'suspect');
  t.is(
    deriveNodeState(silent, peerViewsOf(3, saying(true, 'suspect'))).reason,
    'It is quiet. Nodes 1 and 2 suspect it.',
  );
  t.is(stateOf(3, saying(true, 'alive')), 'unreachable');
  t.false(isUnlistedByPeers(3, saying(false, 'dead')));
  t.true(isUnlistedByPeers(4, saying(false, 'dead')), 'it was removed, and that is not known here yet');
  t.false(isUnlistedByPeers(4, new Map([[4, silent]])));
});

test('a node that answers is up, starting or draining, regardless of what its peers report', (t) => {
  const others = new Map([[2, answered(2, { 1: false })]]);
  t.is(stateOf(1, new Map([...others, [1, answered(1, {})]])), 'up');
  t.is(stateOf(1, new Map([...others, [1, answered(1, {}, { phase: 'draining', ready: 'it drains' })]])), 'draining');
  t.is(stateOf(1, new Map([...others, [1, answered(1, {}, { ready: 'it waits' })]])), 'starting');
});

test('health is critical if a partition has no live majority, and degraded if it lacks a replica', (t) => {
  const nodes = [1, 2, 3].map((number) => ({ number, uuid: '', standing: 'member', weight: 1, zone: '', host: '' }));
  const topology = {
    ...{
      epoch: 1,
      clusterId: new Uint8Array(16),
      hashSeed: 1,
      partitions: 2,
      replicas: 3,
      ...SETTLED,
      highestNumber: 3,
    },
    nodes: nodes.map((node) => ({ ...node, standing: 'member' as const, address: '', http: '' })),
    owners: new Uint16Array([1, 2, 3, 1, 2, 3]),
  };
  const view = (number: number, state: NodeView['state']): NodeView => {
    const facts = { number, id: '', address: 'h:1', http: '', zone: '', host: '', weight: 1, sinceMs: 0 };
    const rest = {
      isSinceKnown: true,
      reason: 'why',
      status: undefined,
      metrics: undefined,
      heardAtMs: undefined,
      unheardBy: [],
    };
    return { ...facts, ...rest, standing: 'member', state };
  };
  const ask = (...states: NodeView['state'][]): object => {
    const { health, underReplicated, unavailable } = healthOf(
      topology,
      states.map((state, index) => view(index + 1, state)),
      '',
    );
    return { health, underReplicated, unavailable };
  };
  t.deepEqual(ask('up', 'up', 'up'), { health: 'ok', underReplicated: 0, unavailable: 0 });
  t.deepEqual(ask('up', 'dead', 'up'), { health: 'degraded', underReplicated: 2, unavailable: 0 });
  t.deepEqual(ask('up', 'dead', 'starting'), { health: 'critical', underReplicated: 2, unavailable: 2 });
  t.is(healthOf(undefined, [], 'nobody is there').health, 'unknown');
  const failing = (failures: Record<string, number>) =>
    healthOf(topology, [view(1, 'up'), view(2, 'up'), view(3, 'up')], '', failures);
  t.like(failing({ timeout: 0.4, 'wrong-type': 0.5 }), { health: 'ok', reasons: [], warnings: [] });
  t.is(failing({ timeout: 2, overloaded: 20 }).health, 'degraded');
  t.regex(failing({ timeout: 2, overloaded: 20 }).reasons[0], /^22 operations a second fail with overloaded, timeout/);
  t.like(failing({ 'not-permitted': 22 }), {
    health: 'ok',
    warnings: ['22 operations a second fail with not-permitted.'],
  });
  const two = { ...topology, replicas: 2, nodes: topology.nodes.slice(0, 2), owners: new Uint16Array([1, 2, 1, 2]) };
  const both = [view(1, 'up'), view(2, 'up')];
  t.is(healthOf(two, both, '').health, 'ok', 'it was founded with two');
  const after = healthOf({ ...two, settings: [{ name: 'copies.before', value: '3' }] }, both, '');
  t.is(after.health, 'degraded');
  t.regex(after.reasons[0], /Each key has 2 of the 3 replicas that it had/);
});

test('a node at a resource limit makes the cluster unhealthy, and the status shows limit, remedy and failure rates', (t) => {
  const limit = { name: 'max_entries', unit: 'keys', used: 9, max: 9, evicts: false, message: 'delete keys' } as const;
  const view = (state: 'ok' | 'near' | 'reached'): NodeView => {
    const limits = [{ ...limit, name: 'disk', used: 1, state: 'ok' } as const, { ...limit, state }];
    return { number: 1, state: 'up', unheardBy: [], status: status(1, {}, { limits }) } as unknown as NodeView;
  };
  const placed = { partitions: 1, replicas: 1, owners: new Uint16Array([1]), nodes: [{ number: 1 }] };
  const topology = { ...SETTLED, ...placed, clusterId: new Uint8Array(16) };
  const rates = new Rates();
  const failed = 'operations_failed_total{code="memory-full",operation="set",outcome="not-applied"}';
  for (const [at, count] of [0, 8, 8, 8].entries()) {
    rates.add(at * 1000, new Map([[1, { ...metrics, counters: { [failed]: count } }]]));
  }
  const watching = (node: NodeView) => ({ topology, nodes: [node], rates }) as unknown as Watcher;
  const cluster = (node: NodeView) => describeCluster(watching(node), { name: '', lastError: '', nowMs: 0 });
  t.like(cluster(view('near')), { health: 'ok', reasons: [], warnings: ['Node 1: delete keys.'] });
  t.like(cluster(view('reached')), {
    health: 'critical',
    reasons: ['1 of 1 partitions refuse writes; reads work.', 'Node 1: delete keys.'],
    tightestLimit: { name: 'max_entries', node: 1 },
    failuresPerSecond: { 'memory-full': 2 },
  });
  t.is(describeNodes(watching(view('near')), 0)[0].tightestLimit?.name, 'max_entries');
  t.deepEqual(describeNodes(watching({ ...view('near'), state: 'dead' }), 0)[0].limits, [], 'its answer is old');
  t.deepEqual(limitEvents(view('near'), view('reached')), [['limit-reached', 'critical', 'Node 1: delete keys.']]);
  t.deepEqual(limitEvents(view('near'), view('near')), []);
});

test('cluster status shows the data format version, and warns while a node blocks its upgrade', (t) => {
  const placed = { partitions: 1, replicas: 1, owners: new Uint16Array([1]), nodes: [{ number: 1 }] };
  const topology = { ...SETTLED, ...placed, clusterId: new Uint8Array(16) };
  const nodes = [{ number: 1, state: 'up', status: status(1, {}, { formats: { known: 2, offered: 1 } }) }];
  const watcher = { topology, nodes, rates: new Rates() } as unknown as Watcher;
  const { format, warnings } = describeCluster(watcher, { name: '', lastError: '', nowMs: 0 });
  t.is(format, 1);
  t.regex(warnings.join(), /held back by node 1 \(cluster\.format = 1\)\.$/);
});

test('conflict and repair counts are summed over all serving nodes and all labels', (t) => {
  const counters = [
    { conflicts_total: 1, reads_written_back_total: 2, counters_written_back_total: 3, audit_repaired_total: 4 },
    { conflicts_total: 10, 'scrub_repaired_total{where="file"}': 5, 'scrub_repaired_total{where="memory"}': 6 },
    { conflicts_total: 100 },
  ];
  const nodes = counters.map((counted, at) => ({
    ...{ number: at + 1, state: at === 2 ? 'dead' : 'up', metrics: { ...metrics, counters: counted } },
  }));
  const watcher = { topology: undefined, nodes, rates: new Rates() } as unknown as Watcher;
  const { conflicts, repairs } = describeCluster(watcher, { name: '', lastError: '', nowMs: 0 });
  t.deepEqual({ conflicts, ...repairs }, { conflicts: 11, byReads: 5, byAudit: 4, ofDamage: 11 });
});

test('quantiles interpolate within a bucket, and values above all bounds count as the last bound', (t) => {
  t.is(quantile([0, 0, 0], [1, 2], 0.5), undefined);
  t.is(quantile([4, 0, 0], [1, 2], 0.5), 0.5);
  t.is(quantile([0, 4, 0], [1, 2], 0.5), 1.5);
  t.is(quantile([1, 0, 99], [1, 2], 0.99), 2);
  t.deepEqual(histogramDelta([3, 5], [1, 5]), [2, 0]);
  t.deepEqual(histogramDelta([1, 5], [3, 5]), [1, 5], 'a node that was started again counts anew');
});

test('rates are summed over all nodes, and a node restart does not make them negative', (t) => {
  const rates = new Rates();
  const reading = (get: number): NodeMetrics => ({
    ...metrics,
    counters: { 'operations_total{consistency="one",operation="get"}': get },
  });
  rates.add(
    0,
    new Map([
      [1, reading(100)],
      [2, reading(50)],
    ]),
  );
  t.deepEqual(rates.latest?.operations, {});
  rates.add(
    2000,
    new Map([
      [1, reading(300)],
      [2, reading(10)],
    ]),
  );
  t.deepEqual(rates.latest?.operations, { get: 105 });
  t.deepEqual(rates.latest?.nodes, { 1: { operations: 100 }, 2: { operations: 5 } });
});

test('the event log resumes after a cursor, and refuses a cursor that is stale or invalid', (t) => {
  const log = new EventLog('run', () => 7);
  for (let number = 1; number <= 1005; number++) log.add('epoch', 'info', String(number));
  t.deepEqual(
    log.after('run-1003')?.map(({ message }) => message),
    ['1004', '1005'],
  );
  t.deepEqual(log.after(log.cursor), []);
  t.is(log.after('run-5')?.length, 1000);
  for (const gone of ['run-4', 'other-1003', 'run-1006', 'run-x', '']) t.is(log.after(gone), undefined);
});
