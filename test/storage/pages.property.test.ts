import { mock } from 'node:test';
import { CollectionType, textBytes } from '@memdb/protocol';
import test from 'ava';
import { encodeLittleEndianAsLatin1, encodeSummaryAsLatin1, PageNameGenerator } from '../../src/model/page.js';
import { PageTable } from '../../src/storage/index/page-table.js';
import { childrenOf } from '../harness/simulator/checks/check-pages.js';
import { SimRandom } from '../harness/simulator/world/sim-random.js';
import { keepState, proposalOf } from '../harness/support/serial-states.js';
import { StorageWorld, viewOf } from '../harness/support/storage-world.js';

const bodyOf = (children: readonly string[]): string =>
  encodeLittleEndianAsLatin1(children.length, 2) + children.join('');
const rootOf = (children: readonly string[]): Uint8Array =>
  textBytes(`${bodyOf(children)}${encodeSummaryAsLatin1(CollectionType.hash, 1)}\0\0`);

for (const seed of [1, 2, 3, 4])
  test(`a store holds exactly the pages that its roots reach, however a write rearranges and shares them (${seed})`, (t) => {
    const [world, random, names] = [new StorageWorld(seed), new SimRandom(seed), new PageNameGenerator(1, 1)];
    const { pages } = world.store;
    const bodies = new Map<string, string>();
    const roots: Record<string, string[]> = { a: [], b: [] };
    const below = (children: readonly string[]): string[] =>
      children.flatMap((name) => [name, ...below(childrenOf(bodies.get(name) as string))]);
    let unsent: string[] = [];
    const write = (children: readonly string[]): string => {
      const name = names.next();
      bodies.set(name, bodyOf(children));
      unsent.push(name);
      return name;
    };
    /** Copies a path, and at its end adds, removes, lifts, lowers or shares a page. */
    const edited = (children: readonly string[], depth: number): string[] => {
      const at = random.below(children.length);
      const [child] = children.slice(at);
      const held = below([...roots.a, ...roots.b]);
      if (child === undefined || random.chance(0.2)) return children.toSpliced(at, 0, write([]));
      const grandchildren = childrenOf(bodies.get(child) as string);
      if (depth < 3 && random.chance(0.7)) return children.with(at, write(edited(grandchildren, depth + 1)));
      const kind = held.length > 60 ? 0 : random.below(5);
      if (kind === 0) return children.toSpliced(at, 1);
      if (kind === 1) return children.toSpliced(at, 1, ...grandchildren);
      if (kind === 2) return children.with(at, write([write([]), child]));
      if (kind === 3) return children.toSpliced(at, 0, write(grandchildren));
      return children.with(at, write([random.pick(held)]));
    };

    for (let counter = 1; counter <= 500; counter++) {
      const key = random.pick(['a', 'b']);
      const hash = world.hashOf(key);
      const next = edited(roots[key], 0);
      const [root, held] = [rootOf(next), rootOf(roots[key])];
      if (random.chance(0.3)) unsent.reverse();
      for (const name of unsent) {
        t.false(pages.hasAllPagesOfNextRoot(viewOf(held), 0, viewOf(root), 0));
        world.untilAdmitted(4096);
        world.store.appendPage(hash, { name, body: bodies.get(name) as string });
      }
      unsent = [];
      t.true(pages.hasAllPagesOfNextRoot(viewOf(held), 0, viewOf(root), 0));
      const state = proposalOf({ counter, node: 1, generation: 1 }, '');
      keepState(world, key, { ...state, forgottenRetries: 0, hasRoot: true, value: root });
      roots[key] = next;
      if (random.chance(0.5)) continue;
      pages.free(Number.POSITIVE_INFINITY);
      const reached = new Set(below([...roots.a, ...roots.b]));
      t.deepEqual([pages.count, [...reached].filter((name) => !pages.has(name))], [reached.size, []]);
    }
  });

test('a write looks up only the pages of its path, and a split only their children too', (t) => {
  const [world, names] = [new StorageWorld(1), new PageNameGenerator(1, 1)];
  const write = (children: readonly string[]): string => {
    const name = names.next();
    world.untilAdmitted(4096);
    world.store.appendPage(world.hashOf('k'), { name, body: bodyOf(children) });
    return name;
  };
  let counter = 0;
  const lookupsFor = (top: () => string[]): number => {
    const find = mock.method(PageTable.prototype, 'find');
    const state = proposalOf({ counter: ++counter, node: 1, generation: 1 }, '');
    keepState(world, 'k', { ...state, forgottenRetries: 0, hasRoot: true, value: rootOf(top()) });
    world.store.pages.free(Number.POSITIVE_INFINITY);
    find.mock.restore();
    return find.mock.callCount();
  };
  const leaves = Array.from({ length: 20 }, () => Array.from({ length: 40 }, () => write([])));
  const inner = leaves.map(write);
  lookupsFor(() => inner);
  const [first, ...others] = inner;
  t.true(lookupsFor(() => [first, ...others.slice(0, -1), write(leaves[19].with(7, write([])))]) < 40);
  const halves = [leaves[0].slice(0, 20), leaves[0].slice(20)];
  t.true(lookupsFor(() => [...halves.map(write), ...others.slice(0, -1)].concat(write([]), write([]))) < 400);
});
