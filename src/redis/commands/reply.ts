/** A short text of the server's own, such as OK: a simple string of the protocol. */
export class Status {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }
}

/** Lines for a person, as `INFO` gives them. */
export class Report {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }
}

/** A number with a fraction: a type of its own from version 3 of the protocol on, and text before. */
export class Fraction {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }
}

/** Messages of publish and subscribe, one after the other: a type of their own from version 3 of the protocol on, and lists before. */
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

/** There is no list. Before version 3 of the protocol this is another nil than that of a missing text. */
export const NO_LIST: unique symbol = Symbol('no list');

/** What a command answers, whatever version of the protocol it leaves in. Text and bytes are bulk strings, null is nil. */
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
