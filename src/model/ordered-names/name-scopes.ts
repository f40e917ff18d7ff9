import { textBytes } from '@memdb/protocol';
import { quoted } from '../rights.js';
import { NameTree } from './name-tree.js';
import { scopeOf } from './range-parts.js';

/** With more scopes in use, one tree serves them all. */
export const NARROW_SCOPES_MAX = 16;
const FORGOTTEN_AFTER_MS: number = 24 * 3_600_000;
/** A tree that has found no room is built again after this time, or once there is that much more. */
const [REFUSED_FOR_MS, MORE_ROOM_FACTOR] = [60_000, 1.125];

/** What the trees of one database or application may take. */
export interface TreeBudget {
  /** On the monotonic clock. */
  nowMs(): number;
  /** How many more bytes fit; below 0 if the trees take too much. It may drop trees that nobody has used lately. */
  roomBytes(): number;
  onRefused(tree: ScopeTree): void;
}

/** The names that begin with `scope`. */
export class ScopeTree extends NameTree {
  readonly scope: string;
  /** Whether it has had a walk over all keys. Until then it must not answer. */
  isComplete = false;

  constructor(scope: string) {
    super();
    this.scope = scope;
  }

  /** Hot path. */
  covers(bytes: Uint8Array, start: number, length: number): boolean {
    const { scope } = this;
    if (scope.length > length) return false;
    for (let at = 0; at < scope.length; at++) if (bytes[start + at] !== scope.charCodeAt(at)) return false;
    return true;
  }
}

/**
 * Says which trees a database or an application has (docs/design/ranges.md#scopes). Its owner tells them of each name that comes or
 * goes, and fills those that are not complete.
 *
 * The tree of the root serves all scopes, and replaces theirs. But their use does not keep it, so one look at all keys costs memory
 * only for a day.
 */
export class NameScopes {
  trees: readonly ScopeTree[] = [];
  /** What all its names begin with. */
  readonly root: string;
  readonly budget: TreeBudget;
  readonly #usedAtMs: Map<string, number> = new Map();
  readonly #refusals: Map<string, { readonly atMs: number; readonly roomBytes: number }> = new Map();

  constructor(root: string, budget: TreeBudget) {
    this.root = root;
    this.budget = budget;
  }

  get bytes(): number {
    return this.trees.reduce((sum, { bytes }) => sum + bytes, 0);
  }

  /** The scopes in use, each with the time since its last use. */
  get uses(): [scope: string, idleMs: number][] {
    const nowMs = this.budget.nowMs();
    return [...this.#usedAtMs].map(([scope, atMs]) => [scope, nowMs - atMs]);
  }

  /** Notes a use of the names with this stem, and returns their tree. That may be new and empty. Undefined if there is no room for it. */
  use(stem: string, idleMs = 0): ScopeTree | undefined {
    const usedAtMs = this.#usedAtMs;
    const scope = this.#scopeFor(stem);
    usedAtMs.set(scope, Math.max(this.budget.nowMs() - idleMs, usedAtMs.get(scope) ?? Number.NEGATIVE_INFINITY));
    const [whole, own] = [this.#treeOf(this.root), this.#treeOf(scope)];
    return whole?.isComplete === true && own?.isComplete !== true ? whole : (own ?? this.#begin(scope));
  }

  /** Says that `use` has found no room `place`, and for what. */
  noRoomMessage(stem: string, place: string): string {
    const scope = this.#scopeFor(stem);
    const names = scope === '' ? 'all names' : `the names that begin with ${quoted(textBytes(scope))}`;
    const why = scope === scopeOf(stem, this.root) ? '' : `ranges already use ${NARROW_SCOPES_MAX} other scopes, so `;
    return `${why}a range needs an index of ${names}, which has no room${place}; raise storage.max_memory, or delete keys. Listings in no order need no index`;
  }

  #scopeFor(stem: string): string {
    const usedAtMs = this.#usedAtMs;
    const scope = scopeOf(stem, this.root);
    return usedAtMs.has(scope) || usedAtMs.size - Number(usedAtMs.has(this.root)) < NARROW_SCOPES_MAX
      ? scope
      : this.root;
  }

  #treeOf(scope: string): ScopeTree | undefined {
    for (const tree of this.trees) if (tree.scope === scope) return tree;
    return undefined;
  }

  #begin(scope: string): ScopeTree | undefined {
    const tree = new ScopeTree(scope);
    const refusal = this.#refusals.get(scope);
    const isRefused = refusal !== undefined && this.budget.nowMs() - refusal.atMs < REFUSED_FOR_MS;
    if (this.budget.roomBytes() < tree.bytes + (isRefused ? MORE_ROOM_FACTOR * refusal.roomBytes : 0)) return undefined;
    this.trees = [...this.trees, tree];
    return tree;
  }

  /** Whether a scope that was used within this time has found no room. */
  lacksTreeUsedWithin(ms: number): boolean {
    if (this.#treeOf(this.root) !== undefined) return false;
    return this.uses.some(([scope, idleMs]) => idleMs < ms && this.#treeOf(scope) === undefined);
  }

  /** Hot path. */
  add(bytes: Uint8Array, start: number, length: number): void {
    for (const tree of this.trees) if (tree.covers(bytes, start, length)) tree.add(bytes, start, length);
  }

  /** Hot path. */
  remove(bytes: Uint8Array, start: number, length: number): void {
    for (const tree of this.trees) if (tree.covers(bytes, start, length)) tree.remove(bytes, start, length);
  }

  /** Call after each slice of the walk that fills a tree. Returns whether the tree is still wanted. */
  onFilled(tree: ScopeTree, isComplete: boolean): boolean {
    if (this.trees.includes(tree) && this.budget.roomBytes() < 0) this.refuse(tree);
    if (!this.trees.includes(tree)) return false;
    tree.isComplete = isComplete;
    if (isComplete && tree.scope === this.root) this.trees = [tree];
    return true;
  }

  /** Drops a tree for lack of room. */
  refuse(tree: ScopeTree): void {
    this.#drop(tree);
    this.budget.onRefused(tree);
    this.#refusals.set(tree.scope, { atMs: this.budget.nowMs(), roomBytes: Math.max(0, this.budget.roomBytes()) });
  }

  /** Drops a tree whose scope is no longer in use. */
  forget(tree: ScopeTree): void {
    this.#drop(tree);
    this.#usedAtMs.delete(tree.scope);
    this.#refusals.delete(tree.scope);
  }

  /** Replaces a tree by an empty one, which is yet to be filled. */
  renew(tree: ScopeTree): void {
    this.trees = this.trees.map((other) => (other === tree ? new ScopeTree(tree.scope) : other));
  }

  #drop(tree: ScopeTree): void {
    this.trees = this.trees.filter((other) => other !== tree);
  }

  /** The time since a tree has last served. */
  idleMsOf({ scope }: ScopeTree): number {
    const times = scope === this.root ? this.#usedAtMs.values() : [this.#usedAtMs.get(scope) ?? 0];
    return this.budget.nowMs() - Math.max(...times);
  }

  /** Forgets the scopes that nobody has used for a day. The tree of the root stays until those that it serves have their own. */
  age(): void {
    for (const [scope, idleMs] of this.uses) {
      if (idleMs < FORGOTTEN_AFTER_MS) continue;
      this.#usedAtMs.delete(scope);
      this.#refusals.delete(scope);
      if (scope === this.root) for (const narrow of this.#usedAtMs.keys()) this.#treeOf(narrow) ?? this.#begin(narrow);
    }
    const isFilling = this.trees.some(({ isComplete, scope }) => !isComplete && scope !== this.root);
    for (const tree of this.trees) {
      const standsIn = tree.scope === this.root && tree.isComplete && isFilling;
      if (!this.#usedAtMs.has(tree.scope) && !standsIn) this.#drop(tree);
    }
  }
}
