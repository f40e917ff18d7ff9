import test from 'ava';
import { merging } from '../../../src/collections/old-format/tree-merge.js';
import { PageReader } from '../../../src/collections/page-reader.js';
import { PageWriter } from '../../../src/collections/page-writer.js';
import { Tree } from '../../../src/collections/tree.js';
import { runToEnd } from '../../../src/collections/work.js';
import { PageNameGenerator } from '../../../src/model/page.js';
import { SimRandom } from '../../harness/simulator/world/sim-random.js';

test('a tree that grows and shrinks by merges equals a map, to a walk and to a search of its pages', (t) => {
  const random = new SimRandom(3);
  const below = (bound: number) => random.uint32() % bound;
  const [bodies, model, names] = [new Map<string, string>(), new Map<string, string>(), new PageNameGenerator(1, 1)];
  const pages = new PageReader({ read: (name) => bodies.get(name) });
  const writer = new PageWriter(pages, () => names.next(), 65_536);
  const keyOf = (at: number) => `${1e5 + at}`.padEnd(at % 97 === 0 ? 2000 : at % 20, '\xff');
  let { top } = new Tree(pages);
  const merge = (from: number, to: number, step: number, percentRemoved: number) => {
    const changes = [];
    for (let at = from; at < to; at += step) {
      const value = below(100) < percentRemoved ? undefined : `${at}`.repeat(below(9) === 0 ? 100 : below(30));
      changes.push({ key: keyOf(at), value });
      if (value === undefined) model.delete(keyOf(at));
      else model.set(keyOf(at), value);
    }
    top = runToEnd(merging(top, changes.values(), writer));
    t.true(writer.pages.every(({ body }) => body.length < 6000));
    for (const { name, body } of writer.pages.splice(0)) bodies.set(name, body);
    const walked: string[] = [];
    new Tree(pages, top).each(0, top.count, (key, value) => walked.push(key + value));
    t.true(
      walked.join() ===
        Array.from(model, ([key, value]) => key + value)
          .sort()
          .join(),
    );
    t.is(top.size, walked.join('').length);
    const search = new Tree(pages, top);
    const isFound = (key: string) => {
      const stored = search.storedValueOf(key);
      return (stored && pages.value(stored)) === model.get(key);
    };
    t.true(['', '2', ...Array.from({ length: 300 }, () => keyOf(below(8000)))].every(isFound));
    t.true(Array.from({ length: 300 }, (_, at) => keyOf(from + at)).every(isFound));
  };
  merge(0, 8000, 1, 10);
  for (let round = 0; round < 20; round++) {
    const from = below(8000);
    merge(from, Math.min(8000, from + below(3000)), 1 + below(2) * below(50), [0, 50, 99, 100][round % 4]);
  }
  merge(5, 8000, 1, 100);
  t.true(top.isLeaf || top.keys.length > 1);
  merge(0, 5, 1, 100);
  t.like(top, { isLeaf: true, count: 0 });
});
