import {
  byteText,
  type CollectionTypeName,
  collectionTypeName,
  MemDbError,
  positionAfter,
  RANGE_ROWS_MAX,
  type RangeFilter,
  type RangeRequest,
  RowKind,
  type WireRangePage,
  type WireRow,
} from '@memdb/protocol';
import { stuckCursorError } from '../../calls/scan.js';
import type { Key } from '../../options.js';
import { textOf } from '../../request/text.js';
import { runCall, type Store, withCall } from '../../request/tracing.js';
import { cursorNumberOf, encodeCursor, positionOfCursor } from './range-cursor.js';
import { type RangeOptions, type RangeTerms, rangeTermsOf } from './range-options.js';

/** A key with its value, or a collection or a folder, which have none. */
export interface RangeRow<Content = string> {
  readonly key: Content;
  readonly value: Content | undefined;
  readonly collection?: CollectionTypeName;
  readonly isFolder?: true;
}

/** A row of typed values that is no key. */
export interface RangeFolder {
  readonly key: string;
  readonly value: undefined;
  readonly isFolder: true;
}

/** The rows of one request. There may be none, although the range goes on. */
export interface RangePage<Row> {
  readonly rows: Row[];
  /** Whether it has ended because the nodes are still building the index. */
  readonly isBuilding: boolean;
}

export type PageRequest = Omit<RangeRequest, 'database'>;

/** The pages of one range. */
export interface RangePages {
  ask(request: PageRequest): Promise<WireRangePage>;
  /** Frees what a node keeps for the next page. That may still be asked for. */
  close?(): void;
}

/** Where the pages of ranges come from. */
export interface RangeSource {
  readonly store: Store;
  readonly keyPrefix: string;
  /** Whether it takes the option `snapshot`. */
  readonly hasMoments?: boolean;
  /** Ties a cursor to what it pages through, if the store does not say that. */
  readonly cursorNumber?: number;
  /** The pages need not have the rows that `filter` leaves out. */
  open(terms: RangeTerms, filter: RangeFilter | undefined): RangePages;
}

/** Makes a row of what a node has sent, whose name lacks the `keyPrefix`. Undefined leaves it out. */
export type ReadRow<Row> = (
  kind: number,
  name: Uint8Array,
  value: Uint8Array | undefined,
) => Row | undefined | Promise<Row>;

function rowsOf<Content>(read: (bytes: Uint8Array) => Content): ReadRow<RangeRow<Content>> {
  return (kind, name, value) => {
    const key = read(name);
    if (kind === RowKind.folder) return { key, value: undefined, isFolder: true };
    const collection = kind === RowKind.string ? undefined : collectionTypeName(kind);
    return collection === undefined ? { key, value: value && read(value) } : { key, value: undefined, collection };
  };
}

export const readTextRow: ReadRow<RangeRow> = rowsOf(textOf);
export const readBytesRow: ReadRow<RangeRow<Uint8Array>> = rowsOf((bytes) => new Uint8Array(bytes));

const NO_ROWS: readonly WireRow[] = [];

/** An async iterator over keys in order, returned by `range`. After an error, `next()` continues where it stopped. */
export class RangeScan<Row> implements AsyncIterableIterator<Row, undefined> {
  readonly #terms: RangeTerms;
  readonly #store: Store;
  readonly #prefix: Key | undefined;
  readonly #cursorNumber: number;
  readonly #pages: RangePages;
  readonly #read: ReadRow<Row>;
  #rowsLeft: number;
  /** The rows of the last page, and how many of them are taken. */
  #rows: readonly WireRow[] = NO_ROWS;
  #taken = 0;
  /** Where that page has begun, and where the next does; undefined at the end of the range. */
  #position: string;
  #next: string | undefined;
  /** The last call, unless that has ended. The following one waits for it. */
  #lastCall: Promise<unknown> | undefined;

  /** Throws MemDbError for a bad option. */
  constructor(source: RangeSource, options: RangeOptions, read: ReadRow<Row>, filter?: RangeFilter) {
    this.#terms = rangeTermsOf(options, source.keyPrefix, source.hasMoments);
    this.#cursorNumber = source.cursorNumber ?? cursorNumberOf(source.store);
    this.#store = source.store;
    this.#prefix = options.prefix;
    this.#pages = source.open(this.#terms, filter);
    this.#read = read;
    this.#rowsLeft = this.#terms.limit;
    this.#position = positionOfCursor(this.#terms, this.#cursorNumber);
    this.#next = this.#position;
  }

  /** Pass it as the option `cursor` to go on after the last row, also in another process. Undefined at the end of the range. */
  get cursor(): string | undefined {
    const last = this.#rows[this.#taken - 1];
    if (this.#taken === this.#rows.length && this.#next === undefined) return undefined;
    const position =
      last === undefined
        ? this.#position
        : positionAfter(byteText(last.name), last.kind === RowKind.folder, this.#terms.isReverse);
    return encodeCursor(position, this.#terms, this.#cursorNumber);
  }

  /** Hot path. */
  next(): Promise<IteratorResult<Row, undefined>> {
    if (this.#lastCall !== undefined) return this.#nextInTurn();
    if (this.#taken === this.#rows.length)
      return this.#isDone ? Promise.resolve({ done: true, value: undefined }) : this.#nextInTurn();
    const row = this.#takeRow();
    if (row !== undefined && !(row instanceof Promise)) return Promise.resolve({ done: false, value: row });
    return this.#nextInTurn(row);
  }

  #nextInTurn(begun?: Row | Promise<Row>): Promise<IteratorResult<Row, undefined>> {
    return this.#inTurn(() => this.#nextRow(begun));
  }

  /** The rows of the next request, or those that `next` has left of the last. Undefined after the last row. */
  nextPage(): Promise<RangePage<Row> | undefined> {
    return this.#inTurn(async () => {
      if (this.#isDone) return undefined;
      const isBuilding = this.#taken === this.#rows.length && (await this.#fetch());
      const rows: Row[] = [];
      while (this.#taken < this.#rows.length) {
        try {
          const taken = this.#takeRow();
          const row = taken instanceof Promise ? await taken : taken;
          if (row !== undefined) rows.push(row);
        } catch (error) {
          if (rows.length === 0) throw error;
          // The next call meets the error again.
          this.#taken--;
          break;
        }
      }
      return { rows, isBuilding };
    });
  }

  /** Ends the range. Its `cursor` stays. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.#inTurn(async () => {
      if (this.#taken < this.#rows.length) this.#next ??= this.#position;
      this.#rows = this.#rows.slice(0, this.#taken);
      this.#rowsLeft = 0;
      this.#pages.close?.();
    });
  }

  /** Called by a `for await` that is left early. It frees the moment of a space. `cursor` stays valid. */
  async return(): Promise<IteratorResult<Row, undefined>> {
    this.#pages.close?.();
    return { done: true, value: undefined };
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  get #isDone(): boolean {
    return this.#taken === this.#rows.length && (this.#next === undefined || this.#rowsLeft === 0);
  }

  #inTurn<Result>(work: () => Promise<Result>): Promise<Result> {
    const call = this.#lastCall === undefined ? work() : this.#lastCall.then(work, work);
    const end = (): void => {
      if (this.#lastCall === call) this.#lastCall = undefined;
    };
    this.#lastCall = call;
    call.then(end, end);
    return call;
  }

  async #nextRow(begun?: Row | Promise<Row>): Promise<IteratorResult<Row, undefined>> {
    let row = begun;
    while (row === undefined) {
      if (this.#isDone) return { done: true, value: undefined };
      if (this.#taken === this.#rows.length) await this.#fetch();
      else row = this.#takeRow();
    }
    return { done: false, value: row instanceof Promise ? await row : row };
  }

  /** A row that cannot be read is a rejected promise, and is passed all the same. */
  #takeRow(): Row | Promise<Row> | undefined {
    const { keyPrefix, wantsValues } = this.#terms;
    const { kind, name, value } = this.#rows[this.#taken++] as WireRow;
    const shown = keyPrefix === '' ? name : name.subarray(keyPrefix.length);
    const row = this.#read(kind, shown, wantsValues && kind === RowKind.string ? value : undefined);
    if (row instanceof Promise) return this.#whenRead(row, shown);
    if (row !== undefined) this.#rowsLeft--;
    return row;
  }

  #whenRead(row: Promise<Row>, name: Uint8Array): Promise<Row> {
    return row.then(
      (read) => {
        this.#rowsLeft--;
        return read;
      },
      (error: unknown) => Promise.reject(error instanceof MemDbError ? withCall(error, 'range', textOf(name)) : error),
    );
  }

  /** Returns whether the index is being built. */
  async #fetch(): Promise<boolean> {
    const { prefix, from, to, isReverse, wantsValues, delimiter } = this.#terms;
    const position = this.#next as string;
    const limit = Math.min(this.#rowsLeft, RANGE_ROWS_MAX);
    const { rows, next, isBuilding } = await runCall('range', this.#prefix, this.#store, () =>
      this.#pages.ask({ prefix, from, to, position, isReverse, wantsValues, limit, delimiter }),
    );
    const advances = next === undefined || (next === position ? isBuilding : next < position === isReverse);
    if (!advances || rows.length > limit) throw stuckCursorError();
    this.#rows = rows;
    this.#taken = 0;
    this.#position = rows.length === 0 ? (next ?? position) : position;
    this.#next = next;
    return isBuilding;
  }
}
