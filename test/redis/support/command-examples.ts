const SICILY = 'GEOADD W1 13.361389 38.115556 Palermo 15.087269 37.502669 Catania';
const GROUP = 'XADD W1 1 f a, XADD W1 2 f b, XGROUP CREATE W1 g 0';
const DELIVERED = `${GROUP}, XREADGROUP GROUP g ann STREAMS W1 >`;

/**
 * Commands, and the reply to the last. `R1` is a key that its command reads, `W1` the same key where it is written, and so
 * on. The last command is also a row of the table of rights. A reply is as an `EntryPoint` shows it.
 */
export const COMMAND_EXAMPLES: readonly (readonly [lines: string, last: unknown])[] = [
  ['MSET W1 ohmytext W2 mynewtext, LCS R1 R2', 'mytext'],
  [
    'MSET W1 ohmytext W2 mynewtext, LCS R1 R2 IDX MINMATCHLEN 4 WITHMATCHLEN',
    ['matches', [[[4, 7], [5, 8], 4]], 'len', 6],
  ],
  ['SADD W1 a, LCS R1 R2 LEN', '-ERR The specified keys must contain string values'],
  ['MSETEX 2 W1 a W2 b EX 100', 1],
  ['MSETEX 2 W1 a W2 b EXAT 99999999999, MSETEX 2 W1 c W2 d KEEPTTL, EXPIRETIME R2', 99999999999],
  ['SET W1 a, OBJECT REFCOUNT R1', 1],
  ['OBJECT ENCODING R1', null],
  ['SET W1 a, MSETEX 1 W1 b NX', 0],
  ['HSET W1 a 1 b 2, HEXPIRE W1 100 NX FIELDS 3 a a c', [1, 0, -2]],
  ['HSET W1 a 1, HPEXPIRE W1 0 FIELDS 1 a', [2]],
  ['HSET W1 a 1, HEXPIREAT W1 99999999999 GT FIELDS 1 a', [0]],
  ['HSET W1 a 1, HPEXPIREAT W1 99999999999000 LT FIELDS 1 a', [1]],
  ['HSETEX W1 EX 100 FIELDS 1 a 1, HSET W1 a 2, HTTL R1 FIELDS 2 a b', [-1, -2]],
  ['HSETEX W1 EX 100 FIELDS 1 a 1, HGETEX W1 PERSIST FIELDS 1 a, HPTTL R1 FIELDS 1 a', [-1]],
  ['HSETEX W1 EXAT 99999999999 FIELDS 1 a 1, HINCRBY W1 a 1, HEXPIRETIME R1 FIELDS 1 a', [99999999999]],
  ['HSETEX W1 EXAT 9999999999 FIELDS 1 a 1, HPEXPIRETIME R1 FIELDS 1 a', [9999999999000]],
  ['HSETEX W1 EX 100 FIELDS 1 a 1, HPERSIST W1 FIELDS 3 a a b', [1, -1, -2]],
  ['HSET W1 a 1, HGETEX W1 EXAT 1 FIELDS 2 a a', ['1', null]],
  ['HSET W1 a 1, HSETEX W1 FNX EX 100 FIELDS 2 a 2 b 3', 0],
  ['HSET W1 a 1, HSCAN R1 0 NOVALUES', ['0', ['a']]],
  ['ZADD W1 1 a 2 b, ZSCAN R1 0 NOSCORES', ['0', ['a', 'b']]],
  ['INCRBYFLOAT W1 +inf', '-ERR increment would produce NaN or Infinity'],
  ['SET W1 a, SETBIT W1 7 0', 1],
  ['SETBIT W1 800000 1, SETBIT W1 9 1, GETBIT R1 800000', 1],
  ['SET W1 foobar, BITCOUNT R1 5 30 BIT', 17],
  ['SETBIT W1 800000 1, BITPOS R1 1 2', 800000],
  ['BITFIELD W1 SET u8 #1 200 OVERFLOW SAT INCRBY u8 8 100 OVERFLOW FAIL INCRBY i8 8 -128', [0, 255, null]],
  ['SET W1 ab, BITFIELD_RO R1 GET i4 12 GET u16 8', [2, 25088]],
  ['SET W1 abc, BITOP XOR W1 R1 R1', 3],
  [`${DELIVERED}, XGROUP DELCONSUMER W1 g ann`, 2],
  [`${DELIVERED}, XGROUP CREATE W2 g $ MKSTREAM, XREADGROUP GROUP g bob STREAMS W1 W2 > >`, null],
  [`${DELIVERED}, XACK W1 g 1 1 3`, 1],
  [`${DELIVERED}, XPENDING R1 g`, [2, '1-0', '2-0', [['ann', '2']]]],
  [`${DELIVERED}, XCLAIM W1 g bob 0 2`, [['2-0', ['f', 'b']]]],
  [`${DELIVERED}, XDEL W1 1, XAUTOCLAIM W1 g bob 0 - JUSTID`, ['0-0', ['2-0'], ['1-0']]],
  [`${GROUP}, XINFO CONSUMERS R1 g`, []],
  [`${GROUP}, XCLAIM W1 g bob 0 2 RETRYCOUNT 9007199254740993`, '-ERR value is out of range, must be below 2^53'],
  ['DUMP R1', null],
  ['SET W1 a, RESTORE W1 0 x', '-BUSYKEY Target key name already exists.'],
  ['PFADD W1 a b, PFADD W1 a', 0],
  ['PFADD W1 a b c, PFADD W2 c d, PFCOUNT R1 R2 R3', 4],
  ['PFADD W1 a, PFMERGE W1 R1', '+OK'],
  [`${SICILY}, GEOADD W1 CH 13 38 Palermo 14 37 Gela`, 2],
  [`${SICILY}, GEOPOS R1 Palermo`, [['13.36138933897018433', '38.11555639549629859']]],
  [`${SICILY}, GEOHASH R1 Palermo Rome`, ['sqc8b49rny0', null]],
  [`${SICILY}, GEODIST R1 Palermo Catania km`, '166.2742'],
  [`${SICILY}, GEOSEARCH R1 BYPOLYGON 3 10 30 20 30 15 50 WITHDIST COUNT 1`, [['Catania', '88221.9747']]],
  [`${SICILY}, GEOSEARCHSTORE W1 R1 FROMLONLAT 15 37 BYBOX 200 200 km STOREDIST`, 1],
  [`${SICILY}, GEORADIUS R1 15 37 200 km STORE W1`, 2],
  [`${SICILY}, GEORADIUS_RO R1 15 37 100 km WITHHASH`, [['Catania', 3479447370796909]]],
  [`${SICILY}, GEORADIUSBYMEMBER R1 Palermo 200 km STOREDIST W1`, 2],
  [`${SICILY}, GEORADIUSBYMEMBER_RO R1 Palermo 200 km DESC`, ['Catania', 'Palermo']],
  ['HSET W1 a 1 b 2, HGETDEL W1 FIELDS 3 a c a', ['1', null, null]],
];

export function linesOf(example: string): string[][] {
  return example.split(', ').map((line) => line.split(' '));
}

/** The last command of the first example of each command, in the words of `rights-table.ts`. */
export function commandsForRights(): string[][] {
  const last = COMMAND_EXAMPLES.map(([lines]) => linesOf(lines).at(-1) as string[]);
  const first = last.filter(([name], at) => last.findIndex(([other]) => other === name) === at);
  return first.map(([name, ...given]) => [
    name.toLowerCase(),
    ...given.map((word) => word.replace(/^([RW])\d$/, '$1')),
  ]);
}
