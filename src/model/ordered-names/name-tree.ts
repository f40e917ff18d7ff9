import { ABOVE_ALL_NAMES, STORED_KEY_BYTES_MAX } from '@memdb/protocol';
import { latin1Of } from '../page.js';
import { Floors } from './floors.js';
import {
  entryBytes,
  LeafPlace,
  middleOf,
  moveEntries,
  NAME,
  type NameVisitor,
  nameAt,
  SHARED_MAX,
  visitAscending,
  visitDescending,
} from './leaf-entries.js';
import { LEAF_BYTES, type Leaf, LeafPool } from './leaf-pool.js';

const LEAVES_PER_GROUP_MAX = 512;
/** A leaf with less is merged with a neighbour, if both then leave room for some new names. */
const [SPARSE_BYTES, MERGED_BYTES_MAX] = [LEAF_BYTES / 3, (LEAF_BYTES * 3) / 4];
/** What V8 needs for a string beside its characters, with its place in a list and its head. */
const FLOOR_OBJECT_BYTES = 40;

/** Some neighbouring leaves. A leaf has the names from its **floor** up to the next one. */
interface Group {
  readonly floors: Floors;
  readonly leaves: Leaf[];
}

/** A bound may be one byte longer than a name. */
const BOUND: Uint8Array = new Uint8Array(STORED_KEY_BYTES_MAX + 1);
const PLACE: LeafPlace = new LeafPlace();

/**
 * A set of names in the order of their bytes: a B+tree of three levels, with no object for a name. Bounds and floors are strings with
 * one character for each byte. Hot path.
 */
export class NameTree {
  size = 0;
  readonly #pool: LeafPool = new LeafPool();
  readonly #groups: Group[] = [{ floors: new Floors(['']), leaves: [this.#pool.take(0)] }];
  readonly #groupFloors: Floors = new Floors(['']);
  #floorBytes = 0;
  /** Where `#findLeaf` has ended. */
  #groupIndex = 0;
  #leafIndex = 0;
  #lastGrown: Leaf | undefined = undefined;

  /** Its memory. */
  get bytes(): number {
    return this.#pool.bytes + this.#floorBytes;
  }

  /** Does nothing if it has the name `bytes[start, start + length)` already. */
  add(bytes: Uint8Array, start: number, length: number): void {
    let leaf = this.#findLeaf(bytes, start, length);
    if (PLACE.seek(leaf, bytes, start, length)) return;
    while (!PLACE.insert(leaf, bytes, start, length)) {
      this.#makeRoom(leaf, bytes, start, length);
      leaf = this.#findLeaf(bytes, start, length);
      PLACE.seek(leaf, bytes, start, length);
    }
    this.#lastGrown = leaf;
    this.size++;
  }

  /** Does nothing if it lacks the name. */
  remove(bytes: Uint8Array, start: number, length: number): void {
    const leaf = this.#findLeaf(bytes, start, length);
    if (!PLACE.seek(leaf, bytes, start, length)) return;
    PLACE.remove(leaf, bytes, start);
    this.size--;
    if (leaf.used === 0) this.#removeEmptyLeaf();
    else if (leaf.used < SPARSE_BYTES && !this.#mergeWithNext(this.#leafIndex - 1))
      this.#mergeWithNext(this.#leafIndex);
  }

  /** Visits the names from `from` up to but excluding `to`. The visitor must not use any tree. Returns false if it has wanted no more. */
  walk(from: string, to: string, isReverse: boolean, visit: NameVisitor): boolean {
    if (from >= to) return true;
    const [first, firstAt] = [this.#seekBound(from), PLACE.at];
    const [firstGroup, firstIndex] = [this.#groupIndex, this.#leafIndex];
    const [last, lastAt] = [this.#seekBound(to), PLACE.at];
    const groups = this.#groups;
    const step = isReverse ? -1 : 1;
    let [group, index] = isReverse ? [this.#groupIndex, this.#leafIndex] : [firstGroup, firstIndex];
    for (;;) {
      const { leaves } = groups[group];
      const leaf = leaves[index];
      const [start, end] = [leaf === first ? firstAt : leaf.start, leaf === last ? lastAt : leaf.start + leaf.used];
      if (!(isReverse ? visitDescending : visitAscending)(leaf, start, end, visit)) return false;
      if (leaf === (isReverse ? first : last)) return true;
      index += step;
      if (index >= 0 && index < leaves.length) continue;
      group += step;
      index = isReverse ? groups[group].leaves.length - 1 : 0;
    }
  }

  /** Leaves the place of the first name that is not below the bound in `PLACE`. */
  #seekBound(bound: string): Leaf {
    if (bound === ABOVE_ALL_NAMES) {
      this.#groupIndex = this.#groups.length - 1;
      const { leaves } = this.#groups[this.#groupIndex];
      this.#leafIndex = leaves.length - 1;
      const leaf = leaves[this.#leafIndex];
      PLACE.at = leaf.start + leaf.used;
      return leaf;
    }
    const length = Math.min(bound.length, BOUND.length);
    for (let at = 0; at < length; at++) BOUND[at] = bound.charCodeAt(at);
    const leaf = this.#findLeaf(BOUND, 0, length);
    PLACE.seek(leaf, BOUND, 0, length);
    return leaf;
  }

  #findLeaf(bytes: Uint8Array, start: number, length: number): Leaf {
    this.#groupIndex = this.#groupFloors.lastUpTo(bytes, start, length);
    const { floors, leaves } = this.#groups[this.#groupIndex];
    this.#leafIndex = floors.lastUpTo(bytes, start, length);
    return leaves[this.#leafIndex];
  }

  /** Splits the found leaf, into which the name does not fit at `PLACE`. The name may need several calls. */
  #makeRoom(leaf: Leaf, bytes: Uint8Array, start: number, length: number): void {
    const end = leaf.start + leaf.used;
    if (leaf.used === 0) {
      this.#replaceEmptyLeaf(entryBytes(length));
      return;
    }
    const middle = middleOf(leaf);
    // Names that come in order leave full leaves behind.
    const at = leaf === this.#lastGrown || middle === end ? PLACE.at : middle;
    if (at === end) {
      const floor = latin1Of(bytes, start, start + floorLength(PLACE.sharedBefore, length));
      this.#insertLeaf(floor, this.#pool.take(entryBytes(length)));
      return;
    }
    const firstLength = nameAt(leaf, at);
    const floor = latin1Of(NAME, 0, at === PLACE.at ? PLACE.sharedAfter + 1 : floorLength(leaf.bytes[at], firstLength));
    const upper = this.#pool.take(at === leaf.start ? leaf.used : 0);
    moveEntries(leaf, at, upper, 0);
    if (leaf.used === 0) this.#replaceEmptyLeaf(entryBytes(length));
    this.#insertLeaf(floor, upper);
  }

  #replaceEmptyLeaf(bytes: number): void {
    const { leaves } = this.#groups[this.#groupIndex];
    this.#pool.release(leaves[this.#leafIndex]);
    leaves[this.#leafIndex] = this.#pool.take(bytes);
  }

  /** Puts a leaf behind the found one. */
  #insertLeaf(floor: string, leaf: Leaf): void {
    const { floors, leaves } = this.#groups[this.#groupIndex];
    floors.insert(this.#leafIndex + 1, floor);
    leaves.splice(this.#leafIndex + 1, 0, leaf);
    this.#floorBytes += FLOOR_OBJECT_BYTES + floor.length;
    if (leaves.length < LEAVES_PER_GROUP_MAX) return;
    const half = LEAVES_PER_GROUP_MAX / 2;
    const upper = floors.splitAt(half);
    this.#groupFloors.insert(this.#groupIndex + 1, upper.first);
    this.#groups.splice(this.#groupIndex + 1, 0, { floors: upper, leaves: leaves.splice(half) });
  }

  #removeEmptyLeaf(): void {
    const index = this.#groupIndex;
    const { leaves } = this.#groups[index];
    if (leaves.length === 1 && this.#groups.length === 1) {
      this.#replaceEmptyLeaf(0);
      return;
    }
    if (leaves.length > 1) {
      this.#removeLeaf(this.#leafIndex);
      return;
    }
    this.#pool.release(leaves[0]);
    this.#groups.splice(index, 1);
    const floor = this.#groupFloors.remove(Math.max(1, index));
    this.#floorBytes -= FLOOR_OBJECT_BYTES + floor.length;
  }

  /** The leaf before it in the found group takes its range, or else the one after it. */
  #removeLeaf(index: number): void {
    const { floors, leaves } = this.#groups[this.#groupIndex];
    this.#pool.release(leaves.splice(index, 1)[0]);
    this.#floorBytes -= FLOOR_OBJECT_BYTES + floors.remove(Math.max(1, index)).length;
  }

  #mergeWithNext(index: number): boolean {
    const { leaves } = this.#groups[this.#groupIndex];
    if (index < 0 || index + 1 === leaves.length) return false;
    const [lower, upper] = [leaves[index], leaves[index + 1]];
    if (lower.used + upper.used > MERGED_BYTES_MAX) return false;
    PLACE.seek(lower, NAME, 0, nameAt(upper, upper.start));
    moveEntries(upper, upper.start, lower, PLACE.sharedBefore);
    this.#removeLeaf(index + 1);
    return true;
  }
}

/** How much of a name tells it from the one before, with which it shares so much. */
function floorLength(shared: number, length: number): number {
  return shared === SHARED_MAX ? length : shared + 1;
}
