import { isExpired } from '../../model/record.js';
import { IndexWalk } from './index-walk.js';
import type { KeyDirectory } from './key-directory.js';

/**
 * Counts expired values for a metric, one slice of the index at a time. Such values already read as absent; purging
 * frees their memory.
 */
export class ExpiredKeys {
  readonly #directory: KeyDirectory;
  readonly #walk: IndexWalk;
  /** The result of the last complete pass. */
  count = 0;
  #counted = 0;

  constructor(directory: KeyDirectory) {
    this.#directory = directory;
    this.#walk = new IndexWalk(directory.index, (partition) => directory.versions.mortal[partition] === 0);
  }

  /** Looks at about `slots` slots; `nowMs` is the wall clock. 100 ns for each key that is not in the cache. */
  step(slots: number, nowMs: number): void {
    const { segments } = this.#directory;
    const isComplete = this.#walk.step(slots, (_mixed, location) => {
      if (isExpired(segments.segmentAt(location).view, segments.offsetAt(location), nowMs)) this.#counted++;
    });
    if (!isComplete) return;
    this.count = this.#counted;
    this.#counted = 0;
  }
}
