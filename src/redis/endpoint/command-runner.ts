import { byteText } from '@memdb/protocol';
import type { Telemetry } from '../../ports/telemetry.js';
import { allDone } from '../commands/all-done.js';
import type { Arguments } from '../commands/arguments.js';
import {
  type Command,
  checkArity,
  type KeyCommand,
  type ScriptCommand,
  type ServerContext,
  unknownCommand,
} from '../commands/command.js';
import { execute } from '../commands/execute.js';
import { RedisError, type Reply } from '../commands/reply.js';
import { COMMANDS } from '../commands/table.js';
import { keysOf } from '../commands/transaction.js';
import { BusyKeys } from './busy-keys.js';
import type { ConnectionState } from './connection-state.js';
import { type DatabaseSession, NodeDatabase, type NodeDatabaseOptions } from './node-database.js';
import { type Subscriber, Subscriptions } from './subscriptions.js';
import { TransactionQueue } from './transaction-queue.js';

export interface RunnerContext extends NodeDatabaseOptions, Pick<ServerContext, 'scripts' | 'keyCount' | 'facts'> {
  readonly telemetry: Telemetry;
}

/** The command has to wait for earlier ones. The caller offers it again later. */
export const LATER: unique symbol = Symbol('later');
/** The line is part of an HTTP request. The connection must close, or a web page could send commands in the body. */
export const HTTP: unique symbol = Symbol('http');
export type Running = typeof LATER | typeof HTTP | Reply | Promise<Reply>;

const BEFORE_PASSWORD: ReadonlySet<string> = new Set(['auth', 'hello', 'quit']);
const HTTP_WORDS: ReadonlySet<string> = new Set(['post', 'host:']);
const IN_TRANSACTION: ReadonlySet<string> = new Set(['exec', 'discard', 'multi', 'watch', 'quit', 'reset']);
/** The only commands allowed while subscribed in RESP2, where a client cannot tell other replies from messages. */
const WHILE_SUBSCRIBED: ReadonlySet<string> = new Set([
  'subscribe',
  'psubscribe',
  'unsubscribe',
  'punsubscribe',
  'ping',
  'quit',
  'reset',
]);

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
  /** A command about all keys, or one that subscribes, is under way. */
  #isAlone = false;

  constructor(context: RunnerContext, session: DatabaseSession & Subscriber, state: ConnectionState) {
    this.#context = context;
    this.#state = state;
    this.#database = new NodeDatabase(context, session, state);
    this.#allDatabases = () => new NodeDatabase(context, session, { prefix: undefined });
    this.#queue = new TransactionQueue(this.#database);
    this.#subscriptions = new Subscriptions(this.#database, session, context.timers);
  }

  /** Whether GET, SET, MGET and MSET may take the fast path of `RedisSession`, which bypasses this class. Hot. */
  get allowsFastPath(): boolean {
    const isIdle = this.#busy.isEmpty && !this.#mustWait() && !this.#queue.isOpen && !this.#isSubscriberOnly();
    return isIdle && this.#state.isAuthenticated && this.#state.prefix.length === 0;
  }

  /** `pending` is the number of earlier commands of the connection that are unanswered. */
  run(name: Uint8Array, given: Arguments, pending: number): Running {
    if (this.#mustWait()) return LATER;
    const word = byteText(name).toLowerCase();
    if (HTTP_WORDS.has(word)) return HTTP;
    try {
      if (!this.#state.isAuthenticated && !BEFORE_PASSWORD.has(word))
        throw new RedisError('NOAUTH Authentication required.');
      const command = COMMANDS.get(word);
      if (command === undefined) throw unknownCommand(name, given);
      checkArity(command, given);
      if (this.#isSubscriberOnly()) {
        if (!WHILE_SUBSCRIBED.has(word)) throw notWhileSubscribed(word);
        if (word === 'ping' && given.length < 2) return ['pong', given[0] ?? ''];
      }
      if (this.#queue.isOpen && !IN_TRANSACTION.has(word)) return this.#queue.add(command, given);
      return this.#begin(command, given, pending);
    } catch (error) {
      if (!(error instanceof RedisError)) throw error;
      this.#queue.fail();
      return error;
    }
  }

  /** Hot. */
  #mustWait(): boolean {
    return this.#isAlone || this.#database.isHeldUp;
  }

  /** Hot. */
  #isSubscriberOnly(): boolean {
    return this.#subscriptions.count !== 0 && this.#state.version === 2;
  }

  /** Runs a command and blocks all later ones until it is done. */
  #alone(run: () => Reply | Promise<Reply>): Promise<Reply> {
    const running = Promise.resolve(run());
    this.#isAlone = true;
    return running.finally(() => {
      this.#isAlone = false;
    });
  }

  #begin(command: Command, given: Arguments, pending: number): Running {
    switch (command.kind) {
      case 'keys':
      case 'script':
        return this.#runOnKeys(command, given);
      case 'server': {
        if (!command.isAboutAllKeys) return command.run(given, this.#serverContext());
        return pending > 0 ? LATER : this.#alone(() => command.run(given, this.#serverContext()));
      }
      case 'session':
        return this.#runOnSession(command.name, given, pending);
    }
  }

  #runOnKeys(command: KeyCommand | ScriptCommand, given: Arguments): Running {
    const step = command.step(given, this.#serverContext());
    if (step.plans.length === 0) return step.join([]);
    if (this.#busy.blocks(step.plans)) return LATER;
    const mayBeStale = this.#state.isReadOnly && command.flags.includes('readonly');
    const replies = allDone(step.plans.map((plan) => execute(this.#database, plan, mayBeStale))).then(step.join);
    return this.#busy.hold(step.plans, replies);
  }

  #runOnSession(name: string, given: Arguments, pending: number): Running {
    switch (name) {
      case 'multi':
        return this.#queue.open();
      case 'discard':
        return this.#queue.discard();
      case 'watch':
        if (this.#busy.blocks(given.map((key) => ({ key })))) return LATER;
        return this.#queue.watch(given);
      case 'unwatch':
        return this.#queue.unwatch();
      case 'exec': {
        const steps = this.#queue.steps(this.#serverContext());
        const keys = keysOf(steps, this.#queue.watchedKey).map((key) => ({ key }));
        if (this.#busy.blocks(keys)) return LATER;
        return this.#busy.hold(keys, this.#queue.run(steps));
      }
      case 'subscribe':
      case 'psubscribe':
        return pending > 0 ? LATER : this.#alone(() => this.#subscriptions.subscribe(given, name === 'psubscribe'));
      case 'unsubscribe':
      case 'punsubscribe':
        return pending > 0 ? LATER : this.#subscriptions.unsubscribe(given, name === 'punsubscribe');
      default:
        // Wait for earlier commands: they must finish with the database and protocol version that they began with.
        if (pending > 0) return LATER;
        if (name === 'reset') {
          this.#queue.close();
          this.#subscriptions.clear();
        }
        return this.#state.run(name, given);
    }
  }

  #serverContext(): ServerContext {
    const { turn, scripts, keyCount, facts } = this.#context;
    const database = this.#database;
    const [allDatabases, onFlush] = [this.#allDatabases, this.#logFlush];
    return { nowMs: turn.beginMs, database, allDatabases, onFlush, scripts, keyCount, facts };
  }

  readonly #logFlush = (command: string): void => {
    const { key, remote, database } = this.#state;
    const fields = { command, key: key?.id, remote, ...(command === 'FLUSHDB' && { database }) };
    this.#context.telemetry.log('warn', 'flush', fields);
  };
}

function notWhileSubscribed(name: string): RedisError {
  const allowed = '(P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET';
  return new RedisError(`ERR Can't execute '${name}': only ${allowed} are allowed in this context`);
}
