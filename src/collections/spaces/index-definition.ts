import { boundAbovePrefix, INDEX_LIMITS, type NameInterval } from '@memdb/protocol';
import { TwoGenerations } from '../../model/two-generations.js';
import { encodeField } from './index-fields.js';
import { type Members, memberOf, membersOf } from './json-members.js';

/** What an index is (docs/design/indexes.md). Text has one character for each byte. */
export interface IndexDefinition {
  /** `[prefix, unique, ...fields]` as JSON, in the one spelling in which it is stored. It is the identity of the index. */
  readonly text: string;
  readonly prefix: string;
  /** The names that begin with the prefix. */
  readonly table: NameInterval;
  readonly isUnique: boolean;
  readonly paths: readonly (readonly string[])[];
}

/** Ends the fields of an entry. The id of its row follows, which has no such character. */
export const FIELDS_END = ':';

const parsed: TwoGenerations<string, IndexDefinition> = new TwoGenerations(4096);

const bytesOf = (text: string): string => Buffer.from(text).toString('latin1');

/** Returns what is wrong with it, if it is no definition. Hot path. */
export function parseDefinition(given: string): IndexDefinition | string {
  const known = parsed.get(given);
  if (known !== undefined) return known;
  if (given.length > INDEX_LIMITS.definitionBytes)
    return `the prefix and the fields of an index may take ${INDEX_LIMITS.definitionBytes} bytes as JSON`;
  const [prefix, unique, ...fields] = partsOf(given);
  if (!isName(prefix) || (unique !== 0 && unique !== 1) || !fields.every(isName))
    return 'the definition of an index is a JSON array: the prefix of its keys, 1 if it is unique and otherwise 0, and its fields';
  if (fields.length === 0 || fields.length > INDEX_LIMITS.fields)
    return `an index has 1 to ${INDEX_LIMITS.fields} fields`;
  const start = bytesOf(prefix);
  const definition = {
    text: bytesOf(JSON.stringify([prefix, unique, ...fields])),
    prefix: start,
    table: { from: start, to: boundAbovePrefix(start) },
    isUnique: unique === 1,
    paths: fields.map((field) => bytesOf(field).split('.')),
  };
  parsed.set(given, definition);
  return definition;
}

function partsOf(json: string): unknown[] {
  try {
    const parts: unknown = JSON.parse(Buffer.from(json, 'latin1').toString());
    return Array.isArray(parts) ? parts : [];
  } catch {
    return [];
  }
}

function isName(part: unknown): part is string {
  return typeof part === 'string' && part !== '' && part.isWellFormed();
}

/** A key with a further part behind its id is no row. */
export function isRowName({ prefix }: IndexDefinition, name: string): boolean {
  return name.startsWith(prefix) && !name.includes(FIELDS_END, prefix.length);
}

/** The encoded fields of a row. */
export function fieldsOf({ paths }: IndexDefinition, json: string, members: Members): string[] {
  return paths.map((path) => {
    let source = memberOf(json, members, path[0]);
    for (let step = 1; step < path.length && source !== undefined; step++) {
      const inner = membersOf(source);
      source = inner && memberOf(source, inner, path[step]);
    }
    return encodeField(source);
  });
}
