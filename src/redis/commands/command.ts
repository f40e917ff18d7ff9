import { byteText, type Message, ownCopy } from '@memdb/protocol';
import type { AtomicDatabase } from '../../collections/atomic-database.js';
import type { PageReader } from '../../collections/page-reader.js';
import type { Rights } from '../../model/rights.js';
import { type Arguments, printableArgument, wrongArity } from './arguments.js';
import type { Database } from './database.js';
import type { Plan } from './plan.js';
import { ByteStringCache } from './recent-words.js';
import { firstReply, RedisError, type Reply } from './reply.js';
import type { ParsedScript, ScriptRunning, Scripts } from './scripts.js';
import type { ParsedCommand, ParsedCommandOrScript } from './transaction.js';

/** What a key's proposer gives to commands on collections. */
export interface CollectionScope {
  readonly pages: PageReader;
  readonly randomBelow: (bound: number) => number;
  /** Unix milliseconds. */
  readonly nowMs: number;
}

/** The rights of a restricted key in the database that its commands run in. */
export interface CommandGuard {
  readonly granted: Rights;
  /** Throws RedisError `NOPERM` unless the key has every right that the command needs. Its arity must fit. */
  check(command: Command, given: Arguments): void;
}

/** The keys that a command needs rights to. */
export interface UsedKeys {
  /** The start of a pattern stands for all keys that begin with it. */
  readonly read?: Arguments;
  readonly written?: Arguments;
  /** The database of `written`; default: the selected one. */
  readonly writtenDatabase?: number;
}

/** What a command on keys may depend on besides its arguments and the keys' values. */
export interface CommandContext {
  /** Unix milliseconds, by the clock that decides when values expire. */
  readonly nowMs: number;
  /** Whether the cluster's format lets proposers run commands. */
  readonly hasCollections?: boolean;
  /** Set only at the key's proposer. */
  readonly scope?: CollectionScope;
  /** The keys of an atomic database, and its number. Set only at its proposer. */
  readonly atomic?: AtomicDatabase;
  readonly selected?: number;
  /** Undefined if the sender may do everything. */
  readonly rights?: CommandGuard | undefined;
}

export interface ScriptContext extends CommandContext {
  readonly scripts: ScriptRunning;
  /** Sends the messages of a script without a key. Undefined at a key's proposer. */
  readonly database?: Pick<Database, 'publish'>;
}

/** A client that waits for elements of some keys. */
export interface Waiter {
  readonly isClientGone: boolean;
  /**
   * The keys that may have elements: at first all. They come in groups that can be read in one step. The caller asks
   * for the next group only if the last was empty.
   */
  keysToTry(): Iterable<Arguments>;
  /** Resolves with true when there are keys to try, and with false at the timeout. Rejects with a RedisError. */
  woken(): Promise<boolean>;
  /** Reports that a key of the last group had elements, and how many are left for other clients. */
  onPopped(key: Uint8Array, left: number): void;
  end(): void;
}

export interface ServerContext extends ScriptContext {
  readonly scripts: Scripts;
  readonly database: Database;
  /** The number of that database. */
  readonly selected: number;
  /** Begins to wait for a collection of this type. A timeout of 0 is none. Throws RedisError if the door cannot wait. */
  readonly block: (keys: Arguments, type: number, timeoutMs: number) => Waiter;
  /** Returns a `Database` that spans all numbered databases, for FLUSHALL. Its keys include their database prefixes. */
  readonly allDatabases: () => Database;
  /** Called before FLUSHDB or FLUSHALL deletes anything, to log which client sent it. */
  readonly onFlush: (command: 'FLUSHDB' | 'FLUSHALL') => void;
  readonly estimateKeys: () => KeyEstimate | Promise<KeyEstimate>;
  readonly facts: () => InfoSections;
  /** The CONFIG GET settings that depend on the node's configuration. */
  readonly settings: () => Fields;
}

export interface KeyEstimate {
  /** The estimated number of keys in the selected database. */
  readonly keys: number;
  /** The estimated number of stored records that a scan must visit to count the database's keys exactly. */
  readonly versions: number;
}

export type Fields = Readonly<Record<string, string | number>>;

/** The sections of INFO. Each is computed only on request. */
export type InfoSections = Readonly<Record<string, () => Fields>>;

interface CommandMetadata {
  readonly name: string;
  /** The number of arguments, the name included. A negative number is a minimum: -2 means two or more. */
  readonly arity: number;
  /** The flags that `COMMAND` reports for this command, such as `readonly` or `write`. */
  readonly flags: readonly string[];
  /** Positions of the keys, as `COMMAND` reports them. -1 is the last argument; all 0 means no keys. */
  readonly keys: readonly [first: number, last: number, step: number];
}

/**
 * A Redis command on keys, such as GET. It does no I/O: `step` parses the arguments into a plan (a description of the
 * operation) for each key, which a connection, transaction or script then executes.
 */
export interface KeyCommand extends CommandMetadata {
  readonly kind: 'keys';
  readonly step: (given: Arguments, context: CommandContext) => ParsedCommand;
  /** Replaces `step` outside transactions and scripts, for a command that takes several operations in turn. */
  readonly runAlone?: (given: Arguments, context: ServerContext) => Promise<Reply>;
  /**
   * For a command whose `keys` and `flags` do not tell which keys it reads and writes. It must parse the arguments with
   * the code that `step` uses, and may throw the same RedisError.
   */
  readonly usedKeys?: (given: Arguments, selected: number) => UsedKeys;
  /** For a command on a collection, its ACL category. */
  readonly category?: string;
  /** Whether the command goes to the proposer of its first argument as it is, so that a door need not parse it. */
  readonly isSentWhole?: boolean;
}

/** A Redis command that runs a Lua script, such as EVAL. Outside an atomic database the script may use one key. */
export interface ScriptCommand extends CommandMetadata {
  readonly kind: 'script';
  readonly parse: (given: Arguments, scripts: ScriptRunning) => ParsedScript;
  readonly step: (given: Arguments, context: ScriptContext) => ParsedCommandOrScript;
}

/** A Redis command that concerns the server or the whole keyspace, such as INFO, CONFIG or SCAN. */
export interface ServerCommand extends CommandMetadata {
  readonly kind: 'server';
  /** True for commands like SCAN and FLUSHDB, which wait for the connection's earlier commands and block later ones. */
  readonly isAboutAllKeys: boolean;
  readonly run: (given: Arguments, context: ServerContext) => Reply | Promise<Reply>;
  /** For a command that publishes: its message. Scripts may call such a command. */
  readonly messageOf?: (given: Arguments) => Message;
}

/** A command about the connection itself, such as AUTH or MULTI. `CommandRunner` implements these. */
export interface SessionCommand extends CommandMetadata {
  readonly kind: 'session';
}

export type Command = KeyCommand | ScriptCommand | ServerCommand | SessionCommand;

const READ_COMMAND_FLAGS = ['readonly', 'fast'];
const WRITE_COMMAND_FLAGS = ['write', 'denyoom', 'fast'];

/** Finds a command by its case-insensitive name, which is `bytes[start, start + length)`. */
export type FindCommand = (bytes: Uint8Array, start?: number, length?: number) => Command | undefined;

/** Returns a lookup in a table of commands that allocates nothing for a recent name. */
export function commandFinder(all: () => ReadonlyMap<string, Command>): FindCommand {
  const recent = new ByteStringCache<Command>();
  return (bytes, start = 0, length = bytes.length) => {
    const known = recent.get(bytes, start, length);
    if (known !== undefined) return known;
    const name = ownCopy(bytes, start, start + length);
    const command = all().get(byteText(name).toLowerCase());
    if (command !== undefined) recent.set(name, command);
    return command;
  };
}

export function keyCommand(
  name: string,
  arity: number,
  writes: boolean,
  keys: KeyCommand['keys'],
  step: KeyCommand['step'],
): KeyCommand {
  const flags = writes ? WRITE_COMMAND_FLAGS : READ_COMMAND_FLAGS;
  return { kind: 'keys', name, arity, flags: keys[0] === 0 ? [...flags, 'movablekeys'] : flags, keys, step };
}

/** A command whose first argument is its only key. */
export function singleKeyCommand(
  name: string,
  arity: number,
  writes: boolean,
  plan: (given: Arguments, nowMs: number, name: string) => Plan,
): KeyCommand {
  const step = (given: Arguments, context: CommandContext): ParsedCommand => ({
    plans: [{ key: given[0], plan: plan(given, context.nowMs, name) }],
    join: firstReply,
  });
  return keyCommand(name, arity, writes, [1, 1, 1], step);
}

/** A command whose arguments are all keys. */
export function multiKeyCommand(
  name: string,
  writes: boolean,
  plan: () => Plan,
  join: (replies: readonly Reply[]) => Reply,
): KeyCommand {
  const step = (given: Arguments): ParsedCommand => ({ plans: given.map((key) => ({ key, plan: plan() })), join });
  return keyCommand(name, -2, writes, [1, -1, 1], step);
}

/** A command that needs no key, such as PING. It is allowed in transactions and scripts. */
export function keylessCommand(
  name: string,
  arity: number,
  answer: (given: Arguments, context: CommandContext) => Reply,
): KeyCommand {
  const step: KeyCommand['step'] = (given, context) => ({ plans: [], join: () => answer(given, context) });
  return { kind: 'keys', name, arity, flags: ['fast'], keys: [0, 0, 0], step };
}

/** Throws RedisError if a command has too few arguments, or too many. */
export function checkArity({ name, arity }: Pick<CommandMetadata, 'name' | 'arity'>, given: Arguments): void {
  if (!fitsArity(arity, given.length + 1)) throw wrongArity(name);
}

export function fitsArity(arity: number, words: number): boolean {
  return arity >= 0 ? words === arity : words >= -arity;
}

export function unknownCommandError(name: Uint8Array, given: Arguments): RedisError {
  const shown = given
    .slice(0, 64)
    .map((argument) => `'${printableArgument(argument)}' `)
    .join('');
  return new RedisError(
    `ERR unknown command '${printableArgument(name)}', with args beginning with: ${shown.slice(0, 128)}`,
  );
}
