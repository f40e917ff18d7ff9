import { isDeepStrictEqual } from 'node:util';
import test from 'ava';
import type { TreeNode } from '../../../src/collections/tree-node.js';
import { SimRandom } from '../../harness/simulator/world/sim-random.js';
import { commit, pageOf, preview, rangeWord, SpaceRounds, type Words } from './space-rounds.js';

/** A reader's copy of the keys with a prefix. */
class Copy {
  keys = new Map<string, string>();
  token = '';
  readonly prefix: string;

  constructor(prefix = '') {
    this.prefix = prefix;
  }

  /** Applies one page, and returns it. */
  follow(space: SpaceRounds, limit = 1000) {
    const [token, isWhole, , , cleared, puts] = space.one('memdb.changes', this.prefix, this.token, limit, 1);
    for (let at = 0; at < cleared.length; at += 2)
      for (const name of this.keys.keys())
        if (name > (cleared[at] ?? '') && name < (cleared[at + 1] ?? '\u0100')) this.keys.delete(name);
    for (let at = 0; at < puts.length; at += 5) this.keys.set(puts[at], puts[at + 2]);
    this.token = token;
    return { isWhole: isWhole === 1, cleared, puts: puts.filter((_: unknown, at: number) => at % 5 === 0) };
  }
}

interface Key {
  readonly value: string;
  readonly expiresAtMs: number;
  readonly write: number;
}

/** A space under random writes, beside what it should hold. */
class Changing {
  readonly space = new SpaceRounds();
  readonly random: SimRandom;
  keys = new Map<string, Key>();
  readonly deleted = new Set<string>();
  #writes = 0;
  #restore: (() => void) | undefined;

  constructor(seed: number) {
    this.random = new SimRandom(seed);
  }

  /** Twelve names come often, and so compete for the root. */
  name(): string {
    const number = this.random.chance(0.3) ? 40 * this.random.below(4) : this.random.below(150);
    return `${this.random.pick(['a', 'b', 'c'])}:${`${number}`.padStart(3, '0')};`;
  }

  living(prefix = ''): [string, Key][] {
    const isLiving = ({ expiresAtMs }: Key) => expiresAtMs === 0 || expiresAtMs > this.space.nowMs;
    return [...this.keys]
      .filter(([name, key]) => name.startsWith(prefix) && isLiving(key))
      .sort(([a], [b]) => (a < b ? -1 : 1));
  }

  step(): void {
    const { random, space } = this;
    const choice = random.below(200);
    if (choice === 0) {
      space.one('memdb.drop');
      this.keys.clear();
    } else if (choice === 1) {
      const [restore, keys] = [space.backUp(), new Map(this.keys)];
      this.#restore = () => {
        restore();
        this.keys = new Map([...keys].map(([name, key]) => [name, { ...key, write: ++this.#writes }]));
      };
    } else if (choice === 2) this.#restore?.();
    else if (choice < 12) space.nowMs += 100;
    else this.#commit(choice < 30);
  }

  #commit(fails: boolean): void {
    const { random, space } = this;
    const keys = new Map(this.keys);
    const writes = Array.from({ length: 1 + random.below(random.chance(0.1) ? 60 : 4) }, (): Words => {
      const name = this.name();
      if (random.chance(0.4)) return keys.delete(name) ? ['del', name] : ['del', name, name];
      const value = `${++this.#writes}`.padEnd(random.pick([1, 20, 300]), '.');
      const expiresAtMs = random.chance(0.1) ? space.nowMs + 1 + random.below(400) : 0;
      keys.set(name, { value, expiresAtMs, write: this.#writes });
      return expiresAtMs === 0 ? ['set', name, value] : ['set', name, value, 'pxat', expiresAtMs];
    });
    const reply = space.one(...commit(...writes, ...(fails ? [['memdb.add', 'z', 1, 0, 0]] : [])));
    if (reply === 'OK') this.keys = keys;
  }
}

/** Returns the highest version and gap below a node. Throws if an inner mark is another. */
function checkedMarks(space: SpaceRounds, node: TreeNode): number[] {
  const { versions = node.keys.map(() => 0), gaps = versions } = node.marks ?? {};
  for (const [at, item] of node.isLeaf ? [] : node.items.entries())
    if (!isDeepStrictEqual(checkedMarks(space, space.pages.node(item as string)), [versions[at], gaps[at]]))
      throw new Error('an inner mark is not the highest below it');
  return [Math.max(0, ...versions), Math.max(0, ...gaps)];
}

for (const seed of [1, 2, 3, 4])
  test(`from any token, a whole page leaves the space's state, also across the formats, drops and restores (${seed})`, (t) => {
    const changing = new Changing(seed);
    const { space, random } = changing;
    const copies = ['', '', 'a', 'b:0', 'c:'].map((prefix) => ({ copy: new Copy(prefix), tokens: [''] }));
    let wholes = 0;
    for (let step = 0; step < 1200; step++) {
      space.format = step < 200 * (seed - 1) ? 9 : 10;
      changing.step();
      const top = space.collection?.top;
      if (top !== undefined && step % 10 === 0) checkedMarks(space, top);
      const { copy, tokens } = random.pick(copies);
      // A sink that has stored puts without their token.
      if (random.chance(0.1)) copy.token = random.pick(tokens);
      for (let pages = random.below(6); pages > 0; pages--) {
        if (!copy.follow(space, random.pick([2, 20, 1000])).isWhole) continue;
        const wanted = new Map(changing.living(copy.prefix).map(([name, { value }]) => [name, value]));
        if (!isDeepStrictEqual(copy.keys, wanted)) return t.deepEqual(copy.keys, wanted, `at step ${step}`);
        tokens.push(copy.token);
        wholes++;
      }
    }
    return t.true(wholes > 500);
  });

for (const seed of [1, 2, 3])
  test(`the guard of a page holds exactly while its part has the same keys and versions (${seed})`, (t) => {
    const changing = new Changing(seed);
    const { space, random } = changing;
    const verdicts = { held: 0, failed: 0 };
    for (let step = 0; step < 500; step++) {
      changing.step();
      const [from, to] = [changing.name(), changing.name()].sort();
      const [isReverse, limit] = [random.chance(0.5), random.pick([1, 5, 1000])];
      const read = () => {
        const all = changing.living().filter(([name]) => name >= from && name < to);
        return (isReverse ? all.reverse() : all).slice(0, limit);
      };
      const [page, guard] = space.run(['memdb.range', rangeWord({ from, to, isReverse, limit })], ['memdb.guard']);
      const before = read();
      t.deepEqual(
        pageOf(page).rows,
        before.map(([name, { value }]) => [name, value]),
      );
      for (let left = random.below(4); left > 0; left--) changing.step();
      const holds = space.run(['memdb.unchanged', ...guard], ['memdb.size']).length !== 0;
      t.is(holds, isDeepStrictEqual(read(), before), `at step ${step}`);
      verdicts[holds ? 'held' : 'failed']++;
    }
    t.true(verdicts.held > 100 && verdicts.failed > 50);
  });

test('no page keeps the name of a deleted key', (t) => {
  const changing = new Changing(7);
  for (let step = 0; step < 600; step++) {
    changing.step();
    if (step % 20 !== 0) continue;
    const stored = changing.space.stored.join('').match(/[abc]:\d{3};/g) ?? [];
    t.deepEqual(
      stored.filter((name) => !changing.keys.has(name)),
      [],
    );
  }
});

function spaceWith(count: number): SpaceRounds {
  const space = new SpaceRounds();
  space.one(...commit(...Array.from({ length: count }, (_, at) => ['set', `k${`${at}`.padStart(5, '0')}`, at])));
  return space;
}

function caughtUp(space: SpaceRounds, prefix = ''): Copy {
  const copy = new Copy(prefix);
  while (!copy.follow(space).isWhole);
  return copy;
}

test('a change among many keys reads a few pages, and a deletion is the range between its neighbours', (t) => {
  const space = spaceWith(20_000);
  const copy = caughtUp(space);
  space.one(...commit(['set', 'k00500', 'new'], ['del', 'k17000'], ['del', 'k19999']));
  const { spent } = space.pages.work;
  const cleared = ['k16999', 'k17001', 'k19998', null];
  t.deepEqual(copy.follow(space), { isWhole: true, cleared, puts: ['k00500'] });
  t.true(space.pages.work.spent - spent < 30_000);
  t.deepEqual(copy.follow(space), { isWhole: true, cleared: [], puts: [] });
});

test('a space of cluster format 9 needs no conversion: its keys keep their versions, and only later changes are sent', (t) => {
  const space = Object.assign(new SpaceRounds(), { format: 9 });
  for (let at = 0; at < 300; at++) space.one('set', `k${at}`, at);
  t.is(space.collection?.top?.marks, undefined);
  const versions = space.one('memdb.versions', 'k7', 'k8', 'k299');
  space.format = 10;
  const copy = caughtUp(space);
  space.one('set', 'k70', 'new');
  t.deepEqual(copy.follow(space).puts, ['k70']);
  t.deepEqual(space.one('memdb.versions', 'k7', 'k8', 'k299'), versions);
  // A node that has not heard of the format yet.
  space.format = 9;
  space.one('del', 'k71');
  t.deepEqual(copy.follow(space), { isWhole: true, cleared: ['k70', 'k72'], puts: [] });
});

test('a token of another history, space or prefix, or a damaged one, gets everything anew; other text is refused', (t) => {
  const space = spaceWith(3);
  const { token } = caughtUp(space);
  const everything = { isWhole: true, cleared: [null, null], puts: ['k00000', 'k00001', 'k00002'] };
  const from = (given: string, prefix = '', of = space) => Object.assign(new Copy(prefix), { token: given }).follow(of);
  t.deepEqual(from(token).puts, []);
  t.deepEqual(from(token, 'k'), everything);
  t.deepEqual(from(`${token.slice(0, -2)}_A`), everything);
  const other = Object.assign(new SpaceRounds('other'), { root: space.root, stamp: space.stamp });
  t.deepEqual(from(token, '', other), everything);
  space.lineage = 'promoted';
  t.deepEqual(from(token), everything);
  t.regex(space.one('memdb.changes', '', 'now', 10, 1), /no token/);
});

test('a preview shows writes and stores nothing, and its guard is of the stored keys', (t) => {
  const space = spaceWith(3);
  const { root } = space;
  const writes = [
    ['del', 'k00000'],
    ['set', 'k00005', 'x'],
    ['memdb.add', 'k00002', 5, 0, 100],
  ];
  const [page, guard] = space.run(preview(['memdb.range', rangeWord()], ...writes), ['memdb.guard']);
  t.deepEqual(Object.fromEntries(pageOf(page).rows), { k00001: '1', k00002: '7', k00005: 'x' });
  t.is(space.root, root);
  t.deepEqual(space.run(['memdb.unchanged', ...guard], commit(...writes)), ['OK 7']);
  t.deepEqual(space.run(['memdb.unchanged', ...guard], commit(...writes)), []);
  t.regex(space.one(...preview(['set', 'a', 'b'], ['del', 'a'])), /only a read/);
});
