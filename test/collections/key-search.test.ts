import test from 'ava';
import { beginSearch, onKeyInserted, onKeyRemoved, searchNode } from '../../src/collections/key-search.js';
import { SimRandom } from '../harness/simulator/world/sim-random.js';

test('a node with words finds the place of any key, also of those that differ only in zeros, or beyond their words', (t) => {
  const random = new SimRandom(1);
  const draw = (): string =>
    'p'.repeat(random.pick([0, 0, 5, 30, 36])) +
    Array.from({ length: random.below(9) }, () => random.pick(['\0', 'p', '\xff'])).join('');
  for (let round = 0; round < 30; round++) {
    const keys = [...new Set(Array.from({ length: 20 }, () => draw().slice(0, 4 + 2 * round)))].sort();
    const node = { keys, words: undefined, width: 0 };
    for (let step = 0; step < 200; step++) {
      const key = draw();
      const rank = keys.filter((other) => other < key).length;
      beginSearch();
      t.is(searchNode(node, key), keys[rank] === key ? rank : ~rank);
      if (keys[rank] === key) onKeyRemoved(node, rank);
      else onKeyInserted(node, rank, key);
      keys.splice(rank, Number(keys[rank] === key), ...(keys[rank] === key ? [] : [key]));
    }
    t.truthy(node.words);
  }
});
