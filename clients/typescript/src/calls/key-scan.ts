import { Buffer } from 'node:buffer';
import { MemDbError, type ScanPlace, type ScanReply } from '@memdb/protocol';

/** Fetches the page that begins at a cursor. */
export type FetchPage = (place: ScanPlace) => Promise<ScanReply>;

const NO_BYTES = new Uint8Array(0);
export const SCAN_START: ScanPlace = { partition: 0, position: 0, after: NO_BYTES };
const ITERATION_DONE: IteratorResult<never, undefined> = { done: true, value: undefined };

/**
 * An async iterator over keys or counter names, returned by `db.keys` and `db.counters`. It fetches one page (about
 * 16 KiB) at a time. Nodes keep no state between pages, so leaving the loop early costs nothing.
 *
 * After an error, calling `next()` again continues where the scan stopped.
 */
export class KeyScan<Key> implements AsyncIterableIterator<Key, undefined> {
  readonly #fetchPage: FetchPage;
  readonly #read: (bytes: Uint8Array) => Key;
  #keys: readonly Uint8Array[] = [];
  #index = 0;
  /** The cursor of the next page to fetch; undefined once the last page has arrived. */
  #place: ScanPlace | undefined = SCAN_START;
  /** The promise of the latest `next()` call. The following call waits for it, so that calls run in order. */
  #lastNextCall: Promise<unknown> = Promise.resolve();

  constructor(ask: FetchPage, read: (bytes: Uint8Array) => Key) {
    this.#fetchPage = ask;
    this.#read = read;
  }

  next(): Promise<IteratorResult<Key, undefined>> {
    const step = (): Promise<IteratorResult<Key, undefined>> => this.#nextKey();
    const result = this.#lastNextCall.then(step, step);
    this.#lastNextCall = result;
    return result;
  }

  /** Ends the scan; called by a `for await` that is left early. */
  async return(): Promise<IteratorResult<Key, undefined>> {
    this.#place = undefined;
    this.#keys = [];
    this.#index = 0;
    return ITERATION_DONE;
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  async #nextKey(): Promise<IteratorResult<Key, undefined>> {
    while (this.#index === this.#keys.length) {
      const place = this.#place;
      if (place === undefined) return ITERATION_DONE;
      const { keys, next } = await this.#fetchPage(place);
      // `return` was called meanwhile.
      if (this.#place === undefined) return ITERATION_DONE;
      if (next !== undefined && !isCursorAfter(next, place)) {
        throw new MemDbError('bad-request', 'A node answered a scan with a cursor that does not advance.');
      }
      this.#place = next;
      this.#keys = keys;
      this.#index = 0;
    }
    return { done: false, value: this.#read(this.#keys[this.#index++] as Uint8Array) };
  }
}

/** Whether scan cursor `next` is past `place`. Checked so that a faulty node cannot keep a scan going forever. */
function isCursorAfter(next: ScanPlace, place: ScanPlace): boolean {
  const order = next.partition - place.partition || next.position - place.position;
  return order > 0 || (order === 0 && Buffer.compare(next.after, place.after) > 0);
}
