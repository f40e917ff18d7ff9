import * as fc from 'fast-check';
import {
  COUNTS,
  commandOn,
  counted,
  ELEMENT_RUN,
  ELEMENTS,
  element,
  INDEXES,
  LIMIT,
  mostly,
  NAME_BOUNDS,
  numbers,
  oneOf,
  optional,
  run,
  SCAN_OPTIONS,
  SCORE_BOUNDS,
  SCORES,
  TIMEOUT,
  WITH_SCORES,
} from './random-arguments.js';
import { row, SCRIPT, some, type Text, type Texts, word } from './random-commands.js';
import { FILL_STREAM, streamCommands } from './random-stream-commands.js';
import type { Words } from './raw-redis.js';

/** Random commands on collections. None has an effect that Redis leaves to chance, as SPOP of some members has. */

function hashCommands(key: Text): Texts[] {
  const on = commandOn(key);
  const fill = run((number, variant) => [element(number), element(number + variant)]);
  return [
    on('hset', fill),
    on('hdel', ELEMENT_RUN),
    ...['hset', 'hmset'].map((name) => on(name, some(row(ELEMENTS, ELEMENTS), 1))),
    on('hsetnx', ELEMENTS, ELEMENTS),
    on('hincrby', ELEMENTS, INDEXES),
    // Binary fractions, whose sums Redis too computes exactly.
    row(word('hincrbyfloat'), key, oneOf('sum m1'), oneOf('1 0.5 -2.25 1e2 x')),
    ...['hdel', 'hmget'].map((name) => on(name, some(ELEMENTS, 1))),
    ...['hget', 'hexists', 'hstrlen'].map((name) => on(name, ELEMENTS)),
    ...['hlen', 'hkeys', 'hvals', 'hgetall', 'hrandfield'].map((name) => on(name)),
    on('hrandfield', numbers(-5, 500), optional(row(word('withvalues')))),
    row(word('hscan'), key, SCAN_OPTIONS),
  ];
}

function setCommands(key: Text, two: Texts): Texts[] {
  const on = commandOn(key);
  return [
    ...['sadd', 'srem'].map((name) => on(name, ELEMENT_RUN)),
    ...['sadd', 'srem', 'smismember'].map((name) => on(name, some(ELEMENTS, 1))),
    on('sismember', ELEMENTS),
    ...['scard', 'smembers', 'srandmember'].map((name) => on(name)),
    on('srandmember', numbers(-5, 500)),
    row(word('spop'), key, oneOf('0 0 -1 x 100000')),
    row(word('sscan'), key, SCAN_OPTIONS),
    row(oneOf('sunion sinter sdiff'), some(key, 1)),
    row(oneOf('sunionstore sinterstore sdiffstore'), two),
    commandOn(counted(some(key, 1)))('sintercard', optional(row(word('limit'), COUNTS))),
    commandOn(two)('smove', ELEMENTS),
    on('sort', word('alpha'), optional(row(word('desc'))), LIMIT),
  ];
}

function sortedSetCommands(key: Text, two: Texts): Texts[] {
  const on = commandOn(key);
  const fill = run((number, variant) => [`${((number * variant) % 101) - 50}`, element(number)]);
  const reversed = optional(row(word('rev')));
  const aggregate = optional(row(word('aggregate'), oneOf('sum MIN max')));
  // Redis takes the keys in the order of their sizes. That shows in a sum of three, and in infinity times zero.
  const upToTwo = counted(fc.array(key, { minLength: 1, maxLength: 2 }));
  const weight = oneOf('-2 -1 0.5 1 2');
  const weighted = row(fc.constant('2'), key, key, word('weights'), weight, weight);
  const pop = row(oneOf('min MAX'), optional(row(word('count'), COUNTS)));
  return [
    on('zadd', fill),
    on('zadd', some(oneOf('nx xx gt lt ch')), fill),
    on('zrem', ELEMENT_RUN),
    on('zadd', some(row(SCORES, ELEMENTS), 1)),
    on('zadd', some(oneOf('nx XX gt LT ch incr')), some(row(SCORES, ELEMENTS), 1)),
    on('zincrby', SCORES, ELEMENTS),
    ...['zrem', 'zmscore'].map((name) => on(name, some(ELEMENTS, 1))),
    // A third argument is WITHSCORE in MemDB, as in Redis 7.2.
    ...['zrank', 'zrevrank'].map((name) => row(word(name), key, ELEMENTS)),
    on('zscore', ELEMENTS),
    ...['zcard', 'zrandmember'].map((name) => on(name)),
    on('zrandmember', numbers(-5, 500), WITH_SCORES),
    ...['zpopmin', 'zpopmax'].map((name) => on(name, optional(row(COUNTS)))),
    on('zremrangebyrank', INDEXES, INDEXES),
    ...['zremrangebyscore', 'zcount'].map((name) => on(name, SCORE_BOUNDS, SCORE_BOUNDS)),
    on('zrange', INDEXES, INDEXES, reversed, WITH_SCORES),
    on('zrevrange', INDEXES, INDEXES, WITH_SCORES),
    on('zrange', SCORE_BOUNDS, SCORE_BOUNDS, word('byscore'), reversed, LIMIT, WITH_SCORES),
    ...['zrangebyscore', 'zrevrangebyscore'].map((name) => on(name, SCORE_BOUNDS, SCORE_BOUNDS, WITH_SCORES, LIMIT)),
    commandOn(two)('zrangestore', INDEXES, INDEXES, reversed),
    row(word('zscan'), key, SCAN_OPTIONS),
    ...['zunion', 'zinter'].map((name) => commandOn(weighted)(name, aggregate, WITH_SCORES)),
    ...['zunion', 'zinter', 'zdiff'].map((name) => commandOn(upToTwo)(name, WITH_SCORES)),
    commandOn(counted(some(key, 1)))('zintercard', optional(row(word('limit'), COUNTS))),
    row(
      oneOf('zunionstore zinterstore zdiffstore'),
      two.map(([destination, source]) => [destination, '2', source, destination]),
      aggregate,
    ),
    commandOn(counted(some(key, 1)))('zmpop', pop),
    row(word('bzmpop'), TIMEOUT, counted(some(key, 1)), pop),
    row(oneOf('bzpopmin bzpopmax'), some(key, 1), TIMEOUT),
  ];
}

/** Redis defines ranges of names only if all scores are equal. */
function lexicalCommands(key: Text): Texts[] {
  const on = commandOn(key);
  const fill = run((number) => ['0', element(number)]);
  return [
    row(word('zadd'), key, fill),
    row(word('zadd'), key, fc.constant('0'), ELEMENTS),
    ...['zremrangebylex', 'zlexcount'].map((name) => on(name, NAME_BOUNDS, NAME_BOUNDS)),
    ...['zrangebylex', 'zrevrangebylex'].map((name) => on(name, NAME_BOUNDS, NAME_BOUNDS, LIMIT)),
    row(word('zrange'), key, NAME_BOUNDS, NAME_BOUNDS, word('bylex'), optional(row(word('rev'))), LIMIT),
  ];
}

function listCommands(key: Text, two: Texts): Texts[] {
  const on = commandOn(key);
  const end = oneOf('left RIGHT');
  const pop = row(end, optional(row(word('count'), COUNTS)));
  return [
    ...['lpush', 'rpush'].map((name) => on(name, ELEMENT_RUN)),
    ...['lpush', 'rpush', 'lpushx', 'rpushx'].map((name) => on(name, some(ELEMENTS, 1))),
    ...['lpop', 'rpop'].map((name) => on(name, optional(row(COUNTS)))),
    ...['lset', 'lrem'].map((name) => on(name, INDEXES, ELEMENTS)),
    ...['ltrim', 'lrange'].map((name) => on(name, INDEXES, INDEXES)),
    on('linsert', oneOf('before AFTER'), ELEMENTS, ELEMENTS),
    on('llen'),
    on('lindex', INDEXES),
    on('lpos', ELEMENTS, some(fc.oneof(row(word('rank'), numbers(-3, 3)), row(oneOf('count maxlen'), COUNTS)))),
    on('sort', some(oneOf('alpha desc asc')), LIMIT),
    commandOn(two)('lmove', end, end),
    row(word('rpoplpush'), two),
    row(word('blmove'), two, end, end, TIMEOUT),
    row(word('brpoplpush'), two, TIMEOUT),
    commandOn(counted(some(key, 1)))('lmpop', pop),
    row(word('blmpop'), TIMEOUT, counted(some(key, 1)), pop),
    row(oneOf('blpop brpop'), some(key, 1), TIMEOUT),
  ];
}

/** What the commands on any key, and those on strings, do to a collection. */
export function keyCommands(key: Text): Texts {
  return fc.oneof(
    row(oneOf('type exists expiretime persist get strlen getdel mget'), key),
    row(word('expireat'), key, oneOf('99999999999 88888888888 1'), optional(row(oneOf('nx xx gt lt')))),
    row(oneOf('exists del'), key),
  );
}

export interface Family {
  /** Two keys, which commands also copy and rename into each other. */
  readonly keys: readonly [string, string];
  /** `two` are the keys of a command that changes one key by another. The first command fills a key. */
  readonly commands: (key: Text, two: Texts) => Texts[];
  readonly readWhole: (key: string) => Words;
}

const readSortedSet = (key: string): Words => ['zrange', key, '0', '-1', 'withscores'];
export const FAMILIES: readonly Family[] = [
  { keys: ['h', 'h2'], commands: hashCommands, readWhole: (key) => ['hgetall', key] },
  { keys: ['s', 's2'], commands: setCommands, readWhole: (key) => ['smembers', key] },
  { keys: ['z', 'z2'], commands: sortedSetCommands, readWhole: readSortedSet },
  { keys: ['l', 'l2'], commands: listCommands, readWhole: (key) => ['lrange', key, '0', '-1'] },
  { keys: ['lex', 'lex2'], commands: lexicalCommands, readWhole: readSortedSet },
  { keys: ['x', 'x2'], commands: streamCommands, readWhole: (key) => ['xrange', key, '-', '+'] },
];

/** Keys of other types, which the servers get before each conversation. */
export const OTHER_TYPES: readonly Words[] = [
  ['set', 'a-string', 'x'],
  ['hset', 'a-hash', 'x', '1'],
];

/** Redis 7.0 refuses blocking commands in scripts. MemDB runs them without waiting, as 7.2 does. */
export function isForScripts(words: Words): boolean {
  return !/^b/i.test(words[0]) && !words.some((one) => /^block$/i.test(one)) && words[1] !== FILL_STREAM;
}

function partsOn({ keys, commands: commandsOf }: Family): fc.Arbitrary<readonly Words[]> {
  const commands = (key: Text): Texts[] =>
    commandsOf(
      key,
      key.map((name) => [name, name]),
    );
  const commandFor = (key: Text): Texts => mostly(fc.oneof(...commands(key)), keyCommands(key));
  const [first, second] = keys;
  const only = commandFor(fc.constant(first));
  const scripted = only.filter(isForScripts).map((words): Words => ['eval', SCRIPT, '1', first, ...words]);
  const transaction = fc
    .tuple(fc.array(only, { maxLength: 1 }), fc.boolean(), fc.array(mostly(only, scripted), { maxLength: 6 }))
    .map(([before, watches, queued]) => [
      ...(watches ? [['watch', first]] : []),
      ...before,
      ['multi'],
      ...queued,
      ['exec'],
    ]);
  const both = fc.constantFrom([first, second], [second, first]);
  const copies = fc.oneof(row(oneOf('rename renamenx copy'), both), row(word('copy'), both, word('replace')));
  const alone = (weight: number, command: Texts) => ({ weight, arbitrary: command.map((words) => [words]) });
  return fc.oneof(
    alone(24, commandFor(fc.constantFrom(first, first, first, second))),
    alone(3, row(commands(fc.constant(first))[0])),
    alone(5, scripted),
    alone(1, copies),
    alone(1, fc.oneof(...commands(oneOf('a-string a-hash')))),
    { weight: 2, arbitrary: transaction },
  );
}

/** What one client sends to the keys of one type. At the end it reads them whole. */
export const COLLECTION_CONVERSATIONS: fc.Arbitrary<readonly Words[]> = fc.oneof(
  ...FAMILIES.map((family) =>
    fc
      .array(partsOn(family), { minLength: 1, maxLength: 120, size: 'max' })
      .map((parts) => [...parts.flat(), ...family.keys.map(family.readWhole)]),
  ),
);
