import type { ReportedKey } from '@memdb/protocol';
import { DATABASE_PREFIX_BYTES, databaseAt } from '../model/database-prefix.js';
import { latin1Of } from '../model/page.js';
import type { Span } from '../model/span.js';

/** Samples keep this much of a key. */
const NAME_BYTES_MAX = 256;

/** What a request is about. */
export interface NamedKey {
  readonly database: number;
  /** The key's first bytes, one character for each. Of a listing it is the prefix. Empty for a request about a whole database. */
  readonly name: string;
  /** If `name` is that of a space: the key in it, likewise. */
  readonly innerName?: string | undefined;
  readonly isCut: boolean;
  readonly isCounter: boolean;
}

export function keyInDatabase(database: number, name: Uint8Array): NamedKey {
  return nameIn(database, name, 0, name.length, false);
}

export function keyInSpace(space: NamedKey, inner: Uint8Array): NamedKey {
  const { name, isCut } = keyInDatabase(0, inner);
  return space.isCut ? space : { ...space, innerName: name, isCut };
}

/** Splits a stored key, which may begin with the prefix of a Redis database. */
export function namedKeyOf({ bytes, view, start, length }: Span, isCounter: boolean): NamedKey {
  const database = isCounter ? 0 : databaseAt(view, start, length);
  const nameStart = database === 0 ? start : start + DATABASE_PREFIX_BYTES;
  return nameIn(database, bytes, nameStart, start + length, isCounter);
}

function nameIn(database: number, bytes: Uint8Array, start: number, end: number, isCounter: boolean): NamedKey {
  const isCut = end - start > NAME_BYTES_MAX;
  return { database, name: latin1Of(bytes, start, isCut ? start + NAME_BYTES_MAX : end), isCut, isCounter };
}

export function reportedKeyOf({ database, name, innerName, isCut, isCounter }: NamedKey): ReportedKey {
  const inner = innerName !== undefined && { innerKey: btoa(innerName) };
  return { database, key: btoa(name), ...inner, ...(isCut && { isCut }), ...(isCounter && { isCounter }) };
}
