import { byteText, decodeResp, type RespValue } from '@memdb/protocol';

/** A reply that consists of text. Its subclass decides how it is encoded. */
class TextReply {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }
}

/** Replaces line breaks with spaces. In a reply without a length prefix, a line break would end the reply. */
export function oneLine(text: string): string {
  return text.replaceAll(/[\r\n]/g, ' ');
}

/** A simple string of the protocol, such as OK. */
export class Status extends TextReply {
  constructor(text: string) {
    super(oneLine(text));
  }
}
/** Text for people, such as the reply to INFO: a verbatim string in RESP3, a bulk string in RESP2. */
export class VerbatimReply extends TextReply {}
/** A decimal number: a double in RESP3, a bulk string in RESP2. */
export class DoubleReply extends TextReply {}

/** Further RESP3 reply types. RESP2 and HTTP clients get just the `plain` field. */
export type Resp3<List> =
  | { readonly type: 'boolean'; readonly plain: number }
  | { readonly type: 'big-number'; readonly plain: string }
  /** A RESP3 verbatim string. `format` is its type tag, such as `txt`, in Latin-1. */
  | { readonly type: 'verbatim'; readonly format: string; readonly plain: string }
  | { readonly type: 'set'; readonly plain: List }
  /** A RESP3 map, as a flat list in which keys and values alternate. */
  | { readonly type: 'map'; readonly plain: List }
  /** An array of pairs, as a flat list. */
  | { readonly type: 'pairs'; readonly plain: List }
  /** A RESP3 map, as a list of pairs. */
  | { readonly type: 'map-of-pairs'; readonly plain: List };

export class Resp3Reply {
  readonly value: Resp3<readonly Reply[]>;

  constructor(value: Resp3<readonly Reply[]>) {
    this.value = value;
  }
}

/** Pub/sub messages, sent one after the other: pushes in RESP3, arrays in RESP2. */
export class Pushes {
  readonly messages: readonly (readonly Reply[])[];

  constructor(messages: readonly (readonly Reply[])[]) {
    this.messages = messages;
  }
}

/** A reply that a key's proposer has encoded, in the RESP version of the connection. */
export class EncodedReply {
  readonly bytes: Uint8Array;

  constructor(bytes: Uint8Array) {
    this.bytes = bytes;
  }
}

/** An error reply. Its text begins with a code in capitals, by which clients tell errors apart. */
export class RedisError extends Error {
  override readonly name: string = 'RedisError';
}

/** The error of a script that failed after a write. As in Redis, the write is not rolled back. */
export class ErrorAfterWrite extends RedisError {
  readonly hasWritten: true = true;
}

/** The null array. RESP2 encodes it differently from the null bulk string. */
export const NULL_ARRAY: unique symbol = Symbol('no list');

/** The reply of a command, independent of the protocol version. Null is nil. Bytes and strings are bulk strings, and a string has one character for each byte. */
export type Reply =
  | null
  | typeof NULL_ARRAY
  | number
  | bigint
  | string
  | Uint8Array
  | Status
  | VerbatimReply
  | DoubleReply
  | Resp3Reply
  | Pushes
  | EncodedReply
  | RedisError
  | readonly Reply[]
  | ReadonlyMap<string, Reply>;

export const OK: Status = new Status('OK');
export const QUEUED: Status = new Status('QUEUED');
export const WRONG_TYPE_ERROR = 'WRONGTYPE Operation against a key holding the wrong kind of value';

export const STRING_TOO_LONG = 'ERR string exceeds maximum allowed size (proto-max-bulk-len)';

/** Text for people as a bulk string. */
export function textReply(text: string): string {
  return Buffer.from(text).toString('latin1');
}

/** Decodes a reply if it is encoded. It must use only the types of RESP2. */
export function plainReply(reply: Reply): Reply {
  return reply instanceof EncodedReply ? replyOfResp(decodeResp(reply.bytes)) : reply;
}

/** Whether a reply, which may be encoded, is the error with this text. */
export function isError(reply: Reply | undefined, message: string): boolean {
  if (!(reply instanceof EncodedReply)) return reply instanceof RedisError && reply.message === message;
  return reply.bytes.length === message.length + 3 && byteText(reply.bytes) === `-${message}\r\n`;
}

/** Like `plainReply`, but throws an error reply. */
export function decodedReply(reply: Reply): Reply {
  const plain = plainReply(reply);
  if (plain instanceof RedisError) throw plain;
  return plain;
}

function replyOfResp(value: RespValue): Reply {
  if (value === null || typeof value !== 'object' || value instanceof Uint8Array) return value;
  if ('status' in value) return new Status(value.status);
  return 'error' in value ? new RedisError(value.error) : value.map(replyOfResp);
}

/** The reply to a command that has met an unexpected error away from its connection, and has changed nothing. */
export const COMMAND_FAILED = 'ERR the node failed to run this command; its log says why';
