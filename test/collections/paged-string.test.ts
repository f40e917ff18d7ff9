import test from 'ava';
import * as fc from 'fast-check';
import { NO_PAGES, PageReader } from '../../src/collections/page-reader.js';
import { PagedString } from '../../src/collections/paged-string.js';
import { Tree } from '../../src/collections/tree.js';

const emptyTree = (): Tree => new Tree(new PageReader(NO_PAGES));
/** Mostly at the edges of pieces and patches. */
const OFFSETS = fc.oneof(
  fc.nat(70_000),
  fc.tuple(fc.nat(3), fc.nat(2), fc.nat(2)).map(([a, b, c]) => Math.max(0, 16_384 * a + 64 * (b - 1) + c - 1)),
);
const LENGTHS = fc.oneof(fc.nat(3), fc.constantFrom(63, 64, 65, 1000, 4096, 16_384, 40_000));

test('a paged string reads like a buffer after the same writes', async (t) => {
  const writes = fc.array(fc.tuple(OFFSETS, LENGTHS, OFFSETS, LENGTHS), { maxLength: 60, size: 'max' });
  const property = fc.property(writes, (all) => {
    const string = new PagedString(emptyTree());
    const model = Buffer.alloc(120_000);
    let length = 0;
    for (const [number, [at, bytes, from, readBytes]] of all.entries()) {
      const part = ''.padEnd(bytes, `${number}\xff\0abc`);
      string.write(at, part);
      model.write(part, at, 'latin1');
      length = Math.max(length, at + bytes);
      if (string.read(from, from + readBytes) !== model.toString('latin1', from, from + readBytes)) return false;
    }
    return string.length === length && string.read(0, length) === model.toString('latin1', 0, length);
  });
  await t.notThrowsAsync(() => fc.assert(property, { numRuns: 60 }));
});

test('the zeros of a paged string take no room, and its patches at most a quarter more', (t) => {
  const tree = emptyTree();
  const string = new PagedString(tree);
  string.write(2 ** 23, 'x');
  t.true(tree.bytes < 100);
  for (let at = 0; at < 100_000; at += 10) string.write(at, '0123456789');
  t.true(tree.bytes < 1.28 * 100_000, `${tree.bytes}`);
});
