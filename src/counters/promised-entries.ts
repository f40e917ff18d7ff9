import type { CounterEntryList } from '@memdb/protocol';
import type { Store } from '../storage/store.js';
import { MergedCounterEntries } from './merged-entries.js';
import { storeEntries } from './store-entries.js';

export interface PromisedEntriesOptions {
  readonly store: Store;
  readonly onOwnWritesRecovered: () => void;
}

/**
 * Stores the entries that a counter's acceptors have sent with their promises, so that the proposer sums all that a majority has
 * (docs/design/counters.md#one-value). Returns them if it is no replica, or has no room.
 */
export function takePromisedEntries(
  { store, onOwnWritesRecovered }: PromisedEntriesOptions,
  { hash, name, isReplica }: { readonly hash: number; readonly name: Uint8Array; readonly isReplica: boolean },
  lists: readonly CounterEntryList[],
  wallMs: number,
): CounterEntryList | undefined {
  const merged = new MergedCounterEntries();
  for (const list of lists) merged.add(list, 0);
  merged.dropEnded(wallMs);
  const isHeld = isReplica && storeEntries(store, hash, name, merged.list, onOwnWritesRecovered) !== 'full';
  return isHeld ? undefined : merged.list;
}
