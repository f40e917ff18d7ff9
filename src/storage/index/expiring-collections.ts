import { waitersOf } from '@memdb/protocol/internal';
import { timesOfRoot } from '../../model/field-times.js';
import { contentsOffset, readSummary } from '../../model/page.js';
import { RECORD_HEADER_BYTES, recordKeyLength } from '../../model/record.js';
import { collectionRootOffset, valueExpiresAtMs } from '../../model/serial-record.js';

/**
 * The collections in the index, outside atomic databases, that need a round at an expiry: hashes with an expiring field, and
 * expiring streams, whose groups' readers must be woken.
 */
export class ExpiringCollections {
  /** A key has two records while one replaces the other. */
  readonly #byKey: Map<string, { records: number; dueMs: number }> = new Map();
  #unvisited: Iterator<[string, { readonly dueMs: number }]> | undefined;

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
    if (delta > 0) noted.dueMs = dueMs;
    if (noted.records > 0) this.#byKey.set(key, noted);
    else this.#byKey.delete(key);
  }

  /** Looks at the next `most` collections, and yields the keys of those that are due. */
  *due(nowMs: number, most: number): Generator<string, void> {
    for (let left = most; left > 0; left--) {
      this.#unvisited ??= this.#byKey.entries();
      const { done, value } = this.#unvisited.next();
      if (done) {
        this.#unvisited = undefined;
        return;
      }
      if (value[1].dueMs <= nowMs) yield value[0];
    }
  }
}
