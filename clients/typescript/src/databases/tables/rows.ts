import type { RespValue } from '@memdb/protocol';
import { hasTakenEffect } from '../../calls/resolve.js';
import { checkedReply, type ReadReply } from '../../collections/replies.js';
import type { CasOptions, Key, OperationOptions } from '../../options.js';
import type { CallContext } from '../../request/call-context.js';
import { withIndexName } from '../../request/index-errors.js';
import { refuseAsText } from '../../request/no-text.js';
import { runCall } from '../../request/tracing.js';
import { AtomicValues, replaceCommand, setCommand } from '../atomic-values.js';
import type { JsonCodec, Updater } from '../json-codec.js';
import { JsonValues } from '../json-values.js';
import type { QuorumKeyCalls } from '../key-calls.js';
import { type Lookup, spaceRanges } from '../moments/space-ranges.js';
import type { RangeScan, RangeSource } from '../ranges/range-scan.js';
import { CONDITIONAL, NO_KEYS, type RootKey, type Words, type WriteTraits } from '../root-key.js';
import type { ValueStore } from '../value-store.js';
import { afterBuild } from './index-builds.js';
import { IndexQuery, type RowRangeOptions, type RowReads, rangeOfRows, type TableRow } from './index-query.js';
import { type PrepareOptions, type PrepareReport, prepareTable } from './prepare.js';
import type { RowId, Table } from './table.js';
import type { BoundAfter, FirstOf, IndexValues } from './table-types.js';

/** What the handles of a table have in common, in a space and in a transaction. */
export abstract class RowQueries<Output, Input, Named> {
  readonly #table: Table<Output, unknown, unknown>;
  readonly #reads: RowReads<Output>;

  static {
    refuseAsText(RowQueries.prototype, 'the handle of a table', 'await its get(id)');
  }

  constructor(table: Table<Output, Input, Named>, reads: RowReads<Output>) {
    this.#table = table;
    this.#reads = reads;
  }

  /** Iterates over the rows in the order of their ids, which `start` and `end` bound. It leaves out keys with further parts, and collections. */
  range(options: RowRangeOptions<RowId> = {}): RangeScan<TableRow<Output>> {
    return rangeOfRows(this.#table, this.#reads, options);
  }

  /**
   * Selects the rows whose first fields in an index have these values. Null selects those that lack the field. It contacts no node.
   *
   * @example const ada = await users.by('email', 'ada@example.com').first();
   */
  by<Name extends keyof Named & string, const Values extends FirstOf<IndexValues<Input, Named[Name]>>>(
    index: Name,
    ...values: Values
  ): IndexQuery<Output, BoundAfter<IndexValues<Input, Named[Name]>, Values>> {
    return new IndexQuery(this.#table, this.#reads, index, values);
  }
}

/** The rows of a table in one space; get it with `space.table(table)`. Its calls follow the rules of typed values (`docs/reference/tables.md`). */
export class Rows<Output, Input = Output, Named = unknown> extends RowQueries<Output, Input, Named> {
  readonly #root: RootKey;
  readonly #table: Table<Output, Input, Named>;
  readonly #store: ValueStore;
  readonly #values: JsonValues<Output, Input>;

  constructor(root: RootKey, keys: QuorumKeyCalls, table: Table<Output, Input, Named>) {
    super(table, new SpaceRowReads(root, table));
    this.#root = root;
    this.#table = table;
    this.#store = table.define === undefined ? new AtomicValues(root) : new IndexedValues(root, table, table.define);
    this.#values = new JsonValues(
      keys,
      root.client.updates,
      spaceRanges(root),
      this.#store,
      table.codec as JsonCodec<Output, Input>,
    );
  }

  /** Returns undefined if the row is absent. Fails with `wrong-type` if its value does not match the schema. */
  get(id: RowId, options?: OperationOptions): Promise<Output | undefined> {
    return this.#call('get', id, (key) => this.#values.get(key, options));
  }

  /** Stores a whole row. Fails with `duplicate`, and writes nothing, if another row has its values in a unique index. */
  set(id: RowId, value: Input, options?: CasOptions): Promise<void> {
    return this.#call('set', id, (key) => this.#values.set(key, value, options));
  }

  /** Like `set`, but only if the row is absent. Returns whether it has stored the row. */
  setIfAbsent(id: RowId, value: Input, options?: CasOptions): Promise<boolean> {
    return this.#call('setIfAbsent', id, (key) => this.#values.setIfAbsent(key, value, options));
  }

  /**
   * Stores what `change` makes of the row, and returns it; see `JsonValues.update`. After a conflict `change` runs again.
   *
   * @example await rows.update(7, (ticket) => ({ ...ticket, status: 'closed' }));
   */
  update(id: RowId, change: Updater<Output, Input>, options?: CasOptions): Promise<Output> {
    return this.#call('update', id, (key) => this.#values.update(key, change, options));
  }

  /** Deletes a row. It waits for no index, and works in a full application. */
  delete(id: RowId, options?: OperationOptions): Promise<void> {
    return this.#call('delete', id, (key) => this.#values.delete(key, options));
  }

  /**
   * Builds the table's indexes in this space, and reports the rows that need attention. Call it before you deploy a new index for a
   * large table. `timeoutMs` applies to each step.
   *
   * @example const { duplicates, outdated } = await rows.prepare({ rewrite: true });
   */
  prepare(options: PrepareOptions = {}): Promise<PrepareReport> {
    const root = this.#root;
    return runCall('table.prepare', this.#table.prefix, root.store, () =>
      prepareTable(root, this.#table, this.#store, options),
    );
  }

  #call<Result>(name: string, id: RowId, run: (key: string) => Promise<Result>): Promise<Result> {
    try {
      const key = this.#table.keyOf(id);
      return runCall(`table.${name}`, key, this.#root.store, () => run(key));
    } catch (error) {
      return Promise.reject(error);
    }
  }
}

class SpaceRowReads<Output> implements RowReads<Output> {
  readonly #root: RootKey;
  readonly #table: Table<Output, unknown, unknown>;

  constructor(root: RootKey, table: Table<Output, unknown, unknown>) {
    this.#root = root;
    this.#table = table;
  }

  ranges(lookup?: Lookup): RangeSource {
    return spaceRanges(this.#root, lookup);
  }

  read(command: Words, _definition: string, options: OperationOptions): Promise<RespValue> {
    const root = this.#root;
    const context = root.calls.context('this call', options).with({ needsMarks: true });
    const read = async () => checkedReply((await root.query([command], context, NO_KEYS)).replies[0]);
    return runCall('table.count', this.#table.prefix, root.store, () =>
      read().catch((error) => afterBuild(root, error, context, read)),
    );
  }

  decode(_key: string, bytes: Uint8Array): Output | Promise<Output> {
    return this.#table.codec.decode(bytes) as Output | Promise<Output>;
  }
}

/** The values of a space, whose writes bring the definitions of a table's indexes along. */
class IndexedValues extends AtomicValues {
  /** Another update would hide that one has made a duplicate. */
  readonly sharesRounds: boolean;
  readonly #table: Table;
  readonly #define: Words;

  constructor(root: RootKey, table: Table, define: Words) {
    super(root);
    this.sharesRounds = !table.hasUniqueIndex;
    this.#table = table;
    this.#define = define;
  }

  override set(key: Key, text: string, context: CallContext): Promise<void> {
    return this.#write(setCommand(key, text, context), key, context, (reply) => void reply);
  }

  override async replace(...words: Parameters<ValueStore['replace']>): Promise<boolean> {
    const [key, , , , context] = words;
    return this.#write(replaceCommand(...words), key, context, hasTakenEffect, CONDITIONAL);
  }

  protected override nameOf(stored: Uint8Array): string {
    return super.nameOf(stored) + this.#define.join();
  }

  #write<Result>(
    command: Words,
    key: Key,
    given: CallContext,
    read: ReadReply<Result>,
    traits?: WriteTraits,
  ): Promise<Result> {
    const { root } = this;
    const keys = [key];
    const send = (context: CallContext): Promise<Result> =>
      root
        .execute([this.#define, command], context, keys, traits)
        .then(({ replies }) => read(checkedReply(replies[0])));
    const context = given.with({ needsMarks: true });
    if (!this.#table.hasUniqueIndex) return send(context);
    // It may have to wait for an index, and the later calls on its row must not pass it meanwhile.
    return root.reserve(context, keys, ({ context: ofStep }) =>
      send(ofStep).catch((error) =>
        afterBuild(root, error, ofStep, () => send(ofStep)).catch((last) =>
          Promise.reject(withIndexName(last, [this.#table.namesByDefinition])),
        ),
      ),
    );
  }
}
