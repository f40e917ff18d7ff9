import { keyHash, RangeFilter, type RespValue, SpaceCommand, viewOf } from '@memdb/protocol';
import { checkedOptions } from '../../calls/arguments.js';
import { checkOptions } from '../../calls/call-options.js';
import { checkedReply, readNumber } from '../../collections/replies.js';
import type { OperationOptions } from '../../options.js';
import { badArgument } from '../../request/failures.js';
import { withIndexName } from '../../request/index-errors.js';
import type { KeyPart } from '../../request/part-text.js';
import { idOfKey } from '../../request/row-ids.js';
import { bytesOf, readText, textOf } from '../../request/text.js';
import { tagOf } from '../../request/time.js';
import { failCall } from '../../request/tracing.js';
import type { Lookup } from '../moments/space-ranges.js';
import type { RangeOptions } from '../ranges/range-options.js';
import { RangeScan, type RangeSource, type ReadRow } from '../ranges/range-scan.js';
import type { Words } from '../root-key.js';
import type { RowId, Table, TableIndex } from './table.js';
import type { FieldValue } from './table-types.js';

/** A row of a table. */
export interface TableRow<Output> {
  readonly id: KeyPart;
  readonly key: string;
  readonly value: Output;
}

/** `start` is the lowest value, and `end` the first that is left out. A bound admits only values of its own type, and no null. */
export interface RowBounds<Bound> extends OperationOptions {
  readonly start?: Bound | undefined;
  readonly end?: Bound | undefined;
}

export interface RowRangeOptions<Bound>
  extends RowBounds<Bound>,
    Pick<RangeOptions, 'reverse' | 'limit' | 'cursor' | 'snapshot'> {}

/** How a handle of a table reads: from one moment of its space, or in a transaction. */
export interface RowReads<Output> {
  ranges(lookup?: Lookup): RangeSource;
  /** Runs one command on an index. */
  read(command: Words, definition: string, options: OperationOptions): Promise<RespValue | undefined>;
  decode(key: string, bytes: Uint8Array): Output | Promise<Output>;
}

const COLON = 0x3a;

/** The rows whose first fields in an index have given values; get it with `by`. They are in the order of the further fields, and then of their ids. */
export class IndexQuery<Output, Bound = NonNullable<FieldValue>> {
  readonly #table: Table<Output, unknown, unknown>;
  readonly #reads: RowReads<Output>;
  readonly #index: TableIndex;
  readonly #values: readonly string[];

  /** Throws MemDbError. */
  constructor(
    table: Table<Output, unknown, unknown>,
    reads: RowReads<Output>,
    name: string,
    values: readonly unknown[],
  ) {
    const index = table.indexes.get(name);
    if (index === undefined) {
      const known = [...table.indexes.keys()].join(', ');
      throw badArgument(`the table has no index ${JSON.stringify(name)}; it has ${known || 'none'}.`);
    }
    if (values.length > index.fields.length)
      throw badArgument(
        `by has ${values.length} values, and the index ${JSON.stringify(name)} only the fields ${index.fields.join(', ')}.`,
      );
    this.#table = table;
    this.#reads = reads;
    this.#index = index;
    this.#values = values.map((value, at) => jsonOf(value, `the value of ${index.fields[at]}`));
  }

  /**
   * Iterates over the rows. `start` and `end` bound the first field that has no value in `by`.
   *
   * @example for await (const { id, value } of open.range({ start: monday, reverse: true, limit: 20, cursor })) show(id, value);
   */
  range(options: RowRangeOptions<Bound> = {}): RangeScan<TableRow<Output>> {
    checkOptions('a range of rows', { ...checkedOptions(options), snapshot: undefined });
    const { start, end, ...others } = options;
    const { definition } = this.#index;
    const subject = bytesOf(definition + this.#values.join());
    const cursorNumber = keyHash(subject, viewOf(subject), 0, subject.length, 0) >>> 2;
    const source = this.#reads.ranges({ definition, words: this.#wordsOf(start, end) });
    const { prefix, namesByDefinition } = this.#table;
    const named: RangeSource = {
      store: source.store,
      keyPrefix: source.keyPrefix,
      hasMoments: true,
      cursorNumber,
      open: (terms) => {
        const pages = source.open(terms, undefined);
        return {
          ask: (request) =>
            pages.ask(request).catch((error) => Promise.reject(withIndexName(error, [namesByDefinition]))),
          close: () => pages.close?.(),
        };
      },
    };
    const keyOf = (position: Uint8Array): string => prefix + idTextOf(position);
    return new RangeScan(named, { ...others, prefix }, rowReader(prefix, this.#reads, keyOf));
  }

  /** Returns the first row, or with `reverse` the last; undefined if there is none. */
  async first(options: RowBounds<Bound> & Pick<RangeOptions, 'reverse'> = {}): Promise<TableRow<Output> | undefined> {
    return (await this.range({ ...checkedOptions(options), limit: 1 }).next()).value;
  }

  /** Returns the number of rows. It reads none of them. */
  async count(options: RowBounds<Bound> = {}): Promise<number> {
    checkOptions('count', options);
    const { start, end, ...others } = options;
    const { definition } = this.#index;
    const command = [SpaceCommand.count, definition, ...this.#wordsOf(start, end)];
    try {
      return readNumber(checkedReply(await this.#reads.read(command, definition, others)));
    } catch (error) {
      throw withIndexName(error, [this.#table.namesByDefinition]);
    }
  }

  #wordsOf(start: unknown, end: unknown): Words {
    const bounds = [start === undefined ? '' : jsonOf(start, 'start'), end === undefined ? '' : jsonOf(end, 'end')];
    if ((start !== undefined || end !== undefined) && this.#values.length === this.#index.fields.length)
      throw badArgument(
        'start and end bound the first field that has no value in by, and this query has a value for each.',
      );
    return [...bounds, ...this.#values];
  }
}

/** The rows of a table in the order of their ids. Throws MemDbError for a bad option. */
export function rangeOfRows<Output>(
  table: Pick<Table, 'prefix' | 'keyOf'>,
  reads: Omit<RowReads<Output>, 'read'>,
  options: RowRangeOptions<RowId>,
): RangeScan<TableRow<Output>> {
  checkOptions('a range of rows', { ...checkedOptions(options), snapshot: undefined });
  const { prefix } = table;
  const [start, end] = [options.start, options.end].map((id) => (id === undefined ? id : table.keyOf(id)));
  // The keys with further parts are folders, which the filter leaves out.
  const ofKeys = { ...options, prefix, start, end, delimiter: ':' };
  return new RangeScan(reads.ranges(), ofKeys, rowReader(prefix, reads, textOf), RangeFilter.strings);
}

/** A row is a promise only if the schema is asynchronous, or refuses it. Hot path. */
function rowReader<Output>(
  prefix: string,
  reads: Pick<RowReads<Output>, 'decode'>,
  keyOf: (name: Uint8Array) => string,
): ReadRow<TableRow<Output>> {
  return (_, name, bytes) => {
    if (bytes === undefined) return undefined;
    const key = keyOf(name);
    const id = idOfKey(prefix, key);
    try {
      const value = reads.decode(key, bytes);
      return value instanceof Promise ? laterRow(id, key, value) : { id, key, value };
    } catch (error) {
      return failCall(error, 'range', key);
    }
  };
}

function laterRow<Output>(id: KeyPart, key: string, read: Promise<Output>): Promise<TableRow<Output>> {
  return read.then(
    (value) => ({ id, key, value }),
    (error) => failCall(error, 'range', key),
  );
}

/** What the position of an index's entry has behind its last colon. Hot path. */
function idTextOf(position: Uint8Array): string {
  let start = position.length;
  while (start !== 0 && position[start - 1] !== COLON) start--;
  return readText(position, start, position.length);
}

/** Throws MemDbError for what no index has. */
function jsonOf(value: unknown, subject: string): string {
  if (tagOf(value) === '[object Temporal.Duration]')
    throw badArgument(`${subject} in a query cannot be a duration. Add it to an instant, and pass that.`);
  const plain = typeof value === 'object' && value !== null && 'toJSON' in value ? (value as Date).toJSON() : value;
  if (typeof plain === 'bigint') return `${plain}`;
  if (value === null || typeof plain === 'string' || typeof plain === 'boolean' || Number.isFinite(plain))
    return JSON.stringify(plain);
  const advice = value === undefined ? ' Pass null for the rows that lack the field.' : '';
  const given = typeof value === 'object' && plain !== null ? 'an object' : String(value);
  throw badArgument(`${subject} in a query is text, a number, a boolean, a valid time or null, not ${given}.${advice}`);
}
