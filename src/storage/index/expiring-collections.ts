import { waitersOf } from '@memdb/protocol/internal';
import { timesOfRoot } from '../../model/field-times.js';
import { contentsOffset, readSummary } from '../../model/page.js';
import { RECORD_HEADER_BYTES, recordKeyLength } from '../../model/record.js';
import { collectionRootOffset, valueExpiresAtMs } from '../../model/serial-record.js';

/**
 * The collections in the index, outside atomic databases, that need a round at an expiry: hashes with an expiring field, spaces
 * with an expiring key, and expiring streams, whose groups' readers must be woken.
 */
export class ExpiringCollections {
  /** A key has two records while one replaces the other. */
  readonly #byKey: Map<string, { records: number; dueMs: number }> = new Map();
  #unvisited: Iterator<[string, { readonly dueMs: number }]> | undefined;
  /** The first time that the last pass has seen, or that was noted since it began. No pass begins before it. */
  #firstDueMs: number = Number.POSITIVE_INFINITY;

  clear(): void {
    this.#byKey.clear();
  }

  /** Notes a serial value that has entered the index (+1) or left it (-1). Hot path. */
  count(view: DataView, offset: number, delta: number): void {
    const root = collectionRootOffset(view, offset);
    if (root === 0) return;
    const isStream = waitersOf(readSummary(view, contentsOffset(view, root)).type) === 'read';
    const dueMs = isStream ? valueExpiresAtMs(view, offset) : timesOfRoot(view, root)?.firstMs;
    if (!dueMs) return;
    const keyAt = view.byteOffset + offset + RECORD_HEADER_BYTES;
    const key = Buffer.from(view.buffer, keyAt, recordKeyLength(view, offset)).toString('latin1');
    const noted = this.#byKey.get(key) ?? { records: 0, dueMs: 0 };
    noted.records += delta;
    if (delta > 0) {
      noted.dueMs = dueMs;
      this.#firstDueMs = Math.min(this.#firstDueMs, dueMs);
    }
    if (noted.records > 0) this.#byKey.set(key, noted);
    else this.#byKey.delete(key);
  }

  /** Looks at the next `most` collections, and yields the keys of those that are due. */
  *due(nowMs: number, most: number): Generator<string, void> {
    if (this.#unvisited === undefined) {
      if (nowMs < this.#firstDueMs) return;
      this.#unvisited = this.#byKey.entries();
      this.#firstDueMs = Number.POSITIVE_INFINITY;
    }
    for (let left = most; left > 0; left--) {
      const { done, value } = this.#unvisited.next();
      if (done) {
        this.#unvisited = undefined;
        return;
      }
      this.#firstDueMs = Math.min(this.#firstDueMs, value[1].dueMs);
      if (value[1].dueMs <= nowMs) yield value[0];
    }
  }
}
