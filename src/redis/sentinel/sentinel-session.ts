import { flushTo, OutgoingBuffer } from '@memdb/protocol';
import { rangeOf } from '../../model/rights.js';
import type { Connection, ConnectionHandler } from '../../ports/transport.js';
import type { ErrorBoundary } from '../../requests/error-boundary.js';
import { type Arguments, optionOf, printableArgument, wrongArity } from '../commands/core/arguments.js';
import { checkArity } from '../commands/core/command-facts.js';
import { checkedPattern, matchesGlob } from '../commands/core/glob.js';
import { OK, Pushes, RedisError, type Reply, Status } from '../commands/core/reply.js';
import { writeReply } from '../commands/core/resp-writer.js';
import { subcommandOf } from '../commands/core/subcommands.js';
import { describeCommands } from '../commands/server/command-info.js';
import { commandsAt, findCommandAt } from '../commands/table.js';
import { type ConnectionContext, ConnectionState } from '../endpoint/connection-state.js';
import { RespError, type RespLimits, RespReader } from '../endpoint/resp-reader.js';
import { parseTrackingOptions } from '../events/tracking-options.js';
import { masterNames, type SentinelClient, type SentinelView } from './live-nodes.js';
import { runSentinelCommand, sentinelInfo } from './sentinel-commands.js';
import { eventsBetween } from './sentinel-events.js';

export interface SentinelSessionContext extends ConnectionContext {
  readonly errors: ErrorBoundary;
  readonly requiresPassword: boolean;
  readonly view: () => SentinelView;
  /** The UUID of the live node that proposes for an atomic database, or will. */
  readonly proposerOf: (database: number) => string | undefined;
  readonly onClosed: (session: SentinelSession) => void;
}

const LIMITS: RespLimits = { argumentsMax: 64, argumentBytesMax: 1024, requestBytesMax: 8192 };
const SUBSCRIPTIONS_MAX = 64;
/** A client that leaves more replies unread is disconnected. */
const UNREAD_BYTES_MAX = 256 * 1024;

/** The settings of a connection to a port that asks for no password. */
class OpenConnectionState extends ConnectionState {
  override get isAuthenticated(): boolean {
    return true;
  }
}

/** One connection to the Sentinel port. It answers every command at once, and has no way to reach data. */
export class SentinelSession implements ConnectionHandler {
  readonly state: ConnectionState;
  readonly #connection: Connection;
  readonly #context: SentinelSessionContext;
  readonly #reader: RespReader;
  readonly #out: OutgoingBuffer = new OutgoingBuffer();
  readonly #channels: Set<string> = new Set();
  readonly #patterns: Set<string> = new Set();
  /** The view by which the client has last chosen its node, as far as this connection knows. */
  #clientView: SentinelView | undefined;
  /** The proposers that the client may have been given, here or on another connection. */
  readonly #proposers: Set<string> = new Set();

  constructor(id: number, connection: Connection, context: SentinelSessionContext) {
    this.#connection = connection;
    this.#context = context;
    this.state = new (context.requiresPassword ? ConnectionState : OpenConnectionState)(
      context,
      () => id,
      connection.remote,
    );
    this.#reader = new RespReader({
      limits: () => LIMITS,
      onRequest: (request) => {
        this.#onCommand(request.word(0), request.arguments());
        return true;
      },
    });
  }

  onData(bytes: Uint8Array, view: DataView, start: number, end: number): void {
    try {
      this.#reader.push(bytes, view, start, end);
    } catch (error) {
      if (error instanceof RespError) this.end(`ERR Protocol error: ${error.message}`);
      else this.#fail(error);
    }
    this.#flush();
  }

  onClose(): void {
    this.#reader.stop();
    this.#context.onClosed(this);
  }

  /** Closes the connection, after an error reply if one is given. */
  end(error?: string): void {
    if (error !== undefined) this.#write(new RedisError(error));
    this.#flush();
    this.#connection.end();
    this.onClose();
  }

  #fail(error: unknown): void {
    const { id, remote, key } = this.state;
    this.#context.errors.contain('sentinel', error, { session: id, remote, key: key?.id });
    this.#out.clear();
    this.end();
  }

  onView(now: SentinelView): void {
    try {
      this.#announce(now);
    } catch (error) {
      this.#fail(error);
    }
  }

  /** Tells a subscriber what has changed. If this sentinel can name no node, the subscriber must find another one. */
  #announce(now: SentinelView): void {
    const before = this.#clientView;
    const earlier = [...this.#proposers];
    // This also runs after each command, so a subscriber has noted a proposer from the start.
    const client = this.#client();
    if (this.#subscriptions === 0 || before === now) return;
    this.#clientView = now;
    for (const proposer of earlier)
      if (!now.nodes.some(({ uuid }) => uuid === proposer)) this.#proposers.delete(proposer);
    if (now.nodes.length === 0) this.end();
    if (now.nodes.length === 0 || before === undefined) return;
    const messages = eventsBetween(before, now, client, earlier).flatMap(([channel, payload]) => {
      const matching = [...this.#patterns].filter((pattern) => matchesGlob(pattern, channel));
      const direct = this.#channels.has(channel) ? [['message', channel, payload]] : [];
      return [...direct, ...matching.map((pattern) => ['pmessage', pattern, channel, payload])];
    });
    this.#write(new Pushes(messages));
    this.#flush();
  }

  #client(): SentinelClient {
    const { isAll, first } = rangeOf(this.state.key?.rights);
    const proposer = isAll ? undefined : this.#context.proposerOf(first);
    if (proposer !== undefined) this.#proposers.add(proposer);
    return { host: this.#connection.remote.host, proposer };
  }

  get #subscriptions(): number {
    return this.#channels.size + this.#patterns.size;
  }

  #onCommand(name: string, args: Arguments): void {
    try {
      this.#write(this.#run(name, args));
    } catch (error) {
      if (!(error instanceof RedisError)) throw error;
      this.#write(error);
    }
    if (this.state.isEnding) this.end();
    else this.onView(this.#context.view());
  }

  #run(word: string, args: Arguments): Reply {
    const command = findCommandAt('sentinel', word);
    if (!this.state.isAuthenticated && !command?.runsWhile.includes('unauthenticated'))
      throw new RedisError('NOAUTH Authentication required. Give the Redis password as the sentinel password too.');
    if (command === undefined) throw notAtSentinelError(word);
    checkArity(command, args);
    const { name, sentinelSubcommands } = command;
    if (sentinelSubcommands?.includes(optionOf(args[0])) === false) throw notAtSentinelError(`${word} ${args[0]}`);
    const view = this.#context.view();
    switch (name) {
      case 'ping':
        if (args.length > 1) throw wrongArity(name);
        if (this.#subscriptions !== 0 && this.state.version === 2) return ['pong', args[0] ?? ''];
        return args[0] ?? new Status('PONG');
      case 'hello':
        return helloOfSentinel(this.state.run(name, args));
      case 'client':
        if (subcommandOf('client', args) !== 'TRACKING') return this.state.run(name, args);
        // A sentinel has no keys, so nothing is ever invalidated.
        parseTrackingOptions(args.slice(1), undefined);
        return OK;
      case 'command':
        return describeCommands(args, commandsAt('sentinel'));
      case 'reset':
        this.#channels.clear();
        this.#patterns.clear();
        return this.state.run(name, args);
      case 'info':
        return sentinelInfo(view, this.#client());
      case 'role':
        return ['sentinel', masterNames(view)];
      case 'sentinel':
        if (this.#subscriptions === 0 && view.nodes.length !== 0) this.#clientView = view;
        return runSentinelCommand(args, view, this.#client());
      case 'subscribe':
      case 'psubscribe':
        return this.#subscribe(name, args);
      case 'unsubscribe':
      case 'punsubscribe':
        return this.#unsubscribe(name, args);
      default:
        return this.state.run(name, args);
    }
  }

  #subscribe(command: string, names: Arguments): Reply {
    if (this.#subscriptions + names.length > SUBSCRIPTIONS_MAX)
      throw new RedisError(`ERR a connection to a sentinel has at most ${SUBSCRIPTIONS_MAX} subscriptions`);
    const isPattern = command === 'psubscribe';
    const confirmations = (isPattern ? names.map(checkedPattern) : names).map((name) => {
      (isPattern ? this.#patterns : this.#channels).add(name);
      return [command, name, this.#subscriptions];
    });
    return new Pushes(confirmations);
  }

  /** Without names, it ends all subscriptions of that kind. */
  #unsubscribe(command: string, names: Arguments): Reply {
    const subscribed = command === 'punsubscribe' ? this.#patterns : this.#channels;
    const confirmations = (names.length === 0 ? [...subscribed] : names).map((name) => {
      subscribed.delete(name);
      return [command, name, this.#subscriptions];
    });
    return new Pushes(confirmations.length === 0 ? [[command, null, this.#subscriptions]] : confirmations);
  }

  #write(reply: Reply): void {
    writeReply(this.#out, reply, this.state.version);
  }

  #flush(): void {
    flushTo(this.#out, this.#connection);
    if (this.#connection.retainedBytes() <= UNREAD_BYTES_MAX) return;
    this.#connection.destroy();
    this.onClose();
  }
}

function notAtSentinelError(words: string): RedisError {
  const advice =
    'this is the Sentinel port, which only names the node to use; connect in Sentinel mode, or to that node';
  return new RedisError(`ERR unknown command '${printableArgument(words)}': ${advice}`);
}

function helloOfSentinel(ofDataPort: Reply): Reply {
  const fields = new Map(ofDataPort as ReadonlyMap<string, Reply>).set('mode', 'sentinel');
  fields.delete('role');
  return fields;
}
