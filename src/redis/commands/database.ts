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
  /** A quorum read. With `mayBeStale` one replica may answer, so a write must not depend on the result. */
  get(key: Uint8Array, mayBeStale?: boolean): Promise<KeyContent>;
  has(key: Uint8Array, mayBeStale?: boolean): Promise<boolean>;
  /** See `NextContent` for the arguments. */
  set(key: Uint8Array, value: Uint8Array, expiresAtMs: number, isAbsolute?: boolean): Promise<void>;
  delete(key: Uint8Array): Promise<void>;
  change(key: Uint8Array, change: KeyChange): Promise<ChangeReply>;
  /** Runs a read-modify-write atomically: other clients see the key as it was before the step, or after it. */
  step<Result>(key: Uint8Array, step: KeyStep<Result>): Promise<Result>;
  /**
   * A page of the keys that begin with `prefix`, from `cursor` on; 0 is the beginning. In rare cases the next page
   * repeats a key.
   */
  scan(cursor: number, prefix: Uint8Array): Promise<KeyPage>;
  /** Every key that begins with `prefix`, once. */
  pages(prefix: Uint8Array): AsyncIterable<readonly Uint8Array[]>;
  /** Yields to the event loop, so that long work does not block other clients. */
  pause(): Promise<void>;
}
