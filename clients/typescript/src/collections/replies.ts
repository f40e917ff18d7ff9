import { type ErrorCodeName, MemDbError, ProtocolError, type RespValue } from '@memdb/protocol';
import { readOnlyReply } from '../calls/commands.js';
import { indexErrorOf } from '../request/index-errors.js';
import type { ReadBody } from '../request/request.js';
import { isBytes, textOf } from '../request/text.js';

/** Turns the reply to a Redis command into a result. Throws ProtocolError if the reply has another shape. */
export type ReadReply<Result> = (reply: RespValue) => Result;

function unexpected(wanted: string): never {
  throw new ProtocolError('bad-request', 0, `the reply to a command is not ${wanted}`);
}

export function readText(reply: RespValue): string {
  return isBytes(reply) ? textOf(reply) : unexpected('a string');
}

/** Returns a copy, since the reply lies in pooled memory. */
export function readBytes(reply: RespValue): Uint8Array {
  return isBytes(reply) ? new Uint8Array(reply) : unexpected('a string');
}

export function readNumber(reply: RespValue): number {
  return typeof reply === 'number' ? reply : unexpected('an integer');
}

export function readBigInt(reply: RespValue): bigint {
  return typeof reply === 'bigint' ? reply : BigInt(readNumber(reply));
}

export function readBoolean(reply: RespValue): boolean {
  return readNumber(reply) !== 0;
}

export function readScore(reply: RespValue): number {
  const score = Number(readText(reply).replace('inf', 'Infinity'));
  return Number.isNaN(score) ? unexpected('a score') : score;
}

export function optional<Result>(read: ReadReply<Result>): ReadReply<Result | undefined> {
  return (reply) => (reply === null ? undefined : read(reply));
}

/** Nil, the reply for an absent key, is an empty array. */
export function arrayOf<Item>(read: ReadReply<Item>): ReadReply<Item[]> {
  return (reply) => itemsOf(reply).map((item) => read(item));
}

/** Reads an array in which two kinds of items alternate. */
export function pairsOf<Pair>(read: (first: RespValue, second: RespValue) => Pair): ReadReply<Pair[]> {
  return groupsOf(2, ([first, second]) => read(first, second));
}

type Fields = readonly [RespValue, RespValue, RespValue, RespValue, RespValue, RespValue, RespValue];

/** Reads an array of up to seven fields, to be taken apart. It must have at least `count` of them. */
export function fieldsOf(reply: RespValue, count: number): Fields {
  return itemsOf(reply).length >= count ? (reply as unknown as Fields) : unexpected(`an array of ${count}`);
}

/** Reads an array in which each `count` items belong together. */
export function groupsOf<Group>(count: number, read: (fields: Fields) => Group): ReadReply<Group[]> {
  return (reply) => {
    const items = itemsOf(reply);
    const groupAt = (at: number): Group => read(fieldsOf(items.slice(at * count, (at + 1) * count), count));
    return Array.from({ length: Math.ceil(items.length / count) }, (_, at) => groupAt(at));
  };
}

function itemsOf(reply: RespValue): readonly RespValue[] {
  if (reply === null) return [];
  return Array.isArray(reply) ? reply : unexpected('an array');
}

/** The error replies that have a code of their own, or whose advice names Redis commands. */
const KNOWN_ERRORS: readonly (readonly [start: string, code: ErrorCodeName, message: string])[] = [
  ['WRONGTYPE', 'wrong-type', 'The key holds another type; use the handle of that type, or delete the key first.'],
  ['ERR hash value is not an integer', 'no-number', 'The field is not a whole number of 64 bits; nothing was added.'],
  ['ERR value is not an integer', 'no-number', 'The value is not a whole number of 64 bits; nothing was added.'],
  ['ERR resulting score is not a number', 'no-number', 'The score would become NaN; nothing was added.'],
  ['ERR increment or decrement would', 'counter-overflow', 'The sum would leave the 64-bit range; nothing was added.'],
  ['ERR string exceeds', 'value-too-large', 'A value or element is longer than limits.max_value; store it in parts.'],
  [
    'ERR the reply would exceed',
    'batch-too-large',
    'The reply would be too long; use scan, or ask for fewer elements.',
  ],
  ['ERR index out of range', 'bad-request', 'The list has no element at this index.'],
  ['ERR no such key', 'bad-request', 'The list has no element at this index: it is empty.'],
];

/** The first words of the error replies whose text says all. */
const CODES_BY_WORD: ReadonlyMap<string, ErrorCodeName> = new Map([
  ['NOPERM', 'not-permitted'],
  ['BOUNDS', 'out-of-bounds'],
  ['OOM', 'memory-full'],
  ['LOADING', 'unavailable'],
  ['FORMAT', 'not-supported'],
  ['TOOLARGE', 'value-too-large'],
  ['LEASE', 'lease-lost'],
  ['TOOLATE', 'too-late'],
]);

/** The error for the error reply of a command. A command that fails changes nothing. */
function errorOfReply(text: string): MemDbError {
  const [word = ''] = text.split(' ', 1);
  const codeOfWord = CODES_BY_WORD.get(word);
  if (codeOfWord !== undefined) return new MemDbError(codeOfWord, text.slice(word.length + 1));
  const ofIndex = indexErrorOf(word, text.slice(word.length + 1));
  if (ofIndex !== undefined) return ofIndex;
  const known = KNOWN_ERRORS.find(([start]) => text.startsWith(start));
  const [, code, message] = known ?? [text, 'bad-request', `The node refused the command: ${text}`];
  return new MemDbError(code, message, { outcome: 'not-applied', retryable: false, cause: new Error(text) });
}

/** The error that a reply stands for; undefined if it is no error reply. */
export function errorIn(reply: RespValue): MemDbError | undefined {
  return typeof reply === 'object' && reply !== null && 'error' in reply ? errorOfReply(reply.error) : undefined;
}

/** Throws MemDbError for an error reply, and ProtocolError for a missing one. */
export function checkedReply(reply: RespValue | undefined): RespValue {
  if (reply === undefined) return unexpected('there');
  const error = errorIn(reply);
  if (error !== undefined) throw error;
  return reply;
}

/** Reads the reply to a single command in place, so `read` must copy what it keeps. An error reply fails the call. */
export function replyReader<Result>(read: ReadReply<Result>): ReadBody<Result> {
  return (bytes, view, start, end) => {
    const reply = readOnlyReply(bytes, view, start, end);
    return errorIn(reply) ?? read(reply);
  };
}
