import { CounterEntryList, viewOf } from '@memdb/protocol';
import { RecordKind } from '../model/record.js';
import type { Store } from '../storage/store.js';

const SCRATCH_ENTRIES = new CounterEntryList();

/** `ended`: one of the entries has been removed or purged here, so the read that found it is out of date. */
export type StoreEntriesOutcome = 'stored' | 'ended' | 'full';

/** Stores those of a counter's entries and removals that are newer than the local ones. */
export function storeEntries(
  store: Store,
  hash: number,
  name: Uint8Array,
  entries: CounterEntryList,
  onOwnWritesRecovered: () => void,
): StoreEntriesOutcome {
  const size = store.entries.entryRecordBytes(name.length);
  const own = SCRATCH_ENTRIES;
  own.clear();
  store.entries.collectEntries(hash, viewOf(name), 0, name.length, own);
  let outcome: StoreEntriesOutcome = 'stored';
  for (let index = 0; index < entries.count; index++) {
    const isRemoval = entries.isRemoval(index);
    const at = own.find(entries.node(index), entries.generation(index), isRemoval);
    if (at !== -1 && own.counter(at) >= entries.counter(index)) continue;
    // Like a repair, this may exceed the memory limit, since it only restores acknowledged adds, or deletes.
    if (store.admission(size, RecordKind.tombstone) !== 'ok') return 'full';
    const isKept = store.entries.merge(hash, name, 0, name.length, entries, index);
    if (isRemoval) continue;
    if (!isKept) outcome = 'ended';
    else if (entries.node(index) === store.entries.self) onOwnWritesRecovered();
  }
  return outcome;
}
