import { type KeyPart, keyOf, partsOf, prefixOf } from '@memdb/client';
import test from 'ava';
import * as fc from 'fast-check';

const character = fc.constantFrom(...'\0 !"#$%&-./019:;<AZaz\x7fé\uffff😀');
const part: fc.Arbitrary<KeyPart> = fc.oneof(
  { weight: 4, arbitrary: fc.string({ unit: character, maxLength: 3 }) },
  fc.constantFrom('#a1', '%20', ';3A', '#:', '#2027-01-31T09.00.00.000Z'),
  fc.integer({ min: -110, max: 110 }),
  fc.maxSafeInteger(),
  fc.bigInt(2n ** 53n, 2n ** 64n).chain((big) => fc.constantFrom(big, -big)),
  fc.date({ min: new Date('0000-01-01T00:00Z'), max: new Date('9999-12-31T23:59Z'), noInvalidDate: true }),
);
const parts = fc.array(part, { minLength: 1, maxLength: 3 });
/** Most pairs begin alike, also within a part. */
const pairs = fc
  .tuple(fc.array(part, { maxLength: 2 }), fc.string({ unit: character, maxLength: 2 }), parts, parts)
  .map(([shared, stem, ...rests]) =>
    rests.map(([first, ...rest]) => [...shared, typeof first === 'string' ? stem + first : first, ...rest]),
  );

const compareBytes = (one: string, other: string): number => Buffer.compare(Buffer.from(one), Buffer.from(other));
const rankOf = (one: KeyPart): number => (one instanceof Date ? 0 : typeof one === 'string' ? 2 : 1);

function comparePart(one: KeyPart, other: KeyPart): number {
  if (rankOf(one) !== rankOf(other)) return Math.sign(rankOf(one) - rankOf(other));
  return typeof one === 'string' ? compareBytes(one, `${other}`) : Number(one > other) - Number(one < other);
}

test('keys sort as their parts do, and a prefix has exactly the keys that go on from its parts', async (t) => {
  const property = fc.property(pairs, ([one, other]) => {
    const difference = one.map((first, at) => (at < other.length ? comparePart(first, other[at]) : 0)).find(Boolean);
    const goesOn = difference === undefined && other.length > one.length;
    return (
      compareBytes(keyOf(...one), keyOf(...other)) === (difference ?? Math.sign(one.length - other.length)) &&
      keyOf(...other).startsWith(prefixOf(...one)) === goesOn
    );
  });
  await t.notThrowsAsync(() => fc.assert(property, { numRuns: 5000 }));
});

test('a key and a prefix come apart as they were made, and have one folder for each part', async (t) => {
  await fc.assert(
    fc.property(parts, (given) => {
      t.deepEqual([partsOf(keyOf(...given)), partsOf(prefixOf(...given))], [given, given]);
      t.is(keyOf(...given).split(':').length, given.length);
    }),
    { numRuns: 500 },
  );
});

test('the text of a key never changes', (t) => {
  t.is(
    keyOf('order', 'ada:x 5%;é', '', 0, 42, -42, 2n ** 63n, new Date('2027-01-31T09:05Z')),
    'order#:ada;3Ax%205%25;3Bé#:%#:#a0#:#b42#:#Y57#:#s9223372036854775808#:#2027-01-31T09.05.00.000Z',
  );
  t.is(keyOf(7n, -0), keyOf(7, 0));
});

test('what is no part, or no key of parts, is refused', (t) => {
  const refused = { code: 'bad-request' };
  const dates = [new Date(Number.NaN), new Date('+010000-01-01')];
  for (const given of [undefined, null, 1.5, Number.NaN, 2 ** 53, 10n ** 26n, true, {}, ['a'], '\ud800', ...dates])
    t.throws(() => keyOf('a', given as never), refused);
  t.throws(() => prefixOf(), refused);
  for (const key of ['', 'user:1', 'a b', '#a42', '#b07', '#Z9', '%41', 'a#:#:b', '#2027-02-30T00.00.00.000Z', 7])
    t.throws(() => partsOf(key as never), refused);
});
