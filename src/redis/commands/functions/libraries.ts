import { createHash } from 'node:crypto';
import { type Arguments, optionOf } from '../core/arguments.js';
import { inlineWords } from '../core/inline-command.js';
import { RedisError } from '../core/reply.js';

export interface LibraryFunction {
  readonly name: string;
  readonly description: string | null;
  readonly flags: readonly string[];
}

/** Its texts have one character for each byte. */
export interface Library {
  readonly name: string;
  readonly code: string;
  readonly functions: readonly LibraryFunction[];
}

const FIRST_LINE_BYTES_MAX = 1024;

/** All libraries of a cluster at one moment. */
export class Libraries {
  /** Sorted by name. */
  readonly all: readonly Library[];
  /** A digest of all their code; empty if there is none. */
  readonly version: string;
  /** By name in lower case. */
  readonly functions: Map<string, LibraryFunction & { readonly library: Library }> = new Map();

  /** Throws RedisError if two functions have the same name. */
  constructor(all: readonly Library[]) {
    const digest = createHash('sha256');
    this.all = [...all].sort((one, other) => (one.name < other.name ? -1 : 1));
    for (const { code } of this.all) digest.update(`${code.length} `).update(code, 'latin1');
    this.version = all.length === 0 ? '' : digest.digest('base64url');
    for (const library of all) {
      for (const one of library.functions) {
        const other = this.functions.get(one.name.toLowerCase());
        if (other?.library === library) throw new RedisError('ERR Function already exists in the library');
        if (other !== undefined) throw new RedisError(`ERR Function ${one.name} already exists`);
        this.functions.set(one.name.toLowerCase(), { ...one, library });
      }
    }
  }

  get(name: string): Library | undefined {
    return this.all.find((library) => library.name === name);
  }

  /** These libraries and `added`, which replace those of the same names. Throws RedisError. */
  with(added: readonly Library[]): Libraries {
    const byName = new Map(added.map((library) => [library.name, library]));
    return new Libraries([...this.all.filter(({ name }) => !byName.has(name)), ...byName.values()]);
  }
}

export const NO_LIBRARIES: Libraries = new Libraries([]);

/** Reads a first line such as `#!lua name=mine`. Throws RedisError. */
export function nameOfLibrary(code: string): string {
  if (!code.startsWith('#!')) throw new RedisError('ERR Missing library metadata');
  const end = code.slice(0, FIRST_LINE_BYTES_MAX).indexOf('\n');
  const [engine, ...options] = (end === -1 ? undefined : inlineWords(code.slice(0, end))) ?? [];
  if (engine === undefined) throw new RedisError('ERR Invalid library metadata');
  const unknown = options.find((option) => !/^name=/i.test(option));
  if (unknown !== undefined) throw new RedisError(`ERR Invalid metadata value given: ${unknown}`);
  if (options.length === 0) throw new RedisError('ERR Library name was not given');
  if (options.length > 1) throw new RedisError('ERR Invalid metadata value, name argument was given multiple times');
  const name = checkedName('Library', options[0].slice('name='.length));
  if (engine.toLowerCase() !== '#!lua') throw new RedisError(`ERR Engine '${engine.slice(2)}' not found`);
  return name;
}

export function checkedName(kind: 'Library' | 'Function', name: string): string {
  if (/^\w+$/.test(name)) return name;
  throw new RedisError(
    `ERR ${kind} names can only contain letters, numbers, or underscores(_) and must be at least one character long`,
  );
}

export function changesLibraries(command: string, [subcommand]: Arguments): boolean {
  return command === 'function' && ['LOAD', 'DELETE', 'FLUSH', 'RESTORE'].includes(optionOf(subcommand));
}
