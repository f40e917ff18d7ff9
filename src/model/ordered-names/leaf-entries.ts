import { STORED_KEY_BYTES_MAX } from '@memdb/protocol';
import type { Leaf } from './leaf-pool.js';

/**
 * The names in a leaf, ascending. An **entry** has one byte for how much its name shares with the one before, the length of the rest,
 * and the rest. It shares all that it can, up to `SHARED_MAX`, and so the first name of a leaf is whole. Hot path.
 */

export const SHARED_MAX = 255;
/** As the length of a rest: the real one follows, as a u16. */
const LONG_REST = 255;
const CACHE_LINE_BYTES = 64;

/** Gets the name `bytes[0, length)`, which is valid until it returns. Returns whether it wants more. */
export type NameVisitor = (bytes: Uint8Array, length: number) => boolean;

/** The name that was decoded last. */
export const NAME: Uint8Array = new Uint8Array(STORED_KEY_BYTES_MAX);
const ENTRY_OFFSETS: number[] = [];

export function entryBytes(rest: number): number {
  return rest + (rest < LONG_REST ? 2 : 4);
}

function restOf(bytes: Uint8Array, at: number): number {
  const rest = bytes[at + 1];
  return rest < LONG_REST ? rest : bytes[at + 2] | (bytes[at + 3] << 8);
}

/** Returns where the rest belongs. */
function writeHead(bytes: Uint8Array, at: number, shared: number, rest: number): number {
  bytes[at] = shared;
  bytes[at + 1] = Math.min(rest, LONG_REST);
  if (rest < LONG_REST) return at + 2;
  bytes[at + 2] = rest;
  bytes[at + 3] = rest >>> 8;
  return at + 4;
}

/** Where a name is in a leaf, or would be. */
export class LeafPlace {
  /** The offset in the leaf's buffer of the first entry that is not below the name, or of the end. */
  at = 0;
  /** How many bytes the name shares with the entry before that, up to `SHARED_MAX`. */
  sharedBefore = 0;
  /** How many it shares with the entry at `at`. */
  sharedAfter = 0;
  /** Means nothing, but keeps V8 from dropping the reads that fetch a leaf. */
  fetched = 0;

  /** Returns whether the leaf has the name `name[start, start + length)`. */
  seek({ bytes, start: first, used }: Leaf, name: Uint8Array, start: number, length: number): boolean {
    const end = first + used;
    let at = first;
    let match = 0;
    let isFound = false;
    // Each entry leads to the next, so the search would wait for one line of the cache after the other. These reads overlap.
    let fetched = 0;
    for (let line = first; line < end; line += CACHE_LINE_BYTES) fetched |= bytes[line];
    this.fetched = fetched;
    while (at < end) {
      const shared = bytes[at];
      const rest = restOf(bytes, at);
      const next = at + entryBytes(rest);
      if (shared < match) {
        this.sharedAfter = shared;
        break;
      }
      if (shared === match) {
        const own = start + match;
        const other = next - rest;
        const most = Math.min(rest, length - match);
        let same = 0;
        while (same < most && bytes[other + same] === name[own + same]) same++;
        if (same < most ? bytes[other + same] > name[own + same] : match + same === length) {
          this.sharedAfter = match + same;
          isFound = same === rest;
          break;
        }
        match = Math.min(match + same, SHARED_MAX);
      }
      at = next;
    }
    this.at = at;
    this.sharedBefore = match;
    return isFound;
  }

  /** Inserts the name that `seek` has just missed. Returns false if it does not fit. */
  insert(leaf: Leaf, name: Uint8Array, start: number, length: number): boolean {
    const { at, sharedBefore } = this;
    const { bytes } = leaf;
    const end = leaf.start + leaf.used;
    const rest = length - sharedBefore;
    let growth = entryBytes(rest);
    if (at < end) {
      const shared = Math.min(this.sharedAfter, SHARED_MAX);
      const oldRest = restOf(bytes, at);
      const newRest = oldRest - (shared - bytes[at]);
      const kept = at + entryBytes(oldRest) - newRest;
      growth += entryBytes(newRest) - entryBytes(oldRest);
      if (leaf.used + growth > leaf.capacity) return false;
      bytes.copyWithin(kept + growth, kept, end);
      writeHead(bytes, at + entryBytes(rest), shared, newRest);
    } else if (leaf.used + growth > leaf.capacity) return false;
    const to = writeHead(bytes, at, sharedBefore, rest);
    const from = start + sharedBefore;
    for (let index = 0; index < rest; index++) bytes[to + index] = name[from + index];
    leaf.used += growth;
    return true;
  }

  /** Removes the name that `seek` has just found. */
  remove(leaf: Leaf, name: Uint8Array, start: number): void {
    const { at } = this;
    const { bytes } = leaf;
    const end = leaf.start + leaf.used;
    const next = at + entryBytes(restOf(bytes, at));
    if (next === end) {
      leaf.used -= next - at;
      return;
    }
    const shared = Math.min(bytes[at], bytes[next]);
    const inherited = bytes[next] - shared;
    const oldRest = restOf(bytes, next);
    const kept = next + entryBytes(oldRest) - oldRest;
    const to = writeHead(bytes, at, shared, inherited + oldRest);
    bytes.copyWithin(to + inherited, kept, end);
    for (let index = 0; index < inherited; index++) bytes[to + index] = name[start + shared + index];
    leaf.used -= kept - to - inherited;
  }
}

/** Turns `NAME` from the name before the entry at `at` into its own, and returns the length. */
function decode(bytes: Uint8Array, at: number): number {
  const shared = bytes[at];
  const rest = restOf(bytes, at);
  const from = at + entryBytes(rest) - rest;
  for (let index = 0; index < rest; index++) NAME[shared + index] = bytes[from + index];
  return shared + rest;
}

/** Lists the entries of a leaf that begin before `end` in `ENTRY_OFFSETS`, and returns their number. */
function listEntries({ bytes, start }: Leaf, end: number): number {
  let count = 0;
  for (let at = start; at < end; at += entryBytes(restOf(bytes, at))) ENTRY_OFFSETS[count++] = at;
  return count;
}

/** Puts the name of a listed entry into `NAME`, whose first `known` bytes are right already. Returns the length. */
function decodeListed(bytes: Uint8Array, index: number, known: number): number {
  let missingTo = bytes[ENTRY_OFFSETS[index]];
  for (let earlier = index - 1; missingTo > known; earlier--) {
    const at = ENTRY_OFFSETS[earlier];
    const shared = bytes[at];
    if (shared >= missingTo) continue;
    const rest = restOf(bytes, at);
    const from = at + entryBytes(rest) - rest - shared;
    for (let place = shared; place < missingTo; place++) NAME[place] = bytes[from + place];
    missingTo = shared;
  }
  return decode(bytes, ENTRY_OFFSETS[index]);
}

/** Puts the name of the entry at `at` into `NAME`, and returns its length. */
export function nameAt(leaf: Leaf, at: number): number {
  return decodeListed(leaf.bytes, listEntries(leaf, at + 1) - 1, 0);
}

/** The offset of the entry that begins nearest before the middle, and is not the first; the end if the leaf has only one. */
export function middleOf(leaf: Leaf): number {
  const count = listEntries(leaf, leaf.start + leaf.used / 2 + 1);
  return count > 1 ? ENTRY_OFFSETS[count - 1] : leaf.start + entryBytes(restOf(leaf.bytes, leaf.start));
}

/** Moves the entries of `from` that begin at `at` or later behind those of `to`. `NAME` has the first, which shares `shared` there. */
export function moveEntries(from: Leaf, at: number, to: Leaf, shared: number): void {
  const oldRest = restOf(from.bytes, at);
  const rest = from.bytes[at] + oldRest - shared;
  const others = from.bytes.subarray(at + entryBytes(oldRest), from.start + from.used);
  const restAt = writeHead(to.bytes, to.start + to.used, shared, rest);
  for (let index = 0; index < rest; index++) to.bytes[restAt + index] = NAME[shared + index];
  to.bytes.set(others, restAt + rest);
  to.used += entryBytes(rest) + others.length;
  from.used = at - from.start;
}

/** Visits the entries from the offset `from` up to `to`. Returns false if the visitor wants no more. */
export function visitAscending(leaf: Leaf, from: number, to: number, visit: NameVisitor): boolean {
  const { bytes } = leaf;
  for (let at = from; at < to; at += entryBytes(restOf(bytes, at)))
    if (!visit(NAME, at === from ? nameAt(leaf, at) : decode(bytes, at))) return false;
  return true;
}

export function visitDescending(leaf: Leaf, from: number, to: number, visit: NameVisitor): boolean {
  const { bytes } = leaf;
  for (let index = listEntries(leaf, to) - 1, known = 0; index >= 0 && ENTRY_OFFSETS[index] >= from; index--) {
    if (!visit(NAME, decodeListed(bytes, index, known))) return false;
    known = bytes[ENTRY_OFFSETS[index]];
  }
  return true;
}
