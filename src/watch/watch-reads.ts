import type { OutgoingBuffer } from '@memdb/protocol';

/** Names of the listing, up to a position. */
export interface ListedPage {
  readonly names: readonly string[];
  /** The position of each name. They are to the listing what LSNs are to a log. */
  readonly lsns: readonly number[];
  readonly reachLsn: number;
}

/** A key that is read for watchers, and what came of it. */
export interface NameRead {
  /** The `byteText` of the key. */
  readonly name: string;
  /** Where its version stands in the buffer of the step; `end` is 0 while it has none. */
  start: number;
  end: number;
  /** No quorum answered. */
  hasFailed: boolean;
}

/** How watches learn what keys hold, and which keys there are. `done` is called in a later turn, or at the end of this one. */
export interface WatchReads {
  /** Reads keys at quorum, and appends their versions to `out` as replies have them. Where `out` grows too long, some are left out. */
  read(namespace: number, names: readonly NameRead[], out: OutgoingBuffer, done: () => void): void;
  /** The next keys with a prefix behind a position of the listing; undefined where no quorum answered. */
  list(namespace: number, prefix: string, after: number, done: (page: ListedPage | undefined) => void): void;
}
