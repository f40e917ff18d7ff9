import { byteText, textBytes, viewOf } from '@memdb/protocol';
import type { Span } from '../model/span.js';
import type { Store } from '../storage/store.js';

const ALLOWANCE_BYTES: number = 64 * 1024;
/** About what a serial record takes beside its key and value. */
const RECORD_BYTES = 128;

/**
 * The room beyond its limit in which this node grants new locks to a full application, so that the job which frees room can run. A
 * lock takes its share until its tombstone is purged, and its name can be locked again meanwhile.
 */
export class LockAllowance {
  /** By key, with one character for each byte. */
  readonly #granted: Map<string, { readonly hash: number; readonly bytes: number }> = new Map();
  #bytes = 0;

  /** Takes room for a lock whose line has so many bytes. Returns false if there is none. */
  take(key: Span, hash: number, lineBytes: number): boolean {
    const name = byteText(key.subarray());
    const earlier = this.#granted.get(name)?.bytes ?? 0;
    const bytes = Math.max(earlier, RECORD_BYTES + key.length + lineBytes);
    if (this.#bytes - earlier + bytes > ALLOWANCE_BYTES) return false;
    this.#bytes += bytes - earlier;
    this.#granted.set(name, { hash, bytes });
    return true;
  }

  /** Takes back the room of the locks that have no record any more. */
  review(store: Store): void {
    for (const [name, { hash, bytes }] of this.#granted) {
      if (store.lookup(hash, viewOf(textBytes(name)), 0, name.length)) continue;
      this.#granted.delete(name);
      this.#bytes -= bytes;
    }
  }
}
