import type { CasOptions } from '../../options.js';
import type { Updater } from '../json-codec.js';
import type { JsonTransaction } from '../json-transaction.js';
import type { RowReads } from './index-query.js';
import { RowQueries } from './rows.js';
import type { RowId, Table } from './table.js';

type Expiry = Pick<CasOptions, 'ttlMs' | 'expiresAt'>;

/** The rows of a table in a transaction; get it with `tx.table(table)`. Its ranges and queries show the transaction's own writes. */
export class TransactionRows<Output, Input = Output, Named = unknown> extends RowQueries<Output, Input, Named> {
  readonly #table: Table<Output, Input, Named>;
  readonly #values: JsonTransaction<Output, Input>;
  readonly #onWrite: () => void;

  constructor(
    table: Table<Output, Input, Named>,
    values: JsonTransaction<Output, Input>,
    reads: RowReads<Output>,
    onWrite: () => void,
  ) {
    super(table, reads);
    this.#table = table;
    this.#values = values;
    this.#onWrite = onWrite;
  }

  get(id: RowId): Promise<Output | undefined> {
    return this.#values.get(this.#table.keyOf(id));
  }

  /** Stores a whole row at the commit, which checks the unique indexes after all its writes. See `JsonTransaction.set`. */
  set(id: RowId, value: Input, expiry?: Expiry): void | Promise<void> {
    const validated = this.#values.set(this.#table.keyOf(id), value, expiry);
    this.#onWrite();
    return validated;
  }

  /** Stores what `change` makes of the row at the commit, and returns it. Await it. */
  update(id: RowId, change: Updater<Output, Input>, expiry?: Expiry): Promise<Output> {
    const updated = this.#values.update(this.#table.keyOf(id), change, expiry);
    this.#onWrite();
    return updated;
  }

  delete(id: RowId): void {
    this.#values.delete(this.#table.keyOf(id));
  }
}
