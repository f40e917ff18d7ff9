import type { OutgoingBuffer } from '@memdb/protocol';

/** A page of key names, from a log or from the listing (the initial scan of existing keys). */
export interface KeyNamePage {
  readonly names: readonly string[];
  /** For each key in the page, its LSN in the log, or its position in the initial scan. */
  readonly lsns: readonly number[];
  readonly reachLsn: number;
}

/** A key that is read for watchers, and the result. */
export interface WatchedKeyRead {
  /** The key as a string with one character per byte. */
  readonly name: string;
  /**
   * The key's encoded version is at `[start, end)` of the shared result buffer; `end` is 0 until the key has been read.
   */
  start: number;
  end: number;
  /** Whether the read of this key failed because no quorum answered. */
  hasFailed: boolean;
}

/**
 * The key reads and scans that watches need. `done` is never called before the end of the current event-loop iteration.
 */
export interface WatchReads {
  /** Reads keys at quorum, and appends their encoded versions to `out`. Some are left out if `out` grows too long. */
  read(namespace: number, names: readonly WatchedKeyRead[], out: OutgoingBuffer, done: () => void): void;
  /** Lists the next keys with a prefix after a position; the page is undefined if no quorum answered. */
  list(namespace: number, prefix: string, after: number, done: (page: KeyNamePage | undefined) => void): void;
}
