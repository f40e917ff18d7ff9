import { viewOf } from '@memdb/protocol';
import test from 'ava';
import { contentHash, copyAndHash } from '../../src/model/content-hash.js';

test('copyAndHash pads its copy with zeros and returns the right hash, for both short and long inputs', (t) => {
  const source = Uint8Array.from({ length: 3000 }, (_, index) => 1 + (index % 251)).subarray(3);
  for (let length = 2030; length < 2070; length++) {
    const target = new Uint8Array(3000).fill(0xee).subarray(4);
    const hash = copyAndHash(viewOf(target), 8, viewOf(source), length % 5, length);
    const end = 24 + ((length + 3) & ~3);
    const expected = new Uint8Array(target.length).fill(0xee).fill(0, 24, end);
    expected.set(source.subarray(length % 5, (length % 5) + length), 24);
    t.is(Buffer.compare(target, expected), 0);
    t.is(hash, contentHash(viewOf(expected), 8, end));
  }
});
