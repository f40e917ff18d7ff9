import {
  copysetsOf,
  encodeTopology,
  isTakenUp,
  newNodeUuid,
  placementOf,
  serversOf,
  type WireTopology,
} from '@memdb/protocol';
import { peerCountOf } from '@memdb/protocol/internal';
import test from 'ava';
import type { NodeRecord } from '../../src/cluster/epochs/bootstrap-messages.js';
import { composeFirstEpoch } from '../../src/cluster/epochs/first-epoch.js';
import {
  abortReconfiguration,
  advanceReconfiguration,
  beginReconfiguration,
  type ReconfigurationRequest,
} from '../../src/cluster/reconfiguration/epoch-transitions.js';
import { finishedStepsOf } from '../../src/cluster/reconfiguration/steps.js';
import { scattered } from '../harness/support/old-placements.js';
import { seededRandom } from '../harness/support/seed.js';
import { testUuid } from '../harness/support/test-keys.js';
import { wholePreview } from './whole-preview.js';

const REBALANCE = { kind: 'rebalance' } as const;
const range = (length: number): number[] => Array.from({ length }, (_, at) => at);

function record(server: number, zones = 1, process = 1): NodeRecord {
  const uuid = newNodeUuid(new Uint8Array(16).fill(server), { sibling: testUuid(server), process, processes: 8 });
  return {
    uuid,
    address: `h${server}:${process}`,
    http: '',
    zone: `z${server % zones}`,
    host: `h${server}`,
    weight: 1,
  };
}

function founded(servers: number, zones = 1, hasOneOrder = true): WireTopology {
  const records = range(servers).map((server) => record(server, zones));
  return composeFirstEpoch(new Uint8Array(16), records, { partitions: 256, replicationFactor: 3, hasOneOrder }, 5);
}

function after(topology: WireTopology, ...requests: ReconfigurationRequest[]): WireTopology {
  let next = beginReconfiguration(topology, requests);
  for (; next.pending !== undefined; next = advanceReconfiguration(next)) encodeTopology(next);
  return { ...next, former: [], nodes: next.nodes.filter(({ standing }) => standing === 'member') };
}

const preview = (topology: WireTopology, request: ReconfigurationRequest) =>
  wholePreview(topology, request, { bytesOf: () => 1, reachable: () => true, freshUuid: testUuid(99) });
const mostPeers = (topology: WireTopology): number =>
  Math.max(...topology.nodes.map(({ number }) => peerCountOf(topology, number)));
const countOf = ({ owners }: WireTopology, node: number): number => owners.filter((owner) => owner === node).length;
const withProcesses = (topology: WireTopology, server: number, count: number): WireTopology =>
  after(topology, ...range(count).map((at) => ({ kind: 'join', record: record(server, 1, at + 1) }) as const));

test('a new cluster of equal servers gives a node two peers, or at most four, in any number of equal zones', (t) => {
  for (const zones of [1, 2, 3, 4, 5])
    for (const servers of range(25).filter((count) => count >= 3 && count % zones === 0))
      t.true(mostPeers(founded(servers, zones)) <= (servers % 3 === 0 ? 2 : 4), `${servers} in ${zones}`);
  t.deepEqual(
    copysetsOf(founded(12)).map(({ length }) => length),
    [3, 3, 3, 3],
  );
});

test('of twelve nodes, at most a fifth of all pairs share a partition', (t) => {
  const fourEach = range(3).reduce((topology, server) => withProcesses(topology, server, 4), founded(3));
  for (const topology of [founded(12), founded(12, 3), fourEach]) {
    const pairs = topology.nodes.reduce((sum, { number }) => sum + peerCountOf(topology, number), 0) / 2;
    t.deepEqual([topology.nodes.length, pairs], [12, 12], 'of 66 pairs');
  }
});

for (const zones of [1, 3]) {
  test(`from 3 to 24 servers and back in ${zones} zones, peers, balance, copies and peaks stay within bounds`, (t) => {
    const random = seededRandom(`copysets ${zones}`);
    let topology = founded(3, zones);
    const worst = { copies: 0, peak: 0, balance: 0 };
    const atMost = (figure: keyof typeof worst, value: number, bound: number, what: string): void => {
      worst[figure] = Math.max(worst[figure], value);
      t.true(value <= bound, `${figure} is ${value} after a ${what}`);
    };
    const check = (request: ReconfigurationRequest, node: number): void => {
      const { copies, nodes } = preview(topology, request);
      const before = topology;
      topology = after(topology, request);
      const servers = topology.nodes.length;
      const what = `${request.kind}, to ${servers}`;
      atMost('copies', copies / (countOf(before, node) + countOf(topology, node)), 3, what);
      for (const { partitionsBefore, partitionsAfter, partitionsPeak = Number.NaN } of nodes)
        atMost('peak', partitionsPeak / Math.max(partitionsBefore, partitionsAfter), 1.2, what);
      for (const { number, zone } of topology.nodes) {
        const share = 768 / zones / topology.nodes.filter((other) => other.zone === zone).length;
        atMost('balance', countOf(topology, number) / share, 1.1, what);
      }
      if (servers % zones === 0) t.true(mostPeers(topology) <= (servers % 3 === 0 ? 2 : 4), what);
    };
    for (let server = 3; server < 24; server++) check({ kind: 'join', record: record(server, zones) }, server + 1);
    for (let server = 23; server >= 3; server--) {
      const inZone = topology.nodes.filter(({ zone }) => zone === `z${server % zones}`);
      const node = inZone[random.below(inZone.length)].number;
      check({ kind: 'leave', node }, node);
    }
    t.log(worst);
  });
}

test('processes pair up when one server after the other gets more, and nothing moves on the other servers', (t) => {
  for (const servers of [3, 6]) {
    // With one order, a single node of each copyset is first.
    let topology = founded(servers, 1, false);
    for (const count of [2, 4, 5]) {
      for (const server of range(servers)) {
        const own = (of: WireTopology): string[] => {
          const numbers = serversOf(of.nodes)[server].map(({ number }) => number);
          return [...of.owners].map((node, at) => `${Math.floor(at / 3)} ${numbers.includes(node) || node}`).sort();
        };
        const before = own(topology);
        topology = withProcesses(topology, server, count);
        t.deepEqual(own(topology), before);
        if (count < 5) t.true(mostPeers(topology) <= 4);
      }
      t.is(mostPeers(topology), 2);
      for (const { number } of topology.nodes) {
        const firsts = topology.owners.filter((node, at) => node === number && at % 3 === 0).length;
        t.true(Math.abs(countOf(topology, number) - 768 / servers / count) < 1);
        t.true(Math.abs(firsts - countOf(topology, number) / 3) < 1);
      }
    }
  }
});

test('with copysets, a replacement copies the partitions of the dead server and nothing else', (t) => {
  const topology = after(founded(11), { kind: 'weigh', node: 2, weight: 2 }, { kind: 'weigh', node: 7, weight: 0.7 });
  for (const { number: node } of topology.nodes)
    t.is(preview(topology, { kind: 'replace', node }).copies, countOf(topology, node));
});

test('an older cluster stays scattered until a rebalance, which can be aborted and repeated', (t) => {
  const upgraded = after(scattered(founded(11)), { kind: 'join', record: record(11) });
  t.is(mostPeers(upgraded), 11);
  const begun = beginReconfiguration(upgraded, [REBALANCE]);
  t.true(isTakenUp(begun, REBALANCE));
  const aborted = abortReconfiguration(begun);
  t.deepEqual([placementOf(aborted), aborted.owners], ['scattered', upgraded.owners]);
  const halted = abortReconfiguration(advanceReconfiguration(begun));
  t.false(isTakenUp(halted, REBALANCE));
  for (const done of [after(upgraded, REBALANCE), after(halted, REBALANCE)])
    t.deepEqual([placementOf(done), mostPeers(done), preview(done, REBALANCE).copies], ['copysets', 2, 0]);
  t.is(Math.max(...preview(upgraded, REBALANCE).nodes.map(({ partitionsPeak = 0 }) => partitionsPeak)), 72);
});

test('the steps of a join among unequal servers do not undo each other', (t) => {
  const records = [4, 1, 2, 1, 1, 1, 1].map((weight, server) => ({ ...record(server), weight }));
  const settings = { partitions: 256, replicationFactor: 3, hasOneOrder: true };
  const first = composeFirstEpoch(new Uint8Array(16), records, settings, 5);
  let steps = 0;
  let next = beginReconfiguration(first, [{ kind: 'join', record: record(7) }]);
  for (; next.pending !== undefined; next = advanceReconfiguration(next)) steps = finishedStepsOf(next) ?? steps;
  t.true(steps <= 8, `${steps} steps`);
});
