import { LOG_PREFIXES_MAX, textBytes } from '@memdb/protocol';
import test from 'ava';
import fc from 'fast-check';
import { commonPrefix, coveringPrefixes, PrefixSet } from '../../src/watch/prefix-set.js';

const text = (maxLength: number): fc.Arbitrary<string> =>
  fc.string({ unit: fc.constantFrom('a', 'b', '\0', '\xff'), maxLength });

function matcherOf(prefixes: readonly string[]): (name: string) => boolean {
  const set = new PrefixSet(coveringPrefixes(prefixes).map(textBytes));
  return (name) => set.matches(textBytes(`..${name}a`), 2, name.length);
}

test('a few prefixes match exactly the names that begin with one of them', (t) => {
  fc.assert(
    fc.property(fc.array(text(4), { maxLength: 12 }), text(5), (prefixes, name) => {
      t.is(
        matcherOf(prefixes)(name),
        prefixes.some((prefix) => name.startsWith(prefix)),
      );
      t.true(prefixes.every((prefix) => prefix.startsWith(commonPrefix(prefixes))));
    }),
  );
});

test('many prefixes, and long ones, are truncated so that they still match all their names', (t) => {
  const prefixes = Array.from({ length: 5000 }, (_, index) => `user:${index}:`.padEnd(index % 100, '-'));
  const covering = coveringPrefixes(prefixes);
  t.true(covering.length <= LOG_PREFIXES_MAX && covering.every(({ length }) => length <= 64));
  const matches = matcherOf(prefixes);
  t.true(prefixes.every((prefix) => matches(`${prefix}name`)));
  t.false(matches('order:1'));
  t.is(commonPrefix(prefixes), 'user:');
});
