import { isPaxosRecordKind } from '../../model/record.js';
import { forgettableBytes, hasJournal } from '../../model/retry-bytes.js';
import type { Segment } from '../log/segment.js';
import type { SegmentTable } from '../log/segment-table.js';
import type { KeyIndex } from './hash-table.js';
import { IndexWalk } from './index-walk.js';

interface Directory {
  readonly index: KeyIndex;
  readonly segments: SegmentTable;
}

/** Finds the Paxos states that keep much for retries, or a journal, one slice of the index at a time. */
export class ForgettableStates {
  count = 0;
  readonly #directory: Directory;
  readonly #walk: IndexWalk;
  #byPartition: Int32Array = new Int32Array(0);

  constructor(directory: Directory) {
    this.#directory = directory;
    this.#walk = new IndexWalk(directory.index, (partition) => this.#byPartition[partition] === 0);
  }

  reset(partitions: number): void {
    this.count = 0;
    this.#byPartition = new Int32Array(partitions);
  }

  /** For a record that has entered the index (+1) or left it (-1). Hot path. */
  note(partition: number, kind: number, view: DataView, offset: number, delta: number): void {
    if (!isPaxosRecordKind(kind) || !isForgettable(view, offset)) return;
    this.count += delta;
    this.#byPartition[partition] += delta;
  }

  /** Scans about `slots` slots, and returns those records up to `lsn`. Their checksums have not been verified. */
  scan(slots: number, lsn: number): { readonly segment: Segment; readonly offset: number }[] {
    const { segments } = this.#directory;
    const found: { segment: Segment; offset: number }[] = [];
    this.#walk.step(slots, (_mixed, location) => {
      const segment = segments.segmentAt(location);
      const offset = segments.offsetAt(location);
      if (!isPaxosRecordKind(segment.kindAt(offset)) || segment.lsnAt(offset) > lsn) return;
      if (isForgettable(segment.view, offset)) found.push({ segment, offset });
    });
    return found;
  }
}

/** Hot path. */
function isForgettable(view: DataView, offset: number): boolean {
  return forgettableBytes(view, offset) !== 0 || hasJournal(view, offset);
}
