import { ALL_PORTS } from '../../../src/redis/commands/core/command-facts.js';
import { findSubcommands } from '../../../src/redis/commands/core/subcommands.js';
import { commandsAt } from '../../../src/redis/commands/table.js';
import type { SimRandom } from '../simulator/world/sim-random.js';

/** A command or subcommand of the table. */
export interface Head {
  readonly words: readonly string[];
  /** The least number of further arguments. */
  readonly arguments: number;
  /** The options that its usage names. */
  readonly options: readonly string[];
}

/** `KEY_OF_EACH_TYPE` makes these. */
const KEYS: readonly string[] = ['string', 'hash', 'set', 'zset', 'list', 'stream', 'absent'];
export const KEY_OF_EACH_TYPE: readonly string[][] = [
  'SET string 10',
  'HSET hash a 1',
  'SADD set a 1',
  'ZADD zset 1 a',
  'RPUSH list a 1',
  'XADD stream * a 1',
  'XGROUP CREATE stream a 0',
].map((line) => line.split(' '));

const USUAL = '0 1 2 a'.split(' ');
const ODD = [
  ...'-1 -0 3 16 255 256 2147483648 4294967296 9007199254740993 9223372036854775807 -9223372036854775808'.split(' '),
  ...'18446744073709551616 1e400 0.5 nan inf -inf 0x10 ( (1 [ [a + - * $ > ~ = 0-0 1-* [^ \\ # %s {}'.split(' '),
  ...'__proto__ constructor toString __keyspace@0__:* __keyevent@999__:x i64 u0 #1 a*->a 1.2.3.4:5'.split(' '),
  ...['', ' ', '\0', '\r\n', '\xff\xfe', '\xffdb\x10', 'x'.repeat(900)],
  ...['return redis.call(unpack(ARGV))', '#!lua name=a\n', 'error()'],
];

/** Every command and subcommand that any port serves. */
export const HEADS: readonly Head[] = [...new Set(ALL_PORTS.flatMap(commandsAt))].flatMap(({ name, arity, usage }) => [
  headOf([name], arity, usage[0] ?? ''),
  ...Object.entries(findSubcommands(name) ?? {}).map(([word, [own, text]]) => headOf([name, word], own, text)),
]);

function headOf(words: string[], arity: number, usage: string): Head {
  return { words, arguments: Math.abs(arity) - words.length, options: usage.match(/\b[A-Z][A-Z-]+\b/g) ?? [] };
}

export function oddWord(random: SimRandom, options: readonly string[]): string {
  return random.pick(random.pick([USUAL, USUAL, ODD, ODD, KEYS, ...(options.length === 0 ? [] : [options, options])]));
}

/** A command with this many arguments more than it needs. */
export function oddCommand({ words, arguments: count, options }: Head, more: number, random: SimRandom): string[] {
  const wordAt = (_: unknown, at: number): string =>
    at === 0 && random.chance(words.length === 1 ? 0.8 : 0.3) ? random.pick(KEYS) : oddWord(random, options);
  return [...words, ...Array.from({ length: Math.max(0, count + more) }, wordAt)];
}
