import { MemDbError } from '@memdb/protocol';
import type { Access, Rights } from '../../model/rights.js';
import { type Arguments, integerOf, optionOf } from './arguments.js';
import type { Command, CommandGuard, KeyCommand, UsedKeys } from './command.js';
import { prefixOfDatabase } from './database-prefix.js';
import { literalPrefix } from './glob.js';
import { equalsByteRange } from './recent-words.js';
import { RedisError } from './reply.js';
import { parseKeyCount } from './scripts.js';

const NO_PERMISSION = 'NOPERM ';
/** The commands that leave out of their reply what the key may not read. */
export const LISTING_COMMANDS: ReadonlySet<string> = new Set(['dbsize', 'scan', 'keys', 'randomkey']);

/** Throws RedisError if there is a message about a missing right. */
export function refuseIfMissing(message: string | undefined): void {
  if (message !== undefined)
    throw new RedisError(NO_PERMISSION + message, { cause: new MemDbError('not-permitted', message) });
}

/** Whether a reply is the refusal of a command, also as the error that has ended a script. */
export function isRefusal(reply: unknown): boolean {
  return reply instanceof RedisError && reply.message.startsWith(NO_PERMISSION);
}

/**
 * Which rights each Redis command needs (docs/rights.md). A command is judged by its arguments alone, before it runs, so
 * a refused one has no effect on any of its keys.
 */
export class CommandRights implements CommandGuard {
  readonly granted: Rights;
  readonly #database: number;
  readonly #onlyKey: Uint8Array | undefined;

  /** `onlyKey` is the stored key of a `query` or `execute`. Its commands work on that key, whatever they call it. */
  constructor(granted: Rights, database: number, onlyKey?: Uint8Array) {
    this.granted = granted;
    this.#database = database;
    this.#onlyKey = onlyKey;
  }

  /** Hot path. */
  check(command: Command, given: Arguments): void {
    refuseIfMissing(this.missing(command, given));
  }

  /** The message about the first right that the command needs and the key lacks. Hot path. */
  missing(command: Command, given: Arguments): string | undefined {
    try {
      if (command.kind === 'keys') return this.#missingForKeyCommand(command, given);
      // Each `redis.call` is checked when the script makes it.
      if (command.kind === 'script')
        return this.missingKeys('read', given.slice(2, 2 + parseKeyCount(given[1], given.length - 2)));
      if (command.kind === 'session') return this.#missingForSessionCommand(command.name, given);
      if (command.messageOf !== undefined)
        return this.granted.missingChannel('write', command.messageOf(given).channel);
      if (command.name === 'flushall') return this.granted.missingAll('write', undefined, 'FLUSHALL');
      // All keys share the cache of scripts.
      if (command.name === 'script' && optionOf(given[0]) === 'FLUSH')
        return this.granted.missingAll('write', undefined, 'SCRIPT FLUSH');
      return this.#missingForWholeDatabase(command);
    } catch (error) {
      // The command fails with the same error when it parses its arguments, before it uses a key.
      if (error instanceof RedisError) return undefined;
      throw error;
    }
  }

  missingKeys(access: Access, names: Arguments, database: number = this.#database): string | undefined {
    let missing: string | undefined;
    for (const name of names) missing ??= this.#missingKey(access, name, database);
    return missing;
  }

  #missingKey(access: Access, name: Uint8Array, database: number): string | undefined {
    const onlyKey = this.#onlyKey;
    const missing = equalsByteRange(onlyKey, name) ? undefined : this.granted.missingKeyIn(access, database, name);
    return missing ?? (onlyKey && this.granted.missingKey(access, onlyKey));
  }

  #missingForKeyCommand(command: KeyCommand, given: Arguments): string | undefined {
    const { usedKeys, keys, flags } = command;
    if (usedKeys !== undefined) return this.#missingForUsedKeys(usedKeys(given, this.#database));
    const [first, last, step] = keys;
    if (first === 0) return this.#missingForWholeDatabase(command);
    const access = flags.includes('write') ? 'write' : 'read';
    const end = Math.min(given.length, last < 0 ? given.length + 1 + last : last);
    let missing: string | undefined;
    for (let at = first; at <= end; at += step) missing ??= this.#missingKey(access, given[at - 1], this.#database);
    return missing;
  }

  #missingForUsedKeys({ read = [], written = [], writtenDatabase }: UsedKeys): string | undefined {
    return this.missingKeys('write', written, writtenDatabase) ?? this.missingKeys('read', read);
  }

  /** A command that reads or writes keys without saying which needs the right to all of them. */
  #missingForWholeDatabase({ name, flags }: Command): string | undefined {
    if (LISTING_COMMANDS.has(name)) return this.granted.missingDatabase(this.#database);
    const access = flags.includes('write') ? 'write' : flags.includes('readonly') ? 'read' : undefined;
    return access && this.granted.missingAll(access, this.#database, name.toUpperCase());
  }

  #missingForSessionCommand(name: string, given: Arguments): string | undefined {
    if (name === 'watch') return this.missingKeys('read', given);
    if (name !== 'select') return undefined;
    const database = integerOf(given[0]);
    prefixOfDatabase(database);
    return this.granted.missingDatabase(Number(database));
  }
}

/** Why a key may not subscribe. A pattern is allowed if it can match a channel that the key may read. */
export function missingToSubscribe(rights: Rights, name: Uint8Array, isPattern: boolean): string | undefined {
  const start = isPattern ? literalPrefix(name) : name;
  const extendsStart = (prefix: Uint8Array): boolean => Buffer.compare(prefix.subarray(0, start.length), start) === 0;
  if (start.length < name.length && rights.prefixes('read').some(extendsStart)) return undefined;
  return rights.allowsName('read', start) ? undefined : rights.missingChannel('read', name);
}
