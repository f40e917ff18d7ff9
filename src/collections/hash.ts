import type { FieldTimes } from '../model/field-times.js';
import { NUMBER_BYTES, sortableNumber, sortableNumberAt } from './sortable-number.js';
import type { Tree } from './tree.js';

/** No field's key may begin like this, so the entries for expiries follow all fields. */
export const EXPIRIES_PREFIX: string = '\xff'.repeat(8);
const [BY_TIME, BY_FIELD] = [`${EXPIRIES_PREFIX}e`, `${EXPIRIES_PREFIX}f`];

/**
 * The tree of a hash (docs/design/log-format.md#collections). Its fields have the ranks below `count`, and are named by their
 * keys in the tree. It knows no clock. An expiry is Unix milliseconds, or 0 for never. Hot path.
 */
export class Hash {
  readonly tree: Tree;

  constructor(tree: Tree) {
    this.tree = tree;
  }

  get #mayHaveExpiries(): boolean {
    this.tree.mayHaveExpiries ??= this.tree.lastKey?.startsWith(BY_FIELD) === true;
    return this.tree.mayHaveExpiries;
  }

  get count(): number {
    return this.#mayHaveExpiries ? this.tree.rankOf(EXPIRIES_PREFIX) : this.tree.count;
  }

  /** Undefined if no field expires. */
  get times(): FieldTimes | undefined {
    const { tree, count } = this;
    if (count === tree.count) return undefined;
    const timeAt = (index: number): number => sortableNumberAt(tree.entryAt(count + index)[0], BY_TIME.length);
    return { firstMs: timeAt(0), lastMs: tree.count === 3 * count ? timeAt(count - 1) : 0 };
  }

  expiryOf(key: string): number {
    const time = this.#mayHaveExpiries ? this.tree.get(BY_FIELD + key) : undefined;
    return time === undefined ? 0 : sortableNumberAt(time, 0);
  }

  /** The field must exist. Returns whether its expiry has changed. */
  setExpiry(key: string, atMs: number): boolean {
    const { tree } = this;
    const beforeMs = this.expiryOf(key);
    if (beforeMs === atMs) return false;
    tree.mayHaveExpiries = true;
    if (beforeMs !== 0) tree.write(BY_TIME + sortableNumber(beforeMs) + key, undefined);
    tree.write(BY_FIELD + key, atMs === 0 ? undefined : sortableNumber(atMs));
    if (atMs !== 0) tree.write(BY_TIME + sortableNumber(atMs) + key, '');
    return true;
  }

  /** Sets a field's value and expiry. Returns whether the field is new. */
  set(key: string, value: string, atMs = 0): boolean {
    const isNew = this.tree.put(key, value);
    if (!isNew || atMs !== 0) this.setExpiry(key, atMs);
    return isNew;
  }

  /** Returns whether the field existed. */
  delete(key: string): boolean {
    this.setExpiry(key, 0);
    return this.tree.delete(key);
  }

  countExpired(nowMs: number): number {
    return this.#mayHaveExpiries ? this.tree.rankOf(BY_TIME + sortableNumber(Math.floor(nowMs) + 1)) - this.count : 0;
  }

  /** Removes up to `most` fields that have expired, the earliest first, and returns their number. Those of `named` go too. */
  removeExpired(nowMs: number, most: number, named: readonly string[] = []): number {
    const { tree, count } = this;
    const end = count + Math.min(most, this.countExpired(nowMs));
    const keys: string[] = [];
    tree.eachKey(count, end, (key) => keys.push(key.slice(BY_TIME.length + NUMBER_BYTES)));
    tree.cut(count, end);
    for (const key of keys) {
      tree.delete(BY_FIELD + key);
      tree.delete(key);
    }
    if (keys.length === most) for (const key of named) if ((this.expiryOf(key) || Infinity) <= nowMs) this.delete(key);
    return keys.length;
  }
}
