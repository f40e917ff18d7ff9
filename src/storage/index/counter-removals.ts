import { partitionOfHash } from '@memdb/protocol';
import { entryBoundOf } from '../../model/purge-rules.js';
import {
  COUNTER_ENTRY_NAMESPACE,
  kindOf,
  namespaceOf,
  RECORD_HEADER_BYTES,
  RecordKind,
  recordCounter,
  recordKeyLength,
  recordKindLength,
} from '../../model/record.js';
import type { SegmentTable } from '../log/segment-table.js';
import { verifyRecord } from '../log/verify-record.js';
import type { KeyIndex } from './hash-table.js';
import type { PartitionDigests } from './partition-digests.js';
import type { Watermarks } from './watermarks.js';

/** The parts of a `KeyDirectory` that removals need. */
interface Directory {
  readonly segments: SegmentTable;
  readonly index: KeyIndex;
  readonly watermarks: Watermarks;
  readonly versions: PartitionDigests;
  locate(hash: number, view: DataView, keyStart: number, keyLength: number, namespace: number): number;
  erase(hash: number, location: number): void;
}

/**
 * How an entry of a counter and its removal, which have one key, bear on each other in the index (docs/design/counters.md#deletions).
 * Each method moves the index's last lookup.
 *
 * Invariant: the index has no entry whose removal is as new as it is.
 */
export class CounterRemovals {
  readonly #directory: Directory;

  constructor(directory: Directory) {
    this.#directory = directory;
  }

  /** The Lamport counter of the indexed entry or removal with this key; 0 if there is none. */
  counterOf(kind: number, hash: number, view: DataView, keyStart: number, keyLength: number): number {
    const { segments } = this.#directory;
    const location = this.#directory.locate(hash, view, keyStart, keyLength, namespaceOf(kind));
    if (location === 0) return 0;
    verifyRecord(segments.segmentAt(location), segments.offsetAt(location));
    return recordCounter(segments.segmentAt(location).view, segments.offsetAt(location));
  }

  /** Whether an entry or removal that the index lacks has been removed or purged, and so must not come back. */
  hasEnded(kind: number, hash: number, view: DataView, keyStart: number, keyLength: number, counter: number): boolean {
    const { watermarks, index } = this.#directory;
    const isCovered = counter < entryBoundOf(watermarks.of(partitionOfHash(hash, index.partitions)));
    if (kind === RecordKind.counterRemoval)
      return isCovered && this.counterOf(RecordKind.counterEntry, hash, view, keyStart, keyLength) === 0;
    return isCovered || counter <= this.counterOf(RecordKind.counterRemoval, hash, view, keyStart, keyLength);
  }

  /** Erases the entry that the newly indexed removal at `offset` ends, if it does. */
  onIndexed(hash: number, view: DataView, offset: number): void {
    const { index, versions } = this.#directory;
    const [keyStart, keyLength] = [offset + RECORD_HEADER_BYTES, recordKeyLength(view, offset)];
    const counter = this.counterOf(RecordKind.counterEntry, hash, view, keyStart, keyLength);
    // It has the stamp of its entry, which may be old.
    versions.hasLateArrival[index.foundPartition] = 1;
    if (counter !== 0 && counter <= recordCounter(view, offset))
      this.#directory.erase(hash, index.find(hash, view, keyStart, keyLength, COUNTER_ENTRY_NAMESPACE));
  }

  /** Whether the record at `offset` is a removal that no purge may erase, since its entry has gone on. */
  isNeeded(hash: number, view: DataView, offset: number): boolean {
    if (kindOf(recordKindLength(view, offset)) !== RecordKind.counterRemoval) return false;
    return (
      this.counterOf(
        RecordKind.counterEntry,
        hash >>> 0,
        view,
        offset + RECORD_HEADER_BYTES,
        recordKeyLength(view, offset),
      ) !== 0
    );
  }
}
