import test from 'ava';
import { HOT_KEYS_MAX } from '../../../src/collections/spaces/hot-keys.js';
import { flawsOfKeys, flawsOfPages } from '../../harness/simulator/checks/space-flaws.js';
import { SimRandom } from '../../harness/simulator/world/sim-random.js';
import { commit, SpaceRounds, type Words } from './space-rounds.js';

const NEVER = Number.POSITIVE_INFINITY;

function spaceWith(count: number, format?: number): SpaceRounds {
  const space = Object.assign(new SpaceRounds(), format && { format });
  space.one(...commit(...Array.from({ length: count }, (_, at) => ['set', `k${at}`, 0])));
  return space;
}

function pagesWrittenBy(space: SpaceRounds, ...commands: Words[]): number {
  const before = space.bodies.size;
  for (const command of commands) space.one(...command);
  return space.bodies.size - before;
}

const hotNames = (space: SpaceRounds) => space.open().keys.hot?.keys.map((key) => key.slice(1)) ?? [];

test('a short value that is written again and again copies pages only the first time', (t) => {
  const space = spaceWith(5000);
  const transfer = commit(['memdb.add', 'k7', -1, -9, 9], ['memdb.add', 'k4000', 1, -9, 9]);
  t.true(pagesWrittenBy(space, transfer) >= 2);
  t.is(pagesWrittenBy(space, transfer, transfer, transfer), 0);
  t.deepEqual(space.one('mget', 'k7', 'k4000'), ['-4', '4']);
});

test('cluster format 9 has no hot keys, and neither has a space without pages', (t) => {
  for (const space of [spaceWith(5000, 9), spaceWith(5)]) {
    space.one('incr', 'k1');
    t.deepEqual(hotNames(space), []);
  }
});

test('keys that take turns leave the root alone, and one that is written twice takes the place of the coldest', (t) => {
  const space = spaceWith(5000);
  const first = Array.from({ length: HOT_KEYS_MAX }, (_, at) => `k${at}`);
  for (let turn = 0; turn < 3; turn++) for (const name of [...first, 'k100', 'k200']) space.one('incr', name);
  t.deepEqual(hotNames(space), first);
  space.one('incr', 'k100');
  t.deepEqual(hotNames(space), [...first.slice(1), 'k100'].sort());
  t.is(space.one('get', 'k0'), '3');
});

test('keys that are written at random seldom displace a hot one', (t) => {
  const [space, random] = [spaceWith(400), new SimRandom(1)];
  let moves = 0;
  for (let step = 0; step < 1000; step++) {
    const before = hotNames(space);
    space.one('incr', `k${random.below(400)}`);
    if (before.length === HOT_KEYS_MAX && `${hotNames(space)}` !== `${before}`) moves++;
  }
  t.true(moves < 30, `${moves} moves`);
});

for (const seed of [1, 2, 3])
  test(`hot keys keep their values and versions, and no replaced value stays stored (${seed})`, (t) => {
    const [space, random] = [spaceWith(400), new SimRandom(seed)];
    const names = Array.from({ length: 14 }, (_, at) => `k${28 * at}`);
    const held = new Map(names.map((name) => [name, { value: '0' as string | null, version: space.stamp }]));
    const seenHot = new Set<string>();
    for (let step = 0; step < 600; step++) {
      const name = random.pick(random.chance(0.5) ? names : names.slice(step % 11, 3 + (step % 11)));
      const value = `<${step}>`.padEnd(random.pick([0, 0, 0, 0, 55, 300]), '.');
      const kind = random.below(12);
      if (kind === 0) space.one('del', name);
      else if (kind === 1) space.one(...commit(['del', name], ['rpush', name, value]));
      else if (kind === 2) space.one(...commit(['set', name, value], ['memdb.add', 'z', 1, 0, 0]));
      else space.one('set', name, value, ...(kind === 3 ? ['px', 1_000_000] : []));
      if (kind !== 2) held.set(name, { value: kind < 2 ? null : value, version: kind === 0 ? 0 : space.stamp });
      const wanted = [...held.values()];
      t.deepEqual(space.run(['mget', ...names], ['memdb.versions', ...names]), [
        wanted.map((key) => key.value),
        wanted.map((key) => key.version),
      ]);
      const { keys } = space.open();
      const dueMs = space.collection?.fieldTimes?.firstMs ?? NEVER;
      t.deepEqual([...flawsOfKeys(keys, dueMs, NEVER), ...flawsOfPages(space.pages, keys.tree.top)], []);
      const storedValues = space.stored.join('').match(/<\d+>/g) ?? [];
      t.is(storedValues.length, wanted.filter((key) => key.value !== '0' && key.version !== 0).length);
      for (const hot of hotNames(space)) seenHot.add(hot);
    }
    t.is(seenHot.size, names.length);
  });
