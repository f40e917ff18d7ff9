import type { MemDbError } from '@memdb/protocol';
import type { Key } from '../options.js';

/** The result for one key of `getMany`, `setMany` or `deleteMany`: a value (undefined if the key is absent), or an error. */
export type ManyResult<Result> =
  | { readonly key: Key; readonly value: Result; readonly error: undefined }
  | { readonly key: Key; readonly value: undefined; readonly error: MemDbError };
