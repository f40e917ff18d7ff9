import * as fc from 'fast-check';
import { ELEMENTS, element, LIMIT, mostly, numbers, oneOf, optional, run } from './random-arguments.js';
import { FAMILIES, type Family, isForScripts, keyCommands } from './random-collection-commands.js';
import { inOneScript, row, some, type Text, type Texts, word } from './random-commands.js';
import type { Words } from './raw-redis.js';

/** Random commands, transactions and scripts over several keys of an atomic database. */

const weightKey = (number: number): string => `w${element(number)}`;
const WEIGHT_KEYS = fc.oneof(fc.nat(12), fc.nat(400)).map(weightKey);
const WEIGHT_RUN = run((number, variant) => [weightKey(number), `${(number * variant) % 53}`]);
const PATTERNS = oneOf('* w1* wm1* w*0 ? ?2 [hl]* w10 none* w\\m2*');

/** Commands on the many strings that give the database's tree several levels, and on all keys. */
const ON_STRINGS: Texts = fc.oneof(
  row(oneOf('mset msetnx'), WEIGHT_RUN),
  row(oneOf('mset msetnx'), some(row(WEIGHT_KEYS, numbers(-9, 9)), 1)),
  row(
    oneOf('del unlink exists touch mget'),
    fc.oneof(
      some(WEIGHT_KEYS, 1),
      run((number) => [weightKey(number)]),
    ),
  ),
  row(oneOf('incr get getdel persist expiretime type'), WEIGHT_KEYS),
  row(oneOf('append getset setnx incrby'), WEIGHT_KEYS, numbers(0, 9)),
  row(word('set'), WEIGHT_KEYS, numbers(0, 9), fc.constantFrom(['exat', '99999999999'], ['keepttl'], ['xx', 'get'])),
  row(word('expireat'), WEIGHT_KEYS, oneOf('99999999999 88888888888 1')),
  row(oneOf('rename renamenx copy'), WEIGHT_KEYS, WEIGHT_KEYS),
  row(word('keys'), PATTERNS),
  row(fc.constant(['scan', '0', 'count', '10000', 'match']), PATTERNS),
  row(fc.constant(['scan', '0', 'count', '10000', 'type']), oneOf('list set zset hash stream')),
  mostly(row(word('dbsize')), row(word('flushdb'))),
);

function sorts(key: Text): Texts {
  const by = optional(row(word('by'), oneOf('w*')));
  const get = some(row(word('get'), oneOf('# w* none* a-hash->x *->x')));
  return row(
    word('sort'),
    key,
    by,
    get,
    optional(row(word('desc'))),
    LIMIT,
    optional(row(word('store'), oneOf('l l2'))),
  );
}

function commandsOn({ keys, commands }: Family): Texts {
  const key = mostly(fc.constantFrom(...keys, `${keys[0]}3`), oneOf('a-string a-hash'));
  const own = fc.constantFrom(...keys, `${keys[0]}3`);
  const all = commands(own, row(key, own));
  return fc.oneof(
    { weight: 20, arbitrary: fc.oneof(...all) },
    { weight: 3, arbitrary: all[0] },
    { weight: 2, arbitrary: keyCommands(key) },
    { weight: 1, arbitrary: row(oneOf('rename renamenx copy'), own, own) },
    { weight: 1, arbitrary: row(word('copy'), own, own, word('replace')) },
    { weight: 3, arbitrary: ON_STRINGS },
    { weight: ['l', 's', 'z'].includes(keys[0]) ? 2 : 0, arbitrary: sorts(own) },
    { weight: keys[0] === 'l' ? 1 : 0, arbitrary: row(oneOf('rpoplpush'), own, key) },
    { weight: keys[0] === 's' ? 1 : 0, arbitrary: row(oneOf('smove'), own, key, ELEMENTS) },
    { weight: keys[0] === 's' ? 1 : 0, arbitrary: row(oneOf('sunionstore sinterstore sdiffstore'), own, some(key, 1)) },
    {
      weight: keys[0] === 's' ? 1 : 0,
      arbitrary: row(oneOf('zunionstore zinterstore'), oneOf('z'), oneOf('2'), own, own),
    },
  );
}

function conversationsOn(family: Family): fc.Arbitrary<readonly Words[]> {
  const command = commandsOn(family);
  const script = fc.array(command.filter(isForScripts), { minLength: 1, maxLength: 5 }).map(inOneScript);
  const watch = row(word('watch'), some(fc.oneof(fc.constantFrom(...family.keys), WEIGHT_KEYS), 1));
  const transaction = fc
    .tuple(
      fc.array(watch, { maxLength: 2 }),
      fc.array(command, { maxLength: 1 }),
      fc.array(mostly(command, script), { maxLength: 6 }),
    )
    .map(([watches, before, queued]) => [...watches, ...before, ['multi'], ...queued, ['exec']]);
  const part = fc.oneof(
    { weight: 6, arbitrary: command.map((words) => [words]) },
    { weight: 1, arbitrary: script.map((words) => [words]) },
    { weight: 1, arbitrary: transaction },
  );
  const fill = Array.from({ length: 400 }, (_, number) => [weightKey(number), `${(7 * number) % 31}`]).flat();
  const last = [...family.keys, `${family.keys[0]}3`].map(family.readWhole);
  return fc
    .array(part, { minLength: 1, maxLength: 80, size: 'max' })
    .map((parts) => [['mset', ...fill], ...parts.flat(), ...last, ['keys', '*'], ['dbsize']]);
}

/** What one client sends to three keys of one type, and to some hundred strings. At the end it reads them. */
export const ATOMIC_CONVERSATIONS: fc.Arbitrary<readonly Words[]> = fc.oneof(...FAMILIES.map(conversationsOn));
