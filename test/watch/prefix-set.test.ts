import { LOG_PREFIXES_MAX, textBytes } from '@memdb/protocol';
import test from 'ava';
import * as fc from 'fast-check';
import { commonPrefix, coveringPrefixes, PrefixSet } from '../../src/watch/prefix-set.js';

const text = (maxLength: number): fc.Arbitrary<string> =>
  fc.string({ unit: fc.constantFrom('a', 'b', '\0', '\xff'), maxLength });

function matcherOf(prefixes: readonly string[]): (name: string) => boolean {
  const set = new PrefixSet(coveringPrefixes(prefixes).map(textBytes));
  return (name) => set.matches(textBytes(`..${name}a`), 2, name.length);
}

test('a small prefix set matches exactly the keys that begin with one of its prefixes', async (t) => {
  await fc.assert(
    fc.property(fc.array(text(4), { maxLength: 12 }), text(5), (prefixes, name) => {
      t.is(
        matcherOf(prefixes)(name),
        prefixes.some((prefix) => name.startsWith(prefix)),
      );
      t.true(prefixes.every((prefix) => prefix.startsWith(commonPrefix(prefixes))));
    }),
  );
});

test('too many or too long prefixes are shortened, and still match every key that the originals match', (t) => {
  const prefixes = Array.from({ length: 5000 }, (_, index) => `user:${index}:`.padEnd(index % 100, '-'));
  const covering = coveringPrefixes(prefixes);
  t.true(covering.length <= LOG_PREFIXES_MAX && covering.every(({ length }) => length <= 64));
  const matches = matcherOf(prefixes);
  t.true(prefixes.every((prefix) => matches(`${prefix}name`)));
  t.false(matches('order:1'));
  t.is(commonPrefix(prefixes), 'user:');
});
