import test from 'ava';
import { type ChainedAdd, problemOfChain as problemAmong } from './register-chain.js';

const FOREVER = Number.POSITIVE_INFINITY;

/** Checks a chain of adds, allowing any intermediate value of the register. */
function problemOfChain(adds: readonly ChainedAdd[], final: bigint): string | undefined {
  return problemAmong(adds, new Set(Array.from({ length: 20 }, (_, value) => BigInt(value))), final);
}

function answeredAdd(amount: bigint, value: bigint, begun: number, answered: number): ChainedAdd {
  return { amount, value, begun, answered, isSure: true };
}
function lost(amount: bigint, begun: number): ChainedAdd {
  return { amount, value: undefined, begun, answered: FOREVER, isSure: false };
}

test('the counter checker accepts results that add up, using unanswered adds to explain the gaps', (t) => {
  t.is(problemOfChain([], 0n), undefined);
  t.is(problemOfChain([answeredAdd(2n, 2n, 1, 2), answeredAdd(3n, 5n, 3, 4)], 5n), undefined);
  t.is(problemOfChain([answeredAdd(3n, 5n, 1, 4), answeredAdd(2n, 2n, 2, 3)], 5n), undefined, 'they overlap');
  t.is(problemOfChain([lost(4n, 1), answeredAdd(3n, 7n, 3, 4), lost(1n, 3)], 8n), undefined);
  t.is(problemOfChain([lost(4n, 1), lost(4n, 2), lost(2n, 2), answeredAdd(3n, 9n, 3, 4)], 9n), undefined);
});

test('the counter checker rejects a history in which an add is counted twice, lost or reordered', (t) => {
  t.regex(problemOfChain([answeredAdd(2n, 2n, 1, 2), answeredAdd(3n, 2n, 3, 4)], 5n) ?? '', /although it was/);
  t.regex(problemOfChain([answeredAdd(2n, 2n, 3, 4), answeredAdd(3n, 5n, 1, 2)], 5n) ?? '', /had ended before/);
  t.regex(problemOfChain([answeredAdd(2n, 2n, 1, 2)], 4n) ?? '', /is not the sum/, 'it counts twice');
  t.regex(problemOfChain([answeredAdd(2n, 2n, 1, 2)], 0n) ?? '', /held 2/);
  t.regex(problemOfChain([answeredAdd(2n, 6n, 1, 2), lost(4n, 5)], 6n) ?? '', /is not the sum/, 'it began later');
  t.regex(problemOfChain([answeredAdd(2n, 2n, 1, 2), { ...lost(4n, 1), isSure: true }], 2n) ?? '', /is not the sum/);
});

test('the counter checker explains a jump in value only by intermediate values that Paxos proposed', (t) => {
  const adds = [lost(4n, 1), lost(2n, 1), lost(3n, 1), answeredAdd(3n, 9n, 3, 4)];
  t.is(problemAmong(adds, new Set([2n, 6n, 9n]), 9n), undefined);
  t.regex(
    problemAmong(adds, new Set([3n, 6n, 9n]), 9n) ?? '',
    /is not the sum/,
    'nothing led from 3 to 6 but what counted',
  );
  t.regex(problemAmong(adds, new Set([2n, 6n]), 9n) ?? '', /nobody was asked to accept/);
});

test('the counter checker explains a jump in value only by adds that respect real-time order', (t) => {
  const first = { ...lost(4n, 1), answered: 2, isSure: true };
  const second = { ...lost(2n, 3), answered: 4, isSure: true };
  t.is(problemAmong([first, second], new Set([4n, 6n]), 6n), undefined);
  t.regex(problemAmong([first, second], new Set([2n, 6n]), 6n) ?? '', /is not the sum/);
});

test('the counter checker can explain a jump in value from a hundred unanswered adds', (t) => {
  const adds = Array.from({ length: 100 }, (_, index) => lost(BigInt(index + 1) ** 9n % 0xffff_ffff_fffbn, index));
  const seen = new Set<bigint>();
  let value = 0n;
  for (const { amount } of adds.slice(20, 90)) {
    value += amount;
    seen.add(value);
  }
  t.is(problemAmong(adds, seen, value), undefined);
  t.regex(problemAmong([...adds.slice(0, 50), ...adds.slice(51)], seen, value) ?? '', /is not the sum/);
});
