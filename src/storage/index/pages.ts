import { viewOf } from '@memdb/protocol';
import { PAGE_PINNED_SWEEPS } from '../../model/limits.js';
import { CHILD_COUNT_BYTES, contentsOffset, latin1Of, PAGE_KEY_BYTES, PAGE_NAME_BYTES } from '../../model/page.js';
import { lengthOf, RECORD_HEADER_BYTES, recordKindLength } from '../../model/record.js';
import type { Segment } from '../log/segment.js';
import type { SegmentTable } from '../log/segment-table.js';
import { verifyRecord } from '../log/verify-record.js';
import { PageTable } from './page-table.js';

/** The lowest bit of a page's state says that the page is whole. The other bits count its references. */
const WHOLE = 1;
const REFERENCE = 2;
const BODY_OFFSET: number = RECORD_HEADER_BYTES + PAGE_KEY_BYTES;

/** The pages that arrived for one key hash, and that no stored root has reached yet. */
interface PinnedPages {
  /** Three words for each name. */
  names: number[];
  sweeps: number;
}

/**
 * The pages that this node holds, with reference counts (docs/design/collections.md#freeing-pages).
 *
 * A page is **whole** once all pages below it are held. A reference comes from a stored root, from a whole page, or is
 * the **pin** that a page has from its arrival until a root reaches it. A page without references is freed.
 *
 * Invariant: all pages that a stored root refers to are whole.
 */
export class Pages {
  /** Bytes of the records of all pages. */
  recordBytes = 0;
  /** False during recovery, which reads roots whose pages were freed long ago. */
  isCounting = false;
  readonly #segments: SegmentTable;
  #table: PageTable = new PageTable();
  readonly #pinned: Map<number, PinnedPages> = new Map();
  /** The names whose last reference has gone, as three words each. A root may reach one again before it is freed. */
  readonly #unreferenced: number[] = [];
  /** Pages that arrived since the last `free`. As many more may be freed then, so that freeing keeps up. */
  #arrived = 0;

  constructor(segments: SegmentTable) {
    this.#segments = segments;
  }

  get count(): number {
    return this.#table.size;
  }

  get indexBytes(): number {
    return this.#table.bytes;
  }

  /** Whether some pages are pinned, or wait to be freed. */
  get isSettling(): boolean {
    return this.#pinned.size !== 0 || this.#unreferenced.length !== 0;
  }

  /** The body of a page, verified; undefined if it is not held. Hot path. */
  read(name: string): string | undefined {
    if (!this.#table.find(wordOf(name, 0), wordOf(name, 4), wordOf(name, 8))) return undefined;
    const { location } = this.#table;
    const segment = this.#segments.segmentAt(location);
    const offset = this.#segments.offsetAt(location);
    verifyRecord(segment, offset);
    return latin1Of(segment.bytes, offset + BODY_OFFSET, offset + lengthOf(recordKindLength(segment.view, offset)));
  }

  has(name: string): boolean {
    return this.#table.find(wordOf(name, 0), wordOf(name, 4), wordOf(name, 8));
  }

  /** If the page whose record is at `view[at]` is held already, pins it and returns true. Hot path. */
  pinIfHeld(view: DataView, at: number): boolean {
    const isHeld = this.#table.findAt(view, at + RECORD_HEADER_BYTES);
    if (isHeld) this.#pinFound(view, at);
    return isHeld;
  }

  /** Indexes the record of a page. It replaces an earlier record of the same page. Hot path. */
  add(segment: Segment, offset: number): void {
    const { view } = segment;
    const table = this.#table;
    const location = this.#segments.locationOf(segment, offset);
    const at = offset + RECORD_HEADER_BYTES;
    if (table.findAt(view, at)) {
      this.#markDead(table.location);
      table.location = location;
    } else table.insert(view.getInt32(at, true), view.getInt32(at + 4, true), view.getInt32(at + 8, true), location);
    segment.markLive(offset, segment.sizeAt(offset));
    this.recordBytes += segment.sizeAt(offset);
    this.#arrived++;
    if (this.isCounting) this.#pinFound(view, offset);
  }

  /** Whether the index points to the record of a page at `offset`. Hot path. */
  isLive(segment: Segment, offset: number): boolean {
    const isInside = offset + BODY_OFFSET <= segment.tail;
    return (
      isInside &&
      this.#table.findAt(segment.view, offset + RECORD_HEADER_BYTES) &&
      this.#table.location === this.#segments.locationOf(segment, offset)
    );
  }

  /** Points the index to the copy of a record. False if the record is not live. */
  relocate(from: Segment, fromOffset: number, to: Segment, toOffset: number): boolean {
    if (!this.isLive(from, fromOffset)) return false;
    this.#table.location = this.#segments.locationOf(to, toOffset);
    return true;
  }

  /**
   * Whether all pages below the root or page body at `view[start]` are held. If not, adds the names of absent ones to
   * `absent`, until it has `most`. Hot path: it does not descend into whole pages.
   */
  holdsAllBelow(view: DataView, start: number, absent?: string[], most = 0): boolean {
    let holdsAll = true;
    for (let at = start + CHILD_COUNT_BYTES, end = contentsOffset(view, start); at < end; at += PAGE_NAME_BYTES) {
      if (this.#isWhole(view, at, absent, most)) continue;
      holdsAll = false;
      if (absent === undefined || absent.length >= most) break;
    }
    return holdsAll;
  }

  holdsAllOf(root: Uint8Array): boolean {
    return this.holdsAllBelow(viewOf(root), 0);
  }

  #isWhole(view: DataView, nameAt: number, absent: string[] | undefined, most: number): boolean {
    const table = this.#table;
    if (!table.findAt(view, nameAt)) {
      absent?.push(
        latin1Of(new Uint8Array(view.buffer, view.byteOffset + nameAt, PAGE_NAME_BYTES), 0, PAGE_NAME_BYTES),
      );
      return false;
    }
    if ((table.state & WHOLE) !== 0) return true;
    const segment = this.#segments.segmentAt(table.location);
    const offset = this.#segments.offsetAt(table.location);
    verifyRecord(segment, offset);
    if (!this.holdsAllBelow(segment.view, offset + BODY_OFFSET, absent, most)) return false;
    this.#referToChildren(segment.view, offset + BODY_OFFSET, REFERENCE);
    table.findAt(view, nameAt);
    table.state |= WHOLE;
    return true;
  }

  /** Counts the references of a root that is stored for this key hash. Throws if a page is absent. Hot path. */
  addRoot(hash: number, view: DataView, start: number): void {
    if (!this.holdsAllBelow(view, start)) throw new Error('a root was stored without all of its pages');
    this.#referToChildren(view, start, REFERENCE);
    const pinned = this.#pinned.size === 0 ? undefined : this.#pinned.get(hash);
    if (pinned !== undefined) this.#unpin(hash, pinned, 2 * REFERENCE);
  }

  /** Gives up the references of a root that has left the index. Hot path. */
  removeRoot(view: DataView, start: number): void {
    this.#referToChildren(view, start, -REFERENCE);
  }

  #referToChildren(view: DataView, start: number, change: number): void {
    const table = this.#table;
    for (let at = start + CHILD_COUNT_BYTES, end = contentsOffset(view, start); at < end; at += PAGE_NAME_BYTES) {
      if (!table.findAt(view, at)) throw new Error('a page was freed while it had a reference');
      table.state += change;
      if (table.state < REFERENCE)
        this.#unreferenced.push(view.getInt32(at, true), view.getInt32(at + 4, true), view.getInt32(at + 8, true));
    }
  }

  #pinFound(view: DataView, offset: number): void {
    const at = offset + RECORD_HEADER_BYTES;
    const hash = view.getUint32(at + PAGE_NAME_BYTES, true);
    let pinned = this.#pinned.get(hash);
    if (pinned === undefined) {
      pinned = { names: [], sweeps: 0 };
      this.#pinned.set(hash, pinned);
    }
    pinned.names.push(view.getInt32(at, true), view.getInt32(at + 4, true), view.getInt32(at + 8, true));
    this.#table.state += REFERENCE;
  }

  /** Takes the pin off each page whose state is at least `least`. */
  #unpin(hash: number, pinned: PinnedPages, least: number): void {
    const table = this.#table;
    const { names } = pinned;
    const kept: number[] = [];
    for (let at = 0; at < names.length; at += 3) {
      if (!table.find(names[at], names[at + 1], names[at + 2])) throw new Error('a pinned page was freed');
      if (table.state < least) kept.push(names[at], names[at + 1], names[at + 2]);
      else {
        table.state -= REFERENCE;
        if (table.state < REFERENCE) this.#unreferenced.push(names[at], names[at + 1], names[at + 2]);
      }
    }
    pinned.names = kept;
    if (kept.length === 0) this.#pinned.delete(hash);
  }

  /** Keeps the pinned pages of a key hash for another `PAGE_PINNED_SWEEPS`. */
  keepPinned(hash: number): void {
    const pinned = this.#pinned.get(hash);
    if (pinned !== undefined) pinned.sweeps = 0;
  }

  /** Unpins the pages whose root never came. Returns whether pages wait to be freed. */
  sweep(): boolean {
    for (const [hash, pinned] of this.#pinned) if (++pinned.sweeps > PAGE_PINNED_SWEEPS) this.#unpin(hash, pinned, 0);
    return this.#unreferenced.length !== 0;
  }

  /** Frees about `most` pages without references. Returns whether more are waiting. Hot path. */
  free(most: number): boolean {
    const table = this.#table;
    const names = this.#unreferenced;
    for (let left = most + this.#arrived; left > 0 && names.length !== 0; left--) {
      const third = names.pop() as number;
      const second = names.pop() as number;
      if (!table.find(names.pop() as number, second, third) || table.state >= REFERENCE) continue;
      const { location, state } = table;
      table.erase();
      const segment = this.#segments.segmentAt(location);
      const offset = this.#segments.offsetAt(location);
      // A flipped bit in the name of a child would free another page.
      verifyRecord(segment, offset);
      this.#markDead(location);
      if (state === WHOLE) this.#referToChildren(segment.view, offset + BODY_OFFSET, -REFERENCE);
    }
    this.#arrived = 0;
    return names.length !== 0;
  }

  /** Ends recovery, once all roots are counted: frees the pages that none of them reaches. */
  freeUnreached(): void {
    this.#table.each((first, second, third, state) => {
      if (state < REFERENCE) this.#unreferenced.push(first, second, third);
    });
    this.free(Number.POSITIVE_INFINITY);
  }

  /** Forgets all pages, before the log is indexed anew. */
  clear(): void {
    this.#table = new PageTable();
    this.#pinned.clear();
    this.#unreferenced.length = 0;
    this.recordBytes = 0;
    this.isCounting = false;
  }

  #markDead(location: number): void {
    const segment = this.#segments.segmentAt(location);
    const offset = this.#segments.offsetAt(location);
    segment.markDead(offset, segment.sizeAt(offset));
    this.recordBytes -= segment.sizeAt(offset);
  }
}

function wordOf(name: string, at: number): number {
  return (
    name.charCodeAt(at) |
    (name.charCodeAt(at + 1) << 8) |
    (name.charCodeAt(at + 2) << 16) |
    (name.charCodeAt(at + 3) << 24)
  );
}
