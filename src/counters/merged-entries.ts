import { CounterEntryList } from '@memdb/protocol';
import { isSeal, sealEnds } from '../model/counter-entry.js';

const SCRATCH_ENTRIES = new CounterEntryList();

/**
 * Merges the per-node entries of one PN-counter as reported by several replicas (docs/design/counters.md). Keeps
 * the newest state of each entry, and tracks which replicas hold that state.
 */
export class MergedCounterEntries {
  list: CounterEntryList = new CounterEntryList();
  #spare: CounterEntryList | undefined;
  /** For each merged entry, the bit mask of the replicas that hold its newest state. */
  readonly #upToDateReplicasByEntry: number[] = [];

  clear(): void {
    this.list.clear();
    this.#upToDateReplicasByEntry.length = 0;
  }

  /**
   * Merges the counter entries of one replica, identified by its mask `bit`. Throws if two states of an entry
   * contradict each other.
   */
  add(entries: CounterEntryList, bit: number): void {
    for (let index = 0; index < entries.count; index++) this.#mergeEntry(entries, index, bit);
  }

  /** Like `add`, without the entries that `node` has stamped above `counter`. Returns whether there were none. */
  addUpTo(entries: CounterEntryList, bit: number, node: number, counter: number): boolean {
    let isComplete = true;
    for (let index = 0; index < entries.count; index++) {
      if (entries.node(index) === node && entries.counter(index) > counter && !entries.isRemoval(index))
        isComplete = false;
      else this.#mergeEntry(entries, index, bit);
    }
    return isComplete;
  }

  /** Drops what has expired at `wallMs`, and the entries that a removal or a seal has ended. Call it after the last `add`. */
  dropEnded(wallMs: number): void {
    const { list } = this;
    let ended: Set<number> | undefined;
    for (let index = 0; index < list.count; index++) {
      const entry = list.isRemoval(index) ? list.counterpartOf(index) : -1;
      if (entry !== -1 && list.counter(entry) <= list.counter(index)) ended = (ended ?? new Set<number>()).add(entry);
      if (list.hasExpired(index, wallMs)) ended = (ended ?? new Set<number>()).add(index);
      else if (isSeal(list, index))
        for (const other of sealedBy(list, index)) ended = (ended ?? new Set<number>()).add(other);
    }
    if (ended === undefined) return;
    const holders = this.#upToDateReplicasByEntry;
    [this.list, this.#spare] = [this.#spare ?? new CounterEntryList(), list];
    this.list.clear();
    for (let index = 0; index < list.count; index++) {
      if (ended.has(index)) continue;
      holders[this.list.count] = holders[index];
      this.list.pushFrom(list, index);
    }
    holders.length = this.list.count;
  }

  /** Replaces each entry up to this Lamport counter by its removal, which no replica holds yet. */
  removeAll(upTo: number = Number.POSITIVE_INFINITY): void {
    const removals = SCRATCH_ENTRIES;
    removals.clear();
    for (let index = 0; index < this.list.count; index++) {
      if (this.list.counter(index) > upTo) continue;
      removals.pushFrom(this.list, index);
      removals.mark(removals.count - 1, true, this.list.expiresAtMs(index));
    }
    this.add(removals, 0);
    this.dropEnded(0);
  }

  /** Bit mask of the replicas that hold the newest state of every merged entry, and so need no read repair. */
  get holders(): number {
    return this.#upToDateReplicasByEntry.reduce((all, holders) => all & holders, -1);
  }

  /** Whether one of these replicas lacks a removal. */
  hasRemovalMissingFrom(replicas: number): boolean {
    const holders = this.#upToDateReplicasByEntry;
    for (let index = 0; index < holders.length; index++)
      if ((replicas & ~holders[index]) !== 0 && this.list.isRemoval(index)) return true;
    return false;
  }

  /**
   * Fills `into` with the merged entries that a replica, identified by its mask `bit`, lacks or holds in an older
   * state.
   */
  collectEntriesMissingFrom(bit: number, into: CounterEntryList): void {
    into.clear();
    for (const [index, holders] of this.#upToDateReplicasByEntry.entries())
      if ((holders & bit) === 0) into.pushFrom(this.list, index);
  }

  #mergeEntry(entries: CounterEntryList, index: number, bit: number): void {
    const { list } = this;
    const at = list.find(entries.node(index), entries.generation(index), entries.isRemoval(index));
    if (at === -1) {
      list.pushFrom(entries, index);
      this.#upToDateReplicasByEntry.push(bit);
      return;
    }
    const order = Math.sign(entries.counter(index) - list.counter(at));
    if (entries.expiresAtMs(index) === list.expiresAtMs(at)) assertTotalsMonotonic(entries, index, list, at, order);
    if (order === 0) this.#upToDateReplicasByEntry[at] |= bit;
    if (order <= 0) return;
    this.#upToDateReplicasByEntry[at] = bit;
    list.mark(at, entries.isRemoval(index), entries.expiresAtMs(index));
    list.set(
      at,
      entries.counter(index),
      entries.addedHigh(index),
      entries.addedLow(index),
      entries.subtractedHigh(index),
      entries.subtractedLow(index),
    );
  }
}

function sealedBy(list: CounterEntryList, seal: number): number[] {
  return Array.from({ length: list.count }, (_, index) => index).filter(
    (index) =>
      (!list.isRemoval(index) || isSeal(list, index)) &&
      sealEnds(list.counter(seal), list.expiresAtMs(seal), list.counter(index), list.expiresAtMs(index)),
  );
}

/**
 * Throws unless two states of a counter entry are consistent: the newer state's totals of additions and subtractions
 * must be at least the older one's, and equal timestamps must have equal totals.
 */
function assertTotalsMonotonic(
  left: CounterEntryList,
  at: number,
  right: CounterEntryList,
  other: number,
  order: number,
): void {
  const added = compareU64(left.addedHigh(at), left.addedLow(at), right.addedHigh(other), right.addedLow(other));
  const subtracted = compareU64(
    left.subtractedHigh(at),
    left.subtractedLow(at),
    right.subtractedHigh(other),
    right.subtractedLow(other),
  );
  const fits = order === 0 ? added === 0 && subtracted === 0 : added * order >= 0 && subtracted * order >= 0;
  if (fits) return;
  const [node, generation] = [left.node(at), left.generation(at)];
  throw new Error(`counter entry of node ${node}, generation ${generation}: its sums do not follow each other`);
}

function compareU64(high: number, low: number, otherHigh: number, otherLow: number): number {
  return Math.sign(high !== otherHigh ? high - otherHigh : low - otherLow);
}
