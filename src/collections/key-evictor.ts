import { type EvictionPolicy, liveBytesOf } from '../model/eviction-policy.js';
import type { AtomicDatabase } from './atomic-database.js';
import { Recency } from './recency.js';
import { WORK_COSTS } from './work.js';

const EVICTED = ['evicted'];

/** Keeps one atomic database within its budget, at its proposer (docs/design/atomic-databases.md#eviction). Hot path. */
export class KeyEvictor {
  readonly policy: EvictionPolicy;
  budgetBytes: number = Number.POSITIVE_INFINITY;
  /** The keys that this node has evicted, in rounds that may have been lost. */
  evictions = 0;
  recency: Recency;
  /** The keys before this position are older than `recency`. Undefined until it is used. */
  #firstNewPosition: number | undefined;
  /** The keys before this position may be missing in `recency`. */
  #unlisted = 0;
  #hasListedAll = false;
  /** Whether the database was beyond its budget when this operation began, and had nothing to evict. */
  #isFull = false;

  constructor(policy: EvictionPolicy) {
    this.policy = policy;
    this.recency = new Recency(policy === 'volatile-lru');
  }

  /** Call when another node has been the proposer, and has seen the uses. */
  forget(): void {
    if (this.#firstNewPosition === undefined) return;
    this.recency = new Recency(this.recency.isVolatile);
    this.#firstNewPosition = undefined;
    this.#hasListedAll = this.#isFull = false;
  }

  /** Call before each operation. The times outlive the open keys, which a lost round or a long command replaces. */
  attach(keys: AtomicDatabase): void {
    if (keys.count === 0 && this.recency.size !== 0) this.forget();
    if (keys.recency !== this.recency) {
      keys.recency = this.recency;
      this.#unlisted = keys.facts.nextPosition;
      this.#firstNewPosition = Math.min(this.#firstNewPosition ?? this.#unlisted, this.#unlisted);
    }
    this.#isFull = this.hasNothingIn(keys) && this.isOverBudget(keys);
  }

  hasNothingIn({ recency }: AtomicDatabase): boolean {
    return recency === this.recency && recency.size === 0 && this.#unlisted === 0;
  }

  /** Whether no eviction makes room for a write that adds so many bytes. */
  refuses(bytes: number): boolean {
    return this.#isFull || bytes > this.budgetBytes;
  }

  isOverBudget({ bytes, count, isRestoring }: Pick<AtomicDatabase, 'bytes' | 'count' | 'isRestoring'>): boolean {
    return liveBytesOf(bytes, count) > this.budgetBytes && !isRestoring;
  }

  /** Evicts for about `fuel` at most. No `undo` may take that back. */
  evict(keys: AtomicDatabase, fuel: number): void {
    if (!this.isOverBudget(keys)) return;
    const { work } = keys.pages;
    const end = work.spent + fuel;
    if (this.#unlisted !== 0) this.#list(keys, end - fuel / 2);
    keys.isPeeking = true;
    while (this.#hasListedAll && this.recency.size !== 0 && work.spent < end && this.isOverBudget(keys)) {
      work.spent += WORK_COSTS.edit;
      this.#evictAt(keys, this.recency.drawOld());
    }
  }

  #evictAt(keys: AtomicDatabase, position: number): void {
    const name = keys.nameAt(position);
    const entry = name === undefined ? undefined : keys.get(name);
    this.recency.delete(position);
    if (name === undefined || entry === undefined || (this.recency.isVolatile && entry.expiresAtMs === 0)) return;
    keys.discard(name, entry, EVICTED);
    this.evictions++;
  }

  /** Adds the keys that this proposer has not seen in use. The new ones among them were written in a thread. */
  #list(keys: AtomicDatabase, endFuel: number): void {
    const { recency } = this;
    const from = this.#unlisted;
    this.#unlisted = 0;
    keys.eachCreatedBefore(from, (position) => {
      if (recency.usedMs(position) === undefined)
        recency.set(position, position < (this.#firstNewPosition ?? 0) ? 0 : keys.nowMs);
      if (keys.pages.work.spent > endFuel) this.#unlisted = position;
      return this.#unlisted === 0;
    });
    this.#hasListedAll ||= this.#unlisted === 0;
  }
}
