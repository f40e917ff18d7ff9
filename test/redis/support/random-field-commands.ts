import * as fc from 'fast-check';
import { ELEMENT_RUN, ELEMENTS, mostly, oneOf, optional } from './random-arguments.js';
import { row, some, type Text, type Texts, word } from './random-commands.js';
import type { Words } from './raw-redis.js';

const on = (name: string, ...more: readonly (Text | Texts)[]): Texts => row(word(name), ...more);

const NAMES = mostly(fc.array(fc.oneof(oneOf('f g'), ELEMENTS), { minLength: 1, maxLength: 3 }) as Texts, ELEMENT_RUN);
const pairsOf = (names: Words): Words => names.flatMap((name) => [name, `${name.length}`]);
const FIELDS = NAMES.map((names) => ['fields', `${names.length}`, ...names]);
const PAIRS = NAMES.map((names) => ['FIELDS', `${names.length}`, ...pairsOf(names)]);
const ODD_TIMES = oneOf('0 1 -1 x');
const SECONDS = mostly(oneOf('4000000000 4000000001 5000000000'), ODD_TIMES);
const MS = mostly(oneOf('4000000000000 4000000000499 4000000000500'), ODD_TIMES);
const CONDITION = optional(mostly(row(oneOf('nx XX gt LT')), some(oneOf('nx xx gt lt'))));
const EXPIRY = fc.oneof(on('exat', SECONDS), on('pxat', MS), on('pxat', MS), row(oneOf('keepttl PERSIST')));

/** Random commands on fields that expire. No reply depends on the time at which they run. */
export function fieldCommands(key: Text, other: Text): readonly Texts[] {
  const setting = on('hsetex', key, optional(optional(some(oneOf('nx xx FNX fxx')))), optional(EXPIRY), PAIRS);
  return [
    setting,
    setting,
    on('hsetex', key, on('pxat', MS), PAIRS),
    on('hset', key, NAMES.map(pairsOf)),
    on('hexpireat', key, SECONDS, CONDITION, FIELDS),
    on('hpexpireat', key, MS, CONDITION, FIELDS),
    row(oneOf('hexpire hpexpire'), key, oneOf('0 -1 9223372036854775807'), CONDITION, FIELDS),
    on('hgetex', key, optional(EXPIRY), FIELDS),
    row(oneOf('hexpiretime hpexpiretime'), key, FIELDS),
    row(oneOf('hpersist hgetdel hpexpiretime'), key, FIELDS),
    row(oneOf('httl hpttl'), key, fc.constant(['fields', '1', 'absent'])),
    on('hdel', key, NAMES),
    row(oneOf('hincrby hincrbyfloat hsetnx'), key, oneOf('f g'), oneOf('1 2')),
    row(oneOf('hlen hgetall hkeys exists type pexpiretime persist'), key),
    on('expireat', key, SECONDS),
    row(oneOf('rename copy'), key, other),
  ];
}
