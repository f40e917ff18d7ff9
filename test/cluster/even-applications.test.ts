import { copysetsOf, isBalanced, isTakenUp, newNodeUuid, pendingChangesOf, type WireTopology } from '@memdb/protocol';
import test from 'ava';
import { loadsOf, weightsOf } from '../../src/cluster/epochs/application-weights.js';
import type { NodeRecord } from '../../src/cluster/epochs/bootstrap-messages.js';
import { preferenceListsOf } from '../../src/cluster/epochs/epoch-roles.js';
import { composeFirstEpoch } from '../../src/cluster/epochs/first-epoch.js';
import { withApplicationChange } from '../../src/cluster/reconfiguration/application-changes.js';
import { connectingFirstIfNeeded } from '../../src/cluster/reconfiguration/connecting.js';
import {
  abortReconfiguration,
  advanceReconfiguration,
  beginReconfiguration,
  type ReconfigurationRequest,
} from '../../src/cluster/reconfiguration/epoch-transitions.js';
import { finishedStepsOf } from '../../src/cluster/reconfiguration/steps.js';
import { DatabaseRange } from '../../src/model/database-range.js';
import { bestRange } from '../../src/provisioning/free-place.js';
import { seededRandom } from '../harness/support/seed.js';
import { testUuid } from '../harness/support/test-keys.js';

const REBALANCE = { kind: 'rebalance' } as const;
const ROUNDS = Number(process.env.PLACEMENTS ?? 3);
const range = (length: number, first = 0): number[] => Array.from({ length }, (_, at) => first + at);

function record(server: number, process = 1): NodeRecord {
  const uuid = newNodeUuid(new Uint8Array(16).fill(server), { sibling: testUuid(server), process, processes: 4 });
  return { uuid, address: `h${server}:${process}`, http: '', zone: '', host: `h${server}`, weight: 1 };
}

const join = (server: number, process = 1): ReconfigurationRequest => ({
  kind: 'join',
  record: record(server, process),
});

function founded(servers: number, hashSeed: number): WireTopology {
  const records = range(servers).map((server) => record(server));
  return {
    ...composeFirstEpoch(new Uint8Array(16), records, { partitions: 256, replicationFactor: 3 }, 5),
    hashSeed,
  };
}

function freeRange(topology: WireTopology, count: number): number | undefined {
  const taken = topology.applications?.all.flatMap((one) => new DatabaseRange(one.first, one.count).databases);
  return bestRange(count, new Set(taken), topology);
}

function withApplication(
  topology: WireTopology,
  count: number,
  limitBytes = 1,
  first = freeRange(topology, count),
): WireTopology {
  if (first === undefined) throw new RangeError('no free databases');
  const next = {
    name: `a${first}`,
    first,
    count,
    limitBytes,
    eviction: 'noeviction',
    salts: [testUuid(1)],
    removal: 0,
  } as const;
  const revision = topology.applications?.revision ?? 0;
  return withApplicationChange(topology, [{ kind: 'application', revision, name: next.name, next }]) as WireTopology;
}

const withMany = (topology: WireTopology, applications: number, count: number): WireTopology =>
  range(applications).reduce((next) => withApplication(next, count), topology);

function epochsOf(topology: WireTopology, ...requests: ReconfigurationRequest[]): WireTopology[] {
  const epochs = [connectingFirstIfNeeded(beginReconfiguration(topology, requests), () => true)];
  while (epochs[0].pending !== undefined) epochs.unshift(advanceReconfiguration(epochs[0]));
  return epochs;
}

const after = (topology: WireTopology, ...requests: ReconfigurationRequest[]): WireTopology =>
  epochsOf(topology, ...requests)[0];
const loadsIn = (topology: WireTopology): number[] => loadsOf(preferenceListsOf(topology), weightsOf(topology));
const fullest = (topology: WireTopology): number => Math.max(...loadsIn(topology).flat());

function movedPartitions(before: WireTopology, next: WireTopology): number[] {
  const [old, rows] = [before, next].map(preferenceListsOf);
  return range(256).filter((at) => rows[at].some((node) => !old[at].includes(node)));
}

/** Four applications whose databases 0 lie on node 1. */
function crowded(): WireTopology {
  const empty = founded(12, 5);
  const firsts = range(40, 32).filter((first) => loadsIn(withApplication(empty, 1, 1, first))[1] === 1);
  return firsts.slice(0, 4).reduce((topology, first) => withApplication(topology, 1, 1, first), empty);
}

test('twelve nodes carry four times the applications of three, whether those came before or after the nodes', (t) => {
  const random = seededRandom('four times');
  for (const round of range(ROUNDS)) {
    const [seed, each] = [random.below(2 ** 31), 1 + (round % 3)];
    const small = withMany(founded(3, seed), 4 * each, 16);
    const grown = after(small, ...range(9, 3).map((server) => join(server)));
    const processes = range(3).reduce(
      (next, server) => after(next, ...range(3, 2).map((at) => join(server, at))),
      small,
    );
    const large = withMany(founded(12, seed), 4 * each, 16);
    for (const topology of [grown, after(processes, REBALANCE), after(large, REBALANCE)])
      t.deepEqual([fullest(topology), copysetsOf(topology).length, isBalanced(topology)], [each, 4, true], `${seed}`);
    const weights = weightsOf(small);
    t.is(
      movedPartitions(small, grown).reduce((sum, at) => sum + weights[at], 0),
      3 * each,
    );
  }
});

test('choosing light nodes costs no application its place', (t) => {
  const empty = founded(12, 5);
  t.is(freeRange(withMany(empty, 14, 16), 1), undefined);
  t.is(freeRange(withMany(withMany(empty, 8, 2), 13, 16), 1), undefined);
  t.is(fullest(after(withMany(empty, 112, 2), REBALANCE)), 28);
  t.is(fullest(withMany(empty, 4, 16)), 1, 'without a rebalance');
});

test('a rebalance of applications exchanges only the partitions that it must, and an abort undoes it', (t) => {
  const topology = crowded();
  t.deepEqual([fullest(topology), isBalanced(topology)], [4, false]);
  const [even, pending] = epochsOf(topology, REBALANCE);
  t.deepEqual([fullest(even), isBalanced(even), movedPartitions(topology, even).length], [1, true, 6]);
  t.deepEqual([pendingChangesOf(pending), isTakenUp(pending, REBALANCE)], [[REBALANCE], true]);
  t.deepEqual(abortReconfiguration(pending).settings, topology.settings);
});

test('a replacement moves no application', (t) => {
  const topology = crowded();
  const [replaced, pending] = epochsOf(topology, { kind: 'replace', node: 2 }, join(20));
  t.deepEqual([movedPartitions(topology, replaced).length, isTakenUp(pending, REBALANCE)], [64, false]);
});

test('with unequal applications, each join and leave ends even within a few steps', (t) => {
  const random = seededRandom('unequal applications');
  for (const _ of range(ROUNDS)) {
    let topology = founded(4 + random.below(8), random.below(2 ** 31));
    for (const _ of range(2 + random.below(40))) topology = withApplication(topology, 2, 1 + random.below(8));
    const heaviest = Math.max(...weightsOf(topology));
    for (const request of [REBALANCE, join(20), { kind: 'leave', node: 2 }, { kind: 'leave', node: 1 }] as const) {
      const epochs = epochsOf(topology, request);
      t.true(epochs.every((epoch) => (finishedStepsOf(epoch) ?? 0) < 8));
      [topology] = epochs;
      t.true(isBalanced(topology));
      const loads = loadsIn(topology).flat();
      if (loads.length % 3 === 0) t.true(Math.max(...loads) - Math.min(...loads) <= (33 / 32) * heaviest);
    }
  }
});
