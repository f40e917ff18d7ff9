import type { OutgoingBuffer } from '@memdb/protocol';
import { writeLatin1 } from '../../../model/page.js';
import {
  DoubleReply,
  EncodedReply,
  NULL_ARRAY,
  OK,
  oneLine,
  Pushes,
  RedisError,
  type Reply,
  Resp3Reply,
  Status,
  textReply,
  VerbatimReply,
} from './reply.js';

const [CR, LF, ZERO, BULK, INTEGER] = Buffer.from('\r\n0$:');
const LINE_END = '\r\n';
const OK_LINE = '+OK\r\n';
/** A loop copies text up to this length faster than a call into Node.js. */
const LOOPED_LENGTH_MAX = 32;
const RESP2_NIL = '$-1\r\n';
const RESP2_NULL_ARRAY = '*-1\r\n';
const RESP3_NIL = '_\r\n';

/** Writes one reply in version 2 or 3 of the protocol. */
export function writeReply(out: OutgoingBuffer, reply: Reply, version: number): void {
  if (typeof reply === 'string') writeWord(out, reply);
  else if (typeof reply === 'number' && reply === reply >>> 0) writeCount(out, INTEGER, reply);
  else if (typeof reply === 'number' || typeof reply === 'bigint') appendLatin1(out, `:${reply}${LINE_END}`);
  else if (reply === null) writeNil(out, version);
  else if (reply === OK) appendLatin1(out, OK_LINE);
  else if (Array.isArray(reply)) writeList(out, '*', reply, version);
  else if (reply === NULL_ARRAY) out.appendText(version === 3 ? RESP3_NIL : RESP2_NULL_ARRAY);
  else if (reply instanceof Uint8Array) writeBulk(out, reply);
  else if (reply instanceof EncodedReply) out.append(reply.bytes);
  else if (reply instanceof Status) out.appendText(`+${reply.text}${LINE_END}`);
  else if (reply instanceof RedisError) writeError(out, reply.message);
  else if (reply instanceof DoubleReply) {
    if (version === 3) out.appendText(`,${reply.text}${LINE_END}`);
    else writeWord(out, reply.text);
  } else if (reply instanceof VerbatimReply) {
    if (version === 3) writeVerbatim(out, 'txt', textReply(reply.text));
    else writeWord(out, textReply(reply.text));
  } else if (reply instanceof Resp3Reply) {
    if (version === 3) writeResp3(out, reply.value);
    else writeReply(out, reply.value.plain, version);
  } else if (reply instanceof Map) writeMap(out, reply, version);
  else if (reply instanceof Pushes) {
    for (const message of reply.messages) writeList(out, version === 3 ? '>' : '*', message, version);
  }
}

/** Writes a line with a type and a whole number below 2^32. Hot path. */
function writeCount(out: OutgoingBuffer, type: number, count: number): void {
  let digits = 1;
  for (let bound = 10; count >= bound; bound *= 10) digits++;
  const start = beginInteger(out, digits);
  const { bytes } = out;
  bytes[start - 1] = type;
  for (let at = start + digits - 1, rest = count; at >= start; at--, rest = (rest / 10) >>> 0)
    bytes[at] = ZERO + (rest % 10);
}

function writeList(out: OutgoingBuffer, type: string, items: readonly Reply[], version: number): void {
  writeCount(out, type.charCodeAt(0), items.length);
  for (const item of items) writeReply(out, item, version);
}

/** Writes a RESP error reply, replacing line breaks. `message` must begin with the error code, such as ERR. */
export function writeError(out: OutgoingBuffer, message: string): void {
  out.appendText(`-${oneLine(message)}${LINE_END}`);
}

export function writeNil(out: OutgoingBuffer, version: number): void {
  out.appendText(version === 3 ? RESP3_NIL : RESP2_NIL);
}

/**
 * Writes the header and CRLF of a bulk string, leaving a gap of `length` bytes. Returns the gap's offset; the caller
 * must fill it before writing anything else. Hot path.
 */
export function beginBulk(out: OutgoingBuffer, length: number): number {
  let digits = 1;
  for (let rest = length; rest >= 10; rest = (rest / 10) | 0) digits++;
  const start = out.reserve(digits + 3 + length + 2);
  const { bytes } = out;
  bytes[start] = BULK;
  let rest = length;
  for (let at = start + digits; at > start; at--) {
    const tens = (rest / 10) | 0;
    bytes[at] = ZERO + rest - 10 * tens;
    rest = tens;
  }
  const at = start + digits + 3;
  bytes[at - 2] = CR;
  bytes[at - 1] = LF;
  bytes[at + length] = CR;
  bytes[at + length + 1] = LF;
  return at;
}

/**
 * Writes a RESP integer reply with a gap for `length` digits. Returns the gap's offset, for the caller to fill. Hot
 * path.
 */
export function beginInteger(out: OutgoingBuffer, length: number): number {
  const start = out.reserve(length + 3);
  out.bytes[start] = INTEGER;
  out.bytes[start + length + 1] = CR;
  out.bytes[start + length + 2] = LF;
  return start + 1;
}

function writeBulk(out: OutgoingBuffer, value: Uint8Array): void {
  const at = beginBulk(out, value.length);
  out.bytes.set(value, at);
}

function writeWord(out: OutgoingBuffer, word: string): void {
  const at = beginBulk(out, word.length);
  fillLatin1(out.bytes, at, word);
}

/** Appends text that has one character for each byte. Hot path. */
export function appendLatin1(out: OutgoingBuffer, text: string): void {
  const at = out.reserve(text.length);
  fillLatin1(out.bytes, at, text);
}

function fillLatin1(bytes: Uint8Array, at: number, text: string): void {
  if (text.length > LOOPED_LENGTH_MAX) writeLatin1(bytes, at, text);
  else for (let index = 0; index < text.length; index++) bytes[at + index] = text.charCodeAt(index);
}

/** Writes a RESP3 verbatim string. `format` is cut or padded to the three bytes that the protocol requires. */
function writeVerbatim(out: OutgoingBuffer, format: string, text: string): void {
  appendLatin1(out, `=${4 + text.length}${LINE_END}${format.slice(0, 3).padEnd(3)}:${text}${LINE_END}`);
}

function writeResp3(out: OutgoingBuffer, value: Resp3Reply['value']): void {
  if (value.type === 'boolean') out.appendText(`#${value.plain === 1 ? 't' : 'f'}${LINE_END}`);
  else if (value.type === 'big-number') appendLatin1(out, `(${value.plain}${LINE_END}`);
  else if (value.type === 'verbatim') writeVerbatim(out, value.format, value.plain);
  else if (value.type === 'set') writeList(out, '~', value.plain, 3);
  else if (value.type === 'pairs') {
    out.appendText(`*${value.plain.length / 2}${LINE_END}`);
    for (let at = 0; at < value.plain.length; at += 2) writeList(out, '*', value.plain.slice(at, at + 2), 3);
  } else {
    const items = value.type === 'map' ? value.plain : (value.plain as readonly (readonly Reply[])[]).flat();
    out.appendText(`%${items.length / 2}${LINE_END}`);
    for (const item of items) writeReply(out, item, 3);
  }
}

function writeMap(out: OutgoingBuffer, map: ReadonlyMap<string, Reply>, version: number): void {
  out.appendText(version === 3 ? `%${map.size}${LINE_END}` : `*${2 * map.size}${LINE_END}`);
  for (const [name, value] of map) {
    writeWord(out, name);
    writeReply(out, value, version);
  }
}
