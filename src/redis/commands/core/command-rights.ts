import { byteText, MemDbError, textBytes } from '@memdb/protocol';
import type { DatabaseRange } from '../../../model/database-range.js';
import type { Access, Rights } from '../../../model/rights.js';
import type { Arguments } from './arguments.js';
import { type CommandFacts, usedKeysOf } from './command-facts.js';
import { literalPrefix } from './glob.js';
import { RedisError } from './reply.js';

const NO_PERMISSION = 'NOPERM ';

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
 * Which rights each Redis command needs (docs/reference/rights.md). A command is judged by its arguments alone, before it runs, so
 * a refused one has no effect on any of its keys.
 */
export class CommandRights {
  readonly granted: Rights;
  readonly #database: number;
  readonly #range: DatabaseRange;
  readonly #onlyKey: Uint8Array | undefined;

  /** `onlyKey` is the stored key of a `query` or `execute`. Its commands work on that key, whatever they call it. */
  constructor(granted: Rights, database: number, onlyKey?: Uint8Array, range: DatabaseRange = granted.range) {
    this.#range = range;
    this.granted = granted;
    this.#database = database;
    this.#onlyKey = onlyKey;
  }

  /** Hot path. */
  check(command: CommandFacts, args: Arguments): void {
    refuseIfMissing(this.missing(command, args));
  }

  /** What the names that the key may read begin with. */
  get readablePrefixes(): string[] {
    return this.granted.prefixes('read').map(byteText);
  }

  /** The message about the first right that the command needs and the key lacks. Its arity must fit. Hot path. */
  missing(command: CommandFacts, args: Arguments): string | undefined {
    try {
      if (command.keys[0] === 0 && command.usedKeys === undefined) return this.#missingWithoutKeys(command, args);
      const { read = [], written = [], writtenDatabase } = usedKeysOf(command, args, this.#database);
      return this.missingKeys('write', written, writtenDatabase) ?? this.missingKeys('read', read);
    } catch (error) {
      // The command fails with the same error when it parses its arguments, before it uses a key.
      if (error instanceof RedisError) return undefined;
      throw error;
    }
  }

  missingKeys(access: Access, names: Arguments, database: number = this.#database): string | undefined {
    // An application's scripts come here for each command, and no name makes a difference to them.
    if (this.#onlyKey === undefined && database !== 0 && this.granted.allowsAll(access, database)) return undefined;
    let missing: string | undefined;
    for (const name of names) missing ??= this.#missingKey(access, name, database);
    return missing;
  }

  #missingKey(access: Access, name: string, database: number): string | undefined {
    const onlyKey = this.#onlyKey;
    const isStoredName = onlyKey !== undefined && byteText(onlyKey) === name;
    const missing = isStoredName ? undefined : this.granted.missingKeyIn(access, database, textBytes(name));
    return missing ?? (onlyKey && this.granted.missingKey(access, onlyKey));
  }

  #missingWithoutKeys(
    { name, flags, isListing, isWrite, missingRight }: CommandFacts,
    args: Arguments,
  ): string | undefined {
    const { granted } = this;
    if (isListing) return granted.missingDatabase(this.#database);
    if (flags.includes('pubsub')) return granted.missingChannel('write', textBytes(args[0]));
    if (missingRight !== undefined)
      return missingRight(args, granted, { selected: this.#database, range: this.#range });
    // A command that reads or writes keys without saying which needs the right to all of them.
    const access = isWrite ? 'write' : flags.includes('readonly') ? 'read' : undefined;
    return access && granted.missingAll(access, this.#database, name.toUpperCase());
  }
}

/** Why a key may not subscribe. A pattern is allowed if it can match a channel that the key may read. */
export function missingToSubscribe(rights: Rights, name: string, isPattern: boolean): string | undefined {
  const start = isPattern ? literalPrefix(name) : name;
  if (start.length < name.length && rights.prefixes('read').some((prefix) => byteText(prefix).startsWith(start)))
    return undefined;
  return rights.allowsName('read', textBytes(start)) ? undefined : rights.missingChannel('read', textBytes(name));
}
