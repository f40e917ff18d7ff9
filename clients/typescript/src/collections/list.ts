import { MemDbError } from '@memdb/protocol';
import { Scan } from '../calls/scan.js';
import type { OperationOptions, Value } from '../options.js';
import { readNothing } from '../request/request.js';
import { Collection, type CollectionScan, SCAN_PAGE_ELEMENTS } from './collection.js';
import { arrayOf, optional, readBytes, readNumber } from './replies.js';
import { countWord, indexWord, type Values, valueWords } from './words.js';

/**
 * A sequence of elements, stored under one key; get one with `db.list(key)`. Indexes count from 0, and negative ones
 * from the end, which is -1. A range includes both bounds.
 */
export class List<Element = string> extends Collection<Element> {
  protected readonly sizeCommand: string = 'llen';

  /** The same list, returning elements as bytes. */
  asBytes(): List<Uint8Array> {
    return new List(this.commands, readBytes);
  }

  /** Inserts elements at the front, one after the other, so the last of them comes first. Returns the new size. */
  pushFirst(elements: Values, options?: OperationOptions): Promise<number> {
    return this.#push('lpush', elements, options);
  }

  /** Appends one element or several, and returns the new size. */
  pushLast(elements: Values, options?: OperationOptions): Promise<number> {
    return this.#push('rpush', elements, options);
  }

  /** Removes the first element and returns it; undefined if the list is empty. It does not wait for one. */
  popFirst(options?: OperationOptions): Promise<Element | undefined> {
    return this.commands.execute(['lpop'], optional(this.readElement), options);
  }

  /** Removes the last element and returns it; undefined if the list is empty. It does not wait for one. */
  popLast(options?: OperationOptions): Promise<Element | undefined> {
    return this.commands.execute(['rpop'], optional(this.readElement), options);
  }

  /** Removes up to `count` elements from the front and returns them. */
  async popFirstMany(count: number, options?: OperationOptions): Promise<Element[]> {
    return this.commands.execute(['lpop', countWord('count', count)], arrayOf(this.readElement), options);
  }

  /** Removes up to `count` elements from the end and returns them, the last one first. */
  async popLastMany(count: number, options?: OperationOptions): Promise<Element[]> {
    return this.commands.execute(['rpop', countWord('count', count)], arrayOf(this.readElement), options);
  }

  /** Returns the element at an index; undefined if there is none. */
  async get(index: number, options?: OperationOptions): Promise<Element | undefined> {
    return this.commands.query(['lindex', indexWord('index', index)], optional(this.readElement), options);
  }

  /** Replaces the element at an index. Fails with `bad-request` if there is none. */
  async set(index: number, element: Value, options?: OperationOptions): Promise<void> {
    return this.commands.execute(['lset', indexWord('index', index), element], readNothing, options);
  }

  /** Returns the elements from `first` to `last` in one reply; `range(0, -1)` is all of them. */
  async range(first: number, last: number, options?: OperationOptions): Promise<Element[]> {
    return this.commands.query(['lrange', ...rangeWords(first, last)], arrayOf(this.readElement), options);
  }

  /** Keeps only the elements from `first` to `last`. */
  async trim(first: number, last: number, options?: OperationOptions): Promise<void> {
    return this.commands.execute(['ltrim', ...rangeWords(first, last)], readNothing, options);
  }

  /** Deletes all elements that equal `element`, and returns their number. The node reads the whole list for it. */
  delete(element: Value, options?: OperationOptions): Promise<number> {
    return this.commands.execute(['lrem', '0', element], readNumber, options);
  }

  /**
   * Iterates from the first element to the last, one range of indexes at a time. If elements are inserted or removed
   * before the place of the scan meanwhile, it repeats or skips as many.
   */
  scan(options?: OperationOptions): CollectionScan<Element> {
    const query = this.commands.createSeries(options);
    let count = SCAN_PAGE_ELEMENTS;
    return new Scan(0, async (first) => {
      try {
        const items = await query(['lrange', ...rangeWords(first, first + count - 1)], arrayOf(this.readElement));
        return { items, next: items.length < count ? undefined : first + count };
      } catch (error) {
        if (count === 1 || !(error instanceof MemDbError && error.code === 'batch-too-large')) throw error;
        // The elements are too long for a page of this many.
        count = Math.ceil(count / 8);
        return { items: [], next: first };
      }
    });
  }

  async #push(name: string, elements: Values, options: OperationOptions | undefined): Promise<number> {
    const words = valueWords(elements);
    return words.length === 0 ? this.size(options) : this.commands.execute([name, ...words], readNumber, options);
  }
}

function rangeWords(first: number, last: number): readonly string[] {
  return [indexWord('first', first), indexWord('last', last)];
}
