import { CollectionError } from './key-commands.js';
import { errorOf, fieldsOf, listOf, type ServerCall, textOf } from './replies.js';

/** The libraries of functions of MemDB or Redis. */

/** The name that a library's first line gives it. */
export function libraryName(code: string): string {
  return /^#!.*?\sname=["']?(\w+)/i.exec(code)?.[1] ?? '';
}

/** The code of each library by its name, or the error with which the server has refused to list them. */
export async function listLibraries(call: ServerCall): Promise<ReadonlyMap<string, string> | string> {
  const reply = await call(['function', 'list', 'withcode']);
  const libraries = listOf(reply).map(fieldsOf);
  return (
    errorOf(reply) ??
    new Map(libraries.map((one) => [textOf(one.get('library_name')), textOf(one.get('library_code'))]))
  );
}

/** Returns false if `keepsExisting` is set, and a library of that name exists. Throws CollectionError if it is refused. */
export async function loadLibrary(call: ServerCall, code: string, keepsExisting: boolean): Promise<boolean> {
  const error = errorOf(await call(['function', 'load', ...(keepsExisting ? [] : ['replace']), code]));
  if (error === undefined) return true;
  if (keepsExisting && /^ERR Library .* already exists/.test(error)) return false;
  throw new CollectionError(error);
}
