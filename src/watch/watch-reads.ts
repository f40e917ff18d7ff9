import type { OutgoingBuffer } from '@memdb/protocol';

/** A page of key names, from a log or from the listing (the initial scan of existing keys). */
export interface ListedPage {
  readonly names: readonly string[];
  /** The position of each name: its LSN, or its place in the listing. */
  readonly lsns: readonly number[];
  readonly reachLsn: number;
}

/** A key that is read for watchers, and the result. */
export interface NameRead {
  /** The `byteText` of the key. */
  readonly name: string;
  /** Where its version is stored in the step's buffer; `end` is 0 while it has none. */
  start: number;
  end: number;
  /** No quorum answered. */
  hasFailed: boolean;
}

/** How watches read and list keys. `done` is called at the end of this turn at the earliest. */
export interface WatchReads {
  /** Reads keys at quorum, and appends their encoded versions to `out`. Some are left out if `out` grows too long. */
  read(namespace: number, names: readonly NameRead[], out: OutgoingBuffer, done: () => void): void;
  /** Lists the next keys with a prefix after a position; the page is undefined if no quorum answered. */
  list(namespace: number, prefix: string, after: number, done: (page: ListedPage | undefined) => void): void;
}
