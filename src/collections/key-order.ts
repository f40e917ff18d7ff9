import { STORED_KEY_BYTES_MAX } from '@memdb/protocol';
import { NameScopes, type ScopeTree, type TreeBudget } from '../model/ordered-names/name-scopes.js';
import { writeText } from './byte-writer.js';
import type { Work } from './work.js';

const NAMES_PER_SCAN = 256;
const [SCANNED_NAME_COST, ADDED_NAME_COST] = [40, 200];
const NAME: Uint8Array = new Uint8Array(STORED_KEY_BYTES_MAX);

type Scan = (cursor: number, count: number) => { readonly names: readonly string[]; readonly next: number };

/** That of a thread, whose keys last for one operation. */
export const NO_BUDGET: TreeBudget = { nowMs: () => 0, roomBytes: () => Number.POSITIVE_INFINITY, onRefused: () => {} };

/**
 * The names of an atomic database in order, as far as ranges have asked for them (docs/design/ranges.md#atomic-databases).
 *
 * Invariant: a complete tree has the name of each key in its scope.
 */
export class KeyOrder {
  readonly scopes: NameScopes;
  /** Only Redis clients can store names that no tree takes. */
  readonly #overlong: Set<string> = new Set();
  /** Where the scan goes on that fills a tree. */
  readonly #cursors: WeakMap<ScopeTree, number> = new WeakMap();

  constructor(budget: TreeBudget) {
    this.scopes = new NameScopes('', budget);
  }

  /** Call when a key may have come or gone. Hot path. */
  note(name: string, exists: boolean): void {
    if (name.length > NAME.length) {
      this.#overlong[exists ? 'add' : 'delete'](name);
      return;
    }
    writeText(NAME, 0, name);
    if (exists) this.scopes.add(NAME, 0, name.length);
    else this.scopes.remove(NAME, 0, name.length);
  }

  hasOverlongName(from: string, to: string): boolean {
    return this.#overlong.size !== 0 && [...this.#overlong].some((name) => name >= from && name < to);
  }

  /** Goes on filling a tree for about `fuel`. Returns false if it has been dropped for lack of room. */
  fill(tree: ScopeTree, scan: Scan, work: Work, fuel: number): boolean {
    const end = work.spent + fuel;
    let cursor = this.#cursors.get(tree) ?? 0;
    do {
      const { names, next } = scan(cursor, NAMES_PER_SCAN);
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
