import test from 'ava';
import { decodeRoot, encodeRoot } from '../../src/collections/collection.js';
import { PAGE_BYTES } from '../../src/collections/limits.js';
import { PageReader } from '../../src/collections/page-reader.js';
import { PageWriter } from '../../src/collections/page-writer.js';
import { Tree } from '../../src/collections/tree.js';
import type { TreeNode } from '../../src/collections/tree-node.js';
import { PageNameGenerator } from '../../src/model/page.js';

function writeAndRead(tree: Tree, writer: PageWriter, bodies: Map<string, string>): Tree {
  const top = tree.freeze();
  writer.writeBelow(top);
  for (const { name, body } of writer.pages) bodies.set(name, body);
  const root = encodeRoot({ collection: { type: 1, bytes: top.size, top }, replies: [] });
  return new Tree(writer.reader, decodeRoot(root).collection?.top);
}

/** A store of pages, and `commit`, which writes a tree and reads it back as the next round would. */
function pageStore() {
  const bodies = new Map<string, string>();
  const names = new PageNameGenerator(1, 1);
  const pages = new PageReader({ read: (name) => bodies.get(name) });
  const written: string[] = [];
  const newWriter = () =>
    Object.assign(new PageWriter(pages, () => names.next(), Number.POSITIVE_INFINITY), { batchedCountMin: 0 });
  const commit = (tree: Tree): Tree => {
    const writer = newWriter();
    const stored = writeAndRead(tree, writer, bodies);
    written.push(...writer.pages.map(({ body }) => body));
    return stored;
  };
  return { empty: new Tree(pages), commit, written, pages, bodies, newWriter };
}

function randomOf(seed: number) {
  let state = seed;
  return (bound: number): number => {
    state = (Math.imul(state, 1664525) + 1013904223) >>> 0;
    return Math.floor((state / 2 ** 32) * bound);
  };
}

function entriesOf(tree: Tree, from = 0, to = tree.count, isReversed = false): string[] {
  const entries: string[] = [];
  tree.each(from, to, (key, value) => entries.push(`${key}=${value}`), isReversed);
  return entries;
}

test('a B+tree matches a reference map after random puts and deletes, also once it is written to pages', (t) => {
  const below = randomOf(1);
  const { empty, commit } = pageStore();
  const model = new Map<string, string>();
  let tree = empty;
  for (let step = 0; step < 6000; step++) {
    const key = `${below(1500)}`.padEnd(below(50) === 0 ? 700 : 0, '\xff');
    if (below(10) < (step % 3000 < 1500 ? 8 : 1)) {
      const value = 'v'.repeat(below(20) === 0 ? 300 : below(40));
      if (tree.put(key, value) === model.has(key)) t.fail(`put of ${key} at step ${step}`);
      model.set(key, value);
    } else if (tree.delete(key) !== model.delete(key)) t.fail(`delete of ${key} at step ${step}`);
    if (below(7) === 0) tree = commit(tree);
    if (step % 250 !== 0) continue;
    const keys = [...model.keys()].sort();
    t.deepEqual(
      entriesOf(tree),
      keys.map((one) => `${one}=${model.get(one)}`),
    );
    t.is(tree.rankOf(key), keys.filter((one) => one < key).length);
    t.is(tree.bytes, [...model].flat().join('').length);
  }
});

test('a B+tree used as a list matches a reference array after inserts, replacements and range removals', (t) => {
  const below = randomOf(2);
  const { empty, commit } = pageStore();
  const model: string[] = [];
  let tree = empty;
  for (let step = 0; step < 6000; step++) {
    const value = `${step}`.padEnd(below(30) === 0 ? 400 : 60);
    const rank = [0, model.length, below(model.length)][below(3)];
    if (below(20) !== 0) {
      const replaces = rank < model.length && below(5) === 0;
      if (replaces) tree.replaceAt(rank, value);
      else tree.insertAt(rank, value);
      model.splice(rank, Number(replaces), `=${value}`);
    } else tree.cut(rank, rank + model.splice(rank, below(below(40) === 0 ? 1500 : 20)).length);
    if (below(7) === 0) tree = commit(tree);
    if (step % 250 !== 0) continue;
    t.deepEqual(entriesOf(tree), model);
    t.deepEqual(entriesOf(tree, rank, rank + 50, true), model.slice(rank, rank + 50).reverse());
  }
});

test('no page keeps the name of a removed entry as a separator, however it was removed', (t) => {
  const removals: Record<string, (tree: Tree, keys: string[]) => void> = {
    singly: (tree, keys) => keys.map((key) => tree.delete(key)),
    'as a range': (tree, keys) => tree.cut(tree.rankOf(keys[0]), tree.rankOf(keys[0]) + keys.length),
    'in a batch': (tree, keys) => tree.inBatch(1, () => keys.map((key) => tree.write(key, undefined))),
  };
  for (const [how, remove] of Object.entries(removals)) {
    const { empty, commit, pages, bodies, newWriter } = pageStore();
    const groupOf = (at: number) =>
      Array.from({ length: 1 + (at % 37) }, (_, one) => `${1000 + at}-secret-${10 + one}`);
    for (let at = 0; at < 200; at++)
      for (const key of [...groupOf(at), `${1000 + at}-stays`]) empty.put(key, 'v'.repeat(200));
    const tree = commit(empty);
    const writer = newWriter();
    pages.early = writer;
    const textBelow = (node: TreeNode): string =>
      node.keys.join() +
      (node.isLeaf
        ? ''
        : node.items.map((item) => textBelow(typeof item === 'string' ? pages.node(item) : (item as TreeNode))));
    for (let at = 0; at < 200; at++) {
      remove(tree, groupOf(at));
      for (const { name, body } of writer.pages) bodies.set(name, body);
      if (textBelow(tree.top).includes(`${1000 + at}-se`)) t.fail(`group ${at}, removed ${how}`);
    }
    t.true(Array.from({ length: 200 }, (_, at) => tree.rankOf(`${1000 + at}-stays`) === at).every(Boolean), how);
  }
});

test('modifying a copy-on-write fork of a tree leaves the original unchanged', (t) => {
  const { empty: origin } = pageStore();
  for (let at = 0; at < 2000; at++) origin.put(`${at}`, 'first');
  const before = entriesOf(origin);
  const fork = origin.fork();
  for (let at = 0; at < 2000; at += 3) fork.put(`${at}`, 'second');
  fork.cut(100, 1700);
  t.deepEqual(entriesOf(origin), before);
  t.is(fork.count, 400);
});

test('appending to a long list rewrites only the pages above the new element, and no earlier large value', (t) => {
  const { empty, commit, written } = pageStore();
  for (let at = 0; at < 50_000; at++) empty.insertAt(at, 'j'.repeat(100));
  let tree = commit(empty);
  t.true(written.join('').length < 1.1 * 50_000 * 100, 'a queue leaves full pages behind');
  written.length = 0;
  tree.insertAt(tree.count, 'L'.repeat(5000));
  tree = commit(tree);
  written.length = 0;
  tree.insertAt(tree.count, 'j');
  commit(tree);
  t.true(written.length <= 3 && written.every(({ length }) => length < 1.5 * PAGE_BYTES));
});

test('pages that a write replaces leave the cache, and the others stay', (t) => {
  const bodies = new Map<string, string>();
  const names = new PageNameGenerator(1, 1);
  let reads = 0;
  const pages = new PageReader({
    read: (name) => {
      reads++;
      return bodies.get(name);
    },
  });
  const built = new Tree(pages);
  for (let key = 100; key < 200; key++) built.put(`${key}`, 'v'.repeat(100));
  const stored = writeAndRead(built, new PageWriter(pages, () => names.next(), Number.POSITIVE_INFINITY), bodies);
  const before = entriesOf(stored);
  reads = 0;
  stored.fork().put('150', 'new');
  t.is(reads, 0);
  t.deepEqual(entriesOf(stored), before);
  t.is(reads, 1);
});

test('batches of edits give the tree that the same edits give one by one, and leave its origin as it is', (t) => {
  const below = randomOf(3);
  const { pages, bodies, newWriter } = pageStore();
  const model = new Map<string, string>();
  let tree = new Tree(pages);
  const drawKey = (from: number, width: number): string =>
    ['', '\0\0\0\0\0\0', '\xff'.repeat(9)][below(3)] +
    `${from + below(width)}`.padEnd([0, 0, 0, 9, below(40) === 0 ? 900 : 0][below(5)], '\0');
  for (let step = 0; step < 60; step++) {
    const writer = newWriter();
    pages.early = writer;
    const [origin, before] = [tree, entriesOf(tree)];
    tree = tree.fork();
    const [from, width, removedTenths] = [1000 + below(3000), [20, 3000][below(2)], [0, 3, 10][below(3)]];
    const doomed = step % 20 === 19 ? [...model.keys()].slice(step % 3) : [];
    tree.inBatch(1, () => {
      for (let left = [1, 30, 3000][below(3)]; left > 0; left--) {
        const key = drawKey(from, width);
        const value = below(10) < removedTenths ? undefined : `${step}`.repeat(below(30) === 0 ? 300 : below(9));
        tree.write(key, value);
        if (value === undefined) model.delete(key);
        else model.set(key, value);
      }
      for (const key of doomed) if (model.delete(key)) tree.write(key, undefined);
    });
    t.deepEqual(entriesOf(origin), before);
    const single = drawKey(from, width);
    t.is(tree.put(single, 'single'), !model.has(single));
    model.set(single, 'single');
    if (below(2) === 0) tree = writeAndRead(tree, writer, bodies);
    else for (const { name, body } of writer.pages) bodies.set(name, body);
    const keys = [...model.keys()].sort();
    t.is(entriesOf(tree).join(), keys.map((key) => `${key}=${model.get(key)}`).join());
    t.true(keys.every((key, rank) => tree.rankOf(key) === rank && tree.has(key)));
    t.is(tree.bytes, [...model].flat().join('').length);
  }
});

test('a batch writes each leaf once and well filled, and only those that it touches', (t) => {
  const { empty, commit, written, pages, bodies, newWriter } = pageStore();
  const below = randomOf(4);
  const edit = (tree: Tree, count: number): number => {
    const early = newWriter();
    pages.early = early;
    tree.inBatch(1, () => {
      for (let left = count; left > 0; left--) tree.write(`${10 ** 8 + below(10 ** 8)}`, 'value');
    });
    t.true(early.pages.every(({ body }) => body.length > PAGE_BYTES / 3 && body.length <= PAGE_BYTES));
    for (const { name, body } of early.pages) bodies.set(name, body);
    return early.pages.length;
  };
  t.true(edit(empty, 20_000) < (1.25 * 20_000 * 16) / PAGE_BYTES);
  const tree = commit(empty);
  t.true(written.length < 20, 'only inner nodes are left to write');
  t.true(edit(tree, 10) <= 20);
});
