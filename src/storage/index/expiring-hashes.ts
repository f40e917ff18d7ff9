import { timesOfRoot } from '../../model/field-times.js';
import { RECORD_HEADER_BYTES, recordKeyLength } from '../../model/record.js';
import { collectionRootOffset } from '../../model/serial-record.js';

/** The hashes in the index, outside atomic databases, that have a field with an expiry. */
export class ExpiringHashes {
  /** A key has two records while one replaces the other. */
  readonly #byKey: Map<string, { records: number; dueMs: number }> = new Map();
  #unvisited: Iterator<[string, { readonly dueMs: number }]> | undefined;

  clear(): void {
    this.#byKey.clear();
  }

  /** Notes a serial value that has entered the index (+1) or left it (-1). Hot path. */
  count(view: DataView, offset: number, delta: number): void {
    const root = collectionRootOffset(view, offset);
    const times = root === 0 ? undefined : timesOfRoot(view, root);
    if (times === undefined) return;
    const keyAt = view.byteOffset + offset + RECORD_HEADER_BYTES;
    const key = Buffer.from(view.buffer, keyAt, recordKeyLength(view, offset)).toString('latin1');
    const noted = this.#byKey.get(key) ?? { records: 0, dueMs: 0 };
    noted.records += delta;
    if (delta > 0) noted.dueMs = times.firstMs;
    if (noted.records > 0) this.#byKey.set(key, noted);
    else this.#byKey.delete(key);
  }

  /** Looks at the next `most` hashes, and yields the keys of those with an expired field. */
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
