import { decodeTopology, encodeTopology, isTakenUp, type WireRequest, type WireTopology } from '@memdb/protocol';
import test from 'ava';
import * as fc from 'fast-check';
import type { NodeRecord } from '../../src/cluster/epochs/bootstrap-messages.js';
import { isConnecting } from '../../src/cluster/epochs/epoch-roles.js';
import { composeFirstEpoch } from '../../src/cluster/epochs/first-epoch.js';
import { beginReconfiguration, refusalOf } from '../../src/cluster/reconfiguration/epoch-transitions.js';
import { withoutContestedJoins } from '../../src/cluster/reconfiguration/former-selves.js';
import { type NextEpochInputs, nextEpoch } from '../../src/cluster/reconfiguration/next-epoch.js';
import { QUEUED_REQUESTS_MAX, RequestQueue } from '../../src/cluster/reconfiguration/request-queue.js';
import { FORMAT_OLDEST } from '../../src/model/cluster-format.js';
import { scattered } from '../harness/support/old-placements.js';
import { viewOf } from '../harness/support/protocol-frames.js';
import { wholePreview } from './whole-preview.js';

const PARTITIONS = 32;

function record(name: number): NodeRecord {
  const uuid = `00000000-0000-4000-8000-${name.toString(16).padStart(12, '0')}`;
  return { uuid, address: `h${name}:1`, http: '', zone: '', host: `h${name}`, weight: 1 };
}

function bootstrapped(initialMembers: number, replicationFactor = 3): WireTopology {
  const records = Array.from({ length: initialMembers }, (_, index) => record(index + 1));
  return scattered(
    composeFirstEpoch(new Uint8Array(16).fill(7), records, { partitions: PARTITIONS, replicationFactor }, 5),
  );
}

/** The next epoch, assuming that transfers complete instantly and that nodes to be removed are dead. */
function next(topology: WireTopology, requests: readonly WireRequest[], isComplete = true): WireTopology | undefined {
  const drained = new Set(topology.nodes.map(({ number }) => number));
  const removed = (topology.pending?.changes ?? []).flatMap((one) => (one.kind === 'remove' ? [one.node] : []));
  const reachable = (node: number): boolean => !removed.includes(node);
  return nextEpoch(topology, { requests, isComplete, drained, reachable, isDiskless: false, format: FORMAT_OLDEST });
}

const NOTHING_KNOWN: NextEpochInputs = {
  requests: [],
  isComplete: false,
  drained: new Set(),
  reachable: () => true,
  isDiskless: false,
  format: FORMAT_OLDEST,
};

/** Applies epochs until nothing is left to do, and returns the last. */
function run(topology: WireTopology, requests: readonly WireRequest[]): WireTopology {
  let current = topology;
  for (let steps = 0; steps < 40; steps++) {
    const following = next(current, requests);
    if (following === undefined) return current;
    if (following.epoch !== current.epoch + 1) throw new Error('an epoch was left out');
    current = following;
  }
  throw new Error('there is no end');
}

const join = (name: number): WireRequest => ({ kind: 'join', record: record(name) });

const request: fc.Arbitrary<WireRequest> = fc.oneof(
  fc.integer({ min: 10, max: 14 }).map(join),
  fc.record({ kind: fc.constantFrom('leave', 'remove', 'replace'), node: fc.integer({ min: 1, max: 6 }) }),
  fc.record({ kind: fc.constant('weigh'), node: fc.integer({ min: 1, max: 6 }), weight: fc.constantFrom(0.5, 1, 2) }),
  fc.record({
    kind: fc.constant('move'),
    node: fc.integer({ min: 1, max: 6 }),
    zone: fc.constantFrom('', 'z'),
    host: fc.constantFrom('a', 'b'),
  }),
  fc.record({ kind: fc.constant('replicate'), replicationFactor: fc.integer({ min: 1, max: 4 }) }),
  fc.record({ kind: fc.constant('set'), name: fc.constantFrom('a', 'b'), value: fc.constantFrom('1', '2', undefined) }),
) as fc.Arbitrary<WireRequest>;

test('any set of requests ends in a stable topology with every valid join, leave and removal applied', async (t) => {
  await fc.assert(
    fc.property(fc.integer({ min: 1, max: 6 }), fc.array(request, { maxLength: 8 }), (initialMembers, asked) => {
      // Deduplicate as the queue does: only the latest request of a kind per node.
      const queue = new RequestQueue();
      const first = bootstrapped(initialMembers);
      for (const one of asked) queue.add(first, one, false, 0);
      const requests = queue.all.map((queued) => queued.request);
      const last = run(first, requests);
      t.is(last.pending, undefined);
      const bytes = encodeTopology(last);
      t.deepEqual(encodeTopology(decodeTopology(bytes, viewOf(bytes), 0, bytes.length)), bytes);
      t.true(last.nodes.every(({ standing }) => standing === 'member'));
      const unpaired = requests.filter(({ kind }) => kind === 'replace').length > 0;
      for (const one of requests) {
        if (isTakenUp(last, one) || one.kind === 'set' || unpaired) continue;
        if (!['join', 'leave', 'remove'].includes(one.kind)) continue;
        const refusal = refusalOf(
          last,
          one as Exclude<typeof one, { kind: 'set' | 'application' | 'pause' | 'resume' | 'abort' }>,
        );
        t.not(refusal, undefined, `${JSON.stringify(one)} was left undone`);
      }
    }),
    { numRuns: 300 },
  );
});

test('a reconfiguration is committed only when all new replicas are complete, and not while it is paused', (t) => {
  const connecting = next(bootstrapped(3), [join(9)]);
  const pending = connecting && next(connecting, [], true);
  if (pending === undefined) throw new Error('nothing began');
  t.not(pending.pending, undefined);
  t.is(next(pending, [], false), undefined);
  const paused = next(pending, [{ kind: 'pause' }], true);
  t.true(paused?.pending?.isPaused);
  if (paused === undefined) return;
  t.is(next(paused, [], true), undefined);
  const resumed = next(paused, [{ kind: 'resume' }], true);
  t.false(resumed?.pending?.isPaused);
  const committed = resumed === undefined ? undefined : next(resumed, [], true);
  t.is(committed?.pending, undefined);
  t.deepEqual(
    committed?.nodes.map(({ standing }) => standing),
    ['member', 'member', 'member', 'member'],
  );
});

test('a request to abort the pending reconfiguration is applied before any other queued request', (t) => {
  const pending = next(bootstrapped(3), [join(9)]);
  if (pending === undefined) throw new Error('nothing began');
  const aborted = next(pending, [{ kind: 'leave', node: 2 }, { kind: 'abort' }], true);
  t.is(aborted?.pending, undefined);
  t.is(aborted?.nodes.length, 3);
  if (aborted === undefined) return;
  const begun = next(aborted, [{ kind: 'leave', node: 2 }, { kind: 'abort' }], false);
  t.deepEqual(begun?.pending?.changes, [{ kind: 'leave', node: 2 }]);
});

test('a replace request waits for a joining node, and both form one reconfiguration', (t) => {
  const first = bootstrapped(3);
  t.is(next(first, [{ kind: 'replace', node: 2 }]), undefined);
  const begun = next(first, [{ kind: 'replace', node: 2 }, join(9)], false);
  t.deepEqual(begun?.pending?.changes, [
    { kind: 'join', node: 4 },
    { kind: 'remove', node: 2 },
  ]);
});

test('if the last two nodes both ask to leave, only one does', (t) => {
  const last = run(bootstrapped(2), [
    { kind: 'leave', node: 1 },
    { kind: 'leave', node: 2 },
  ]);
  t.is(last.nodes.length, 1);
});

test('a newer request about the same node or setting replaces the queued one, and the queue is bounded', (t) => {
  const topology = bootstrapped(3);
  const queue = new RequestQueue();
  queue.add(topology, { kind: 'weigh', node: 1, weight: 2 }, false, 0);
  queue.add(topology, { kind: 'weigh', node: 1, weight: 3 }, false, 10);
  t.deepEqual(
    queue.all.map(({ request }) => request),
    [{ kind: 'weigh', node: 1, weight: 3 }],
  );
  for (let name = 1; name < QUEUED_REQUESTS_MAX; name++) t.true(queue.add(topology, join(name + 10), false, 0));
  t.false(queue.add(topology, join(9999), false, 0));
  // A joining node must repeat its request; an operator need not.
  queue.dropObsoleteRequests(topology, 5001);
  t.is(queue.size, 1);
  queue.dropObsoleteRequests(topology, 600_011);
  t.is(queue.size, 0);
});

test('operator requests stay queued during a reconfiguration; join and forwarded ones expire unless repeated', (t) => {
  const settled = bootstrapped(4);
  const changing = beginReconfiguration(settled, [{ kind: 'leave', node: 3 }]);
  const queue = new RequestQueue();
  const replicate: WireRequest = { kind: 'replicate', replicationFactor: 2 };
  queue.add(changing, replicate, false, 0);
  queue.add(changing, { kind: 'weigh', node: 1, weight: 2 }, true, 0);
  queue.add(changing, { kind: 'weigh', node: 3, weight: 2 }, false, 0);
  queue.add(changing, join(9), false, 0);
  const week = 7 * 86_400_000;
  for (let nowMs = 0; nowMs <= week; nowMs += 60_000) queue.dropObsoleteRequests(changing, nowMs);
  t.deepEqual(
    queue.all.map(({ request }) => request),
    [replicate, { kind: 'weigh', node: 3, weight: 2 }],
  );
  const without3 = { ...settled, nodes: settled.nodes.filter(({ number }) => number !== 3) };
  queue.dropObsoleteRequests(without3, week + 1);
  t.deepEqual(
    queue.all.map(({ request }) => request),
    [replicate],
    'the node is gone that the other one was about',
  );
  queue.dropObsoleteRequests(without3, week + 600_001);
  t.is(queue.size, 0);
});

test('a promotion drops the join requests from before it, until their nodes repeat them', (t) => {
  const before = bootstrapped(3);
  const promoted = { ...before, epoch: 9, promotion: { epoch: 9, counter: 1, fenced: [] } };
  const queue = new RequestQueue();
  for (const name of [8, 9]) queue.add(before, join(name), false, 0);
  queue.add(promoted, join(9), false, 1);
  queue.dropObsoleteRequests(promoted, 2);
  t.deepEqual(
    queue.all.map(({ request }) => request),
    [join(9)],
  );
});

test('a queued abort request is dropped when its reconfiguration ends, so it cannot abort the next one', (t) => {
  const first = beginReconfiguration(bootstrapped(3), [{ kind: 'leave', node: 3 }]);
  const queue = new RequestQueue();
  queue.add(first, { kind: 'abort' }, false, 0);
  queue.dropObsoleteRequests(first, 1);
  t.is(queue.size, 1);
  const second = { ...first, epoch: first.epoch + 2, pending: { ...(first.pending ?? t.fail()), begun: 4 } };
  queue.dropObsoleteRequests(second as WireTopology, 2);
  t.is(queue.size, 0);
});

test('the preview of a reconfiguration predicts the replicas that it actually moves', async (t) => {
  await fc.assert(
    fc.property(fc.integer({ min: 2, max: 8 }), fc.integer({ min: 1, max: 8 }), (initialMembers, node) => {
      const topology = bootstrapped(initialMembers);
      const asked: WireRequest[] = [join(20), { kind: 'leave', node: 1 + (node % initialMembers) }];
      for (const one of asked) {
        const preview = wholePreview(topology, one, {
          bytesOf: () => 100,
          reachable: () => true,
          freshUuid: record(30).uuid,
        });
        const first = next(topology, [one], false) ?? topology;
        const begun = isConnecting(first) ? (next(first, [], true) ?? first) : first;
        const { pending, owners, replicas } = begun;
        let moved = 0;
        for (let partition = 0; partition < PARTITIONS && pending !== undefined; partition++) {
          const before = owners.subarray(partition * replicas, (partition + 1) * replicas);
          const after = pending.owners.subarray(partition * pending.replicas, (partition + 1) * pending.replicas);
          moved += after.filter((replica) => !before.includes(replica)).length;
        }
        t.is(preview.copies, moved);
        t.is(preview.bytes, moved * 100);
        t.is(preview.withoutQuorum.count, 0);
      }
    }),
    { numRuns: 50 },
  );
});

test('a preview lists partitions that would lack a quorum, and throws for a refused request', (t) => {
  const topology = bootstrapped(5);
  const facts = { bytesOf: () => 0, reachable: (node: number) => node > 2, freshUuid: record(30).uuid };
  const { withoutQuorum } = wholePreview(topology, { kind: 'remove', node: 1 }, facts);
  t.true(withoutQuorum.count > 0);
  t.true(withoutQuorum.partitions.length > 0);
  t.throws(() => wholePreview(topology, { kind: 'leave', node: 9 }, facts), { instanceOf: RangeError });
  t.throws(() => wholePreview(topology, { kind: 'abort' }, facts), { message: /no change is pending/ });
});

test('a dead replica is taken out of the pending reconfiguration, and joining nodes keep joining', (t) => {
  const pending = next(bootstrapped(4), [join(9)]);
  if (pending === undefined) throw new Error('nothing began');
  const amended = next(pending, [{ kind: 'remove', node: 2 }], false);
  t.is(amended?.pending?.begun, amended?.epoch);
  t.deepEqual(amended?.pending?.changes, [
    { kind: 'join', node: 5 },
    { kind: 'remove', node: 2 },
  ]);
  t.false(amended?.pending?.owners.includes(2));
  t.deepEqual(amended?.owners, pending.owners);
  if (amended === undefined) return;
  const committed = next(amended, [], true);
  t.deepEqual(
    committed?.nodes.map(({ number, standing }) => `${number} ${standing}`),
    ['1 member', '3 member', '4 member', '5 member'],
  );
});

test('a node that returns while its removal is pending stays, and the rest of the reconfiguration continues', (t) => {
  const dead = nextEpoch(bootstrapped(4), {
    ...NOTHING_KNOWN,
    requests: [{ kind: 'replace', node: 2 }, { kind: 'remove', node: 3 }, join(9)],
    reachable: (node) => node !== 2 && node !== 3,
  });
  if (dead === undefined) throw new Error('nothing began');
  const second = nextEpoch(dead, { ...NOTHING_KNOWN, isComplete: true, reachable: (node) => node !== 3 });
  t.deepEqual(second?.pending?.changes, [
    { kind: 'join', node: 5 },
    { kind: 'remove', node: 3 },
  ]);
  t.true(second?.pending?.owners.includes(2));
  const both = second === undefined ? undefined : nextEpoch(second, { ...NOTHING_KNOWN, isComplete: true });
  t.deepEqual(both?.pending?.changes, [{ kind: 'join', node: 5 }]);
  const alone = nextEpoch(bootstrapped(4), { ...NOTHING_KNOWN, requests: [{ kind: 'remove', node: 3 }] });
  if (alone === undefined) throw new Error('nothing began');
  const aborted = nextEpoch(alone, { ...NOTHING_KNOWN, isComplete: true });
  t.is(aborted?.pending, undefined);
  t.is(aborted?.nodes.length, 4);
});

test('a reconfiguration does not begin if it would wait for an unreachable replica', (t) => {
  const facts = { isComplete: false, drained: new Set<number>(), isDiskless: false, format: FORMAT_OLDEST };
  const reachable = (node: number): boolean => node !== 2;
  const first = bootstrapped(4);
  t.is(nextEpoch(first, { ...facts, requests: [join(9)], reachable }), undefined);
  const begun = nextEpoch(first, { ...facts, requests: [join(9), { kind: 'replace', node: 2 }], reachable });
  t.not(begun?.pending, undefined);
});

test('in a diskless cluster a node that joins at the address of a dead node replaces it', (t) => {
  const reachable = (node: number): boolean => node !== 2;
  const again: WireRequest = { kind: 'join', record: { ...record(9), address: 'h2:1' } };
  const facts = { ...NOTHING_KNOWN, requests: [again], reachable, isDiskless: true };
  const changes = [
    { kind: 'join', node: 4 },
    { kind: 'remove', node: 2 },
  ];
  t.deepEqual(nextEpoch(bootstrapped(3), facts)?.pending?.changes, changes);
  t.is(
    nextEpoch(bootstrapped(3), { ...facts, isDiskless: false, format: FORMAT_OLDEST }),
    undefined,
    'a disk may come back',
  );
  t.is(nextEpoch(bootstrapped(3), { ...facts, requests: [join(9)] }), undefined, 'another address');
  t.is(nextEpoch(bootstrapped(3), { ...facts, reachable: () => true })?.pending?.changes.length, 1, 'it is there');
});

test('a diskless node that dies while joining and is restarted does not leave the reconfiguration stuck', (t) => {
  const joining = nextEpoch(bootstrapped(3), { ...NOTHING_KNOWN, requests: [join(9)], isDiskless: true });
  if (joining === undefined) throw new Error('nothing began');
  const again: WireRequest = { kind: 'join', record: { ...record(10), address: 'h9:1' } };
  const facts = { ...NOTHING_KNOWN, requests: [again], reachable: (node: number) => node !== 4, isDiskless: true };
  const amended = nextEpoch(joining, facts);
  t.deepEqual(
    amended?.nodes.map(({ number }) => number),
    [1, 2, 3],
  );
});

test('a diskless cluster takes out a former self that was asked to leave, has left, or stands beside its successor', (t) => {
  const again: WireRequest = { kind: 'join', record: { ...record(9), address: 'h2:1' } };
  const leave: WireRequest = { kind: 'leave', node: 2 };
  const facts = { ...NOTHING_KNOWN, isComplete: true, reachable: (node: number) => node !== 2, isDiskless: true };
  const stepsAfter = (earlier: readonly WireRequest[]): WireTopology[] => {
    const begun = next(bootstrapped(5), earlier) ?? t.fail();
    return [begun, next(begun, []) ?? t.fail()];
  };
  for (const first of [
    bootstrapped(5),
    ...stepsAfter([leave]),
    ...stepsAfter([again]),
    ...stepsAfter([again, leave]),
  ]) {
    for (const requests of [[again], [leave, again], [again, leave]]) {
      let last = first;
      for (let step = 0; step < 10; step++) last = nextEpoch(last, { ...facts, requests }) ?? last;
      t.deepEqual([last.nodes.map(({ number }) => number), last.pending], [[1, 3, 4, 5, 6], undefined]);
    }
  }
});

test('a join waits while another node answers at its address, or asks to join there too', (t) => {
  const at = (name: number, address: string): WireRequest => ({ kind: 'join', record: { ...record(name), address } });
  const requests = [at(7, 'h1:1'), at(8, 'h2:1'), at(9, 'new:1'), at(10, 'new:1'), join(11)];
  const allowed = withoutContestedJoins(
    bootstrapped(3),
    requests,
    (node, to) => node.number === 1 && node.address === to,
  );
  t.deepEqual(allowed, [at(8, 'h2:1'), join(11)]);
});
