import { type ChangeReply, type CommandWords, type KeyChange, MemDbError, type Message } from '@memdb/protocol';
import type { KeyContent } from '../../model/apply-change.js';
import type { KeyStep } from './key-view.js';
import type { Reply } from './reply.js';

/** A page of keys. `next` is the cursor of the next page, or 0 after the last. */
export interface KeyPage {
  readonly keys: readonly Uint8Array[];
  readonly next: number;
}

/** The key-value store that commands run against, backed by a node or a client. Failures are `MemDbError`s. */
export interface Database {
  /** Reads a key from a quorum. With `mayBeStale` one replica may answer, so no write may depend on the result. */
  get(key: Uint8Array, mayBeStale?: boolean): Promise<KeyContent>;
  has(key: Uint8Array, mayBeStale?: boolean): Promise<boolean>;
  /**
   * Writes a value unconditionally. `expiresAtMs` is Unix milliseconds, or 0 for never. `isAbsolute` means that the
   * client gave a point in time rather than a TTL.
   */
  set(key: Uint8Array, value: Uint8Array, expiresAtMs: number, isAbsolute?: boolean): Promise<void>;
  delete(key: Uint8Array): Promise<void>;
  change(key: Uint8Array, change: KeyChange): Promise<ChangeReply>;
  /**
   * Runs commands at the key's proposer in one step, then publishes their messages. Returns a reply for each. In an
   * atomic database they may use any key, and of the methods on keys only this one works.
   */
  execute(key: Uint8Array, commands: readonly CommandWords[], isWrite: boolean): Promise<readonly Reply[]>;
  /** Returns the number of subscriptions that the message was sent to. */
  publish(message: Message): number | Promise<number>;
  /**
   * Runs the callback `step` as an atomic read-modify-write of one key. Other clients see all of its writes or none.
   */
  step<Result>(key: Uint8Array, step: KeyStep<Result>): Promise<Result>;
  /**
   * A page of the keys that begin with `prefix`, from `cursor` on; 0 is the beginning. In rare cases the next page
   * repeats a key.
   */
  scan(cursor: number, prefix: Uint8Array): Promise<KeyPage>;
  /** Iterates, page by page, over all keys that begin with `prefix`. No key is repeated. */
  pages(prefix: Uint8Array): AsyncIterable<readonly Uint8Array[]>;
  /** Yields to the event loop, so that long work does not block other clients. With `ms`, it waits that long. */
  pause(ms?: number): Promise<void>;
}

/** Sends the messages of a script whose writes are committed. If one is refused, the error says so. */
export async function publishAfterCommit(
  database: Pick<Database, 'publish'>,
  messages: readonly Message[],
): Promise<void> {
  try {
    for (const message of messages) await database.publish(message);
  } catch (error) {
    if (!(error instanceof MemDbError)) throw error;
    const text = `the script has run, but not all of its messages were sent: ${error.message}`;
    throw new MemDbError(error.code, text, { outcome: 'unknown', retryable: false, cause: error });
  }
}
