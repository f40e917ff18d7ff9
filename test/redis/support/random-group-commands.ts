import * as fc from 'fast-check';
import { mostly, numbers, oneOf, optional } from './random-arguments.js';
import { row, some, type Text, type Texts, word } from './random-commands.js';
import type { Words } from './raw-redis.js';

/** Random commands on consumer groups. An entry is idle for moments or for hours, so no reply depends on timing. */

const GROUP = mostly(oneOf('g g g gg'), fc.constant(''));
const CONSUMER = fc.constantFrom('ann', 'ann', 'anna', '\xff', '');
const ID = mostly(
  fc.oneof(numbers(0, 5), numbers(0, 45)).map((sequence) => `1-${sequence}`),
  oneOf('0 2 x 18446744073709551615'),
);
const BOUND = fc.oneof(
  ID,
  ID.map((id) => `(${id}`),
  oneOf('- +'),
);
const COUNT = mostly(numbers(1, 12), oneOf('0 -1 x'));
const IDLE = mostly(oneOf('0 0 3600000'), oneOf('-1 x'));
const option = (name: string, ...values: Text[]): Texts => optional(row(word(name), ...values));

export function groupCommands(key: Text, other: Text): Texts[] {
  const read = row(word('xreadgroup'), word('group'), GROUP, CONSUMER, option('count', COUNT));
  const after = fc.oneof(oneOf('> > 0'), ID);
  const start = row(key, GROUP, fc.oneof(ID, oneOf('0 $')));
  const time = fc.oneof(option('idle', oneOf('7230000 -5')), option('time', oneOf('-5 99999999999999')));
  const terms = row(time, option('retrycount', COUNT), option('force'), option('justid'), option('lastid', ID));
  const range = fc.oneof(row(BOUND, BOUND), fc.constant(['-', '+']));
  return [
    row(word('xadd'), key, fc.constant(['1-*', 'f']), CONSUMER),
    row(word('xdel'), key, some(ID, 1)),
    row(word('xtrim'), key, word('maxlen'), numbers(0, 40)),
    row(word('xsetid'), key, ID, option('entriesadded', numbers(-1, 90)), option('maxdeletedid', ID)),
    row(word('xgroup'), word('create'), start, option('mkstream'), option('entriesread', COUNT)),
    row(word('xgroup'), word('setid'), start, option('entriesread', COUNT)),
    row(
      word('xgroup'),
      mostly(row(oneOf('createconsumer delconsumer'), key, GROUP, CONSUMER), row(word('destroy'), key, GROUP)),
    ),
    row(read, word('streams'), key, oneOf('>')),
    row(read, option('noack'), word('streams'), key, after),
    row(read, word('streams'), key, other, after, after),
    row(word('xack'), key, GROUP, some(ID, 1)),
    row(word('xpending'), key, GROUP, optional(row(option('idle', IDLE), range, COUNT, optional(row(CONSUMER))))),
    row(word('xclaim'), key, GROUP, CONSUMER, IDLE, some(ID, 1), terms),
    row(word('xautoclaim'), key, GROUP, CONSUMER, IDLE, BOUND, option('count', COUNT), option('justid')),
    row(word('xinfo'), word('groups'), key),
    row(word('xinfo'), word('consumers'), key, GROUP),
    row(word('xinfo'), word('stream'), key, optional(row(word('full'), option('count', COUNT)))),
  ];
}

/** Begins with a long and a short stream. */
export function withGroups(commands: readonly Words[]): readonly Words[] {
  const adds = Array.from({ length: 44 }, (_, at) => ['xadd', at < 40 ? 'a' : 'b', '1-*', 'n', `${at}`.repeat(4 * at)]);
  return [...adds, ...['a', 'b'].map((key) => ['xgroup', 'create', key, 'g', '0']), ...commands];
}

/** Rounds times to hours, and leaves out the size of Valkey's radix tree. */
export function comparableGroupReply([name]: Words, reply: string): string {
  const hours = (ms: number): number => Math.round(ms / 3_600_000);
  if (/^xpending$/i.test(name)) return reply.replaceAll(/:(\d+)(?=\r\n:)/g, (_, ms) => `:${hours(ms)}`);
  return reply
    .replaceAll(/(radix-tree-\w+|idle|inactive)\r\n:\d+/g, '$1')
    .replaceAll(/:(\d{13})\r/g, (_, ms) => `:${hours(Date.now() - ms)} ago`);
}
