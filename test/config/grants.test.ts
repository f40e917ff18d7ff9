import { textBytes } from '@memdb/protocol';
import test from 'ava';
import { formatKey, type KeyRing, parseKeys } from '../../src/config/key-ring.js';

const table = (lines: string, role = 'client', id = 'shop'): string =>
  `[[key]]\nid = "${id}"\nrole = "${role}"\nsecret = "${'A'.repeat(43)}"\n${lines}\n`;
const other = (lines: string): string => table(lines, 'client', 'other').replace('AAAA', 'BBBB');
const ringOf = (...tables: string[]): KeyRing => parseKeys('keys.toml', tables.join(''));

test('a client key without rights, or with the right to write everything, is not restricted', (t) => {
  for (const lines of ['', 'flush = true', 'write = [""]', 'read = ["a"]\nwrite = ["b", ""]'])
    t.is(ringOf(table(lines)).rights('shop'), undefined);
});

test('with read or write the other is empty, and databases alone restricts no prefix', (t) => {
  const allowed = (lines: string): boolean[] => {
    const rights = ringOf(table(lines)).rights('shop');
    return (['read', 'write'] as const).flatMap((access) =>
      ['é:1', 'e:1'].map((name) => rights?.allowsKeyIn(access, 3, Buffer.from(name)) === true),
    );
  };
  t.deepEqual(allowed('read = ["é:"]'), [true, false, false, false]);
  t.deepEqual(allowed('write = ["é:"]'), [true, false, true, false]);
  t.deepEqual(allowed('write = []'), [false, false, false, false]);
  t.deepEqual(allowed('databases = [3]'), [true, true, true, true]);
  t.deepEqual(allowed('databases = []'), [false, false, false, false]);
  t.false(ringOf(table('read = ["ab"]')).rights('shop')?.allowsName('read', textBytes('abc'), 0, 1));
});

test('rights are written as they are read, whatever characters a prefix has', (t) => {
  const [key] = ringOf(table('read = ["a\\"\\\\\\n\\u007f😀"]\nwrite = []\ndatabases = [0, 16]')).all('client');
  t.deepEqual(ringOf(formatKey(key)).rights('shop')?.grants, { read: ['a"\\\n\x7f😀'], write: [], databases: [0, 16] });
});

test('keys may have the same range, or adjacent ones, and are written as they are read', (t) => {
  for (const lines of [
    'atomic_from = 32\natomic_count = 16',
    'atomic_from = 48',
    'atomic_from = 16',
    'databases = [32]',
  ])
    t.notThrows(() => ringOf(table('atomic_from = 32'), other(lines)));
  const [key] = ringOf(table('atomic_from = 254\natomic_count = 2\nflush = false')).all('client');
  t.like(ringOf(formatKey(key)).rights('shop'), { range: { first: 254, count: 2 }, grants: { flush: false } });
});

test('a keys file with invalid rights is refused with advice', (t) => {
  const mistakes: readonly (readonly [string, RegExp])[] = [
    [table('read = "shop:"'), /read must be a list of prefixes/],
    [table('write = [1]'), /write must be a list of prefixes/],
    [table('write = ["shop:*"]'), /prefixes, not patterns/],
    [table(`read = ["${'a'.repeat(257)}"]`), /more than 256 bytes/],
    [table(`read = [${'"a",'.repeat(129)}]`), /at most 128/],
    [table('databases = [256]'), /numbers from 0 to 255/],
    [table('databases = 0'), /numbers from 0 to 255/],
    [table('database = [0]'), /unknown entry database/],
    [table('read = [""]', 'admin'), /only keys of role "client"/],
    [table('flush = false', 'admin'), /flush restricts only keys of role "client"/],
    [table('flush = "no"'), /flush must be true or false/],
    [table('atomic_from = 15'), /atomic database, from 16 to 255/],
    [table('atomic_from = "32"'), /atomic database, from 16 to 255/],
    [table('atomic_from = 250'), /set atomic_count to at most 6/],
    [table('atomic_from = 32\natomic_count = 17'), /from 1 to 16/],
    [table('atomic_count = 2'), /atomic_count needs atomic_from/],
    [table('atomic_from = 32\ndatabases = [0]'), /leave out databases/],
    [
      table('atomic_from = 32') + other('atomic_from = 47'),
      /"other" has the databases 47 to 62, and "shop" the databases 32 to 47/,
    ],
    [table('atomic_from = 33\natomic_count = 1') + other('atomic_from = 32'), /ranges that do not overlap/],
    [table('atomic_from = 32') + other('atomic_from = 32\natomic_count = 4'), /ranges that do not overlap/],
    [table('atomic_from = 32') + table('', 'client', 'other'), /"other" has the secret of "shop"/],
    [table('') + table('', 'viewer'), /a client key and a viewer key both have the id "shop"/],
  ];
  for (const [text, message] of mistakes) t.throws(() => ringOf(text), { message });
});

test('the digest of a keys file depends on keys and rights, and not on their order', (t) => {
  const [shop, ops] = [table('read = ["a"]'), table('', 'admin', 'ops')];
  t.deepEqual(ringOf(shop, ops).report(), ringOf(ops, shop).report());
  t.not(ringOf(shop, ops).report().digest, ringOf(table('read = ["b"]'), ops).report().digest);
});
