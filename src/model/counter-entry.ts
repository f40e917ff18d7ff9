import { type CounterEntryList, counterHash, keyHash, readCounter, writeCounter } from '@memdb/protocol';
import {
  ENTRY_ID_BYTES,
  isEntryKind,
  kindOf,
  RECORD_HEADER_BYTES,
  RecordKind,
  recordCounter,
  recordExpiresAtMs,
  recordKeyLength,
  recordKindLength,
} from './record.js';

/**
 * The record of one entry of a counter (docs/design/log-format.md). A counter has an entry for each node and generation that
 * added to it; only that node ever raises the sums of its entry, each time with a newer stamp. So of two records of an
 * entry the one with the newer stamp has both sums at least as large, or a later expiry, and keeping the newest merges them.
 * A removal has the same form.
 *
 *     key    the counter's name, u16 node number, u64 generation
 *     value  u64 added, u64 subtracted
 *
 * Only the name is hashed, so all entries of a counter are in one partition, and one index lookup finds them all.
 */
export function writeCounterEntryId(view: DataView, at: number, node: number, generation: number): void {
  view.setUint16(at, node, true);
  writeCounter(view, at + 2, generation);
}
/**
 * Reads the writer's generation number from the id of a counter entry at `at`. The id is the end of the record's key.
 */
export function entryGeneration(view: DataView, at: number): number {
  return readCounter(view, at + 2);
}

/**
 * A **seal** is a removal with an expiry whose generation is its own Lamport counter, as that of no entry is. It ends the entries and
 * seals of its counter that are older and expire no later (docs/design/counters.md#seals).
 */
export function isSeal(entries: CounterEntryList, index: number): boolean {
  return (
    entries.isRemoval(index) && entries.expiresAtMs(index) !== 0 && entries.generation(index) === entries.counter(index)
  );
}

export function isSealAt(view: DataView, offset: number): boolean {
  if (kindOf(recordKindLength(view, offset)) !== RecordKind.counterRemoval) return false;
  const idAt = offset + RECORD_HEADER_BYTES + recordKeyLength(view, offset) - ENTRY_ID_BYTES;
  return recordExpiresAtMs(view, offset) !== 0 && entryGeneration(view, idAt) === recordCounter(view, offset);
}

/** Whether a seal with the first stamp and expiry ends an entry or seal with the second. */
export function sealEnds(sealCounter: number, sealMs: number, counter: number, expiresAtMs: number): boolean {
  return counter < sealCounter && expiresAtMs !== 0 && expiresAtMs <= sealMs;
}

/** The hash under which a record is indexed: that of its key, or of the name of its counter. Hot path. */
export function recordHash(
  kind: number,
  bytes: Uint8Array,
  view: DataView,
  keyStart: number,
  keyLength: number,
  seed: number,
): number {
  if (kind < RecordKind.counterEntry) return keyHash(bytes, view, keyStart, keyLength, seed);
  const nameLength = isEntryKind(kind) ? keyLength - ENTRY_ID_BYTES : keyLength;
  return counterHash(bytes, view, keyStart, nameLength, seed);
}
