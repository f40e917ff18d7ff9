import type { KeyPlace } from '@memdb/client/tools';
import type { LogFields } from '../options.js';
import { auditKey } from './action.js';
import { keyOf } from './key-parameter.js';

interface KeyOptions {
  readonly encoding?: 'utf8' | 'base64url' | undefined;
  readonly database?: string | undefined;
}

/** The key in a request's path, in the database that its query names. Throws ApiError for invalid base64url. */
export function placeOf(parameters: { readonly key: string }, query: KeyOptions): KeyPlace {
  return { database: Number(query.database ?? 0), name: keyOf(parameters, query) };
}

/** The prefix in a request's query; empty if it has none. Throws ApiError for invalid base64url. */
export function prefixOf({ prefix = '', encoding }: KeyOptions & { readonly prefix?: string | undefined }): Uint8Array {
  return prefix === '' ? new Uint8Array(0) : keyOf({ key: prefix }, { encoding });
}

/** The audit log's fields for a key or prefix. */
export function auditPlace({ database, name }: KeyPlace): LogFields {
  return { ...auditKey(name), ...(database !== 0 && { database }) };
}
