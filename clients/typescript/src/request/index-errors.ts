import { MemDbError } from '@memdb/protocol';
import { idOfKey } from './row-ids.js';

/** The errors that concern one index. Each has the index's definition as the message of its `cause`. */

type Definition = readonly [prefix: string, unique: number, ...fields: string[]];

/** The error for a node's reply that begins with `word`; undefined if that is about no index. */
export function indexErrorOf(word: string, rest: string): MemDbError | undefined {
  if (word === 'BUILDING') {
    // In a preview, the number of a write follows.
    const definition = rest.slice(0, rest.lastIndexOf(']') + 1);
    return buildingError(definition, fieldsOf(JSON.parse(definition)));
  }
  if (word !== 'DUPLICATE') return undefined;
  const { key, existingKey, index } = JSON.parse(rest) as { key: string; existingKey: string; index: Definition };
  return duplicateError(JSON.stringify(index), fieldsOf(index), [
    idOfKey(index[0], key),
    idOfKey(index[0], existingKey),
  ]);
}

/** The definition of the index that an error is about, if it is about one. */
export function definitionIn(error: unknown): string | undefined {
  return error instanceof MemDbError && error.index !== undefined ? (error.cause as Error).message : undefined;
}

/** Gives the index in an error the name that one of these tables has for it. */
export function withIndexName(error: unknown, namesByDefinition: Iterable<ReadonlyMap<string, string>>): unknown {
  const definition = definitionIn(error);
  if (definition === undefined) return error;
  const { code, ids } = error as MemDbError;
  for (const names of namesByDefinition) {
    const name = names.get(definition);
    if (name !== undefined && ids !== undefined) return duplicateError(definition, name, ids);
    if (name !== undefined && code === 'index-building') return buildingError(definition, name);
  }
  return error;
}

function fieldsOf([, , ...fields]: Definition): string {
  return fields.join(', ');
}

function duplicateError(definition: string, index: string, ids: NonNullable<MemDbError['ids']>): MemDbError {
  const [id, existing] = ids.map((one) => (typeof one === 'string' || one instanceof Date ? JSON.stringify(one) : one));
  const message = `The row ${id} would have the same values as the row ${existing} in the unique index ${JSON.stringify(index)}. Nothing was written.`;
  return new MemDbError('duplicate', message, { index, ids, cause: new Error(definition) });
}

function buildingError(definition: string, index: string): MemDbError {
  const message = `The index ${JSON.stringify(index)} does not have all existing rows of this space yet. Its progress is kept, so try again, or build it with the table's prepare().`;
  return new MemDbError('index-building', message, { index, cause: new Error(definition) });
}
