import { Namespace, scanPosition, viewOf } from '@memdb/protocol';
import {
  ENTRY_ID_BYTES,
  isEntryKind,
  kindOf,
  namespaceOf,
  RECORD_HEADER_BYTES,
  RecordKind,
  recordKeyLength,
  recordKindLength,
} from '../../model/record.js';
import { sameBytes } from '../../model/same-bytes.js';
import { recordHasValue } from '../../model/serial-record.js';
import type { Segment } from '../log/segment.js';
import { verifyRecord } from '../log/verify-record.js';
import type { KeyDirectory } from './key-directory.js';
import type { Watermark } from './watermarks.js';

/** Index slots scanned in one slice: a cache miss or two each, 0.03 to 0.08 ms. */
const INDEX_SLOTS_PER_SCAN_SLICE = 256;
/**
 * Maximum number of keys that one step of a scan buffers. Only thousands of keys with the same 32-bit hash can exceed
 * it. Then the half that sorts first is kept, and the rest is left to a later step.
 */
const WINDOW_KEYS_MAX: number = INDEX_SLOTS_PER_SCAN_SLICE * 4;
const WINDOW_KEYS_KEPT_ON_OVERFLOW: number = WINDOW_KEYS_MAX / 2;

/**
 * The keys or counters in a short range of one partition, in scan order: by mixed hash, then by key bytes. All scans of
 * a node share one object. Its contents are valid until the next `collect` or the end of the turn, since records move.
 */
export class ScanWindow {
  readonly #directory: KeyDirectory;
  readonly #mixed: Uint32Array = new Uint32Array(WINDOW_KEYS_MAX);
  readonly #locations: Int32Array = new Int32Array(WINDOW_KEYS_MAX);
  #order: number[] = [];
  #prefix: Uint8Array = NO_BYTES;
  #prefixView: DataView = viewOf(NO_BYTES);
  #after: Uint8Array = NO_BYTES;
  #from = 0;
  #namespace: number | undefined = Namespace.key;
  count = 0;
  /** Number of keys that the last `collect` call examined, including those that did not match the prefix. */
  seen = 0;
  /** Exclusive end of the collected range of mixed hashes; 2^32 at the end of the partition. */
  end = 0;
  /** Whether `collect` found more keys than fit. If so, the collected range ends at its last key and not at `end`. */
  truncated = false;

  constructor(directory: KeyDirectory) {
    this.#directory = directory;
  }

  /** The partition's purge watermark. An absent key counts as deleted with this stamp. */
  watermarkOf(partition: number): Watermark {
    return this.#directory.watermarks.of(partition);
  }

  /**
   * Collects the keys with `prefix` from the mixed hash `from` on; at exactly that hash, only those above `after`. Keys
   * are checked against their hash; call `verify` before using the rest of a record. `Namespace.counter` yields one
   * record for each counter that has a value. An undefined namespace yields every record, ordered by record key.
   */
  collect(partition: number, from: number, after: Uint8Array, prefix: Uint8Array, namespace: number | undefined): void {
    this.#namespace = namespace;
    this.#from = from;
    this.#after = after;
    if (prefix !== this.#prefix) {
      this.#prefix = prefix;
      this.#prefixView = viewOf(prefix);
    }
    this.count = 0;
    this.seen = 0;
    this.truncated = false;
    this.#order = [];
    this.end = this.#directory.index.scanHashRange(partition, from, INDEX_SLOTS_PER_SCAN_SLICE, this.#addIfMatching);
    this.#sortIntoScanOrder();
    if (namespace === Namespace.counter) {
      this.#order = this.#order.filter(
        (at, place, order) => place === 0 || this.#compareKeys(at, order[place - 1]) !== 0,
      );
      this.count = this.#order.length;
    }
  }

  /** Throws if the checksum of the record at `place` does not match. Hot path: reads all of the record. */
  verify(place: number): void {
    verifyRecord(this.segmentOf(place), this.offsetOf(place));
  }

  /** Index scan callback: adds a key to the window if it matches the scan's namespace, prefix and start. Hot path. */
  readonly #addIfMatching = (mixed: number, location: number): void => {
    this.seen++;
    const { segments } = this.#directory;
    const segment = segments.segmentAt(location);
    const { view } = segment;
    const offset = segments.offsetAt(location);
    const kind = kindOf(recordKindLength(view, offset));
    const keyStart = offset + RECORD_HEADER_BYTES;
    const keyLength = this.#keyLength(view, offset);
    // A flipped bit changes the key's hash. Without this check the prefix filter might skip a damaged key.
    if (scanPosition(this.#directory.keyHashOfRecordAt(segment, offset)) !== mixed) verifyRecord(segment, offset);
    if (!this.#isInScannedNamespace(kind, segment, offset)) return;
    const prefixLength = this.#prefix.length;
    if (prefixLength > keyLength) return;
    if (prefixLength > 0 && !sameBytes(view, keyStart, this.#prefixView, 0, prefixLength)) return;
    if (mixed === this.#from && this.#after.length > 0) {
      if (Buffer.compare(this.#keyAt(location), this.#after) <= 0) return;
    }
    if (this.count === WINDOW_KEYS_MAX) {
      this.#sortIntoScanOrder();
      this.#truncateToFirstHalf();
    }
    this.#mixed[this.count] = mixed;
    this.#locations[this.count] = location;
    this.count++;
  };

  /** The log segment that holds the record at index `place` of the scan order. */
  segmentOf(place: number): Segment {
    return this.#directory.segments.segmentAt(this.#locations[this.#order[place]]);
  }
  offsetOf(place: number): number {
    return this.#directory.segments.offsetAt(this.#locations[this.#order[place]]);
  }
  positionOf(place: number): number {
    return this.#mixed[this.#order[place]];
  }
  /** Length of the key at index `place` of the scan order; for a counter, the length of its name. */
  keyLengthOf(place: number): number {
    return this.#keyLength(this.segmentOf(place).view, this.offsetOf(place));
  }
  /** Returns a copy of the key at index `place` of the scan order. */
  keyOf(place: number): Uint8Array {
    return this.#keyAt(this.#locations[this.#order[place]]).slice();
  }

  /**
   * Whether the record belongs to the scanned namespace (keys or counters). A counter's Paxos register counts only if
   * it has a value.
   */
  #isInScannedNamespace(kind: number, segment: Segment, offset: number): boolean {
    if (this.#namespace === undefined) return true;
    const isKey = namespaceOf(kind) === Namespace.key;
    if (isKey !== (this.#namespace === Namespace.key)) return false;
    if (kind !== RecordKind.register || recordHasValue(segment.view, offset)) return true;
    // A register with only a promise is skipped. A flipped bit can make any register look like that.
    verifyRecord(segment, offset);
    return false;
  }

  /** Length of the record's key. In a scan of counters, only of the counter's name, without the entry id after it. */
  #keyLength(view: DataView, offset: number): number {
    const isEntry = isEntryKind(kindOf(recordKindLength(view, offset)));
    return recordKeyLength(view, offset) - (isEntry && this.#namespace === Namespace.counter ? ENTRY_ID_BYTES : 0);
  }

  #sortIntoScanOrder(): void {
    const mixed = this.#mixed;
    const order: number[] = [];
    for (let index = 0; index < this.count; index++) order.push(index);
    order.sort((left, right) => mixed[left] - mixed[right] || this.#compareKeys(left, right));
    this.#order = order;
    if (this.truncated && this.count > WINDOW_KEYS_KEPT_ON_OVERFLOW) this.#truncateToFirstHalf();
  }

  #truncateToFirstHalf(): void {
    const kept = this.#order.slice(0, WINDOW_KEYS_KEPT_ON_OVERFLOW);
    const mixed = kept.map((index) => this.#mixed[index]);
    const locations = kept.map((index) => this.#locations[index]);
    this.#mixed.set(mixed);
    this.#locations.set(locations);
    this.#order = kept.map((_, index) => index);
    this.count = WINDOW_KEYS_KEPT_ON_OVERFLOW;
    this.truncated = true;
  }

  #compareKeys(left: number, right: number): number {
    return Buffer.compare(this.#keyAt(this.#locations[left]), this.#keyAt(this.#locations[right]));
  }

  #keyAt(location: number): Uint8Array {
    const { segments } = this.#directory;
    const { bytes, view } = segments.segmentAt(location);
    const offset = segments.offsetAt(location);
    const start = offset + RECORD_HEADER_BYTES;
    return bytes.subarray(start, start + this.#keyLength(view, offset));
  }
}

const NO_BYTES = new Uint8Array(0);
