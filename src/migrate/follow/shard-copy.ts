import type { Owner } from './followed-keys.js';
import type { SourceLink } from './source-link.js';

/** One copy of a server's keys, and the writes after it. A link that cannot go on where it broke needs a new one. */
export interface ShardCopy extends Owner {
  readonly link: SourceLink;
  /** The id of the source's history, which changes with a restart or fail-over. Empty if the source does not tell it. */
  readonly history: string;
  /** False once the link has given it up. */
  readonly isCurrent: boolean;
  readonly isCopied: boolean;
  /** MemDB has all writes that the source had by this time. */
  readonly syncedAtMs: number;
  /** What has arrived and is not applied. */
  readonly waitingBytes: number;
  /** What keeps it behind, beside the amount of writes. */
  readonly hindrance: string | undefined;
  /** Stores some keys of the copy. Returns false if there was nothing to do. */
  copy(): Promise<boolean>;
  /** Applies some of the later writes. `stopMs` is when the follower was told to end. Returns false if there was nothing to do. */
  advance(stopMs: number | undefined): Promise<boolean>;
  /** `sinceMs` is a time up to which the key had all writes. */
  markStale(id: string, sinceMs?: number): void;
}
