import {
  compareStamps,
  keyHash,
  type ReplicaPage,
  type ScanEntry,
  ScanReach,
  scanPosition,
  type WireStamp,
} from '@memdb/protocol';
import { isCounterAlive } from '../model/scanned-counter.js';

/**
 * Where a merged scan page ends: at the end of the partition, or at the last point that every replica's page covers.
 */
export type MergedPageEnd =
  { readonly kind: 'end' } | { readonly kind: 'place'; readonly position: number; readonly after: Uint8Array };

/** A point in the scan order, which sorts keys by a position derived from their hash, and then by their bytes. */
interface ScanOrderPoint {
  /** The position in the partition's hash order; 2^32 means the end of the partition. */
  readonly position: number;
  readonly after: Uint8Array;
}

/**
 * A scan entry of a key that is not managed by Paxos, together with the timestamp up to which its replica has erased
 * tombstones.
 */
interface NonPaxosScanEntry {
  readonly entry: ScanEntry;
  readonly watermark: WireStamp;
}

const TWO_32 = 4294967296;
const NO_STAMP: WireStamp = { counter: 0, node: 0 };
const NO_BYTES = new Uint8Array(0);

/**
 * Merges the scan pages from a majority of replicas, which all begin at the same point of a partition. Calls `present`,
 * in order, with every key whose newest version is a value, and with that version if all pages have it. Returns how far
 * the result reaches.
 *
 * Only keys that **all** pages cover are merged. Beyond the shortest page, its replica may have a tombstone, or the
 * only version of a key in this majority. The rest comes with the next page, which begins where this one ends.
 *
 * With `includesUncertain`, a key is also reported if any page has a value for it, even if another page has a newer
 * deletion, since that deletion may not have reached a quorum yet.
 */
export function mergePages(
  pages: readonly ReplicaPage[],
  hashSeed: number,
  present: (key: Uint8Array, agreed?: ScanEntry) => void,
  includesUncertain = false,
): MergedPageEnd {
  const cursors = pages.map((page) => new PageCursor(page, hashSeed));
  const limit = cursors
    .map((cursor) => cursor.bound())
    .reduce((low, bound) => (compareScanOrder(bound, low) < 0 ? bound : low));
  for (;;) {
    let lowest: PageCursor | undefined;
    for (const cursor of cursors) {
      if (!cursor.isAtEnd && (lowest === undefined || compareScanOrder(cursor, lowest) < 0)) lowest = cursor;
    }
    if (lowest === undefined || !isAtOrBeforeLimit(lowest, limit)) break;
    const { after: key, position } = lowest;
    if (lowest.entry.records !== undefined) {
      if (mergeCounter(cursors, lowest, includesUncertain)) present(key);
      continue;
    }
    let newest: ScanEntry = lowest.entry;
    let watermark = NO_STAMP;
    let plain: NonPaxosScanEntry | undefined;
    let hasValue = false;
    let isAgreed = true;
    for (const cursor of cursors) {
      if (cursor.isAtEnd || cursor.position !== position || Buffer.compare(cursor.after, key) !== 0) {
        if (isNewer(cursor.watermark, watermark)) watermark = cursor.watermark;
        isAgreed = false;
        continue;
      }
      isAgreed &&= !isNewerEntry(cursor.entry, newest) && !isNewerEntry(newest, cursor.entry);
      if (isNewerEntry(cursor.entry, newest)) newest = cursor.entry;
      if (!cursor.entry.serial && (plain === undefined || isNewerEntry(cursor.entry, plain.entry))) {
        plain = { entry: cursor.entry, watermark: cursor.watermark };
      }
      hasValue ||= !cursor.entry.absent;
      cursor.advance();
    }
    // The plain version wins if its replica has purged the serial deletion: the key was written again since.
    if (newest.serial && newest.absent && plain !== undefined && isNewer(plain.watermark, newest.stamp))
      newest = plain.entry;
    // A value at or below the purge watermark of a replica that lacks the key is deleted: its own replica made its page
    // before the deletion arrived, and the other one has purged the deletion since.
    if (includesUncertain ? hasValue : !newest.absent && isNewerThanPurgeWatermark(newest, watermark))
      present(key, isAgreed ? newest : undefined);
  }
  if (limit.position === TWO_32) return { kind: 'end' };
  return { kind: 'place', ...limit };
}

/** Moves the cursors past the counter at `point`, and returns whether it exists. */
function mergeCounter(cursors: readonly PageCursor[], point: ScanOrderPoint, includesUncertain: boolean): boolean {
  const holders = cursors.filter((cursor) => !cursor.isAtEnd && compareScanOrder(cursor, point) === 0);
  const entries = holders.map(({ entry }) => entry);
  for (const cursor of holders) cursor.advance();
  if (entries.every(({ absent }) => absent)) return false;
  return includesUncertain || isCounterAlive(entries.flatMap(({ records }) => records ?? []));
}

class PageCursor {
  readonly #page: ReplicaPage;
  readonly #hashSeed: number;
  /** The buffer that holds all keys of the page. */
  #bytes: Uint8Array = NO_BYTES;
  #view: DataView = new DataView(NO_BYTES.buffer);
  #index = 0;
  position = 0;
  after: Uint8Array = NO_BYTES;

  constructor(page: ReplicaPage, hashSeed: number) {
    this.#page = page;
    this.#hashSeed = hashSeed;
    this.#loadCurrentEntry();
  }

  get isAtEnd(): boolean {
    return this.#index === this.#page.entries.length;
  }

  get watermark(): WireStamp {
    return this.#page.floor;
  }

  get entry(): ScanEntry {
    return this.#page.entries[this.#index];
  }

  advance(): void {
    this.#index++;
    this.#loadCurrentEntry();
  }

  /** The point in the scan order up to which this replica's page lists all keys. */
  bound(): ScanOrderPoint {
    const { reach, position, entries } = this.#page;
    if (reach === ScanReach.end) return { position: TWO_32, after: NO_BYTES };
    if (reach === ScanReach.position) return { position, after: NO_BYTES };
    const { key } = entries[entries.length - 1];
    return { position: this.#scanPositionOfKey(key), after: key };
  }

  #loadCurrentEntry(): void {
    if (this.isAtEnd) return;
    this.after = this.entry.key;
    this.position = this.#scanPositionOfKey(this.after);
  }

  #scanPositionOfKey(key: Uint8Array): number {
    if (key.buffer !== this.#bytes.buffer) {
      this.#bytes = new Uint8Array(key.buffer);
      this.#view = new DataView(key.buffer);
    }
    return scanPosition(keyHash(this.#bytes, this.#view, key.byteOffset, key.length, this.#hashSeed));
  }
}

function compareScanOrder(left: ScanOrderPoint, right: ScanOrderPoint): number {
  return left.position - right.position || Buffer.compare(left.after, right.after);
}

/** Whether `key` comes at or before `limit` in the scan order. */
function isAtOrBeforeLimit(key: ScanOrderPoint, limit: ScanOrderPoint): boolean {
  return compareScanOrder(key, limit) <= 0;
}

/** Whether `entry` is the newer version, by the rules of model/version-order.ts. */
function isNewerEntry(entry: ScanEntry, other: ScanEntry): boolean {
  const { stamp, absent, serial } = entry;
  if (serial !== other.serial) return serial;
  if (isNewer(stamp, other.stamp)) return true;
  if (isNewer(other.stamp, stamp)) return false;
  if (entry.isOpening !== other.isOpening) return entry.isOpening === true;
  return absent && !other.absent;
}

/**
 * Whether a scan entry is newer than `watermark`, the timestamp up to which a replica has erased tombstones. Entries
 * written through Paxos always count as newer, except a key's first proposal: that has the timestamp of the version it
 * replaces, and counts as newer if this is at or above the watermark.
 */
function isNewerThanPurgeWatermark({ serial, isOpening, stamp }: ScanEntry, watermark: WireStamp): boolean {
  return serial || (isOpening === true ? !isNewer(watermark, stamp) : isNewer(stamp, watermark));
}

function isNewer(left: WireStamp, right: WireStamp): boolean {
  return compareStamps(left.counter, left.node, right.counter, right.node) > 0;
}
