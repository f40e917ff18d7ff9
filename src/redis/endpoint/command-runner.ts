import { byteText, MemDbError } from '@memdb/protocol';
import type { Inspection } from '../../inspection/inspection.js';
import type { Broker } from '../../messages/broker.js';
import { TopicKind } from '../../messages/interests.js';
import { isAtomicDatabase } from '../../model/database-prefix.js';
import type { Telemetry } from '../../ports/telemetry.js';
import type { LocalSession } from '../../server/local-client.js';
import type { Arguments } from '../commands/arguments.js';
import { commandsOfDatabase } from '../commands/atomic/table.js';
import {
  type Command,
  checkArity,
  type KeyCommand,
  type KeyEstimate,
  type ScriptCommand,
  type ServerCommand,
  type ServerContext,
  unknownCommandError,
} from '../commands/command.js';
import { CommandRights } from '../commands/command-rights.js';
import { ROOT_KEY } from '../commands/database-prefix.js';
import { execute } from '../commands/execute.js';
import { KEYS_IN_FLIGHT_MAX, KeyConcurrencyLimiter } from '../commands/key-window.js';
import { RedisError, type Reply } from '../commands/reply.js';
import { REPLY_BYTES_MAX, replyValueBytes } from '../commands/reply-size.js';
import { keysOf, type ParsedCommandOrScript } from '../commands/transaction.js';
import type { AllEndpoints } from './all-endpoints.js';
import type { BlockedClient, BlockedClients } from './blocked-clients.js';
import { BusyKeys } from './busy-keys.js';
import { runClientCommand } from './client-command.js';
import type { ClientInfo } from './client-info.js';
import type { ConnectionState } from './connection-state.js';
import { errorText } from './error-text.js';
import type { Subscriber } from './keyspace-notifications.js';
import type { KeyspaceStats } from './keyspace-stats.js';
import { NodeDatabase, type NodeDatabaseOptions } from './node-database.js';
import { withReadableKeyspace } from './readable-info.js';
import type { RespRequest } from './resp-reader.js';
import { runSlowLogCommand } from './slowlog-command.js';
import { describeSubscriptions, type SubscriptionKind, Subscriptions } from './subscriptions.js';
import { TransactionQueue } from './transaction-queue.js';

export interface RunnerContext extends NodeDatabaseOptions, Pick<ServerContext, 'scripts' | 'facts' | 'settings'> {
  readonly estimateKeys: (database: number) => KeyEstimate;
  readonly lookups: KeyspaceStats;
  readonly telemetry: Telemetry;
  readonly broker: Broker;
  readonly inspection: Inspection;
  readonly blocked: BlockedClients;
  readonly endpoints: AllEndpoints;
}

/** Returned instead of a reply when a command must wait for earlier ones. The caller retries it later. */
export const RETRY_LATER: unique symbol = Symbol('later');
/**
 * Returned instead of a reply when the input looks like an HTTP request. The connection must then close, or a web page
 * could smuggle Redis commands in the request body.
 */
export const HTTP_REQUEST_DETECTED: unique symbol = Symbol('http');
export type RunResult = typeof RETRY_LATER | typeof HTTP_REQUEST_DETECTED | Reply | Promise<Reply>;

const ALLOWED_BEFORE_AUTH: ReadonlySet<string> = new Set(['auth', 'hello', 'quit']);
const HTTP_REQUEST_MARKERS: ReadonlySet<string> = new Set(['post', 'host:']);
const NOT_QUEUED_BY_MULTI: ReadonlySet<string> = new Set(['exec', 'discard', 'multi', 'watch', 'quit', 'reset']);
/** The only commands allowed while subscribed in RESP2, where a client cannot tell other replies from messages. */
const ALLOWED_WHILE_SUBSCRIBED = /^(?:[ps]?(?:un)?subscribe|ping|quit|reset)$/;

/**
 * Runs the commands of one connection concurrently. The exception is a command that reads a key and then writes it:
 * later commands on that key wait until it is done.
 */
export class CommandRunner {
  readonly #context: RunnerContext;
  readonly #state: ConnectionState;
  readonly #database: NodeDatabase;
  readonly #allDatabases: () => NodeDatabase;
  readonly #queue: TransactionQueue;
  readonly #subscriptions: Subscriptions;
  readonly #busy: BusyKeys = new BusyKeys();
  /**
   * True while a command that blocks all later ones is in flight: a subscription, a blocking pop, or a command on all or very many
   * keys.
   */
  #isExclusive = false;
  #gatheredBytes = 0;
  /** The blocking pop in flight. */
  #blocked: BlockedClient | undefined;
  #isClientGone = false;
  /** The name of the last recognized command. */
  lastCommand = 'NULL';

  constructor(context: RunnerContext, session: LocalSession & Subscriber, state: ConnectionState) {
    this.#context = context;
    this.#state = state;
    this.#database = new NodeDatabase(context, session, state);
    this.#allDatabases = () => new NodeDatabase(context, session, { prefix: undefined });
    this.#queue = new TransactionQueue(this.#database, () => state.database);
    this.#subscriptions = new Subscriptions({ ...context, database: this.#database, subscriber: session });
  }

  /** Whether commands may take the `FastPath`, which bypasses this class. Hot path. */
  get allowsFastPath(): boolean {
    const isIdle = !this.#mustWait() && !this.#queue.isOpen && !this.#isSubscriberOnly();
    return isIdle && this.#state.isAuthenticated && !isAtomicDatabase(this.#state.database);
  }

  /**
   * Whether the connection is inside MULTI, where commands are queued and their arguments stay in memory until EXEC.
   */
  get isInTransaction(): boolean {
    return this.#queue.isOpen;
  }

  /** Whether a command that reads a key and then writes it is in flight. Hot path. */
  get hasBusyKeys(): boolean {
    return !this.#busy.isEmpty;
  }

  /** Whether a read-then-write command is in flight on this command's key. Hot path while `hasBusyKeys` is false. */
  isKeyBusyFor(command: RespRequest): boolean {
    return this.hasBusyKeys && this.#busy.blocks([{ key: command.argument(1) }]);
  }

  /** Bytes of values that are buffered for incomplete replies. Hot path. */
  get bufferedReplyBytes(): number {
    return this.#gatheredBytes + this.#database.replyBytes;
  }

  get facts(): Pick<ClientInfo, 'lastCommand' | 'channels' | 'patterns' | 'shards' | 'queued' | 'isBlocked'> {
    const { lastCommand } = this;
    return {
      ...this.#subscriptions.facts,
      lastCommand,
      queued: this.#queue.size,
      isBlocked: this.#blocked !== undefined,
    };
  }

  /** Ends a blocking pop, since the connection is about to close. */
  unblock(): void {
    this.#blocked?.stop('unblocked');
  }

  /** The client has closed its side, so nothing is popped for it or sent to it any more. */
  onClientGone(): void {
    this.#isClientGone = true;
    if (this.#blocked !== undefined) this.#blocked.isClientGone = true;
    this.unblock();
    this.#subscriptions.clear();
  }

  /** Runs or queues one command, or returns `RETRY_LATER` if it must wait. `pending` counts earlier unanswered commands. */
  run(name: Uint8Array, given: Arguments, pending: number): RunResult {
    if (this.#mustWait()) return RETRY_LATER;
    const word = byteText(name).toLowerCase();
    if (HTTP_REQUEST_MARKERS.has(word)) return HTTP_REQUEST_DETECTED;
    try {
      if (!this.#state.isAuthenticated && !ALLOWED_BEFORE_AUTH.has(word))
        throw new RedisError('NOAUTH Authentication required.');
      const command = commandsOfDatabase(this.#state.database).get(word);
      if (command === undefined) throw unknownCommandError(name, given);
      this.lastCommand = command.name;
      checkArity(command, given);
      if (this.#isSubscriberOnly()) {
        if (!ALLOWED_WHILE_SUBSCRIBED.test(word)) throw notAllowedWhileSubscribedError(word);
        if (word === 'ping' && given.length < 2) return ['pong', given[0] ?? ''];
      }
      this.#rights()?.check(command, given);
      if (this.#queue.isOpen && !NOT_QUEUED_BY_MULTI.has(word)) return this.#queue.add(command, given);
      return this.#dispatchCommand(command, given, pending);
    } catch (error) {
      if (!(error instanceof RedisError)) throw error;
      this.#queue.markFailed();
      return error;
    }
  }

  /** Undefined if the connection's key may do everything. Hot path. */
  #rights(): CommandRights | undefined {
    const granted = this.#state.key?.rights;
    return granted && new CommandRights(granted, this.#state.database);
  }

  /** Whether new commands must wait, for an exclusive command or because of backpressure. Hot path. */
  #mustWait(): boolean {
    return this.#isExclusive || this.#database.isThrottled;
  }

  /** Whether the connection is subscribed in RESP2, where only a few commands are allowed. Hot path. */
  #isSubscriberOnly(): boolean {
    return this.#subscriptions.count !== 0 && this.#state.version === 2;
  }

  /** Runs a command and blocks all later ones until it is done. */
  #runExclusively(run: () => Reply | Promise<Reply>): Promise<Reply> {
    const running = Promise.resolve(run());
    this.#isExclusive = true;
    return running.finally(() => {
      this.#isExclusive = false;
      this.#blocked = undefined;
    });
  }

  #dispatchCommand(command: Command, given: Arguments, pending: number): RunResult {
    switch (command.kind) {
      case 'keys': {
        const { runAlone } = command;
        if (runAlone === undefined) return this.#runKeyCommand(command, given, pending);
        return pending > 0 ? RETRY_LATER : this.#runExclusively(() => runAlone(given, this.#serverContext()));
      }
      case 'script':
        // A waiting script is cheaper as bytes in the input buffer than as parsed objects.
        return pending > 0 && this.#context.scripts.isPaused
          ? RETRY_LATER
          : this.#runKeyCommand(command, given, pending);
      case 'server':
        return this.#runServerCommand(command, given, pending);
      case 'session':
        return this.#runConnectionCommand(command.name, given, pending);
    }
  }

  #runServerCommand({ isAboutAllKeys, messageOf, run }: ServerCommand, given: Arguments, pending: number): RunResult {
    // A message must not announce a write that its subscribers cannot read yet.
    if (pending > 0 && (isAboutAllKeys || messageOf !== undefined)) return RETRY_LATER;
    if (isAboutAllKeys) return this.#runExclusively(() => run(given, this.#serverContext()));
    try {
      return run(given, this.#serverContext());
    } catch (error) {
      throw error instanceof MemDbError ? new RedisError(errorText(error, true)) : error;
    }
  }

  #runKeyCommand(command: KeyCommand | ScriptCommand, given: Arguments, pending: number): RunResult {
    const step: ParsedCommandOrScript = command.step(given, this.#serverContext());
    if (step.mayPublish === true && pending > 0) return RETRY_LATER;
    if (step.plans.length === 0) return step.join([]);
    if (this.#busy.blocks(step.plans)) return RETRY_LATER;
    const isLookup = command.kind === 'keys' && command.flags.includes('readonly');
    const run = (plan: ParsedCommandOrScript['plans'][0]): Promise<Reply> =>
      isLookup
        ? this.#context.lookups.read(this.#database, plan, this.#state.isReadOnly)
        : execute(this.#database, plan);
    const { plans, join } = step;
    // Operations on some of the keys start late, and a later command must not overtake them.
    if (plans.length > KEYS_IN_FLIGHT_MAX) {
      return this.#runExclusively(async () => {
        // Request deadlines count from the start of the event loop turn, and parsing this command may take long.
        await this.#database.pause();
        return join(await this.#runOnEachKey(plans, run));
      });
    }
    if (plans.length > 1) return this.#busy.markBusyUntilSettled(plans, this.#runOnEachKey(plans, run).then(join));
    const reply = run(plans[0]);
    return this.#busy.markBusyUntilSettled(
      plans,
      command.kind === 'script' ? reply : reply.then((only) => join([only])),
    );
  }

  /** Runs a multi-key command's operation on each key, and accounts for the replies' memory until all have arrived. */
  #runOnEachKey<Plan>(plans: readonly Plan[], run: (plan: Plan) => Promise<Reply>): Promise<Reply[]> {
    let bytes = 0;
    const count = (reply: Reply): Reply => {
      bytes += replyValueBytes(reply);
      this.#gatheredBytes += replyValueBytes(reply);
      return reply;
    };
    const replies = new KeyConcurrencyLimiter().map(plans, (plan) => run(plan).then(count));
    return replies.finally(() => {
      this.#gatheredBytes -= bytes;
    });
  }

  #runConnectionCommand(name: string, given: Arguments, pending: number): RunResult {
    switch (name) {
      case 'multi':
        return this.#queue.open();
      case 'discard':
        return this.#queue.discard();
      case 'watch': {
        // Later reads wait too, or one could see an older version than WATCH does.
        const keys = (isAtomicDatabase(this.#state.database) ? [ROOT_KEY] : given).map((key) => ({ key }));
        return this.#busy.blocks(keys)
          ? RETRY_LATER
          : this.#busy.markBusyUntilSettled(keys, Promise.resolve(this.#queue.watch(given)));
      }
      case 'unwatch':
        return this.#queue.unwatch();
      case 'exec': {
        const steps = this.#queue.steps(this.#serverContext());
        const keys = keysOf(steps, this.#queue.watchedKey).map((key) => ({ key }));
        if (this.#busy.blocks(keys) || (pending > 0 && steps.some(({ mayPublish }) => mayPublish))) return RETRY_LATER;
        return this.#busy.markBusyUntilSettled(keys, this.#queue.run(steps).then(replyOrSizeError));
      }
      case 'subscribe':
      case 'psubscribe':
      case 'ssubscribe':
        if (pending > 0) return RETRY_LATER;
        return this.#runExclusively(() => this.#subscriptions.subscribe(subscriptionKindOf(name), given));
      case 'unsubscribe':
      case 'punsubscribe':
      case 'sunsubscribe':
        return pending > 0 ? RETRY_LATER : this.#subscriptions.unsubscribe(subscriptionKindOf(name), given);
      case 'client':
        return pending > 0 ? RETRY_LATER : runClientCommand(this.#context.endpoints, this.#state, given);
      case 'slowlog':
        return pending > 0 ? RETRY_LATER : runSlowLogCommand(this.#context.endpoints, this.#state.asAsker(), given);
      case 'pubsub':
        return describeSubscriptions(this.#context.broker, given, this.#state.key?.rights);
      default:
        // Wait for earlier commands: they must finish with the database and protocol version that they began with.
        if (pending > 0) return RETRY_LATER;
        if (name === 'reset') {
          this.#queue.close();
          this.#subscriptions.clear();
        }
        return this.#state.run(name, given);
    }
  }

  #serverContext(): ServerContext {
    const { turn, scripts, facts, settings, operations } = this.#context;
    const rights = this.#rights();
    return {
      rights,
      nowMs: turn.beginMs,
      hasCollections: operations.hasCollections,
      database: this.#database,
      selected: this.#state.database,
      block: this.#block,
      allDatabases: this.#allDatabases,
      onFlush: this.#logFlush,
      estimateKeys: this.#estimateKeys,
      scripts,
      facts: rights === undefined ? facts : () => withReadableKeyspace(facts(), rights.granted),
      settings,
    };
  }

  readonly #block = (keys: Arguments, type: number, timeoutMs: number): BlockedClient => {
    this.#blocked = this.#context.blocked.block(this.#state.database, keys, type, timeoutMs);
    const blocked = this.#blocked;
    if (this.#isClientGone) this.onClientGone();
    return blocked;
  };

  readonly #estimateKeys = (): KeyEstimate => this.#context.estimateKeys(this.#state.database);

  readonly #logFlush = (command: string): void => {
    const { key, remote, database } = this.#state;
    const fields = { command, key: key?.id, remote, ...(command === 'FLUSHDB' && { database }) };
    this.#context.telemetry.log('warn', 'flush', fields);
  };
}

function subscriptionKindOf(command: string): SubscriptionKind {
  if (command.startsWith('p')) return TopicKind.pattern;
  return command === 'ssubscribe' || command === 'sunsubscribe' ? TopicKind.shard : TopicKind.channel;
}

/** Replaces oversized replies with an error: a transaction may read one long value many times. */
function replyOrSizeError(replies: Reply): Reply {
  if (replyValueBytes(replies) <= REPLY_BYTES_MAX) return replies;
  return new RedisError(
    `ERR the transaction was run, but its replies exceed ${REPLY_BYTES_MAX / 2 ** 20} MiB and are left out`,
  );
}

function notAllowedWhileSubscribedError(name: string): RedisError {
  const allowed = '(P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET';
  return new RedisError(`ERR Can't execute '${name}': only ${allowed} are allowed in this context`);
}
