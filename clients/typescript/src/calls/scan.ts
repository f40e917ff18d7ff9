import { MemDbError } from '@memdb/protocol';

/** Fetches the page that begins at a cursor. `next` is the cursor of the following page, and undefined on the last. */
export type FetchPage<Item, Place> = (
  place: Place,
) => Promise<{ readonly items: readonly Item[]; readonly next: Place | undefined }>;

const ITERATION_DONE: IteratorResult<never, undefined> = { done: true, value: undefined };

/**
 * An async iterator that fetches one page of items at a time. After an error, calling `next()` again continues where the scan stopped.
 */
export class Scan<Item, Place> implements AsyncIterableIterator<Item, undefined> {
  readonly #fetchPage: FetchPage<Item, Place>;
  readonly #close: (() => void) | undefined;
  #items: readonly Item[] = [];
  #index = 0;
  /** The cursor of the next page to fetch; undefined once the last page has arrived. */
  #place: Place | undefined;
  /** The promise of the latest `next()` call. The following call waits for it, so that calls run in order. */
  #lastNextCall: Promise<unknown> = Promise.resolve();

  /** `close` is called if the loop is left early. */
  constructor(start: Place, fetchPage: FetchPage<Item, Place>, close?: () => void) {
    this.#close = close;
    this.#place = start;
    this.#fetchPage = fetchPage;
  }

  next(): Promise<IteratorResult<Item, undefined>> {
    const step = (): Promise<IteratorResult<Item, undefined>> => this.#nextItem();
    const result = this.#lastNextCall.then(step, step);
    this.#lastNextCall = result;
    return result;
  }

  /** Ends the scan; called by a `for await` that is left early. */
  async return(): Promise<IteratorResult<Item, undefined>> {
    this.#place = undefined;
    this.#items = [];
    this.#index = 0;
    this.#close?.();
    return ITERATION_DONE;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.return();
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  async #nextItem(): Promise<IteratorResult<Item, undefined>> {
    while (this.#index === this.#items.length) {
      const place = this.#place;
      if (place === undefined) return ITERATION_DONE;
      const { items, next } = await this.#fetchPage(place);
      // `return` was called meanwhile.
      if (this.#place === undefined) return ITERATION_DONE;
      this.#place = next;
      this.#items = items;
      this.#index = 0;
    }
    return { done: false, value: this.#items[this.#index++] as Item };
  }
}

/** The error that keeps a faulty node from making a scan go on forever. */
export function stuckCursorError(): MemDbError {
  return new MemDbError('bad-request', 'A node answered a scan with a cursor that does not advance.');
}
