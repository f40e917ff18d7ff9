import { INDEX_LIMITS, SpaceCommand } from '@memdb/protocol';
import { keyOf, prefixOf } from '../../key-parts.js';
import type { Instant } from '../../options.js';
import { badArgument } from '../../request/failures.js';
import { type KeyPart, SEPARATOR } from '../../request/part-text.js';
import { byteLength } from '../../request/text.js';
import { JsonCodec, type StandardSchema } from '../json-codec.js';
import type { Words } from '../root-key.js';
import type { Indexes, NoIndexes } from './table-types.js';

/** What a call takes as the id of a row. An instant is read back as a `Date`. */
export type RowId = KeyPart | Instant;

/** One index of a table. */
export interface TableIndex {
  readonly name: string;
  readonly fields: readonly string[];
  readonly isUnique: boolean;
  /** As the nodes know it (PROTOCOL.md, "Indexes"). */
  readonly definition: string;
}

/** The description of a table; make one with `table`. It holds no data, and serves every space. */
export class Table<Output = unknown, Input = Output, Named = unknown> {
  /** What the keys of its rows begin with. */
  readonly prefix: string;
  /** @internal */
  readonly codec: JsonCodec<unknown, unknown>;
  /** @internal */
  readonly indexes: ReadonlyMap<string, TableIndex>;
  /** @internal */
  readonly namesByDefinition: ReadonlyMap<string, string>;
  /** @internal */
  readonly hasUniqueIndex: boolean;
  /**
   * The command that brings the indexes to a space before a write; undefined without indexes.
   * @internal
   */
  readonly define: Words | undefined;
  /** Only for the compiler. */
  declare readonly types?: { readonly output: Output; readonly input: Input; readonly indexes: Named };

  /** Throws MemDbError. */
  constructor(prefix: string, schema: StandardSchema<Input, Output> | undefined, indexes: object) {
    if (typeof indexes !== 'object' || indexes === null || Array.isArray(indexes))
      throw badArgument("the indexes of a table have names, as in { byStatus: ['status'] }.");
    const all = Object.entries(indexes).map(([name, given]) => indexOf(prefix, name, given));
    if (all.length > INDEX_LIMITS.indexes) throw badArgument(`a space may have ${INDEX_LIMITS.indexes} indexes.`);
    this.prefix = prefix;
    this.codec = new JsonCodec<unknown, unknown>(schema);
    this.indexes = new Map(all.map((index) => [index.name, index]));
    this.namesByDefinition = new Map(all.map(({ name, definition }) => [definition, name]));
    this.hasUniqueIndex = all.some(({ isUnique }) => isUnique);
    this.define = all.length === 0 ? undefined : [SpaceCommand.define, ...this.namesByDefinition.keys()];
  }

  /** The key of a row, for the calls on keys. Throws MemDbError for a bad id. */
  keyOf(id: RowId): string {
    if (this.prefix.endsWith(SEPARATOR)) return this.prefix + keyOf(id);
    const isText = typeof id === 'string' || typeof id === 'bigint' || Number.isSafeInteger(id);
    if (isText && id !== '' && !`${id}`.includes(':')) return this.prefix + id;
    throw badArgument(`under the prefix ${JSON.stringify(this.prefix)}, an id is an integer, or text without ":".`);
  }
}

/**
 * Describes a table: rows that are JSON objects under `keyOf(name, id)`, and their indexes. It contacts no node, and a space needs no
 * migration to use it (`docs/reference/tables.md`). `{ prefix }` in the place of a name serves existing keys.
 *
 * @example const tickets = table('ticket', Ticket, { byStatus: ['status', 'createdAt'], email: { unique: ['email'] } });
 */
export function table<Output = unknown, Input = Output, const Named extends Indexes<Input> = NoIndexes>(
  name: string | { readonly prefix: string },
  schema?: StandardSchema<Input, Output>,
  indexes?: Named,
): Table<Output, Input, Named> {
  const text = typeof name === 'string' ? name : name?.prefix;
  if (typeof text !== 'string' || text === '' || !text.isWellFormed())
    throw badArgument("a table has a name, as in table('ticket', Ticket), or the { prefix } of its keys.");
  return new Table(typeof name === 'string' ? prefixOf(name) : text, schema, indexes ?? {});
}

/** Throws MemDbError for anything else. */
export function checkedTable<Given extends object>(given: Given): Given {
  if (typeof (given as Partial<Table> | undefined)?.keyOf === 'function') return given;
  throw badArgument("table takes what table('ticket', Ticket, indexes) has returned, and no name.");
}

function indexOf(prefix: string, name: string, given: unknown): TableIndex {
  const { unique, ...others } = Array.isArray(given) ? {} : Object(given);
  const fields: unknown = Array.isArray(given) ? given : unique;
  const refuse = (reason: string): never => {
    throw badArgument(`the index ${JSON.stringify(name)} ${reason}`);
  };
  if (!Array.isArray(fields) || Object.keys(others).length !== 0)
    return refuse("is a list of fields, such as ['status', 'owner.id'], or { unique: ['email'] }.");
  if (fields.length === 0 || fields.length > INDEX_LIMITS.fields)
    refuse(`must have 1 to ${INDEX_LIMITS.fields} fields.`);
  if (!fields.every((field) => typeof field === 'string' && field.isWellFormed() && !field.split('.').includes('')))
    refuse("has a field that is no name or path, such as 'owner.id'.");
  const definition = JSON.stringify([prefix, Number(unique !== undefined), ...fields]);
  if (byteLength(definition) > INDEX_LIMITS.definitionBytes)
    refuse(`is too long: the table's name and the fields may take ${INDEX_LIMITS.definitionBytes} bytes as JSON.`);
  return { name, fields: [...fields], isUnique: unique !== undefined, definition };
}
