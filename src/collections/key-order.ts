import { STORED_KEY_BYTES_MAX } from '@memdb/protocol';
import { NameScopes, type ScopeTree, type TreeBudget } from '../model/ordered-names/name-scopes.js';
import { writeText } from './byte-writer.js';
import type { Work } from './work.js';

const NAMES_PER_SCAN = 256;
const [SCANNED_NAME_COST, ADDED_NAME_COST] = [40, 200];
const NAME: Uint8Array = new Uint8Array(STORED_KEY_BYTES_MAX);

/** A tree with so many times the names of its database, and this many more, is built anew. */
const [STALE_FACTOR_MAX, STALE_NAMES_MIN] = [2, 1024];

interface ScannedKeys {
  readonly count: number;
  scan(cursor: number, count: number): { readonly names: readonly string[]; readonly next: number };
}

/** What is left to do before trees that come from earlier keys may answer. */
export interface Repair {
  onRemoved(name: string): void;
  /** Returns whether it has ended. */
  goOn(fuel: number): boolean;
}

/** That of a thread, whose keys last for one operation. */
export const NO_BUDGET: TreeBudget = { nowMs: () => 0, roomBytes: () => Number.POSITIVE_INFINITY, onRefused: () => {} };

/**
 * The names of an atomic database in order, as far as ranges have asked for them (docs/design/ranges.md#atomic-databases).
 *
 * Invariant: once no `repair` is left, a complete tree has the name of each key in its scope. After a repair it may have further ones.
 */
export class KeyOrder {
  readonly scopes: NameScopes;
  /** The keys that it follows. */
  keys: ScannedKeys;
  repair: Repair | undefined = undefined;
  /** Only Redis clients can store names that no tree takes. */
  readonly #overlong: Set<string> = new Set();
  /** Where the scan goes on that fills a tree. */
  readonly #cursors: WeakMap<ScopeTree, number> = new WeakMap();

  constructor(keys: ScannedKeys, budget: TreeBudget) {
    this.keys = keys;
    this.scopes = new NameScopes('', budget);
  }

  /** Call when a key may have come or gone. Hot path. */
  note(name: string, exists: boolean): void {
    if (!exists) this.repair?.onRemoved(name);
    if (name.length > NAME.length) {
      this.#overlong[exists ? 'add' : 'delete'](name);
      return;
    }
    writeText(NAME, 0, name);
    if (exists) this.scopes.add(NAME, 0, name.length);
    else this.scopes.remove(NAME, 0, name.length);
  }

  overlongNames(from: string, to: string): string[] {
    return this.#overlong.size === 0 ? [] : [...this.#overlong].filter((name) => name >= from && name < to);
  }

  /** Goes on with the repair for about `fuel`. Returns whether none is left. Hot path. */
  isRepairedAfter(fuel: number): boolean {
    if (this.repair?.goOn(fuel) === true) this.repair = undefined;
    return this.repair === undefined;
  }

  /** Works on all trees for about `fuel`, while no range waits for one. Returns whether they are up to date. */
  goOn(work: Work, fuel: number): boolean {
    const { scopes, keys } = this;
    if (!this.isRepairedAfter(fuel)) return false;
    for (const tree of scopes.trees)
      if (tree.size > STALE_FACTOR_MAX * keys.count + STALE_NAMES_MIN) scopes.renew(tree);
    const tree = scopes.trees.find(({ isComplete }) => !isComplete);
    if (tree !== undefined) this.fill(tree, work, fuel);
    return tree === undefined;
  }

  /** Goes on filling a tree for about `fuel`. Returns false if it has been dropped for lack of room. */
  fill(tree: ScopeTree, work: Work, fuel: number): boolean {
    const end = work.spent + fuel;
    let cursor = this.#cursors.get(tree) ?? 0;
    do {
      const { names, next } = this.keys.scan(cursor, NAMES_PER_SCAN);
      work.spent += SCANNED_NAME_COST * names.length;
      for (const name of names) {
        if (!name.startsWith(tree.scope)) continue;
        this.note(name, true);
        work.spent += ADDED_NAME_COST;
      }
      cursor = next;
    } while (cursor !== 0 && work.spent < end);
    this.#cursors.set(tree, cursor);
    return this.scopes.onFilled(tree, cursor === 0);
  }
}
