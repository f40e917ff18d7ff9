import type { ElementsTypeName } from '@memdb/protocol';
import { parseExpiresAtMs } from '@memdb/protocol';
import type { Element } from '../../rdb/values.js';
import { RedisError } from '../../redis/commands/core/reply.js';
import { scoreOf } from '../../redis/commands/sorted-sets/scores.js';
import { parseStreamId } from '../../redis/commands/streams/stream-ids.js';
import type { JsonValue } from '../../terminal/json-value.js';
import type { CollectionPart } from '../collection-part.js';
import type { KeyCommand } from '../target/key-commands.js';
import { membersDifference, sequenceDifference, streamDifference } from './differences.js';

/** Turns a JSON string into a word; undefined if it is none. */
type Decode = (text: unknown) => string | undefined;

/** All that import, export, compare and restore know of a type, beside its descriptor. */
export interface TypeCodec {
  /** Whether the order of its elements counts. Otherwise the first word names an element, and a scan may find one twice. */
  readonly isOrdered: boolean;
  /** The commands that make a value without elements; undefined if there is no such value. */
  readonly createEmpty?: readonly KeyCommand[];
  /** The commands that add at least one element. */
  readonly add: (elements: readonly Element[]) => readonly KeyCommand[];
  /** Says how two whole values differ; undefined if they do not. */
  readonly difference: (source: CollectionPart, stored: CollectionPart) => string | undefined;
  /** How often MemDB stores the bytes of an element, and how many it needs beside them. */
  readonly copies: number;
  readonly overheadBytes: number;
  /** What an element counts against the limit of a database or an application. */
  readonly countedBytes: (element: Element) => number;
  /** An element in JSON, for the message about an invalid one. */
  readonly shape: string;
  readonly toJson: (element: Element, encode: (word: string) => string) => JsonValue;
  /** An invalid item has an undefined word. */
  readonly fromJson: (item: unknown, decode: Decode) => readonly (string | undefined)[];
}

const SINGLE_WORDS: Pick<TypeCodec, 'copies' | 'shape' | 'toJson' | 'fromJson'> = {
  copies: 1,
  shape: 'a string',
  toJson: ([word], encode) => encode(word),
  fromJson: (item, decode) => [decode(item)],
};

/** No items unless it is a list with a fitting length. */
const itemsOf = (item: unknown, fits: (length: number) => boolean): unknown[] =>
  Array.isArray(item) && fits(item.length) ? item : [];

export const TYPE_CODECS: Readonly<Record<ElementsTypeName, TypeCodec>> = {
  hash: {
    isOrdered: false,
    add: (fields) => [
      ['hset', ...fields.flatMap((field) => field.slice(0, 2))],
      ...fields
        .filter(({ length }) => length > 2)
        .map(([name, , atMs]): KeyCommand => ['hpexpireat', atMs, 'fields', 1, name]),
    ],
    difference: (source, stored) => membersDifference(source, stored, 'field'),
    copies: 1,
    overheadBytes: 12,
    countedBytes: ([name, value, expiry]) => name.length + value.length + 4 + (expiry ? 2 * name.length + 24 : 0),
    shape: 'a pair of strings, such as ["field","value"], and perhaps the time at which it expires',
    toJson: ([name, value, ...expiry], encode) => [
      encode(name),
      encode(value),
      ...expiry.map((ms) => new Date(Number(ms)).toISOString()),
    ],
    fromJson: (item, decode) => {
      const [name, value, ...expiry] = itemsOf(item, (length) => length <= 3);
      const times = expiry.map((time) => parseExpiresAtMs(`${time}`));
      return [decode(name), decode(value), ...times.map((ms) => (typeof ms === 'number' ? `${ms}` : undefined))];
    },
  },
  set: {
    ...SINGLE_WORDS,
    isOrdered: false,
    add: (members) => [['sadd', ...members.flat()]],
    difference: (source, stored) => membersDifference(source, stored, 'member'),
    overheadBytes: 10,
    countedBytes: ([member]) => member.length + 4,
  },
  zset: {
    isOrdered: false,
    add: (members) => [['zadd', ...members.flatMap(([member, score]) => [score, member])]],
    difference: (source, stored) => membersDifference(source, stored, 'member', (score) => scoreOf(score)),
    copies: 2,
    overheadBytes: 30,
    countedBytes: ([member]) => 2 * member.length + 22,
    shape: 'a string and a score, such as ["member",1.5] or ["member","inf"]',
    toJson: ([member, score], encode) => [encode(member), score],
    fromJson: (item, decode) => {
      const [member, score] = itemsOf(item, (length) => length === 2);
      return [decode(member), scoreWordOf(score)];
    },
  },
  list: {
    ...SINGLE_WORDS,
    isOrdered: true,
    add: (elements) => [['rpush', ...elements.flat()]],
    difference: sequenceDifference,
    overheadBytes: 4,
    countedBytes: ([element]) => element.length + 2,
  },
  stream: {
    isOrdered: true,
    createEmpty: [
      ['xadd', 'maxlen', 0, '0-1', '', ''],
      ['xsetid', '0-0', 'entriesadded', 0],
    ],
    add: (entries) => entries.map((entry) => ['xadd', ...entry]),
    difference: (source, stored) => sequenceDifference(source, stored) ?? streamDifference(source, stored),
    copies: 1,
    overheadBytes: 10,
    countedBytes: ([, ...words]) => words.reduce((sum, { length }) => sum + length + 1, 17),
    shape: 'an id and pairs of strings, such as ["1700000000000-0","field","value"]',
    toJson: ([id, ...words], encode) => [id, ...words.map(encode)],
    fromJson: (item, decode) => {
      const [id, ...words] = itemsOf(item, (length) => length >= 3 && length % 2 === 1);
      return [streamIdOf(id) === undefined ? undefined : `${id}`, ...words.map(decode)];
    },
  },
};

export function streamIdOf(text: unknown): bigint | undefined {
  try {
    return typeof text === 'string' ? parseStreamId(text, 0n) : undefined;
  } catch (error) {
    if (error instanceof RedisError) return undefined;
    throw error;
  }
}

function scoreWordOf(score: unknown): string | undefined {
  if (typeof score !== 'string') return Number.isFinite(score) ? `${score}` : undefined;
  try {
    return Number.isNaN(scoreOf(score)) ? undefined : score;
  } catch (error) {
    if (error instanceof RedisError) return undefined;
    throw error;
  }
}
