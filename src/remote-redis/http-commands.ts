import type { Client } from '@memdb/client';
import type { CallerLog, CommandReply, CommandRunner, CommandWords, ReplyBound } from '@memdb/clustermanager';
import { byteText, MemDbError, textBytes, withoutOutcome } from '@memdb/protocol';
import { databaseKeyPrefix, PARTITIONED_DATABASES } from '../model/database-prefix.js';
import { REPLY_BYTES_MAX } from '../model/limits.js';
import { type Rights, rangeOf } from '../model/rights.js';
import { type KeyCounts, keyEstimateOfDatabase } from '../node/key-counts.js';
import { type Call, type Command, isAboutConnection } from '../redis/commands/core/command.js';
import type { CommandContext, KeyEstimate, LocalCommands } from '../redis/commands/core/command-context.js';
import {
  checkArity,
  type Scope,
  unknownCommandError,
  withClusterNumbers,
} from '../redis/commands/core/command-facts.js';
import { CommandRights } from '../redis/commands/core/command-rights.js';
import { databaseIn } from '../redis/commands/core/database-prefix.js';
import { KeyConcurrencyLimiter } from '../redis/commands/core/key-window.js';
import {
  DoubleReply,
  EncodedReply,
  NULL_ARRAY,
  plainReply,
  RedisError,
  type Reply,
  Resp3Reply,
  Status,
  VerbatimReply,
} from '../redis/commands/core/reply.js';
import { replyValueBytes } from '../redis/commands/core/reply-size.js';
import { LibraryReads } from '../redis/commands/functions/library-reads.js';
import { flushedDatabases } from '../redis/commands/keys/all-keys.js';
import { findCommand } from '../redis/commands/table.js';
import type { Route } from '../redis/dispatch/order.js';
import { routeOf } from '../redis/dispatch/route.js';
import { TransactionQueue } from '../redis/dispatch/transaction-queue.js';
import { SERVER_INFO } from '../redis/endpoint/connection-state.js';
import { errorText } from '../redis/endpoint/error-text.js';
import { applicationsOf, ClientDatabase } from './client-database.js';
import { routeInSpace } from './space-route.js';

export interface HttpCommandsOptions {
  /** Returns the current Unix time in milliseconds. */
  readonly nowMs: () => number;
  readonly local: LocalCommands;
  /** Estimated key count of all databases. Used if the queried node has no partitions. */
  readonly keyCount: () => number;
  /** The number of the Redis database, as the client's key calls it. Default: 0. */
  readonly database?: number;
  /** The commands run in the space with this name, and in no database. */
  readonly space?: Uint8Array;
  /** What errors call the commands that come this way. Default: "requests over HTTP". */
  readonly senders?: string;
  /**
   * Returns the current rights of the client's key. The nodes enforce them; with them a command on several keys, or a
   * script that runs here, is refused before its first write.
   */
  readonly rights?: () => Rights | undefined;
}

interface RequestParts extends Pick<CommandContext, 'afterEarlierCommands' | 'keyLimiter' | 'libraryReads'> {
  readonly log: CallerLog;
}

/** Runs the Redis commands that the manager receives over HTTP, with the same code that the nodes use. */
export class HttpCommands implements CommandRunner {
  readonly #client: Client;
  readonly #options: HttpCommandsOptions;
  readonly #senders: string;
  readonly #allDatabases: () => ClientDatabase;

  constructor(client: Client, options: HttpCommandsOptions) {
    const { nowMs } = options;
    this.#client = client;
    this.#options = options;
    this.#senders = options.senders ?? 'requests over HTTP';
    this.#allDatabases = () => new ClientDatabase(client, { nowMs, prefix: undefined });
  }

  inSpace(space: Uint8Array): CommandRunner {
    return new HttpCommands(this.#client, { ...this.#options, space });
  }

  run(commands: readonly CommandWords[], bound: ReplyBound, log: CallerLog): Promise<readonly CommandReply[]> {
    const order = new PerKeyCommandQueue();
    const keyLimiter = new KeyConcurrencyLimiter();
    const libraryReads = new LibraryReads();
    const replies: Promise<Reply>[] = [];
    for (const [at, words] of commands.entries()) {
      const afterEarlierCommands = async (): Promise<void> => void (await Promise.allSettled(replies.slice(0, at)));
      replies.push(
        convertErrorsToReply(() =>
          order.add(this.#routeOf(words, bound, { log, afterEarlierCommands, keyLimiter, libraryReads })),
        ),
      );
    }
    return Promise.all(replies.map((reply) => reply.then(toResp2Reply)));
  }

  /** Throws RedisError. */
  #routeOf(words: CommandWords, bound: ReplyBound, request: RequestParts): Route {
    const admit = (reply: Reply): Reply => countAgainstReplyLimit(reply, command, bound);
    // Each value counts against the size limit of the reply as soon as it arrives.
    const context = this.#context(request, admit);
    const { command, args } = lookUpCommand(words, context);
    context.rights?.check(command, args);
    if (isAboutConnection(command))
      throw new RedisError(`ERR '${command.name}' is about a connection, and ${this.#senders} have none`);
    const route =
      this.#options.space === undefined
        ? routeOf(command, args, context)
        : routeInSpace([{ command, args }], context, ([reply]) => reply);
    const answer = async (): Promise<Reply> => {
      const reply = await withUnknownOutcomeOnPartialWrite(route);
      if (route.keys.length > 1) return reply;
      return Array.isArray(reply) ? reply.map(admit) : admit(reply);
    };
    return { ...route, start: () => convertErrorsToReply(answer, command.flags.includes('readonly')) };
  }

  async transact(
    commands: readonly CommandWords[],
    bound: ReplyBound,
    log: CallerLog,
  ): Promise<readonly CommandReply[] | Error> {
    const queue = new TransactionQueue();
    queue.open();
    const reply = await convertErrorsToReply(async () => {
      const context = this.#context(
        { log, afterEarlierCommands: async () => {}, libraryReads: new LibraryReads() },
        () => {},
      );
      const queued = commands.map((words) => lookUpCommand(words, context));
      for (const { command, args } of queued) queue.add(command, args, context);
      const replies = await withUnknownOutcomeOnPartialWrite(
        this.#options.space === undefined
          ? queue.routeOfExec(context)
          : routeInSpace(queued, context, (all) => [...all]),
      );
      if (replies instanceof RedisError) throw replies;
      const admitted = (at: number): Reply =>
        countAgainstReplyLimit((replies as readonly Reply[])[at], queued[at].command, bound);
      return Promise.all(queued.map((_call, at) => convertErrorsToReply(() => admitted(at))));
    });
    return reply instanceof Error ? reply : (reply as readonly Reply[]).map(toResp2Reply);
  }

  /** Throws RedisError if the key has no such database. */
  #context({ log, ...request }: RequestParts, onPartReply: CommandContext['onPartReply']): CommandContext {
    const { nowMs, space, database = 0 } = this.#options;
    // The right to a space is that to its key, which the nodes check.
    const granted = space === undefined ? this.#options.rights?.() : undefined;
    const range = rangeOf(granted);
    const selected = space === undefined ? databaseIn(range, database) : PARTITIONED_DATABASES;
    return {
      database: new ClientDatabase(this.#client, { nowMs, prefix: databaseKeyPrefix(selected), space }),
      selected,
      range,
      format: this.#client.topology?.format ?? 0,
      nowMs: nowMs(),
      replyBytesMax: REPLY_BYTES_MAX,
      version: 2,
      rights: granted && new CommandRights(granted, selected),
      mayBeStale: false,
      local: this.#options.local,
      ...request,
      onPartReply,
      onLookup: () => {},
      block: () => {
        throw new RedisError(`ERR ${this.#senders} cannot wait for elements; use a pop that does not block`);
      },
      allDatabases: this.#allDatabases,
      onFlush: (command) => log('flush', { command, ...flushedDatabases(command, { selected, range }) }),
      applications: () => applicationsOf(this.#client),
      estimateKeys: () => this.#estimateKeyCount(selected),
      // Memory, limits and connections belong to a node, and an HTTP request is not tied to one.
      facts: () => ({ Server: () => SERVER_INFO }),
      settings: () => ({}),
    };
  }

  async #estimateKeyCount(selected: number): Promise<KeyEstimate> {
    const { keyspace } = (await this.#client.admin.status()) as { readonly keyspace?: KeyCounts };
    if (keyspace !== undefined) return keyEstimateOfDatabase(keyspace, selected);
    const keys = this.#options.keyCount();
    return { keys, versions: keys };
  }
}

/** A client may retry an operation after a later one, so here a command on a key begins when the one before has ended. */
class PerKeyCommandQueue {
  readonly #last: Map<string, Promise<unknown>> = new Map();
  #lastOnAll: Promise<unknown> | undefined;

  add({ keys, order, start }: Route): Promise<Reply> {
    const isOnAll = order === 'after' || order === 'alone';
    const earlier = new Set([
      this.#lastOnAll,
      ...(isOnAll ? this.#last.values() : keys.map((key) => this.#last.get(key))),
    ]);
    earlier.delete(undefined);
    const reply = earlier.size === 0 ? Promise.resolve(start()) : Promise.allSettled(earlier).then(start);
    if (isOnAll) {
      this.#last.clear();
      this.#lastOnAll = reply;
    } else for (const key of keys) this.#last.set(key, reply);
    return reply;
  }
}

/** Looks up a Redis command by name and checks its argument count. Throws `RedisError` if either is wrong. */
function lookUpCommand(words: CommandWords, { range }: Scope): Call {
  const [name, ...args] = words.map(byteText);
  const command = findCommand(name);
  if (command === undefined) throw unknownCommandError(name, args);
  checkArity(command, args);
  return { command, args: withClusterNumbers(command, args, range) };
}

/** If a command writes several keys and fails, some may have been written, so its error has the outcome "unknown". */
async function withUnknownOutcomeOnPartialWrite({ start, writesSeveral }: Route): Promise<Reply> {
  try {
    return await start();
  } catch (error) {
    if (writesSeveral !== true || !(error instanceof MemDbError)) throw error;
    const message = `Some of the keys may have been written. One failed: ${withoutOutcome(error.message)}`;
    throw new MemDbError(error.code, message, { outcome: 'unknown', retryable: error.retryable, cause: error });
  }
}

/** Counts a reply against the size limit. Throws MemDbError if it exceeds the limit. */
function countAgainstReplyLimit(reply: Reply, command: Command, bound: ReplyBound): Reply {
  if (command.isWrite || command.script !== undefined) bound.admitWrite(replyValueBytes(reply));
  else bound.admitRead(replyValueBytes(reply));
  return reply;
}

/** The reply of a command, with Redis and MemDB errors turned into error replies. */
async function convertErrorsToReply(answer: () => Reply | Promise<Reply>, onlyReads = false): Promise<Reply> {
  try {
    return await answer();
  } catch (error) {
    if (error instanceof RedisError) return error;
    if (error instanceof MemDbError) return new RedisError(errorText(error, !onlyReads), { cause: error });
    throw error;
  }
}

/** Converts a reply to the types of RESP2. */
function toResp2Reply(reply: Reply): CommandReply {
  if (reply === NULL_ARRAY) return null;
  if (typeof reply === 'string') return textBytes(reply);
  if (reply instanceof EncodedReply) return toResp2Reply(plainReply(reply));
  if (reply instanceof Status) return { status: reply.text };
  if (reply instanceof VerbatimReply || reply instanceof DoubleReply) return reply.text;
  if (reply instanceof Resp3Reply) return toResp2Reply(reply.value.plain);
  if (reply instanceof Map) return [...reply].flatMap(([name, value]) => [textBytes(name), toResp2Reply(value)]);
  return Array.isArray(reply) ? reply.map(toResp2Reply) : (reply as CommandReply);
}
