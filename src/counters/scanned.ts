import {
  addLiveParts,
  appendScannedCounter,
  BodyWriter,
  CounterEntryList,
  Namespace,
  type OutgoingBuffer,
  viewOf,
} from '@memdb/protocol';
import { nameHash } from '../model/record.js';
import { appendScannedRecord } from '../model/scanned-counter.js';
import type { Store } from '../storage/store.js';

const SCRATCH_ENTRIES = new CounterEntryList();

/** Adds what this replica holds of a counter to the page of a scan. Returns the highest LSN of its records. */
export function appendCounterToPage(store: Store, name: Uint8Array, wallMs: number, page: OutgoingBuffer): number {
  const entries = SCRATCH_ENTRIES;
  entries.clear();
  store.entries.collectEntries(
    nameHash(Namespace.counter, name, store.hashSeed),
    viewOf(name),
    0,
    name.length,
    entries,
  );
  const { register, lastLsn } = store.entries;
  const records = new BodyWriter();
  let isAlive = register !== undefined && addLiveParts(new Map(), register.parts, wallMs).size !== 0;
  if (register !== undefined) appendScannedRecord(records, 0, 0, register.ballot, isAlive);
  for (let index = 0; index < entries.count; index++) {
    const node = entries.node(index);
    const counts = !entries.isRemoval(index) && !entries.hasExpired(index, wallMs);
    appendScannedRecord(records, node, entries.generation(index), { counter: entries.counter(index), node }, counts);
    isAlive ||= counts;
  }
  appendScannedCounter(page, name, !isAlive, records.finish());
  return lastLsn;
}
