import type { WireTopology } from '@memdb/protocol';
import { DATABASES, databaseAt } from '../model/database-prefix.js';
import { returnedRangeOf } from '../model/database-range.js';
import { type ReplyError, refusal } from '../requests/replies.js';

const CLOSED: ReplyError = refusal('not-permitted', 'this database is closed, since its application gives it back');
export const CLOSED_AFTER_ATTEMPT: ReplyError = { ...CLOSED, outcome: 'unknown' };

/** Keeps writes out of the databases that applications give back (docs/design/applications.md#giving-databases-back). */
export class ClosedDatabases {
  /** By database: the last epoch in which this node has seen it closed. No request outlives a restart, so memory suffices. */
  readonly #closedInEpoch: Float64Array = new Float64Array(DATABASES);
  #epoch = 0;
  #wasAnyClosed = false;

  onEpoch({ epoch, applications }: WireTopology): void {
    this.#epoch = epoch;
    for (const database of applications?.all.flatMap((one) => returnedRangeOf(one).databases) ?? []) {
      this.#closedInEpoch[database] = epoch;
      this.#wasAnyClosed = true;
    }
  }

  /** Why a key must not be written. `sentInEpoch` is that of the node which has forwarded the write, or 0. Hot path. */
  refusalOf(view: DataView, start: number, length: number, sentInEpoch: number): ReplyError | undefined {
    if (!this.#wasAnyClosed) return undefined;
    const epoch = Math.min(this.#epoch, sentInEpoch || this.#epoch);
    return epoch <= this.#closedInEpoch[databaseAt(view, start, length)] ? CLOSED : undefined;
  }
}
