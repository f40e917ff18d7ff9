import { partitionOfHash } from '@memdb/protocol';
import { entryGeneration, isSealAt, sealEnds } from '../../model/counter-entry.js';
import { entryBoundOf } from '../../model/purge-rules.js';
import {
  COUNTER_ENTRY_NAMESPACE,
  ENTRY_ID_BYTES,
  isEntryKind,
  kindOf,
  namespaceOf,
  RECORD_HEADER_BYTES,
  RecordKind,
  recordCounter,
  recordExpiresAtMs,
  recordKeyLength,
  recordKindLength,
} from '../../model/record.js';
import { sameBytes } from '../../model/same-bytes.js';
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
 * Invariant: the index has no entry whose removal is as new as it is, and nothing that a seal ends.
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
  hasEnded(
    kind: number,
    hash: number,
    view: DataView,
    keyStart: number,
    keyLength: number,
    counter: number,
    expiresAtMs: number,
  ): boolean {
    const { watermarks, index } = this.#directory;
    const isCovered = counter < entryBoundOf(watermarks.of(partitionOfHash(hash, index.partitions)));
    const isRemoval = kind === RecordKind.counterRemoval;
    const isSeal =
      isRemoval && expiresAtMs !== 0 && entryGeneration(view, keyStart + keyLength - ENTRY_ID_BYTES) === counter;
    if (isRemoval && !isSeal)
      return isCovered && this.counterOf(RecordKind.counterEntry, hash, view, keyStart, keyLength) === 0;
    if (expiresAtMs !== 0 && this.#isSealed(hash, view, keyStart, keyLength, counter, expiresAtMs)) return true;
    if (isSeal)
      return isCovered && this.#endedBySeal(hash, view, keyStart, keyLength, counter, expiresAtMs).length === 0;
    return isCovered || counter <= this.counterOf(RecordKind.counterRemoval, hash, view, keyStart, keyLength);
  }

  #isSealed(hash: number, view: DataView, keyStart: number, keyLength: number, counter: number, ms: number): boolean {
    const ends = (held: DataView, at: number): boolean =>
      isSealAt(held, at) && sealEnds(recordCounter(held, at), recordExpiresAtMs(held, at), counter, ms);
    return this.#locationsOf(hash, view, keyStart, keyLength, ends).length !== 0;
  }

  #endedBySeal(
    hash: number,
    view: DataView,
    keyStart: number,
    keyLength: number,
    counter: number,
    ms: number,
  ): number[] {
    const isEnded = (held: DataView, at: number): boolean =>
      (kindOf(recordKindLength(held, at)) === RecordKind.counterEntry || isSealAt(held, at)) &&
      sealEnds(counter, ms, recordCounter(held, at), recordExpiresAtMs(held, at));
    return this.#locationsOf(hash, view, keyStart, keyLength, isEnded);
  }

  /** Those entries and removals of the counter with this entry's key that match. They are verified. */
  #locationsOf(
    hash: number,
    view: DataView,
    keyStart: number,
    keyLength: number,
    matches: (held: DataView, offset: number) => boolean,
  ): number[] {
    const { index, segments } = this.#directory;
    const locations: number[] = [];
    index.forEachKeyWithHash(hash, (location) => {
      const [segment, at] = [segments.segmentAt(location), segments.offsetAt(location)];
      const held = segment.view;
      if (!isEntryKind(segment.kindAt(at)) || recordKeyLength(held, at) !== keyLength || !matches(held, at)) return;
      verifyRecord(segment, at);
      if (sameBytes(held, at + RECORD_HEADER_BYTES, view, keyStart, keyLength - ENTRY_ID_BYTES))
        locations.push(location);
    });
    return locations;
  }

  /** Erases what the newly indexed removal at `offset` ends. */
  onIndexed(hash: number, view: DataView, offset: number): void {
    const { index, versions } = this.#directory;
    const [keyStart, keyLength] = [offset + RECORD_HEADER_BYTES, recordKeyLength(view, offset)];
    const counter = this.counterOf(RecordKind.counterEntry, hash, view, keyStart, keyLength);
    // It has the stamp of its entry, which may be old.
    versions.hasLateArrival[index.foundPartition] = 1;
    if (counter !== 0 && counter <= recordCounter(view, offset))
      this.#directory.erase(hash, index.find(hash, view, keyStart, keyLength, COUNTER_ENTRY_NAMESPACE));
    if (!isSealAt(view, offset)) return;
    const [stamped, ms] = [recordCounter(view, offset), recordExpiresAtMs(view, offset)];
    for (const location of this.#endedBySeal(hash, view, keyStart, keyLength, stamped, ms))
      this.#directory.erase(hash, location);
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
