import type { ChangeReply, KeyChange, Message, WireApplication } from '@memdb/protocol';
import type { KeyContent } from '../../../model/apply-change.js';
import type { DatabaseRange } from '../../../model/database-range.js';
import type { ScriptSources } from '../../../model/script-sources.js';
import type { Libraries } from '../functions/libraries.js';
import type { LibraryReads } from '../functions/library-reads.js';
import type { Arguments, Words } from './arguments.js';
import type { Scope } from './command-facts.js';
import type { CommandRights } from './command-rights.js';
import type { Runtime } from './key-space.js';
import type { KeyConcurrencyLimiter } from './key-window.js';
import type { NodeRole } from './node-role.js';
import type { Reply } from './reply.js';
import type { SlowScript, SlowScriptsRequest } from './scripts.js';

/** What a door gives to commands: a node's Redis endpoint, or the manager and the command line with their client. */

/** A page of keys. `next` is the cursor of the next page, or 0 after the last. */
export interface KeyPage {
  readonly keys: readonly string[];
  readonly next: number;
}

/** What commands have done in one step. There are no replies if a watched key had changed. */
export interface Executed {
  readonly replies: readonly Reply[];
  /** What their scripts have published. The receiver sends it. */
  readonly messages: readonly Message[];
}

/** Commands in which each script is named by its SHA-1, and those scripts. */
export interface BySha {
  readonly commands: readonly Words[];
  readonly scripts: ScriptSources;
}

/** The operations on the keys of the selected database. Failures are `MemDbError`s. */
export interface Database {
  /** How long a command may be that the door makes up itself. */
  readonly commandBytesMax: number;
  /** Reads a key from a quorum. With `mayBeStale` one replica may answer, so no write may depend on the result. */
  get(key: string, mayBeStale?: boolean): Promise<KeyContent>;
  has(key: string, mayBeStale?: boolean): Promise<boolean>;
  /** Like `get`, for a small question. The value is valid only during `ask`, since a long one may not have been copied. */
  peek<Answer>(key: string, ask: (content: KeyContent) => Answer, mayBeStale?: boolean): Promise<Answer>;
  /** Whether `peek` would spare a copy now. It may then take two operations in turn. */
  hasLongValue(key: string): boolean;
  /**
   * Keeps later operations on a key behind the earlier reads of it. Two reads may otherwise change places, so a
   * command needs this if it is more than a read, but begins with one.
   */
  fence(key: string): void;
  /**
   * Writes a value unconditionally. `expiresAtMs` is Unix milliseconds, or 0 for never. `isAbsolute` means that the
   * client gave a point in time rather than a TTL.
   */
  set(key: string, value: Uint8Array, expiresAtMs: number, isAbsolute?: boolean): Promise<void>;
  delete(key: string): Promise<void>;
  change(key: string, change: KeyChange): Promise<ChangeReply>;
  /**
   * Runs commands at the key's proposer in one step. In an atomic database they may use any key, and of the methods on
   * keys only this one works. `bySha` is a shorter form of the same commands, which may be sent instead.
   */
  execute(key: string, commands: readonly Words[], isWrite: boolean, bySha?: BySha): Promise<Executed>;
  /** Returns the number of subscriptions that the message was sent to. */
  publish(message: Message): number | Promise<number>;
  /** A page of the keys that begin with `prefix`, from `cursor` on; 0 is the beginning. The next may repeat a key. */
  scan(cursor: number, prefix: string): Promise<KeyPage>;
  /** Iterates, page by page, over all keys that begin with `prefix`. No key is repeated. */
  pages(prefix: string): AsyncIterable<readonly string[]>;
  /** Yields to the event loop, so that long work does not block other clients. With `ms`, it waits that long. */
  pause(ms?: number): Promise<void>;
}

/** What an attempt of a blocking command has found. */
export interface Found {
  readonly reply: Reply;
  /** If it has taken elements: from which key, how many are left there, and how to put them back. */
  readonly taken?: {
    readonly key: string;
    readonly left: number;
    readonly putBack: (() => Promise<unknown>) | undefined;
  };
}

/** An attempt has stopped at a key that has elements, but too few for it and the earlier waiters. */
interface Reserved {
  readonly reservedKey: string;
}

/** The keys of one attempt, and for each the number of clients that have waited longer for it. */
export interface KeysToTry {
  readonly keys: Arguments;
  readonly ahead: readonly number[];
}

/** A command that tries its keys until one has something for it (docs/design/collections.md#blocking-commands). */
export interface Wait {
  readonly keys: Arguments;
  /** Whether it ends with an error when one of them is deleted. */
  readonly needsItsKeys?: boolean;
  /** The type of collection that it waits for. */
  readonly type: number;
  /** The consumer group, if it takes a stream's entries away from others. */
  readonly group?: string;
  /** Milliseconds, or 0 for ever; undefined if it tries each key once. */
  readonly timeoutMs: number | undefined;
  /** Tries some of the keys. `isWoken`: it has waited already. Resolves with undefined if they have nothing. */
  attempt(
    keys: Arguments,
    context: CommandContext,
    isWoken: boolean,
    ahead: KeysToTry['ahead'],
  ): Promise<Found | Reserved | undefined>;
}

/** A client that waits for elements of some keys. */
export interface Waiter {
  readonly isClientGone: boolean;
  /** Finds out which keys need no attempt. Undefined if there are too few for that. */
  survey(database: Database): Promise<void> | undefined;
  /**
   * The keys that may have elements: at first all. They come in groups for one attempt each. The caller asks for the next
   * group only if the last was empty or reserved.
   */
  keysToTry(): Iterable<KeysToTry>;
  /** Resolves with true when there are keys to try, and with false at the timeout. Rejects with a RedisError. */
  woken(): Promise<boolean>;
  /** Reports that a key of the last group had elements, and how many are left for other clients. */
  onPopped(key: string, left: number): void;
  onReserved(key: string): void;
  end(): void;
}

/** A string or absent key that has been read, and what commands have made of it. */
export interface LocalRun extends Executed {
  /** Undefined if they have written nothing. */
  readonly next: { readonly value: string | undefined; readonly expiresAtMs: number } | undefined;
}

/** Runs commands at the door itself: those without a key, and those on a key that it has read. */
export interface LocalCommands extends Runtime {
  /** The libraries as this process has seen them last. */
  libraries: Libraries;
  /** Lists or kills the scripts that run in threads, here and at the other nodes. Rejects with a RedisError. */
  slowScripts(request: SlowScriptsRequest): Promise<SlowScript[]>;
  /** Takes a thread if they are long. Resolves with undefined if they need a collection. */
  runHere(
    commands: readonly Words[],
    content: KeyContent | undefined,
    context: CommandContext,
  ): Promise<LocalRun | undefined>;
  /** For a command without a key that is known to be long. */
  runInThread(words: readonly Uint8Array[], context: CommandContext): Promise<Reply>;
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

/** A door as one command sees it. */
export interface CommandContext extends Scope {
  /** The selected database. */
  readonly database: Database;
  /** The cluster's format; 0 until it is known. */
  readonly format: number;
  /** Unix milliseconds. */
  readonly nowMs: number;
  /** The longest reply that this door can afford. */
  readonly replyBytesMax: number;
  /** The RESP version in which replies are encoded. */
  readonly version: number;
  /** Undefined if the sender may do everything. */
  readonly rights: CommandRights | undefined;
  /** Whether one replica may answer a plain read. */
  readonly mayBeStale: boolean;
  readonly local: LocalCommands;
  readonly libraryReads: LibraryReads;
  /** Resolves when the connection's earlier commands have ended. */
  readonly afterEarlierCommands: () => Promise<void>;
  /** Shared by its commands on several keys; by default each has its own. */
  readonly keyLimiter?: KeyConcurrencyLimiter;
  /** Counts the reply for one of several keys, which waits for the others. It may throw. */
  readonly onPartReply: (reply: Reply) => void;
  readonly onLookup: (isFound: boolean) => void;
  /** Begins to wait. Throws RedisError if the door cannot. */
  readonly block: (wait: Wait) => Waiter;
  /** A `Database` that spans all numbered databases. Its keys include their database prefixes. */
  readonly allDatabases: () => Database;
  /** Called before FLUSHDB or FLUSHALL deletes anything, to log which client sent it. */
  readonly onFlush: (command: 'FLUSHDB' | 'FLUSHALL') => void;
  readonly applications: () => readonly WireApplication[] | Promise<readonly WireApplication[]>;
  readonly estimateKeys: () => KeyEstimate | Promise<KeyEstimate>;
  readonly facts: (database: number, range: DatabaseRange) => InfoSections;
  /** Adds what the replicas of atomic databases know. */
  readonly withAtomicFacts?: (sections: InfoSections) => Promise<InfoSections>;
  /** Absent at a door that is always a master. */
  readonly role?: () => NodeRole;
  /** Set at the port for clients of Redis Cluster, which send some commands to one master after the other. */
  readonly shardPort?:
    | {
        /** Caches a script at all nodes, or without one empties their caches. */
        readonly changeScripts: (source?: string) => Promise<void>;
      }
    | undefined;
  /** The CONFIG GET settings that depend on the node's configuration. */
  readonly settings: (database: number) => Fields;
}

/** Runs one command at its key's proposer. Its reply is still encoded. */
export async function executeOne(
  database: Pick<Database, 'execute'>,
  key: string,
  words: Words,
  isWrite: boolean,
): Promise<Reply> {
  return (await database.execute(key, [words], isWrite)).replies[0];
}
