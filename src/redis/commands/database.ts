import type { ChangeReply, KeyChange } from '@memdb/protocol';
import type { KeyContent } from '../../model/apply-change.js';
import type { KeyStep } from './key-view.js';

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
  /** Yields to the event loop, so that long work does not block other clients. */
  pause(): Promise<void>;
}
