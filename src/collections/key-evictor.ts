import type { EvictionPolicy } from '@memdb/protocol';
import { liveBytesOf } from '../model/eviction-policy.js';
import type { AtomicDatabase } from './atomic-database.js';
import { WORK_COSTS } from './work.js';

const EVICTED = ['evicted'];

/** Keeps one atomic database within its budget, at its proposer (docs/design/atomic-databases.md#limits-and-eviction). Hot path. */
export class KeyEvictor {
  readonly policy: EvictionPolicy;
  budgetBytes: number = Number.POSITIVE_INFINITY;
  /** The keys that this node has evicted, in rounds that may have been lost. */
  evictions = 0;
  /** Where the next sample begins, and how often the samples have passed the end without finding a key. */
  #cursor = 0;
  #fruitlessTurns = 0;
  /** How many keys were due at some time when none could be evicted: hashes of which only fields expire. */
  #unevictable = 0;
  /** Whether the database was beyond its budget when this operation began, and had nothing to evict. */
  #isFull = false;

  constructor(policy: EvictionPolicy) {
    this.policy = policy;
  }

  /** Call before each operation. */
  attach(database: AtomicDatabase): void {
    this.#isFull = this.hasNothingIn(database) && this.isOverBudget(database);
  }

  hasNothingIn({ keys }: AtomicDatabase): boolean {
    if (this.policy !== 'volatile-lru') return keys.count === 0;
    return keys.expiring === 0 || keys.expiring === this.#unevictable;
  }

  /** Whether no eviction makes room for a write that adds so many bytes. */
  refuses(bytes: number): boolean {
    return this.#isFull || bytes > this.budgetBytes;
  }

  isOverBudget({ bytes, count, isRestoring }: Pick<AtomicDatabase, 'bytes' | 'count' | 'isRestoring'>): boolean {
    return liveBytesOf(bytes, count) > this.budgetBytes && !isRestoring;
  }

  /** Evicts for about `fuel` at most. No `undo` may take that back. */
  evict(database: AtomicDatabase, fuel: number): void {
    const { work } = database.pages;
    const end = work.spent + fuel;
    while (this.isOverBudget(database) && work.spent < end && !this.hasNothingIn(database)) {
      work.spent += WORK_COSTS.edit;
      database.isPeeking = true;
      if (!this.#evictOne(database)) return;
    }
  }

  /** Returns false if it has looked at all keys in vain. */
  #evictOne(database: AtomicDatabase): boolean {
    const keys = database.storedKeys;
    const { name, next, hasTurned } = keys.sample(this.#cursor, this.policy === 'volatile-lru', database.nowMs);
    this.#cursor = next;
    if (name === undefined) {
      if (!hasTurned || ++this.#fruitlessTurns < 2) return true;
      this.#fruitlessTurns = 0;
      if (!keys.layout.isConverting) this.#unevictable = keys.expiring;
      return false;
    }
    this.#fruitlessTurns = this.#unevictable = 0;
    const entry = database.get(name);
    if (entry === undefined) return true;
    database.discard(name, entry, EVICTED);
    this.evictions++;
    return true;
  }
}
