import { hasTakenEffect } from '../../calls/resolve.js';
import { checkedReply } from '../../collections/replies.js';
import type { CasOptions, Key, OperationOptions } from '../../options.js';
import type { CallContext } from '../../request/call-context.js';
import { withIndexName } from '../../request/index-errors.js';
import { refuseAsText } from '../../request/no-text.js';
import { runCall } from '../../request/tracing.js';
import { atomicValues, replaceCommand, setCommand } from '../atomic-values.js';
import type { JsonCodec, Updater } from '../json-codec.js';
import { JsonValues } from '../json-values.js';
import type { QuorumKeyCalls } from '../key-calls.js';
import { spaceRanges } from '../moments/space-ranges.js';
import type { RangeScan } from '../ranges/range-scan.js';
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
    super(table, {
      ranges: (lookup) => spaceRanges(root, lookup),
      read: (command, _, options) => {
        const context = root.calls.context('this call', options).with({ needsMarks: true });
        const read = async () => checkedReply((await root.query([command], context, NO_KEYS)).replies[0]);
        return runCall('table.count', table.prefix, root.store, () =>
          read().catch((error) => afterBuild(root, error, context, read)),
        );
      },
      decode: (_, bytes) => table.codec.decode(bytes) as Output | Promise<Output>,
    });
    this.#root = root;
    this.#table = table;
    this.#store = rowStore(root, table);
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

/** The values of a space, whose writes bring the definitions of a table's indexes along. */
function rowStore(root: RootKey, { define, indexes, namesByDefinition }: Table): ValueStore {
  const values = atomicValues(root);
  if (define === undefined) return values;
  const hasUnique = indexes.values().some(({ isUnique }) => isUnique);
  const send = async (command: Words, key: Key, context: CallContext, traits?: WriteTraits): Promise<boolean> =>
    hasTakenEffect(checkedReply((await root.execute([define, command], context, [key], traits)).replies[0]));
  const write = (command: Words, key: Key, given: CallContext, traits?: WriteTraits): Promise<boolean> => {
    const context = given.with({ needsMarks: true });
    if (!hasUnique) return send(command, key, context, traits);
    // It may have to wait for an index, and the later calls on its row must not pass it meanwhile.
    return root.reserve(context, [key], (call) => {
      const attempt = (): Promise<boolean> => send(command, key, call.context, traits);
      return attempt()
        .catch((error) => afterBuild(root, error, call.context, attempt))
        .catch((error) => Promise.reject(withIndexName(error, [namesByDefinition])));
    });
  };
  return {
    ...values,
    // Another update would hide that one has made a duplicate.
    sharesRounds: !hasUnique,
    reserve: (context, key, work) => values.reserve(context, key, (call, name) => work(call, name + define.join())),
    set: async (key, text, context) => void (await write(setCommand(key, text, context), key, context)),
    replace: (...words) => write(replaceCommand(...words), words[0], words[4], CONDITIONAL),
  };
}
