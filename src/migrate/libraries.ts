import { MemDbError, type RespValue, withoutOutcome } from '@memdb/protocol';
import { errorOf, fieldsOf, listOf, type ServerCall, textOf } from './replies.js';
import { CollectionError } from './target/key-commands.js';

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

/** Whether the code calls Valkey's `server`, which Redis does not define. */
export function needsValkey(code: string): boolean {
  return /(?<![\w.])server\.\w+\s*[({]/.test(code) && !/\blocal\s+server\b/.test(code);
}

/**
 * Returns false if `keepsExisting` is set, and a library of that name exists, or if it is there and the access key may not
 * load it. Throws CollectionError if it is refused. Another library that has one of its functions is deleted if `mayDelete` says so.
 */
export async function loadLibrary(
  call: ServerCall,
  code: string,
  keepsExisting: boolean,
  mayDelete: (name: string) => boolean,
): Promise<boolean> {
  for (;;) {
    const reply = await call(['function', 'load', ...(keepsExisting ? [] : ['replace']), code]).catch(ownRefusal);
    if (reply instanceof MemDbError) return requireLoaded(call, code, reply);
    const error = errorOf(reply);
    if (error === undefined) return true;
    if (keepsExisting && /^ERR Library .* already exists/.test(error)) return false;
    const taken = /^ERR Function (\w+) already exists/.exec(error)?.[1];
    const other = taken === undefined ? undefined : await libraryOfFunction(call, taken);
    if (other === undefined) throw new CollectionError(error);
    if (!mayDelete(other) || errorOf(await call(['function', 'delete', other])) !== undefined)
      throw new CollectionError(`the library "${other}" has a function ${taken} too; remove it with FUNCTION DELETE`);
  }
}

function ownRefusal(error: unknown): MemDbError {
  if (error instanceof MemDbError && error.code === 'not-permitted') return error;
  throw error;
}

/** For an access key that may not load libraries. Throws CollectionError unless the cluster has this very code. */
async function requireLoaded(call: ServerCall, code: string, { message }: MemDbError): Promise<false> {
  const libraries = await listLibraries(call);
  if (typeof libraries !== 'string' && libraries.get(libraryName(code)) === code) return false;
  throw new CollectionError(`${withoutOutcome(message)}; load it with a key that may do everything`);
}

async function libraryOfFunction(call: ServerCall, name: string): Promise<string | undefined> {
  const isIt = (one: RespValue): boolean => textOf(fieldsOf(one).get('name')).toLowerCase() === name.toLowerCase();
  const libraries = listOf(await call(['function', 'list'])).map(fieldsOf);
  const found = libraries.find((library) => listOf(library.get('functions')).some(isIt));
  return found && textOf(found.get('library_name'));
}
