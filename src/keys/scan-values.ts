import {
  appendScannedValue,
  appendUnreadValue,
  copyBytes,
  keyHash,
  OutgoingBuffer,
  type ScanEntry,
  ScannedKind,
  viewOf,
} from '@memdb/protocol';
import { RecordKind } from '../model/record.js';
import { isFirm } from '../model/serial-record.js';
import type { Store } from '../storage/store.js';

/** The values of one reply take no more. Verifying and copying them takes half a millisecond. */
const VALUES_BYTES_MAX: number = 1024 * 1024;

/**
 * The values that a `valueScan` adds to its keys, from the coordinator's own store. It adds only a version that a majority has
 * listed and that is no opening, which is what a quorum read would answer.
 */
export class ScanValues {
  readonly #store: Store;
  readonly #out: OutgoingBuffer = new OutgoingBuffer();

  constructor(store: Store) {
    this.#store = store;
  }

  get bytes(): Uint8Array {
    return this.#out.bytes.subarray(0, this.#out.end);
  }

  /** Whether further values may find no room. */
  get isHalfFull(): boolean {
    return this.#out.end >= VALUES_BYTES_MAX / 2;
  }

  /** `agreed` is the key's entry if all pages have the same. Hot path. */
  add(agreed: ScanEntry | undefined): void {
    const [out, { found }] = [this.#out, this.#store];
    if (agreed === undefined || !this.#holds(agreed) || out.end + found.valueLength > VALUES_BYTES_MAX) {
      appendUnreadValue(out);
      return;
    }
    found.verify();
    const kind = found.serial && found.head.hasRoot ? ScannedKind.root : ScannedKind.string;
    const at = appendScannedValue(out, kind, found.expiresAtMs, found.valueLength);
    copyBytes(out.bytes, out.view, at, found.bytes, found.view, found.valueStart, found.valueLength);
  }

  /** Whether the store has that version, which it then has `found`. A serial state is listed by its ballot. */
  #holds({ key, stamp, serial, isOpening }: ScanEntry): boolean {
    const store = this.#store;
    const view = viewOf(key);
    if (isOpening || !store.lookup(keyHash(key, view, 0, key.length, store.hashSeed), view, 0, key.length))
      return false;
    const { found } = store;
    // An eviction leaves a tombstone with the stamp of the value.
    const isValue = !found.serial && found.kind === RecordKind.value;
    if (!serial) return isValue && found.counter === stamp.counter && found.node === stamp.node;
    const { head } = found;
    return found.serial && isFirm(head) && head.acceptedCounter === stamp.counter && head.acceptedNode === stamp.node;
  }
}
