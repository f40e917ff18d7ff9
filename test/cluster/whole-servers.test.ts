import { newNodeUuid, processesOf, processOf, serverOf, serversOf, type WireTopology } from '@memdb/protocol';
import test from 'ava';
import * as fc from 'fast-check';
import { place } from 'hash-ring-ts';
import type { NodeRecord } from '../../src/cluster/epochs/bootstrap-messages.js';
import { preferenceListOf, votersOf } from '../../src/cluster/epochs/epoch-roles.js';
import { composeFirstEpoch } from '../../src/cluster/epochs/first-epoch.js';
import {
  beginReconfiguration,
  commitReconfiguration,
  type ReconfigurationRequest,
  refusalOf,
} from '../../src/cluster/reconfiguration/epoch-transitions.js';
import { addRequestsForSiblingProcesses } from '../../src/cluster/reconfiguration/whole-servers.js';
import { scattered } from '../harness/support/old-placements.js';
import { testUuid } from '../harness/support/test-keys.js';

const PARTITIONS = 256;

/** All on one machine, so that only the server, and not the host, keeps replicas apart. */
function record(server: number, process: number): NodeRecord {
  const uuid = newNodeUuid(new Uint8Array(16).fill(server), { sibling: testUuid(server), process, processes: 8 });
  return { uuid, address: `h${server}:${process}`, http: '', zone: '', host: 'h', weight: 1 };
}

function reconfigured(topology: WireTopology, requests: readonly ReconfigurationRequest[]): WireTopology {
  const next = beginReconfiguration(topology, requests);
  return next.pending === undefined ? next : commitReconfiguration(next);
}

function bootstrapped(servers: number, replicationFactor = 3): WireTopology {
  const initialMembers = Array.from({ length: servers }, (_, server) => record(server, 1));
  return scattered(
    composeFirstEpoch(new Uint8Array(16), initialMembers, { partitions: PARTITIONS, replicationFactor }, 5),
  );
}

function grown(topology: WireTopology, processes: readonly number[]): WireTopology {
  const records = processes.flatMap((count, server) =>
    Array.from({ length: count }, (_, at) => record(server, at + 1)),
  );
  return reconfigured(
    topology,
    records.map((each) => ({ kind: 'join', record: each })),
  );
}

/** The servers that hold each partition. */
function serversHolding({ nodes, owners, replicas }: WireTopology): string[][] {
  const names = new Map(nodes.map(({ number, uuid }) => [number, serverOf(uuid)]));
  return Array.from({ length: PARTITIONS }, (_, partition) =>
    [...preferenceListOf(owners, replicas, partition)].map((replica) => names.get(replica) ?? '').sort(),
  );
}

const countOf = ({ owners }: WireTopology, node: number): number => owners.filter((replica) => replica === node).length;
const shapes = fc.array(fc.integer({ min: 1, max: 8 }), { minLength: 1, maxLength: 5 });

test("a node's UUID encodes its server and process, and a standalone node gets a random one", (t) => {
  const random = (byte: number): Uint8Array => new Uint8Array(16).fill(byte);
  const alone = newNodeUuid(random(0xab));
  t.is(alone, 'abababab-abab-4bab-abab-abababababab');
  t.deepEqual([processOf(alone), processesOf(alone)], [1, 1]);
  const further = newNodeUuid(random(0x11), { sibling: alone, process: 17, processes: 128 });
  t.is(further, '11111111-1180-8111-abab-abababababab');
  t.deepEqual([processOf(further), processesOf(further)], [17, 128]);
  const other = newNodeUuid(random(0x11));
  const servers = serversOf([further, other, alone].map((uuid) => ({ uuid })));
  t.deepEqual(servers, [[{ uuid: alone }, { uuid: further }], [{ uuid: other }]]);
});

test('separately started nodes on one host are not grouped into a server, and may share a partition', (t) => {
  const topology = bootstrapped(4);
  const nodes = topology.nodes.map(({ uuid, weight, zone, host }) => ({ id: uuid, weight, zone, host }));
  const { owners } = place({ nodes, partitions: PARTITIONS, replicas: 3 });
  t.is(topology.replicas, 3);
  t.deepEqual(
    topology.owners,
    owners.map((index) => index + 1),
  );
});

test('adding processes to a server splits its replicas evenly, with minimal movement and none between servers', async (t) => {
  await fc.assert(
    fc.property(shapes, shapes, fc.integer({ min: 1, max: 4 }), (first, more, replicationFactor) => {
      const before = grown(bootstrapped(first.length, replicationFactor), first);
      const after = grown(
        before,
        first.map((count, server) => Math.max(count, more[server] ?? 0)),
      );
      t.is(after.replicas, Math.min(replicationFactor, first.length));
      t.deepEqual(serversHolding(after), serversHolding(bootstrapped(first.length, replicationFactor)));
      t.deepEqual(votersOf(after), votersOf(bootstrapped(first.length)));
      for (const server of serversOf(after.nodes)) {
        const counts = server.map(({ number }) => countOf(after, number));
        t.true(Math.max(...counts) - Math.min(...counts) <= 1, String(counts));
      }
      const moved = [...after.owners].filter((replica, at) => {
        return !preferenceListOf(before.owners, before.replicas, Math.floor(at / after.replicas)).includes(replica);
      });
      t.true(moved.every((replica) => replica > before.highestNumber));
    }),
    { numRuns: 25 },
  );
});

test('each process of a server comes first in the preference lists about equally often', (t) => {
  const topology = grown(bootstrapped(3), [8, 8, 8]);
  const firsts = topology.owners.filter((_, at) => at % 3 === 0);
  const counts = topology.nodes.map(({ number }) => firsts.filter((replica) => replica === number).length);
  t.true(Math.max(...counts) - Math.min(...counts) <= 2, String(counts));
});

test('weight, zone and host belong to the server, and a process that joins later inherits them', (t) => {
  const topology = reconfigured(grown(bootstrapped(4), [2, 1, 1, 1]), [
    { kind: 'weigh', node: 5, weight: 0.5 },
    { kind: 'move', node: 1, zone: 'b', host: 'other' },
  ]);
  const [server] = serversOf(grown(topology, [3]).nodes);
  t.deepEqual(
    server.map(({ weight, zone, host }) => [weight, zone, host]),
    Array.from({ length: 3 }, () => [0.5, 'b', 'other']),
  );
});

test('all processes of a server leave when its first one does, and are removed together only if all are down', (t) => {
  const topology = grown(bootstrapped(3), [3, 1, 1]);
  const meant = (request: ReconfigurationRequest, away: readonly number[]): string =>
    addRequestsForSiblingProcesses(topology, [request], (node) => !away.includes(node))
      .map((each) => `${each.kind} ${'node' in each ? each.node : ''}`)
      .join();
  t.is(meant({ kind: 'leave', node: 1 }, []), 'leave 1,leave 4,leave 5');
  t.is(meant({ kind: 'leave', node: 4 }, []), 'leave 4');
  t.is(meant({ kind: 'replace', node: 4 }, [1, 4, 5]), 'replace 4,remove 1,remove 5');
  t.is(meant({ kind: 'remove', node: 4 }, [4, 5]), 'remove 4');
  const alone = grown(bootstrapped(1), [2]);
  t.is(refusalOf(alone, { kind: 'leave', node: 1 }), 'the last node of a cluster cannot go');
  t.is(refusalOf(alone, { kind: 'leave', node: 2 }), undefined);
});

test('a replacement server gets the partitions of the old one, whatever their numbers of processes', (t) => {
  const before = grown(bootstrapped(5), [3, 1, 1, 1, 1]);
  const gone = addRequestsForSiblingProcesses(before, [{ kind: 'replace', node: 1 }], () => false);
  const joins = [1, 2].map((process): ReconfigurationRequest => ({ kind: 'join', record: record(9, process) }));
  const [old, heir] = [0, 9].map((server) => serverOf(testUuid(server)));
  const expected = serversHolding(before).map((row) => row.map((server) => (server === old ? heir : server)).sort());
  t.deepEqual(serversHolding(reconfigured(before, [...gone, ...joins])), expected);
});
