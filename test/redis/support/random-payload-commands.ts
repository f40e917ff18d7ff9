import { byteText, textBytes } from '@memdb/protocol';
import * as fc from 'fast-check';
import { writePayload } from '../../../src/rdb/payload.js';
import type { WritableValue } from '../../../src/rdb/write-value.js';
import { ELEMENTS, mostly, oneOf, optional } from './random-arguments.js';
import { row, type Text, type Texts, word } from './random-commands.js';

/** Random RESTOREs. The servers encode a value in different ways, so a DUMP is compared by restoring it. */

const FAR_MS = '4102444800000';
const DUMP_AND_RESTORE = `local payload = redis.call('dump', KEYS[1])
return payload and redis.call('restore', KEYS[1], 0, payload, 'replace')`;

const PAYLOADS: Text = fc.tuple(fc.uniqueArray(ELEMENTS, { minLength: 1 }), fc.nat(5)).map(([names, kind]) => {
  const values: WritableValue[] = [
    { type: 'string', value: textBytes(names.join()) },
    { type: 'list', elements: names.map((name) => [name]) },
    { type: 'set', elements: names.map((name) => [name]) },
    { type: 'zset', elements: names.map((name, at) => [name, `${at / 4}`]) },
    { type: 'hash', elements: names.map((name, at) => (at === 1 ? ['expiring', name, FAR_MS] : [name, name])) },
    { type: 'stream', elements: names.map((name, at) => [`1-${at}`, name, name]) },
  ];
  return byteText(writePayload(values[kind], 0));
});
const READS = 'get, lrange 0 -1, smembers, zrange 0 -1 withscores, hgetall, hpexpiretime fields 1 expiring, xrange - +';

export function payloadCommands(key: Text): Texts[] {
  const ttl = mostly(oneOf(`0 ${FAR_MS}`), oneOf('1 -1 x'));
  const hint = optional(row(oneOf('idletime freq'), mostly(oneOf('5'), oneOf('-1 256'))));
  const restore = row(
    word('restore'),
    key,
    ttl,
    mostly(PAYLOADS, ELEMENTS),
    word('absttl'),
    optional(row(word('replace'))),
    hint,
  );
  const reads = READS.split(', ').map((line) => line.split(' '));
  return [
    restore,
    restore,
    row(fc.constant(['eval', DUMP_AND_RESTORE, '1']), key),
    ...reads.map(([name, ...rest]) => row(word(name), key, fc.constant(rest))),
  ];
}
