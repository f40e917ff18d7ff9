import { CollectionType, textBytes, viewOf } from '@memdb/protocol';
import test from 'ava';
import * as fc from 'fast-check';
import { type Collection, collectionOfSpace, encodeRoot, NO_FACTS } from '../../src/collections/collection.js';
import { TreeNode } from '../../src/collections/tree-node.js';
import { pagedReplyBytesOfRoot } from '../../src/model/retry-bytes.js';

const NAME = 'n'.repeat(12);
const text = fc.uint8Array({ maxLength: 200 }).map((bytes) => Buffer.from(bytes).toString('latin1'));
const value = fc.oneof(text, fc.record({ name: fc.constant(NAME), length: fc.nat(2 ** 26) }));
const number = fc.nat().map((low) => low * 1024);

const node = fc.tuple(fc.boolean(), fc.array(fc.tuple(text, value, number))).map(([isLeaf, entries]) => {
  const top = new TreeNode(isLeaf, 0);
  top.keys = entries.map(([key]) => key);
  top.items = entries.map(([, item]) => (isLeaf ? item : NAME));
  top.counts = top.sizes = entries.map(([, , count]) => count);
  return top;
});
const plain = node.map((top): Collection => ({ type: CollectionType.hash, bytes: 1, top }));
const space = fc
  .tuple(node, fc.boolean(), fc.option(node), text, number)
  .map(([top, hasMarks, ofJobs, name, large]) => {
    if (hasMarks) top.marks = { versions: top.counts, gaps: top.counts.map((count, at) => count * (at % 2)) };
    const marked = hasMarks ? { lastGap: large, indexEntries: 3, hot: ofJobs?.isLeaf ? ofJobs : undefined } : undefined;
    const counts = { waiting: large, running: 1, failed: 0, held: 200 };
    const queue = {
      name,
      number: 1,
      ...counts,
      dueMs: large,
      leaseMs: 0,
      perSpace: 0,
      ready: 2,
      asked: large,
      stoppedDueMs: large,
    };
    const facts = { bytes: large, firstVersion: 1, versionFloor: large, baseVersion: 9, marked };
    return collectionOfSpace(top, facts, ofJobs ? { top: ofJobs, queues: [queue, queue], bytes: large } : undefined);
  });
const journalled = fc.tuple(fc.array(fc.nat(200)), fc.constantFrom('', 'a secret'), number).map(
  ([levels, seed, dueMs]): Collection => ({
    ...{ type: CollectionType.database, bytes: 1, top: undefined, base: NAME },
    levels: levels.map((names) => NAME.repeat(names)),
    facts: { ...NO_FACTS, seed, dueMs, keys: dueMs },
  }),
);
const fieldTimes = fc.constantFrom({}, { fieldTimes: { firstMs: 1e12, lastMs: 0 } });
const collection = fc.option(
  fc.tuple(fc.oneof(plain, journalled, space), fieldTimes).map(([one, times]) => ({ ...one, ...times })),
  { nil: undefined },
);

test('the replies in pages are found behind every kind of root', async (t) => {
  const property = fc.property(collection, fc.array(value), (stored, replies) => {
    const root = textBytes(encodeRoot({ collection: stored, replies }));
    const paged = replies.reduce((sum, reply) => sum + (typeof reply === 'string' ? 0 : reply.length), 0);
    return pagedReplyBytesOfRoot(viewOf(root), 0, root.length) === paged;
  });
  await t.notThrowsAsync(() => fc.assert(property));
});

test('the search for replies stays inside a damaged root', async (t) => {
  const property = fc.property(fc.uint8Array({ maxLength: 60 }), (rest) => {
    const root = Uint8Array.of(1, 0, ...new Uint8Array(19), ...rest);
    return Number.isFinite(pagedReplyBytesOfRoot(viewOf(root), 0, root.length));
  });
  await t.notThrowsAsync(() => fc.assert(property));
});
