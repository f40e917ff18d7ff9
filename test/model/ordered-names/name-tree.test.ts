import { ABOVE_ALL_NAMES, byteText, STORED_KEY_BYTES_MAX, textBytes } from '@memdb/protocol';
import test from 'ava';
import { NameTree } from '../../../src/model/ordered-names/name-tree.js';
import { SimRandom } from '../../harness/simulator/world/sim-random.js';
import { SEED } from '../../harness/support/seed.js';

function change(tree: NameTree, how: 'add' | 'remove', name: string): void {
  tree[how](textBytes(`<${name}>`), 1, name.length);
}

function namesOf(tree: NameTree, from = '', to = ABOVE_ALL_NAMES, isReverse = false, most = Infinity): string[] {
  const names: string[] = [];
  tree.walk(from, to, isReverse, (bytes, length) => names.push(byteText(bytes.subarray(0, length))) < most);
  return names;
}

function textOf(random: SimRandom, length: number, letters: string): string {
  return Array.from({ length }, () => letters[random.below(letters.length)]).join('');
}

const EDGES = '\0a\xff';
const SHAPES: Record<string, [steps: number, draw: (random: SimRandom, step: number) => string]> = {
  'short names that begin with each other': [6000, (random) => textOf(random, random.below(9), EDGES)],
  'names in order': [4000, (_, step) => `job:${`${step}`.padStart(6, '0')}:${'x'.repeat(step % 40)}`],
  'names in reverse order': [4000, (_, step) => `job:${999_999 - step}:${'x'.repeat(step % 40)}`],
  'names that share about 255 bytes': [3000, (random) => 'p'.repeat(250 + random.below(8)) + textOf(random, 6, EDGES)],
  'names whose rest has about 255 bytes': [
    2000,
    (random) => textOf(random, 3, 'ab') + textOf(random, 248 + random.below(12), 'ab'),
  ],
  'names about as long as a leaf, in several groups': [
    4000,
    (random) => textOf(random, 10, EDGES).padEnd([10, 500, 1010, 1020][random.below(4)] + random.below(9), 'x'),
  ],
  'the longest names among short ones': [
    300,
    (random) => textOf(random, 4, EDGES).padStart(random.below(2) * (STORED_KEY_BYTES_MAX - random.below(2)), 'a'),
  ],
};

for (const [shape, [steps, draw]] of Object.entries(SHAPES))
  test(`a tree of ${shape} equals a sorted set while it grows and shrinks`, (t) => {
    const random = new SimRandom(SEED);
    const tree = new NameTree();
    const emptyBytes = tree.bytes;
    const [present, drawn] = [new Set<string>(), [] as string[]];
    const compare = (): void => {
      const sorted = [...present].sort();
      t.is(tree.size, sorted.length);
      t.true(namesOf(tree).join() === sorted.join());
      t.true(namesOf(tree, '', ABOVE_ALL_NAMES, true).join() === sorted.toReversed().join());
      for (let left = 20; left > 0; left--) {
        const bound = (): string => drawn[random.below(drawn.length)] + ['', '\0'][random.below(2)];
        const [from, to, isReverse, most] = [bound(), bound(), random.below(2) === 0, 1 + random.below(40)];
        const within = sorted.filter((name) => name >= from && name < to);
        const expected = (isReverse ? within.reverse() : within).slice(0, most);
        t.true(namesOf(tree, from, to, isReverse, most).join() === expected.join());
      }
    };
    for (let step = 1; step <= steps; step++) {
      const isAdded = step === 1 || random.below(10) < (step < steps * 0.6 ? 9 : 2);
      const name = isAdded ? draw(random, step) : drawn[random.below(drawn.length)];
      change(tree, isAdded ? 'add' : 'remove', name);
      present[isAdded ? 'add' : 'delete'](name);
      if (isAdded) drawn.push(name);
      if (step % (steps / 5) === 0) compare();
    }
    for (const name of [...present].sort()) {
      change(tree, 'remove', name);
      present.delete(name);
      if (present.size % 500 === 0) compare();
    }
    t.is(tree.bytes, emptyBytes);
  });

test('a name with a UUID takes less than 64 bytes, and a tree gives back what removed names took', (t) => {
  const random = new SimRandom(SEED);
  const hex = (length: number): string => textOf(random, length, '0123456789abcdef');
  const names = Array.from({ length: 20_000 }, () => `session:${[8, 4, 4, 4, 12].map(hex).join('-')}`);
  const tree = new NameTree();
  for (const name of names) change(tree, 'add', name);
  t.true(tree.bytes < 64 * names.length, `${tree.bytes / names.length}`);
  for (const name of names.splice(1000)) change(tree, 'remove', name);
  t.true(tree.bytes < 128 * names.length, `${tree.bytes / names.length}`);
  t.deepEqual(namesOf(tree), names.sort());
});
