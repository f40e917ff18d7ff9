import * as fc from 'fast-check';
import { mostly, numbers, oneOf, optional } from './random-arguments.js';
import { corrupted, inOneScript, row, some, type Text, type Texts, word } from './random-commands.js';
import { fieldCommands } from './random-field-commands.js';
import { groupCommands, withGroups } from './random-group-commands.js';
import { payloadCommands } from './random-payload-commands.js';
import type { Words } from './raw-redis.js';

/** Random commands on what is encoded in strings and sorted sets: bitmaps, HyperLogLogs and places. */

/** `key` is the first key of a command, and `other` a further one. */
type Commands = (key: Text, other: Text) => readonly Texts[];

const ODD_WORDS = oneOf('x -1 0 BIT COUNT 1.5');
const on = (name: string, ...more: readonly (Text | Texts)[]): Texts => row(word(name), ...more);
const flags = (words: string): Texts => some(fc.oneof(...words.split(' ').map(word)));

/** Some lie beyond the lengths from which a string is paged, and at the end of a piece. */
const BYTE_OFFSETS = fc.oneof(fc.nat(8), fc.nat(8), fc.integer({ min: 16_370, max: 16_400 }), fc.nat(140_000));
const BIT_OFFSETS = mostly(
  fc.tuple(BYTE_OFFSETS, fc.nat(7)).map(([byte, bit]) => `${8 * byte + bit}`),
  oneOf('-1 4294967296 #1 x'),
);
const INDEXES = fc.oneof(numbers(-20, 20), numbers(-20, 20), BYTE_OFFSETS.map(String), BIT_OFFSETS);
const BIT_RANGE = optional(row(INDEXES, optional(row(INDEXES, optional(row(fc.oneof(word('bit'), word('byte'))))))));
const BITS = mostly(oneOf('0 1'), oneOf('2 -1 01'));
const PARTS = fc
  .tuple(fc.constantFrom('\xff', '\0', 'foobar', '\0\xff\xf0'), fc.constantFrom(0, 1, 3, 9, 70, 5000, 70_000))
  .map(([text, length]) => ''.padEnd(length, text));
const FIELD = row(
  mostly(oneOf('u1 u4 u8 u16 u33 u63 i1 i5 i8 i32 i53 i63 i64'), oneOf('u64 i65 i0 I8 u08')),
  fc.oneof(BIT_OFFSETS, oneOf('#0 #1 #7')),
);
const AMOUNTS = fc.oneof(numbers(-300, 300), oneOf('4294967296 -4611686018427387904 9223372036854775807'));
const FIELD_ACTION = fc.oneof(
  on('get', FIELD),
  on('set', FIELD, AMOUNTS),
  on('incrby', FIELD, AMOUNTS),
  on('overflow', oneOf('wrap SAT fail')),
);

const bitmaps: Commands = (key, other) => [
  on('setbit', key, BIT_OFFSETS, BITS),
  on('getbit', key, BIT_OFFSETS),
  on('bitcount', key, BIT_RANGE),
  on('bitpos', key, BITS, BIT_RANGE),
  on('bitfield', key, some(FIELD_ACTION), some(FIELD_ACTION)),
  on('bitfield_ro', key, some(mostly(on('get', FIELD), FIELD_ACTION))),
  on('bitop', oneOf('and OR xor not'), key, some(other, 1)),
  on('setrange', key, BYTE_OFFSETS.map(String), PARTS),
  fc.oneof(on('append', key, PARTS), on('set', key, PARTS), on('del', key)),
  fc.oneof(on('getrange', key, INDEXES, INDEXES), on('strlen', key), on('type', key), on('incr', key)),
  fc.oneof(on('pexpireat', key, oneOf('99999999999999')), on('pexpiretime', key)),
  on(
    'msetex',
    oneOf('2'),
    key,
    PARTS,
    other,
    PARTS,
    flags('nx xx keepttl'),
    optional(on('pxat', oneOf('88888888888888 1 0'))),
  ),
];

const ELEMENTS = fc
  .tuple(fc.nat(20_000), fc.constantFrom(0, 1, 1, 3, 40, 400, 1200), fc.nat(20))
  .map(([first, length, bytes]) => Array.from({ length }, (_, at) => `${first + at}`.padEnd(bytes, '\xe9')));

const hyperLogLogs: Commands = (key, other) => [
  on('pfadd', key, ELEMENTS),
  on('pfadd', key, ELEMENTS),
  on('pfcount', key, some(other)),
  on('pfmerge', key, some(other)),
  mostly(on('get', key), fc.oneof(on('del', key), on('set', key, oneOf('hello')))),
];

/** Places lie in clusters of several sizes, also at the edges of the map. */
const POINT = fc
  .tuple(
    fc.constantFrom([13, 38], [13, 38], [13, 38], [0, 0], [-179.5, -70], [179.5, 84]),
    fc.constantFrom(0.001, 0.4, 0.4, 30),
    fc.integer({ min: -1000, max: 1000 }),
    fc.integer({ min: -1000, max: 1000 }),
  )
  .map(([[longitude, latitude], size, east, north]) => [
    `${Math.max(-180, Math.min(180, longitude + (size * east) / 1000))}`,
    `${Math.min(85.05112878, latitude + (size * north) / 1000)}`,
  ]);
const MEMBERS = fc.nat(60).map((number) => `m${number}`);
const LENGTHS = mostly(oneOf('0 50 0.2 30 200 4000 20000 100000'), oneOf('-1 x'));
const UNITS = mostly(oneOf('km KM km mi m ft'), oneOf('yd'));
const ORDER = row(flags('asc desc'), optional(on('count', numbers(0, 9), optional(on('any')))));
const DETAILS = row(ORDER, flags('withdist withhash withcoord'));
const AREA = fc.oneof(
  row(
    fc.oneof(on('frommember', MEMBERS), on('fromlonlat', POINT)),
    fc.oneof(on('byradius', LENGTHS, UNITS), on('bybox', LENGTHS, LENGTHS, UNITS)),
  ),
  fc.array(POINT, { minLength: 2, maxLength: 6 }).map((points) => ['bypolygon', `${points.length}`, ...points.flat()]),
);
const PLACES = fc.array(row(POINT, MEMBERS), { minLength: 1, maxLength: 40, size: 'max' }).map((all) => all.flat());

const places: Commands = (key, other) => [
  on('geoadd', key, PLACES),
  on('geoadd', key, flags('nx xx ch'), PLACES),
  fc.oneof(on('geopos', key, some(MEMBERS)), on('geohash', key, some(MEMBERS))),
  on('geodist', key, MEMBERS, MEMBERS, optional(row(UNITS))),
  on('geosearch', key, AREA, DETAILS),
  on('geosearch', key, AREA, DETAILS),
  row(oneOf('georadius georadius_ro'), key, POINT, LENGTHS, UNITS, DETAILS),
  row(oneOf('georadiusbymember georadiusbymember_ro'), key, MEMBERS, LENGTHS, UNITS, DETAILS),
  fc.oneof(on('geosearchstore', other, key, AREA), on('georadius', key, POINT, LENGTHS, UNITS, on('store', other))),
  on('zscan', key, oneOf('0'), on('count', oneOf('1000')), optional(on('noscores'))),
];

function conversationsOf(
  commands: Commands,
  readWhole: (key: string) => Words,
  isAtomic: boolean,
  corrupt = corrupted,
) {
  const names = ['a', 'b', 'c'];
  const keys = mostly(fc.constantFrom(...names), oneOf('a-list'));
  // A corrupted command may name another key.
  const onKey = (name: string): Texts =>
    isAtomic
      ? corrupt(fc.oneof(...commands(fc.constant(name), keys)), ODD_WORDS)
      : fc.oneof(...commands(fc.constant(name), fc.constant(name)));
  const batchOn = (name: string) => fc.array(onKey(name), { maxLength: 5 });
  const part = keys.chain((name) =>
    fc.oneof(
      { weight: 8, arbitrary: onKey(name).map((words) => [words]) },
      { weight: 1, arbitrary: batchOn(name).map((batch) => [['multi'], ...batch, ['exec']]) },
      {
        weight: Number(isAtomic),
        arbitrary: batchOn(name).map((batch) => [inOneScript(batch.filter(([name]) => name !== 'eval'))]),
      },
    ),
  );
  return fc
    .array(part, { minLength: 1, maxLength: 50, size: 'max' })
    .map((parts): readonly Words[] => [['rpush', 'a-list', 'x'], ...parts.flat(), ...names.map(readWhole)]);
}

/** What one client sends to three keys. At the end it reads them. */
export function encodedConversations(isAtomic: boolean): Readonly<Record<string, fc.Arbitrary<readonly Words[]>>> {
  const counted = (all: readonly Words[]): readonly Words[] => [...all, ['pfcount', 'a', 'b', 'c'], ['pfcount', 'a']];
  return {
    bitmaps: conversationsOf(bitmaps, (key) => ['get', key], isAtomic),
    HyperLogLogs: conversationsOf(hyperLogLogs, (key) => ['get', key], isAtomic).map(counted),
    'fields that expire': conversationsOf(fieldCommands, (key) => ['hgetall', key], isAtomic),
    'consumer groups': conversationsOf(
      groupCommands,
      (key) => ['xinfo', 'stream', key, 'full', 'count', '0'],
      isAtomic,
      // A misplaced number would be an idle time of milliseconds.
      (words) => words,
    ).map(withGroups),
    payloads: conversationsOf(
      payloadCommands,
      (key) => ['pexpiretime', key],
      isAtomic,
      (words) => words,
    ),
    places: conversationsOf(places, (key) => ['zrange', key, '0', '-1', 'withscores'], isAtomic),
  };
}
