import { decodeTopology, encodeTopology, type WireTopology } from '@memdb/protocol';
import test from 'ava';
import * as fc from 'fast-check';
import type { NodeRecord } from '../../src/cluster/epochs/bootstrap-messages.js';
import { preferenceListOf, votersOf } from '../../src/cluster/epochs/epoch-roles.js';
import { composeFirstEpoch } from '../../src/cluster/epochs/first-epoch.js';
import {
  abortReconfiguration,
  beginReconfiguration,
  commitReconfiguration,
  pauseReconfiguration,
  type ReconfigurationRequest,
  refusalOf,
  removeDepartedNodes,
  withoutReleasedReplicas,
  withSetting,
} from '../../src/cluster/reconfiguration/epoch-transitions.js';
import { scattered } from '../harness/support/old-placements.js';
import { viewOf } from '../harness/support/protocol-frames.js';

const PARTITIONS = 32;

/** Partitions that a node owns in a table of replicas. */
function partitionsOf(owners: Uint16Array, replicas: number, node: number): number[] {
  const owned: number[] = [];
  for (let at = 0; at < owners.length; at++) if (owners[at] === node) owned.push(Math.floor(at / replicas));
  return owned;
}

function record(name: number): NodeRecord {
  const uuid = `00000000-0000-4000-8000-${name.toString(16).padStart(12, '0')}`;
  return { uuid, address: `h${name}:1`, http: '', zone: '', host: `h${name}`, weight: 1 };
}

function bootstrapped(initialMembers: number, replicationFactor: number): WireTopology {
  const records = Array.from({ length: initialMembers }, (_, index) => record(index + 1));
  return scattered(
    composeFirstEpoch(new Uint8Array(16).fill(7), records, { partitions: PARTITIONS, replicationFactor }, 5),
  );
}

/** A random operator action. The numbers are interpreted against the current epoch. */
const action = fc.record({ kind: fc.nat(11), one: fc.nat(20), two: fc.nat(20) });

function act(
  topology: WireTopology,
  { kind, one, two }: { kind: number; one: number; two: number },
  fresh: () => number,
): WireTopology {
  const numbers = topology.nodes.map(({ number }) => number);
  const node = numbers[one % numbers.length];
  const other = numbers[two % numbers.length];
  if (topology.pending !== undefined) {
    if (kind < 6) return commitReconfiguration(topology);
    if (kind < 8) return abortReconfiguration(topology);
    return pauseReconfiguration(topology, !topology.pending.isPaused);
  }
  const departing = topology.nodes.find(({ standing }) => standing === 'departing');
  if (departing !== undefined && kind < 6) return removeDepartedNodes(topology, [departing.number]);
  const join: ReconfigurationRequest = { kind: 'join', record: record(fresh()) };
  const choices: readonly (readonly ReconfigurationRequest[])[] = [
    [join],
    [join, { kind: 'join', record: record(fresh()) }],
    [{ kind: 'leave', node }],
    [{ kind: 'remove', node }],
    [{ kind: 'replace', node }, join],
    [{ kind: 'weigh', node, weight: 1 + (two % 4) }],
    [{ kind: 'move', node, zone: `z${two % 3}`, host: `m${two}` }],
    [{ kind: 'replicate', replicationFactor: 1 + (two % 5) }],
    [{ kind: 'leave', node }, { kind: 'remove', node: other }, join],
    [],
    [],
    [],
  ];
  const requests = choices[kind];
  if (requests.length === 0) return withSetting(topology, `s${one % 3}`, two % 2 === 0 ? String(two) : undefined);
  if (requests.some((request) => refusalOf(topology, request) !== undefined)) return withSetting(topology, 'a', 'b');
  try {
    return beginReconfiguration(
      withoutReleasedReplicas(topology, ({ partition }) => partition % 2 === 0),
      requests,
    );
  } catch (error) {
    // The requests would have removed every node.
    if (error instanceof RangeError) return withSetting(topology, 'a', 'b');
    throw error;
  }
}

test('under any requests epochs increase, node numbers are never reused, and removed nodes stay removed', async (t) => {
  await fc.assert(
    fc.property(
      fc.integer({ min: 1, max: 5 }),
      fc.integer({ min: 1, max: 4 }),
      fc.array(action, { maxLength: 20 }),
      (initialMembers, factor, actions) => {
        let topology = bootstrapped(initialMembers, factor);
        let fresh = 100;
        const uuidOf = new Map<number, string>();
        for (const one of actions) {
          const next = act(topology, one, () => fresh++);
          t.is(next.epoch, topology.epoch + 1);
          const encoded = encodeTopology(next);
          t.deepEqual(decodeTopology(encoded, viewOf(encoded), 0, encoded.length), next);
          for (const { number, uuid } of [...next.nodes, ...next.removed]) {
            t.is(uuidOf.get(number) ?? uuid, uuid, `number ${number} was given twice`);
            uuidOf.set(number, uuid);
          }
          t.deepEqual(next.removed.slice(0, topology.removed.length), topology.removed);
          t.true(next.highestNumber >= topology.highestNumber);
          t.not(votersOf(next).length, 0);
          if (next.pending !== undefined) {
            // Ownership and voters do not change before the commit.
            t.deepEqual(next.owners, topology.owners);
            t.deepEqual(votersOf(next), votersOf(topology));
          }
          if (topology.pending !== undefined && next.pending === undefined) {
            const { owners } = topology.pending;
            t.true(
              Buffer.from(next.owners).equals(Buffer.from(owners)) ||
                Buffer.from(next.owners).equals(Buffer.from(topology.owners)),
            );
          }
          topology = next;
        }
      },
    ),
    { numRuns: 300 },
  );
});

test('a node that loses a partition stays listed as its former replica until it has handed the data over', (t) => {
  const before = bootstrapped(3, 1);
  const joined = commitReconfiguration(beginReconfiguration(before, [{ kind: 'join', record: record(4) }]));
  const lost = [...before.owners].flatMap((replica, partition) =>
    joined.owners[partition] === replica ? [] : [replica],
  );
  t.is(joined.former.length, lost.length);
  t.true(joined.former.every(({ partition, node }) => before.owners[partition] === node));
  const [first] = joined.former;
  const again = beginReconfiguration(
    withoutReleasedReplicas(joined, (entry) => entry === first),
    [{ kind: 'join', record: record(5) }],
  );
  t.deepEqual(again.former, joined.former.slice(1));
  // A node that regains a partition is no longer a former replica of it.
  const back = commitReconfiguration(beginReconfiguration(joined, [{ kind: 'remove', node: 4 }]));
  t.deepEqual(
    back.former.filter(({ partition, node }) => preferenceListOf(back.owners, 1, partition).includes(node)),
    [],
  );
});

test('the partitions of a replaced node go to its replacement, and no other partition moves', (t) => {
  const before = bootstrapped(5, 3);
  const pending = beginReconfiguration(before, [
    { kind: 'replace', node: 2 },
    { kind: 'join', record: record(9) },
  ]);
  const { owners, replicas } = pending.pending ?? t.fail() ?? before;
  t.deepEqual(partitionsOf(owners, replicas, 6).sort(), partitionsOf(before.owners, 3, 2).sort());
  for (const node of [1, 3, 4, 5]) {
    t.deepEqual(partitionsOf(owners, replicas, node).sort(), partitionsOf(before.owners, 3, node).sort());
  }
  const after = commitReconfiguration(pending);
  t.deepEqual(after.removed, [{ number: 2, uuid: before.nodes[1].uuid }]);
});

test('a node that has left holds no partitions and no vote, and a later epoch removes it from the topology', (t) => {
  const left = commitReconfiguration(beginReconfiguration(bootstrapped(4, 3), [{ kind: 'leave', node: 3 }]));
  t.is(left.nodes.find(({ number }) => number === 3)?.standing, 'departing');
  t.deepEqual(votersOf(left), [1, 2, 4]);
  t.deepEqual(partitionsOf(left.owners, left.replicas, 3), []);
  const gone = removeDepartedNodes(left, [3]);
  t.deepEqual(
    gone.nodes.map(({ number }) => number),
    [1, 2, 4],
  );
  t.deepEqual(
    gone.removed.map(({ number }) => number),
    [3],
  );
  t.deepEqual(gone.former, []);
});

test('a reconfiguration that moves no data is committed at once', (t) => {
  const before = bootstrapped(3, 3);
  const weighed = beginReconfiguration(before, [{ kind: 'weigh', node: 2, weight: 2 }]);
  t.is(weighed.pending, undefined);
  t.is(weighed.nodes[1].weight, 2);
});

test('an aborted reconfiguration keeps replicas and weights, and removes its joining nodes for good', (t) => {
  const before = bootstrapped(3, 2);
  const requests: ReconfigurationRequest[] = [
    { kind: 'join', record: record(7) },
    { kind: 'weigh', node: 1, weight: 9 },
  ];
  const aborted = abortReconfiguration(beginReconfiguration(before, requests));
  t.deepEqual(aborted.owners, before.owners);
  t.deepEqual(aborted.nodes, before.nodes);
  t.regex(refusalOf(aborted, { kind: 'join', record: record(7) }) ?? '', /removed/);
});
