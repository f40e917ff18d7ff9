import { DatabaseKeys, type Sample } from './database-keys.js';
import type { Entry } from './entry.js';
import type { PageWriter } from './page-writer.js';
import type { Sliced } from './work.js';
import type { Base, CheckpointPace } from './working-set.js';

/** Keys that are opened from a checkpoint and a journal, and write the next checkpoint. Those of a thread only borrow from such. */
export abstract class StoredKeys extends DatabaseKeys {
  /** An estimate of the memory that this object keeps. */
  abstract readonly heldBytes: number;

  /** Stores an entry from the journal. `nowMs` is 0 unless that counts as a use. */
  abstract replay(name: string, entry: Entry, nowMs: number): void;

  /** When a key that exists was last used; 0 if that is unknown. */
  abstract usedMsOf(name: string, nowMs: number): number;

  /** Looks at `SAMPLED_KEYS` from a cursor on. With `isVolatile`, only those with an expiry count. */
  abstract sample(cursor: number, isVolatile: boolean, nowMs: number): Sample;

  /** Calls `expire` for up to `most` keys that may be due at `nowMs`. It must remove what has expired. */
  abstract eachDue(nowMs: number, most: number, expire: (name: string) => void): void;

  /** No other checkpoint may be in progress. Later writes have the generation `next`. */
  abstract beginCheckpoint(next: number, writer: PageWriter, pace: CheckpointPace): Sliced<Base>;

  /** Gives up what can be read again, while that takes more than `bytesMax`. It looks at up to `most` keys. */
  abstract trim(bytesMax: number, most: number, isOnlyRead: boolean): void;
}
