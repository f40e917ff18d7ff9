import test from 'ava';
import { type ChainedAdd, problemOfChain as problemAmong } from './register-chain.js';

const FOREVER = Number.POSITIVE_INFINITY;

/** Of a register that may have held any value. */
function problemOfChain(adds: readonly ChainedAdd[], final: bigint): string | undefined {
  return problemAmong(adds, new Set(Array.from({ length: 20 }, (_, value) => BigInt(value))), final);
}

function told(amount: bigint, value: bigint, begun: number, answered: number): ChainedAdd {
  return { amount, value, begun, answered, isSure: true };
}
function lost(amount: bigint, begun: number): ChainedAdd {
  return { amount, value: undefined, begun, answered: FOREVER, isSure: false };
}

test('adds whose values follow each other are a chain, unknown ones filling what is missing', (t) => {
  t.is(problemOfChain([], 0n), undefined);
  t.is(problemOfChain([told(2n, 2n, 1, 2), told(3n, 5n, 3, 4)], 5n), undefined);
  t.is(problemOfChain([told(3n, 5n, 1, 4), told(2n, 2n, 2, 3)], 5n), undefined, 'they overlap');
  t.is(problemOfChain([lost(4n, 1), told(3n, 7n, 3, 4), lost(1n, 3)], 8n), undefined);
  t.is(problemOfChain([lost(4n, 1), lost(4n, 2), lost(2n, 2), told(3n, 9n, 3, 4)], 9n), undefined);
});

test('an add that counts twice, or not, or in another order, is none', (t) => {
  t.regex(problemOfChain([told(2n, 2n, 1, 2), told(3n, 2n, 3, 4)], 5n) ?? '', /although it was/);
  t.regex(problemOfChain([told(2n, 2n, 3, 4), told(3n, 5n, 1, 2)], 5n) ?? '', /had ended before/);
  t.regex(problemOfChain([told(2n, 2n, 1, 2)], 4n) ?? '', /is not the sum/, 'it counts twice');
  t.regex(problemOfChain([told(2n, 2n, 1, 2)], 0n) ?? '', /held 2/);
  t.regex(problemOfChain([told(2n, 6n, 1, 2), lost(4n, 5)], 6n) ?? '', /is not the sum/, 'it began later');
  t.regex(problemOfChain([told(2n, 2n, 1, 2), { ...lost(4n, 1), isSure: true }], 2n) ?? '', /is not the sum/);
});

test('what fills a gap leads from one value that was seen to the next', (t) => {
  const adds = [lost(4n, 1), lost(2n, 1), lost(3n, 1), told(3n, 9n, 3, 4)];
  t.is(problemAmong(adds, new Set([2n, 6n, 9n]), 9n), undefined);
  t.regex(
    problemAmong(adds, new Set([3n, 6n, 9n]), 9n) ?? '',
    /is not the sum/,
    'nothing led from 3 to 6 but what counted',
  );
  t.regex(problemAmong(adds, new Set([2n, 6n]), 9n) ?? '', /nobody was asked to accept/);
});

test('of adds in one gap, none that had ended comes after one that had not begun', (t) => {
  const first = { ...lost(4n, 1), answered: 2, isSure: true };
  const second = { ...lost(2n, 3), answered: 4, isSure: true };
  t.is(problemAmong([first, second], new Set([4n, 6n]), 6n), undefined);
  t.regex(problemAmong([first, second], new Set([2n, 6n]), 6n) ?? '', /is not the sum/);
});

test('a gap of a hundred adds is filled as fast as one', (t) => {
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
