import { latin1Of } from '../../../model/page.js';
import { RedisError } from '../core/reply.js';

/** The id of a stream's entry: its milliseconds in the upper 64 bits, and its sequence number in the lower. */
export type StreamId = bigint;
/** An id as its 16 bytes, which sort as the ids do. */
export type IdKey = string;

export const SEQUENCE_MAX: bigint = 2n ** 64n - 1n;
const ID_MAX: StreamId = 2n ** 128n - 1n;
export const ID_BYTES = 16;
export const ZERO_KEY: IdKey = '\0'.repeat(ID_BYTES);
export const LAST_KEY: IdKey = '\xff'.repeat(ID_BYTES);
const INVALID_ID_ERROR = 'ERR Invalid stream ID specified as stream command argument';
const ID_BUFFER = Buffer.alloc(ID_BYTES);

/** Parses `ms-sequence`, or `ms` with `missingSequence`. Undefined for any other word. */
export function streamIdOf(word: string, missingSequence: bigint): StreamId | undefined {
  const [, ms, sequence] = /^(\d{1,40})(?:-(\d{1,40}))?$/.exec(word) ?? [];
  if (ms === undefined) return undefined;
  const [high, low] = [BigInt(ms), sequence === undefined ? missingSequence : BigInt(sequence)];
  return high > SEQUENCE_MAX || low > SEQUENCE_MAX ? undefined : (high << 64n) | low;
}

/** Like `streamIdOf`, but throws RedisError. */
export function parseStreamId(word: string, missingSequence: bigint): StreamId {
  const id = streamIdOf(word, missingSequence);
  if (id === undefined) throw new RedisError(INVALID_ID_ERROR);
  return id;
}

export function parseIdKey(word: string): IdKey {
  return keyOfId(parseStreamId(word, 0n));
}

/** Parses an end of a range. `step` is 1 for the lower end, and -1 for the upper. */
export function parseRangeEnd(word: string, step: bigint): IdKey {
  if (word === '-' || word === '+') return word === '-' ? ZERO_KEY : LAST_KEY;
  const isExclusive = word.length > 1 && word.startsWith('(');
  const id =
    parseStreamId(word.slice(Number(isExclusive)), step === 1n ? 0n : SEQUENCE_MAX) + (isExclusive ? step : 0n);
  if (id < 0n || id > ID_MAX) throw new RedisError(`ERR invalid ${step === 1n ? 'start' : 'end'} ID for the interval`);
  return keyOfId(id);
}

/** A bound of a range that lies between this id and the next. */
export function justAfter(id: IdKey): string {
  return `${id}\0`;
}

export function keyOfId(id: StreamId): IdKey {
  ID_BUFFER.writeBigUInt64BE(id >> 64n, 0);
  ID_BUFFER.writeBigUInt64BE(id & SEQUENCE_MAX, 8);
  return latin1Of(ID_BUFFER, 0, ID_BYTES);
}

/** Half of an id. Hot path. */
function halfAt(key: IdKey, start: number): number | bigint {
  let half = 0;
  for (let at = start; at < start + 8; at++) half = 256 * half + key.charCodeAt(at);
  return half <= Number.MAX_SAFE_INTEGER ? half : Buffer.from(key, 'latin1').readBigUInt64BE(start);
}

/** The id after `last`, which must not be the highest. Hot path. */
export function nextKey(last: IdKey): IdKey {
  let carry = 1;
  for (let at = ID_BYTES - 1; at >= 0; at--) {
    const sum = last.charCodeAt(at) + carry;
    ID_BUFFER[at] = sum;
    carry = sum >>> 8;
  }
  return latin1Of(ID_BUFFER, 0, ID_BYTES);
}

/** The first id of this millisecond that is above `last`, or else the id after `last`. Hot path. */
export function keyAtTime(nowMs: number, last: IdKey): IdKey {
  const ms = Math.floor(nowMs);
  if (ms <= halfAt(last, 0)) return nextKey(last);
  ID_BUFFER.writeUInt32BE(Math.floor(ms / 2 ** 32), 0);
  ID_BUFFER.writeUInt32BE(ms >>> 0, 4);
  for (let at = 8; at < ID_BYTES; at++) ID_BUFFER[at] = 0;
  return latin1Of(ID_BUFFER, 0, ID_BYTES);
}

export function idText(key: IdKey): string {
  return `${halfAt(key, 0)}-${halfAt(key, 8)}`;
}
