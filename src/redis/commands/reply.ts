/** A reply that consists of text. Its subclass decides how it is encoded. */
class TextReply {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }
}

/** A simple string of the protocol, such as OK. */
export class Status extends TextReply {}
/** Text for people, such as the reply to INFO: a verbatim string in RESP3, a bulk string in RESP2. */
export class Report extends TextReply {}
/** A decimal number: a double in RESP3, a bulk string in RESP2. */
export class Fraction extends TextReply {}

/** Pub/sub messages, sent one after the other: pushes in RESP3, arrays in RESP2. */
export class Pushes {
  readonly messages: readonly (readonly Reply[])[];

  constructor(messages: readonly (readonly Reply[])[]) {
    this.messages = messages;
  }
}

/** An error reply. Its text begins with a code in capitals, by which clients tell errors apart. */
export class RedisError extends Error {
  override readonly name: string = 'RedisError';
}

/** The null array. RESP2 encodes it differently from the null bulk string. */
export const NO_LIST: unique symbol = Symbol('no list');

/** The reply of a command, independent of the protocol version. Text and bytes are bulk strings, null is nil. */
export type Reply =
  | null
  | typeof NO_LIST
  | number
  | bigint
  | string
  | Uint8Array
  | Status
  | Report
  | Fraction
  | Pushes
  | RedisError
  | readonly Reply[]
  | ReadonlyMap<string, Reply>;

export const OK: Status = new Status('OK');
export const QUEUED: Status = new Status('QUEUED');
