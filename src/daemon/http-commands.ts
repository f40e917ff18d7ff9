import type { Client } from '@memdb/client';
import type { CallerLog, CommandReply, CommandRunner, CommandWords, ReplyBound } from '@memdb/clustermanager';
import { byteText, MemDbError } from '@memdb/protocol';
import { databaseKeyPrefix } from '../model/database-prefix.js';
import type { Rights } from '../model/rights.js';
import { type Keyspace, keyEstimateOfDatabase } from '../node/keyspace.js';
import type { Arguments } from '../redis/commands/arguments.js';
import { commandsOfDatabase } from '../redis/commands/atomic/table.js';
import {
  type Command,
  checkArity,
  type KeyEstimate,
  type ServerContext,
  unknownCommandError,
} from '../redis/commands/command.js';
import { CommandRights } from '../redis/commands/command-rights.js';
import { execute } from '../redis/commands/execute.js';
import { KeyConcurrencyLimiter } from '../redis/commands/key-window.js';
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
} from '../redis/commands/reply.js';
import { replyValueBytes } from '../redis/commands/reply-size.js';
import type { Scripts } from '../redis/commands/scripts.js';
import { isReadOnlyCommand } from '../redis/commands/table.js';
import type { ParsedCommandOrScript } from '../redis/commands/transaction.js';
import { SERVER_INFO } from '../redis/endpoint/connection-state.js';
import { errorText } from '../redis/endpoint/error-text.js';
import { TransactionQueue } from '../redis/endpoint/transaction-queue.js';
import { ClientDatabase } from './client-database.js';

export interface HttpCommandsOptions {
  /** Returns the current Unix time in milliseconds. */
  readonly nowMs: () => number;
  readonly scripts: Scripts;
  /** Estimated key count of all databases. Used if the queried node runs an older release or has no partitions. */
  readonly keyCount: () => number;
  /** The number of the Redis database, below `DATABASES`. Default: 0. */
  readonly database?: number;
  /** What errors call the commands that come this way. Default: "requests over HTTP". */
  readonly senders?: string;
  /**
   * Returns the current rights of the client's key. The nodes enforce them; with them a command on several keys, or a
   * script that runs here, is refused before its first write.
   */
  readonly rights?: () => Rights | undefined;
}

/** Runs the Redis commands that the manager receives over HTTP, with the same code that the nodes use. */
export class HttpCommands implements CommandRunner {
  readonly #client: Client;
  readonly #options: HttpCommandsOptions;
  readonly #selected: number;
  readonly #senders: string;
  readonly #database: ClientDatabase;
  readonly #allDatabases: () => ClientDatabase;

  constructor(client: Client, options: HttpCommandsOptions) {
    const { nowMs, database = 0 } = options;
    this.#client = client;
    this.#options = options;
    this.#selected = database;
    this.#senders = options.senders ?? 'requests over HTTP';
    this.#database = new ClientDatabase(client, { nowMs, prefix: databaseKeyPrefix(database) });
    this.#allDatabases = () => new ClientDatabase(client, { nowMs, prefix: undefined });
  }

  run(commands: readonly CommandWords[], bound: ReplyBound, log: CallerLog): Promise<readonly CommandReply[]> {
    const pipeline = {
      context: this.#makeServerContext(log),
      bound,
      order: new PerKeyCommandQueue(),
      window: new KeyConcurrencyLimiter(),
      senders: this.#senders,
    };
    return Promise.all(
      commands.map(async (words) =>
        toResp2Reply(await convertErrorsToReply(() => run(words, pipeline), isReadOnlyCommand(words[0]))),
      ),
    );
  }

  async transact(
    commands: readonly CommandWords[],
    bound: ReplyBound,
    log: CallerLog,
  ): Promise<readonly CommandReply[] | Error> {
    const queue = new TransactionQueue(this.#database, () => this.#selected);
    queue.open();
    const reply = await convertErrorsToReply(async () => {
      const queued = commands.map((words) => lookUpCommand(words, this.#selected));
      for (const [command, given] of queued) queue.add(command, given);
      const steps = queue.steps(this.#makeServerContext(log));
      const keys = new Set(steps.flatMap(({ plans }) => plans.map(({ key }) => byteText(key))));
      const writesSeveral = keys.size > 1 && queued.some(([command]) => mayWrite(command));
      const replies = (await withUnknownOutcomeOnPartialWrite(queue.run(steps), writesSeveral)) as readonly Reply[];
      return Promise.all(
        queued.map(([command], at) => convertErrorsToReply(() => countAgainstReplyLimit(replies[at], command, bound))),
      );
    });
    return reply instanceof Error ? reply : (reply as readonly Reply[]).map(toResp2Reply);
  }

  #makeServerContext(log: CallerLog): ServerContext {
    const granted = this.#options.rights?.();
    return {
      rights: granted && new CommandRights(granted, this.#selected),
      nowMs: this.#options.nowMs(),
      scripts: this.#options.scripts,
      hasCollections: this.#database.hasCollections,
      database: this.#database,
      selected: this.#selected,
      block: () => {
        throw new RedisError(`ERR ${this.#senders} cannot wait for elements; use a pop that does not block`);
      },
      allDatabases: this.#allDatabases,
      onFlush: (command) => log('flush', { command, ...(command === 'FLUSHDB' && { database: this.#selected }) }),
      estimateKeys: () => this.#estimateKeyCount(),
      // Memory, limits and connections belong to a node, and an HTTP request is not tied to one.
      facts: () => ({ Server: () => SERVER_INFO }),
      settings: () => ({}),
    };
  }

  async #estimateKeyCount(): Promise<KeyEstimate> {
    const { keyspace } = (await this.#client.admin.status()) as { readonly keyspace?: Keyspace };
    if (keyspace !== undefined) return keyEstimateOfDatabase(keyspace, this.#selected);
    const keys = this.#options.keyCount();
    return { keys, versions: keys };
  }
}

/** Runs commands on the same key one after another. A command on all keys runs alone. */
class PerKeyCommandQueue {
  readonly #last: Map<string, Promise<unknown>> = new Map();
  #lastOnAll: Promise<unknown> | undefined;

  runAfterCommandsOnKeys(keys: readonly string[], run: () => Promise<Reply>): Promise<Reply> {
    const earlier = new Set([this.#lastOnAll, ...keys.map((key) => this.#last.get(key))]);
    earlier.delete(undefined);
    const reply = earlier.size === 0 ? run() : Promise.allSettled(earlier).then(run);
    for (const key of keys) this.#last.set(key, reply);
    return reply;
  }

  runAfterAllCommands(run: () => Reply | Promise<Reply>): Promise<Reply> {
    const reply = Promise.allSettled(new Set([this.#lastOnAll, ...this.#last.values()])).then(run);
    this.#last.clear();
    this.#lastOnAll = reply;
    return reply;
  }
}

/** Looks up a Redis command by name and checks its argument count. Throws `RedisError` if either is wrong. */
function lookUpCommand([name, ...given]: CommandWords, database: number): [Command, Arguments] {
  const command = commandsOfDatabase(database).get(byteText(name).toLowerCase());
  if (command === undefined) throw unknownCommandError(name, given);
  checkArity(command, given);
  return [command, given];
}

/** The state shared by all Redis commands of one HTTP request. */
interface Pipeline {
  readonly context: ServerContext;
  readonly bound: ReplyBound;
  readonly order: PerKeyCommandQueue;
  readonly window: KeyConcurrencyLimiter;
  readonly senders: string;
}

function run(words: CommandWords, { context, bound, order, window, senders }: Pipeline): Promise<Reply> {
  const [command, given] = lookUpCommand(words, context.selected);
  context.rights?.check(command, given);
  const admit = (reply: Reply): Reply => countAgainstReplyLimit(reply, command, bound);
  switch (command.kind) {
    case 'keys':
    case 'script': {
      const runAlone = command.kind === 'keys' ? command.runAlone : undefined;
      if (runAlone !== undefined) {
        const writesSeveral = command.name.startsWith('rename');
        return order.runAfterAllCommands(() =>
          withUnknownOutcomeOnPartialWrite(runAlone(given, context), writesSeveral).then(admit),
        );
      }
      const { plans, join, mayPublish }: ParsedCommandOrScript = command.step(given, context);
      const answer = async (): Promise<Reply> => {
        const { database } = context;
        if (plans.length <= 1) return admit(await join(await Promise.all(plans.map((one) => execute(database, one)))));
        // Each value counts against the size limit of the reply as soon as it arrives.
        const parts = window.map(plans, (plan) => execute(database, plan).then(admit));
        return join(await withUnknownOutcomeOnPartialWrite(parts, mayWrite(command)));
      };
      const keys = plans.map(({ key }) => byteText(key));
      return mayPublish === true ? order.runAfterAllCommands(answer) : order.runAfterCommandsOnKeys(keys, answer);
    }
    case 'server': {
      const answer = async (): Promise<Reply> =>
        admit(await withUnknownOutcomeOnPartialWrite(command.run(given, context), mayWrite(command)));
      return command.isAboutAllKeys || command.messageOf !== undefined ? order.runAfterAllCommands(answer) : answer();
    }
    case 'session':
      throw new RedisError(`ERR '${command.name}' is about a connection, and ${senders} have none`);
  }
}

function mayWrite({ kind, flags }: Command): boolean {
  return kind === 'script' || flags.includes('write');
}

/**
 * Awaits `work`. If it writes several keys and fails, some may have been written, so the error is rethrown with outcome
 * "unknown".
 */
async function withUnknownOutcomeOnPartialWrite<Result>(
  work: Result | Promise<Result>,
  writesSeveral: boolean,
): Promise<Result> {
  try {
    return await work;
  } catch (error) {
    if (!writesSeveral || !(error instanceof MemDbError)) throw error;
    const message = `Some of the keys may have been written. One failed: ${error.message}`;
    throw new MemDbError(error.code, message, { outcome: 'unknown', retryable: error.retryable, cause: error });
  }
}

/** Counts a reply against the size limit. Throws MemDbError if it exceeds the limit. */
function countAgainstReplyLimit(reply: Reply, command: Command, bound: ReplyBound): Reply {
  if (mayWrite(command)) bound.admitWrite(replyValueBytes(reply));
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
  if (reply instanceof EncodedReply) return toResp2Reply(plainReply(reply));
  if (reply instanceof Status) return { status: reply.text };
  if (reply instanceof VerbatimReply || reply instanceof DoubleReply) return reply.text;
  if (reply instanceof Resp3Reply) return toResp2Reply(reply.value.plain);
  if (reply instanceof Map) return [...reply].flatMap(([name, value]) => [name, toResp2Reply(value)]);
  return Array.isArray(reply) ? reply.map(toResp2Reply) : (reply as CommandReply);
}
