import * as fc from 'fast-check';
import { COUNTS, commandOn, ELEMENTS, mostly, numbers, oneOf, optional } from './random-arguments.js';
import { row, some, type Text, type Texts, word } from './random-commands.js';

/** Random commands on streams. No id comes from the clock, and `~`, which Redis takes as a hint, trims nothing. */

const MAX = '18446744073709551615';
const SEQUENCES = fc.oneof(numbers(0, 3), numbers(0, 70));
const IDS = mostly(
  fc.oneof(
    numbers(0, 6),
    fc.tuple(numbers(0, 6), SEQUENCES).map((parts) => parts.join('-')),
  ),
  oneOf(`0-0 5-${MAX} ${MAX} ${MAX}-${MAX} 18446744073709551616 1-2-3 1- -1 - + 007-01 x`),
);
const NEW_IDS = fc.oneof(
  IDS,
  mostly(numbers(0, 6), oneOf(`${MAX} x 1-1`)).map((ms) => `${ms}-*`),
);
const BOUNDS = fc.oneof(
  IDS,
  IDS.map((id) => `(${id}`),
  oneOf('- +'),
);
const COUNT = optional(row(word('count'), COUNTS));
const TRIM = fc.oneof(
  row(word('maxlen'), optional(row(oneOf('='))), COUNTS),
  row(word('minid'), optional(row(oneOf('='))), IDS),
);
const HINTED_TRIM = row(
  fc.constantFrom(['maxlen', '~', '100000'], ['minid', '~', '0'], ['maxlen', '100000']),
  optional(row(word('limit'), COUNTS)),
);

/** Adds as many entries as its second argument says, to the millisecond in its first. */
export const FILL_STREAM = `for n = 1, ARGV[2] do
  redis.pcall('xadd', KEYS[1], ARGV[1] .. '-*', 'n', string.rep(n, n % 7 * n % 120))
end`;

export function streamCommands(key: Text): Texts[] {
  const on = commandOn(key);
  const entry = row(NEW_IDS, some(row(ELEMENTS, ELEMENTS), 1));
  const after = fc.oneof(
    IDS.filter((id) => id !== '+'),
    oneOf('0 $'),
  );
  const streams = fc.oneof(row(key, after), row(key, key, after, after), row(key, after, after));
  return [
    row(fc.constant(['eval', FILL_STREAM, '1']), key, numbers(0, 5), numbers(1, 50)),
    on('xadd', entry),
    on('xadd', optional(row(word('nomkstream'))), optional(TRIM), entry),
    row(word('xadd'), key, HINTED_TRIM, entry),
    on('xtrim', TRIM),
    row(word('xtrim'), key, HINTED_TRIM),
    on('xdel', some(IDS, 1)),
    on('xlen'),
    ...['xrange', 'xrevrange'].map((name) => on(name, BOUNDS, BOUNDS, COUNT)),
    row(
      word('xread'),
      COUNT,
      optional(row(word('block'), mostly(oneOf('1'), oneOf('-1 x')))),
      word('streams'),
      streams,
    ),
  ];
}
