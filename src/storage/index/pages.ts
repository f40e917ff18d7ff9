import { viewOf } from '@memdb/protocol';
import {
  CHILD_COUNT_BYTES,
  contentsOffset,
  latin1Of,
  PAGE_KEY_BYTES,
  PAGE_NAME_BYTES,
  type PagePlace,
  wordOf,
} from '../../model/page.js';
import { lengthOf, RECORD_HEADER_BYTES, recordKindLength } from '../../model/record.js';
import type { Segment } from '../log/segment.js';
import type { SegmentTable } from '../log/segment-table.js';
import { verifyRecord } from '../log/verify-record.js';
import { PageTable } from './page-table.js';

/**
 * How many periodic sweeps (5 seconds in all) a received collection page is kept while no stored tree refers to it and
 * its key is not being fetched.
 */
const PAGE_PIN_TIMEOUT_SWEEPS = 250;
/** The root of an ordinary round follows its pages sooner. */
const ROOT_LATE_AFTER_SWEEPS = 10;
/** Up to this many pages before a root count their references only when it arrives, and take over those of the pages that they replace. */
const PAGES_OF_SMALL_ROUND_MAX = 16;

/**
 * Lowest bit of a page's state word: set once all the page's descendants are stored on this node. The other bits hold
 * its reference count.
 */
const SUBTREE_COMPLETE_FLAG = 1;
const REFERENCE_COUNT_UNIT = 2;
const PAGE_BODY_OFFSET: number = RECORD_HEADER_BYTES + PAGE_KEY_BYTES;

/** The pages that arrived for one key before the tree root that refers to them, and are kept from being freed. */
interface PinnedPages {
  /** The names (ids) of the pinned pages, as three 32-bit words each. */
  names: number[];
  sweeps: number;
  /** Whether a root has been stored without reaching all of them. Until then each further page renews their pins. */
  areLeftOver: boolean;
  /** The bytes that have arrived since a root was last stored, and the sweeps since then. */
  arrivedBytes: number;
  sweepsWithoutRoot: number;
}

/** Some of the pinned pages of a key. */
export interface PinBatch {
  readonly names: readonly string[];
  /**
   * Unpins the chosen pages, and pins their children instead. Returns where the next batch begins; undefined if a root has
   * changed the pins meanwhile.
   */
  release(isChosen: (at: number) => boolean): number | undefined;
}

/**
 * The B+tree pages of collections that this node stores, with reference counts
 * (docs/design/collections.md#freeing-pages).
 *
 * A page is **whole** once all its descendants are stored. A reference comes from a key's stored tree root, from a
 * whole page, or is the **pin** that a page has from its arrival until a root reaches it. A page without references is
 * freed.
 *
 * Invariant: all pages that a stored root refers to are whole.
 */
export class Pages {
  /** Total size of the log records of all stored collection pages. */
  recordBytes = 0;
  /**
   * Whether page reference counts are maintained. False during recovery, which also reads old tree roots whose pages
   * were freed long ago.
   */
  isCountingReferences = false;
  /** The hashes of the keys whose pinned pages are being compared with other replicas, so that many may soon be freed. */
  readonly underReview: Set<number> = new Set();
  /** Whether such a comparison has only just begun. One that waits for a silent replica must not hold up replication. */
  isReviewFresh = false;
  readonly #segments: SegmentTable;
  #table: PageTable = new PageTable();
  readonly #pinned: Map<number, PinnedPages> = new Map();
  /**
   * The pages that lost their last reference and wait to be freed, as three 32-bit words of id each. A page may be
   * referenced again before it is freed.
   */
  readonly #unreferenced: number[] = [];
  /** Number of pages stored since the last `free` call. The next call may free that many more, so that it keeps up. */
  #pagesAddedSinceFree = 0;

  constructor(segments: SegmentTable) {
    this.#segments = segments;
  }

  get count(): number {
    return this.#table.size;
  }

  get indexBytes(): number {
    return this.#table.bytes;
  }

  get hasUnfreedPages(): boolean {
    return this.#unreferenced.length !== 0;
  }

  /** Whether some pages still wait for the tree root that refers to them, or wait to be freed. */
  get hasPinnedOrUnfreedPages(): boolean {
    return this.#pinned.size !== 0 || this.#unreferenced.length !== 0;
  }

  /**
   * Returns the body of the page with this name (id) after verifying its checksum; undefined if the page is not stored
   * here. Hot path.
   */
  read(name: string): string | undefined {
    if (!this.#table.find(wordOf(name, 0), wordOf(name, 4), wordOf(name, 8))) return undefined;
    const { location } = this.#table;
    const segment = this.#segments.segmentAt(location);
    const offset = this.#segments.offsetAt(location);
    verifyRecord(segment, offset);
    return latin1Of(
      segment.bytes,
      offset + PAGE_BODY_OFFSET,
      offset + lengthOf(recordKindLength(segment.view, offset)),
    );
  }

  /**
   * Finds the body of the page whose name is the three words from `words[at]` on; false if it is not stored here. A caller that
   * does not let it verify the page must verify the bytes that it uses. Hot path.
   */
  locate(words: Int32Array, at: number, place: PagePlace, verifies: boolean): boolean {
    if (!this.#table.find(words[at], words[at + 1], words[at + 2])) return false;
    const { location } = this.#table;
    const segment = this.#segments.segmentAt(location);
    const offset = this.#segments.offsetAt(location);
    place.bytes = segment.bytes;
    place.view = segment.view;
    place.start = offset + PAGE_BODY_OFFSET;
    if (!verifies) return true;
    verifyRecord(segment, offset);
    place.end = offset + lengthOf(recordKindLength(segment.view, offset));
    return true;
  }

  has(name: string): boolean {
    return this.#table.find(wordOf(name, 0), wordOf(name, 4), wordOf(name, 8));
  }

  /**
   * If the page in the incoming record at `view[at]` is already stored, keeps it from being freed until its tree root
   * arrives, and returns true. Hot path.
   */
  pinIfAlreadyStored(view: DataView, at: number): boolean {
    const isHeld = this.#table.findAt(view, at + RECORD_HEADER_BYTES);
    if (isHeld) this.#pinFoundPage(view, at);
    return isHeld;
  }

  /** Adds the log record of a collection page to the index, replacing any earlier record of that page. Hot path. */
  add(segment: Segment, offset: number): void {
    const { view } = segment;
    const table = this.#table;
    const location = this.#segments.locationOf(segment, offset);
    const at = offset + RECORD_HEADER_BYTES;
    if (table.findAt(view, at)) {
      this.#markPageRecordDead(table.location);
      table.location = location;
    } else table.insert(view.getInt32(at, true), view.getInt32(at + 4, true), view.getInt32(at + 8, true), location);
    segment.markLive(offset, segment.recordSizeAt(offset));
    this.recordBytes += segment.recordSizeAt(offset);
    this.#pagesAddedSinceFree++;
    if (!this.isCountingReferences) return;
    const pinned = this.#pinFoundPage(view, offset);
    const body = offset + PAGE_BODY_OFFSET;
    pinned.arrivedBytes += segment.recordSizeAt(offset);
    if (pinned.names.length <= 3 * PAGES_OF_SMALL_ROUND_MAX && view.getUint16(body, true) !== 0) return;
    // Children come first, so most pages are whole at once. That leaves little to do when a root of many arrives.
    if ((table.state & SUBTREE_COMPLETE_FLAG) !== 0 || !this.hasAllDescendantPages(view, body)) return;
    this.#adjustChildReferenceCounts(view, body, REFERENCE_COUNT_UNIT);
    table.findAt(view, at);
    table.state |= SUBTREE_COMPLETE_FLAG;
  }

  /** Whether the page record at `offset` is still in use, that is, the index points to it. Hot path. */
  isLive(segment: Segment, offset: number): boolean {
    const isInside = offset + PAGE_BODY_OFFSET <= segment.tail;
    return (
      isInside &&
      this.#table.findAt(segment.view, offset + RECORD_HEADER_BYTES) &&
      this.#table.location === this.#segments.locationOf(segment, offset)
    );
  }

  /** Points the index to a page record's new location after it was copied. False if the record is not live. */
  relocate(from: Segment, fromOffset: number, to: Segment, toOffset: number): boolean {
    if (!this.isLive(from, fromOffset)) return false;
    this.#table.location = this.#segments.locationOf(to, toOffset);
    return true;
  }

  /**
   * Whether all descendants of the tree root or page at `view[start]` are stored on this node. If not, adds the names
   * of up to `most` missing pages to `absent`. Hot path: it skips subtrees known to be complete.
   */
  hasAllDescendantPages(view: DataView, start: number, absent?: string[], most = 0): boolean {
    let holdsAll = true;
    for (let at = start + CHILD_COUNT_BYTES, end = contentsOffset(view, start); at < end; at += PAGE_NAME_BYTES) {
      if (this.#isSubtreeComplete(view, at, absent, most)) continue;
      holdsAll = false;
      if (absent === undefined || absent.length >= most) break;
    }
    return holdsAll;
  }

  hasAllPagesOfRoot(root: Uint8Array): boolean {
    return this.hasAllDescendantPages(viewOf(root), 0);
  }

  #isSubtreeComplete(view: DataView, nameAt: number, absent: string[] | undefined, most: number): boolean {
    const table = this.#table;
    if (!table.findAt(view, nameAt)) {
      absent?.push(
        latin1Of(new Uint8Array(view.buffer, view.byteOffset + nameAt, PAGE_NAME_BYTES), 0, PAGE_NAME_BYTES),
      );
      return false;
    }
    if ((table.state & SUBTREE_COMPLETE_FLAG) !== 0) return true;
    const segment = this.#segments.segmentAt(table.location);
    const offset = this.#segments.offsetAt(table.location);
    verifyRecord(segment, offset);
    if (!this.hasAllDescendantPages(segment.view, offset + PAGE_BODY_OFFSET, absent, most)) return false;
    this.#adjustChildReferenceCounts(segment.view, offset + PAGE_BODY_OFFSET, REFERENCE_COUNT_UNIT);
    table.findAt(view, nameAt);
    table.state |= SUBTREE_COMPLETE_FLAG;
    return true;
  }

  /**
   * Increments the reference counts of the pages that a key's newly stored tree root points to. Throws if a page is
   * missing. Hot path.
   */
  addReferencesOfRoot(hash: number, view: DataView, start: number): void {
    if (!this.hasAllDescendantPages(view, start)) throw new Error('a root was stored without all of its pages');
    this.#adjustChildReferenceCounts(view, start, REFERENCE_COUNT_UNIT);
    this.#unpinReachedPages(hash);
  }

  #unpinReachedPages(hash: number): void {
    const pinned = this.#pinned.size === 0 ? undefined : this.#pinned.get(hash);
    if (pinned !== undefined) this.#unpinPages(hash, pinned, 2 * REFERENCE_COUNT_UNIT);
  }

  /**
   * Like `hasAllDescendantPages`, for a root or page that is to replace the whole one at `heldView[held]`. A write leaves most children in
   * their places, and those are whole. Hot path.
   */
  hasAllPagesOfNextRoot(heldView: DataView, held: number, view: DataView, start: number): boolean {
    const table = this.#table;
    const heldEnd = contentsOffset(heldView, held);
    for (let at = start + CHILD_COUNT_BYTES, end = contentsOffset(view, start); at < end; at += PAGE_NAME_BYTES) {
      const heldAt = held + at - start;
      if (heldAt < heldEnd && isSameName(heldView, heldAt, view, at)) continue;
      if (!table.findAt(view, at)) return false;
      if ((table.state & SUBTREE_COMPLETE_FLAG) !== 0) continue;
      const { location } = table;
      const isComplete =
        heldAt < heldEnd && table.findAt(heldView, heldAt)
          ? this.#withBodies(table.location, location, this.hasAllPagesOfNextRoot)
          : this.#isSubtreeComplete(view, at, undefined, 0);
      if (!isComplete) return false;
    }
    return true;
  }

  /** Like `removeReferencesOfRoot` and then `addReferencesOfRoot`, but looks up no page that keeps its place. Hot path. */
  replaceReferencesOfRoot(hash: number, heldView: DataView, held: number, view: DataView, start: number): void {
    this.#replaceReferences(heldView, held, view, start);
    this.#unpinReachedPages(hash);
  }

  #replaceReferences(heldView: DataView, held: number, view: DataView, start: number): void {
    const heldBytes = contentsOffset(heldView, held) - held;
    const bytes = contentsOffset(view, start) - start;
    for (let at = CHILD_COUNT_BYTES; at < bytes || at < heldBytes; at += PAGE_NAME_BYTES) {
      if (at < bytes && at < heldBytes && isSameName(heldView, held + at, view, start + at)) continue;
      // After an insertion or a removal, the old child of a place may only have moved.
      if (bytes === heldBytes) this.#handOverReferences(heldView, held + at, view, start + at);
      if (at < heldBytes) this.#adjustReferenceCount(heldView, held + at, -REFERENCE_COUNT_UNIT);
      if (at >= bytes) continue;
      if (!this.#isSubtreeComplete(view, start + at, undefined, 0))
        throw new Error('a root was stored without all of its pages');
      this.#adjustReferenceCount(view, start + at, REFERENCE_COUNT_UNIT);
    }
  }

  /** Makes a new page whole with the references of the page that it replaces, if that one is about to lose its own last reference. */
  #handOverReferences(heldView: DataView, heldNameAt: number, view: DataView, nameAt: number): void {
    const table = this.#table;
    if (!table.findAt(view, nameAt) || (table.state & SUBTREE_COMPLETE_FLAG) !== 0) return;
    const { location } = table;
    if (!table.findAt(heldView, heldNameAt) || table.state !== REFERENCE_COUNT_UNIT + SUBTREE_COMPLETE_FLAG) return;
    // If the old page lies below the new one, it is then counted anew.
    table.state -= SUBTREE_COMPLETE_FLAG;
    this.#withBodies(table.location, location, this.#replaceReferences);
    table.findAt(view, nameAt);
    table.state |= SUBTREE_COMPLETE_FLAG;
  }

  /** Verifies two pages, and calls a method with their bodies. */
  #withBodies<Result>(
    heldLocation: number,
    location: number,
    method: (heldView: DataView, held: number, view: DataView, start: number) => Result,
  ): Result {
    const segments = this.#segments;
    const heldSegment = segments.segmentAt(heldLocation);
    const segment = segments.segmentAt(location);
    const heldOffset = segments.offsetAt(heldLocation);
    const offset = segments.offsetAt(location);
    verifyRecord(heldSegment, heldOffset);
    verifyRecord(segment, offset);
    return method.call(this, heldSegment.view, heldOffset + PAGE_BODY_OFFSET, segment.view, offset + PAGE_BODY_OFFSET);
  }

  /** Decrements the reference counts of the pages that a replaced or erased tree root points to. Hot path. */
  removeReferencesOfRoot(view: DataView, start: number): void {
    this.#adjustChildReferenceCounts(view, start, -REFERENCE_COUNT_UNIT);
  }

  #adjustChildReferenceCounts(view: DataView, start: number, change: number): void {
    for (let at = start + CHILD_COUNT_BYTES, end = contentsOffset(view, start); at < end; at += PAGE_NAME_BYTES)
      this.#adjustReferenceCount(view, at, change);
  }

  #adjustReferenceCount(view: DataView, nameAt: number, change: number): void {
    const table = this.#table;
    if (!table.findAt(view, nameAt)) throw new Error('a page was freed while it had a reference');
    table.state += change;
    if (table.state < REFERENCE_COUNT_UNIT)
      this.#unreferenced.push(
        view.getInt32(nameAt, true),
        view.getInt32(nameAt + 4, true),
        view.getInt32(nameAt + 8, true),
      );
  }

  #pinFoundPage(view: DataView, offset: number): PinnedPages {
    const at = offset + RECORD_HEADER_BYTES;
    return this.#pinFoundName(view.getUint32(at + PAGE_NAME_BYTES, true), view, at);
  }

  #pinFoundName(hash: number, view: DataView, at: number): PinnedPages {
    let pinned = this.#pinned.get(hash);
    if (pinned === undefined) {
      pinned = { names: [], sweeps: 0, areLeftOver: false, arrivedBytes: 0, sweepsWithoutRoot: 0 };
      this.#pinned.set(hash, pinned);
    }
    if (!pinned.areLeftOver) pinned.sweeps = 0;
    pinned.names.push(view.getInt32(at, true), view.getInt32(at + 4, true), view.getInt32(at + 8, true));
    this.#table.state += REFERENCE_COUNT_UNIT;
    return pinned;
  }

  /** Pins the pages that the root or whole page at `view[start]` refers to. */
  pinChildren(hash: number, view: DataView, start: number): void {
    for (let at = start + CHILD_COUNT_BYTES, end = contentsOffset(view, start); at < end; at += PAGE_NAME_BYTES) {
      if (!this.#table.findAt(view, at)) throw new Error('a page was freed while it had a reference');
      this.#pinFoundName(hash, view, at);
    }
  }

  /** The keys whose pages have been arriving without a root for a while, or have reached `lateBytes`, with the bytes of those pages. */
  awaitingRoots(lateBytes: number): { readonly hash: number; readonly bytes: number }[] {
    return [...this.#pinned]
      .filter(([, pinned]) => pinned.sweepsWithoutRoot >= ROOT_LATE_AFTER_SWEEPS || pinned.arrivedBytes >= lateBytes)
      .map(([hash, { arrivedBytes }]) => ({ hash, bytes: arrivedBytes }));
  }

  /** Releases early the pages that a stored root has not reached, unless a pull or a proposer still renews their pins. */
  unpinLeftOvers(): void {
    for (const [hash, pinned] of this.#pinned)
      if (pinned.areLeftOver && pinned.sweeps >= ROOT_LATE_AFTER_SWEEPS) this.#unpinPages(hash, pinned, 0);
  }

  /** Releases the pages that wait for a key's root, as their timeout would. */
  unpinAll(hash: number): void {
    const pinned = this.#pinned.get(hash);
    if (pinned !== undefined) this.#unpinPages(hash, pinned, 0);
  }

  /** Up to `most` pinned pages of a key, from the one at `from` on; undefined if there is none. */
  pinsFrom(hash: number, from: number, most: number): PinBatch | undefined {
    const words = this.#pinned.get(hash)?.names;
    if (words === undefined || words.length <= 3 * from) return undefined;
    const bytes = new Uint8Array(Int32Array.from(words.slice(3 * from, 3 * (from + most))).buffer);
    const names = Array.from({ length: bytes.length / PAGE_NAME_BYTES }, (_, at) =>
      latin1Of(bytes, at * PAGE_NAME_BYTES, (at + 1) * PAGE_NAME_BYTES),
    );
    const release: PinBatch['release'] = (isChosen) => {
      if (this.#pinned.get(hash)?.names !== words) return undefined;
      let next = 3 * from;
      for (let at = 0; at < names.length; at++) {
        const word = 3 * (from + at);
        if (isChosen(at)) this.#passPinToChildren(hash, words[word], words[word + 1], words[word + 2]);
        else for (let part = 0; part < 3; part++) words[next++] = words[word + part];
      }
      // The last pins fill the gap.
      const end = 3 * (from + names.length);
      words.copyWithin(next, Math.max(end, words.length - (end - next)));
      words.length -= end - next;
      return next / 3;
    };
    return { names, release };
  }

  #passPinToChildren(hash: number, first: number, second: number, third: number): void {
    const table = this.#table;
    if (!table.find(first, second, third)) throw new Error('a pinned page was freed');
    table.state -= REFERENCE_COUNT_UNIT;
    const { state, location } = table;
    if (state < REFERENCE_COUNT_UNIT) this.#unreferenced.push(first, second, third);
    if ((state & SUBTREE_COMPLETE_FLAG) === 0) return;
    const [segment, offset] = [this.#segments.segmentAt(location), this.#segments.offsetAt(location)];
    verifyRecord(segment, offset);
    this.pinChildren(hash, segment.view, offset + PAGE_BODY_OFFSET);
  }

  /**
   * Releases the temporary reference (pin) on each of a key's pinned pages whose state word, which holds the reference
   * count, is at least `least`.
   */
  #unpinPages(hash: number, pinned: PinnedPages, least: number): void {
    const table = this.#table;
    const { names } = pinned;
    const kept: number[] = [];
    for (let at = 0; at < names.length; at += 3) {
      if (!table.find(names[at], names[at + 1], names[at + 2])) throw new Error('a pinned page was freed');
      if (table.state < least) kept.push(names[at], names[at + 1], names[at + 2]);
      else {
        table.state -= REFERENCE_COUNT_UNIT;
        if (table.state < REFERENCE_COUNT_UNIT) this.#unreferenced.push(names[at], names[at + 1], names[at + 2]);
      }
    }
    pinned.names = kept;
    pinned.areLeftOver = true;
    pinned.arrivedBytes = pinned.sweepsWithoutRoot = 0;
    if (kept.length === 0) this.#pinned.delete(hash);
  }

  /** Restarts the timeout after which a key's pages are freed if no tree root has come to refer to them. */
  renewPagePins(hash: number): void {
    const pinned = this.#pinned.get(hash);
    if (pinned !== undefined) pinned.sweeps = 0;
  }

  get hasPins(): boolean {
    return this.#pinned.size !== 0;
  }

  /**
   * Called periodically: releases the pages whose tree root did not arrive in time. Returns whether any pages wait to
   * be freed.
   */
  sweep(): boolean {
    for (const [hash, pinned] of this.#pinned) {
      pinned.sweepsWithoutRoot++;
      if (++pinned.sweeps > PAGE_PIN_TIMEOUT_SWEEPS) this.#unpinPages(hash, pinned, 0);
    }
    return this.#unreferenced.length !== 0;
  }

  /** Frees about `most` unreferenced pages. Returns whether more remain to be freed. Hot path. */
  free(most: number): boolean {
    const table = this.#table;
    const names = this.#unreferenced;
    for (let left = most + this.#pagesAddedSinceFree; left > 0 && names.length !== 0; left--) {
      const third = names.pop() as number;
      const second = names.pop() as number;
      if (!table.find(names.pop() as number, second, third) || table.state >= REFERENCE_COUNT_UNIT) continue;
      const { location, state } = table;
      table.erase();
      const segment = this.#segments.segmentAt(location);
      const offset = this.#segments.offsetAt(location);
      // A flipped bit in the name of a child would free another page.
      verifyRecord(segment, offset);
      this.#markPageRecordDead(location);
      if (state === SUBTREE_COMPLETE_FLAG)
        this.#adjustChildReferenceCounts(segment.view, offset + PAGE_BODY_OFFSET, -REFERENCE_COUNT_UNIT);
    }
    this.#pagesAddedSinceFree = 0;
    return names.length !== 0;
  }

  /** Frees the pages that no key's tree refers to. Call at the end of recovery, once all references are counted. */
  freeUnreachablePages(): void {
    this.#table.each((first, second, third, state) => {
      if (state < REFERENCE_COUNT_UNIT) this.#unreferenced.push(first, second, third);
    });
    this.free(Number.POSITIVE_INFINITY);
  }

  /** Empties the page index, before it is rebuilt from the log. */
  clear(): void {
    this.#table = new PageTable();
    this.#pinned.clear();
    this.#unreferenced.length = 0;
    this.recordBytes = 0;
    this.isCountingReferences = false;
  }

  #markPageRecordDead(location: number): void {
    const segment = this.#segments.segmentAt(location);
    const offset = this.#segments.offsetAt(location);
    segment.markDead(offset, segment.recordSizeAt(offset));
    this.recordBytes -= segment.recordSizeAt(offset);
  }
}

function isSameName(one: DataView, oneAt: number, other: DataView, otherAt: number): boolean {
  return (
    one.getInt32(oneAt + 4, true) === other.getInt32(otherAt + 4, true) &&
    one.getInt32(oneAt + 8, true) === other.getInt32(otherAt + 8, true) &&
    one.getInt32(oneAt, true) === other.getInt32(otherAt, true)
  );
}
