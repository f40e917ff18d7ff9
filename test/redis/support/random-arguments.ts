import * as fc from 'fast-check';
import { corrupted, row, type Text, type Texts, word } from './random-commands.js';
import type { Words } from './raw-redis.js';

/** Random arguments of commands on collections. */

export const oneOf = (words: string): Text => fc.constantFrom(...words.split(' '));
export const numbers = (min: number, max: number): Text => fc.integer({ min, max }).map(String);
export const optional = (words: Texts): Texts => fc.oneof(fc.constant<Words>([]), words);
export const mostly = <Value>(usual: fc.Arbitrary<Value>, rare: fc.Arbitrary<Value>): fc.Arbitrary<Value> =>
  fc.oneof({ weight: 12, arbitrary: usual }, { weight: 1, arbitrary: rare });

/** The element with this number. Some are longer than 256 bytes, which gives them a page, or longer than a page. */
export function element(number: number): string {
  const length = number % 41 === 7 ? 1500 : number % 13 === 3 ? 250 + (number % 12) : number % 30;
  return number % 5 === 0 ? `${number}` : `m${number}`.padEnd(length, '\xe9');
}

export const ELEMENTS: Text = mostly(
  fc.oneof(fc.nat(12), fc.nat(400)).map(element),
  // SORT ALPHA in Redis compares only up to the first zero byte.
  fc.constantFrom('', '\x01', '\xff\x00\r\n', '-1', '007', '9223372036854775807'),
);
export const INDEXES: Text = mostly(
  fc.oneof(numbers(-4, 4), numbers(-300, 300)),
  oneOf('9223372036854775807 -4294967296 1.5'),
);
export const COUNTS: Text = mostly(fc.oneof(numbers(0, 4), numbers(0, 300)), oneOf('-1 x 4294967296'));
export const SCORES: Text = mostly(
  fc.oneof(numbers(-3, 3), numbers(-50, 50), oneOf('0.5 -1.25 0.1 1e3')),
  oneOf('inf -inf +inf nan 1e308 -1e308 1e400 5e-324 1e-7 1e21 9007199254740993 .5 0x10 x'),
);
export const SCORE_BOUNDS: Text = fc.oneof(
  SCORES,
  SCORES.map((score) => `(${score}`),
  oneOf('-inf +inf'),
);
export const NAME_BOUNDS: Text = fc.oneof(
  fc.tuple(oneOf('[ ('), ELEMENTS).map((parts) => parts.join('')),
  oneOf('- + - + [m (m2 [m3 m'),
);
export const LIMIT: Texts = optional(row(word('limit'), numbers(-1, 20), numbers(-1, 20)));
export const WITH_SCORES: Texts = optional(row(word('withscores')));
export const SCAN_OPTIONS: Texts = row(
  fc.constant(['0', 'count', '100000']),
  optional(row(word('match'), oneOf('m1* *0 ? *'))),
);
export const TIMEOUT: Text = mostly(fc.constant('0.001'), oneOf('-1 x'));
const ODD_WORDS: Text = fc.constantFrom('', '-1', '2', 'x', 'COUNT', 'LIMIT', 'WITHSCORES');

/** The arguments for a run of up to 300 elements: enough to fill many pages, or to empty them. */
export function run(wordsOf: (number: number, variant: number) => Words): Texts {
  return fc
    .tuple(fc.oneof(fc.constant(0), fc.nat(200)), fc.integer({ min: 1, max: 300 }), fc.nat(20))
    .map(([first, length, variant]) => Array.from({ length }, (_, at) => wordsOf(first + at, variant)).flat());
}
export const ELEMENT_RUN: Texts = run((number) => [element(number)]);

/** Builds a command from its name, the words that name its keys, and further arguments, which may be corrupted. */
export function commandOn(keys: Text | Texts): (name: string, ...more: readonly (Text | Texts)[]) => Texts {
  return (name, ...more) =>
    fc
      .tuple(word(name), row(keys), corrupted(row(fc.constant(name), ...more), ODD_WORDS))
      .map(([spelled, named, [, ...rest]]) => [spelled, ...named, ...rest]);
}

export const counted = (keys: Texts): Texts => keys.map((words) => [`${words.length}`, ...words]);
