import { explain } from '@memdb/client/parts/calls/explain.js';
import type { QuorumGetResult } from '@memdb/client/parts/request/quorum-result.js';
import { MemDbError, NO_OPERATIONS, SerialContent, type SerialState } from '@memdb/protocol';
import test from 'ava';

const NO = { counter: 0, node: 0, generation: 0 };
const place = { hash: 1, partition: 0, epoch: 1, owners: [1, 2, 3] };

const ballot = (counter: number) => ({ counter, node: 2, generation: 1 });

function state(accepted: number, promised: number, value: string | undefined, isVote = true): SerialState {
  return {
    accepted: accepted === 0 ? NO : ballot(accepted),
    promised: promised === 0 ? NO : ballot(promised),
    isVote,
    content: value === undefined ? SerialContent.tombstone : SerialContent.value,
    stamp: { counter: accepted || 3, node: 2 },
    expiresAtMs: 0,
    forgotten: 0,
    operations: NO_OPERATIONS,
    value: Buffer.from(value ?? ''),
  };
}

/** The result of `explain` for replicas in these states, after a plain read that returned `read`. */
async function explained(states: readonly (SerialState | undefined)[], read = 'read') {
  const result = { bytes: Buffer.from(read), stamp: { counter: 3, node: 1 }, agreed: true, responses: [] };
  return await explain(
    place,
    async () => result as unknown as QuorumGetResult,
    async (node) => {
      const found = states[node - 1];
      if (found === undefined) throw new MemDbError('timeout', 'silent');
      return found;
    },
  );
}

test('explain reports a ballot with a majority of votes as decided, despite stale replicas or higher promises', async (t) => {
  const { isSerial, agreed, bytes, why, owners } = await explained([
    state(7, 9, 'new'),
    state(7, 7, 'new'),
    state(5, 5, 'old'),
  ]);
  t.deepEqual([isSerial, agreed, `${bytes}`], [true, false, 'new']);
  t.regex(why, /This value is decided.*ballot 7 of node 2 \(start 1\) was accepted by 2 of the 3 replicas/);
  t.regex(why, /Node 3 is behind/);
  t.regex(why, /Ballot 9 of node 2 \(start 1\) is promised for the next round/);
  t.deepEqual(
    owners.map(({ holds }) => holds),
    ['newest', 'newest', 'older'],
  );
});

test('explain does not count a value copied to a joining replica as a Paxos vote, and needs a majority to decide', async (t) => {
  const { why, bytes, owners } = await explained([state(7, 7, 'new'), state(7, 9, 'new', false), undefined]);
  t.regex(why, /accepted by 1 of the 3 replicas, which is no majority/);
  t.is(`${bytes}`, 'read');
  t.deepEqual(
    owners.map(({ holds, consensus }) => [holds, consensus?.isVote]),
    [
      ['newest', true],
      ['newest', false],
      ['no-answer', undefined],
    ],
  );
});

test('explain reports a key as Paxos-managed after a mere promise, and can report a deletion as decided', async (t) => {
  const promised = await explained([state(0, 9, 'plain'), state(0, 0, 'plain'), state(0, 0, 'plain')]);
  t.true(promised.isSerial);
  t.regex(promised.why, /nothing was accepted yet/);
  t.is(promised.owners[0]?.consensus?.accepted, undefined);
  const deleted = await explained([state(7, 7, undefined), state(7, 7, undefined), state(7, 7, undefined)]);
  t.regex(deleted.why, /^That the key has no value is decided/);
  t.is(deleted.bytes, undefined);
  t.false((await explained([state(0, 0, 'a'), state(0, 0, 'a'), state(0, 0, 'a')])).isSerial);
});

test('explain reports an empty replica as stale only if the key was ever written', async (t) => {
  const never = (accepted: number) => ({
    ...state(accepted, accepted, undefined),
    content: SerialContent.never,
    stamp: { counter: 0, node: 0 },
  });
  const empty = await explained([never(7), never(7), never(0)]);
  t.true(empty.agreed);
  t.notRegex(empty.why, /behind|deletion/);
  const lagging = await explained([state(7, 7, 'new'), state(7, 7, 'new'), never(5)]);
  t.false(lagging.agreed);
  t.regex(lagging.why, /Node 3 is behind/);
});

test('explain does not claim that all replicas hold a value when one of them lacks it', async (t) => {
  const stamp = { counter: 3, node: 1 };
  const responses = [1, 2, 3].map((node) => ({ node, stamp: node === 2 ? { counter: 0, node: 0 } : stamp }));
  const result = { bytes: Buffer.from('v'), stamp, agreed: false, responses } as unknown as QuorumGetResult;
  const { why } = await explain(
    place,
    async () => result,
    async () => state(0, 0, 'v'),
  );
  t.is(why, 'This value was stamped 3 by node 1. It is the only version; node 2 is without it.');
});
