import test from 'ava';
import type { RoundEvents } from '../../src/model/key-events.js';
import { RoundChain } from '../../src/redis/events/round-chain.js';

const stateAt = (counter: number, isEmpty = false) => ({ stamp: { counter, node: 1 }, isEmpty });

function roundOf(from: number, to: number, fromNode = 1): RoundEvents {
  const events = [{ event: 'set', key: `${to}`, origin: '' }];
  return { from: { counter: from, node: fromNode }, to: stateAt(to).stamp, isEmpty: false, events };
}

function chainAt(counter: number, isEmpty = false): { chain: RoundChain; heard: string[] } {
  const heard: string[] = [];
  const chain = new RoundChain({ onEvents: ([{ key }]) => heard.push(key), onGap: () => heard.push('gap') });
  chain.begin(stateAt(counter, isEmpty));
  return { chain, heard };
}

test('a round that overtakes an earlier one waits for it, and is a gap if that never comes', (t) => {
  const { chain, heard } = chainAt(10);
  for (const from of [20, 10, 40]) chain.onRound(roundOf(from, from + 10), true);
  t.true(chain.isBehind);
  chain.skip();
  for (const from of [30, 50]) chain.onRound(roundOf(from, from + 10), true);
  t.deepEqual(heard, ['20', '30', 'gap', '60']);
});

test('a proposal that was given up is heard only once a decided state descends from it', (t) => {
  const { chain, heard } = chainAt(10);
  for (const to of [20, 25]) chain.onRound(roundOf(10, to), false);
  t.deepEqual(heard, []);
  chain.onRound(roundOf(20, 30), true);
  chain.onRound(roundOf(30, 40), false);
  chain.onRead(stateAt(40), chain.position);
  t.deepEqual(heard, ['20', '30', '40']);
});

test('a purged root key is a gap unless its database was known to be empty', (t) => {
  for (const isEmpty of [true, false]) {
    const { chain, heard } = chainAt(10, isEmpty);
    chain.onRead(stateAt(0, true), chain.position);
    chain.onRound(roundOf(50, 60, 0), true);
    t.deepEqual(heard, isEmpty ? ['60'] : ['gap', '60']);
  }
});
