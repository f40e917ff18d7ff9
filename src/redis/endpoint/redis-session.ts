import { flushTo, frameBytes, MemDbError, type OutgoingBuffer } from '@memdb/protocol';
import { isAtomicDatabase } from '../../model/database-prefix.js';
import type { DatabaseRange } from '../../model/database-range.js';
import { LeanBuffer } from '../../model/lean-buffer.js';
import { REDIS_READ_BYTES, REPLY_BYTES_MAX, replyBytesWithin, SESSION_OUTPUT_PAUSE_BYTES } from '../../model/limits.js';
import type { Rights } from '../../model/rights.js';
import type { LogLevel } from '../../ports/telemetry.js';
import type { Connection, ConnectionHandler } from '../../ports/transport.js';
import { splitReplies } from '../../requests/long-replies.js';
import { type LongReply, type ReplyError, type ReplyTarget, refusal } from '../../requests/replies.js';
import { Holding } from '../../server/admission/client-memory.js';
import { type InputBudgets, LongInput } from '../../server/admission/long-input.js';
import type { ClientInfo } from '../admin/client-info.js';
import { ConnectionTraffic } from '../admin/connection-traffic.js';
import { InspectedRedisSession } from '../admin/inspected-session.js';
import { MonitoredCommands } from '../admin/monitored-commands.js';
import { type Traffic, UNKNOWN_COMMAND } from '../admin/traffic.js';
import type { Admission } from '../admission/admission.js';
import { UnreadOutput } from '../admission/unread-output.js';
import { type Admitted, WorkShare } from '../admission/work-share.js';
import { UnblockedError } from '../blocking/blocked-client.js';
import type { ShardPort } from '../cluster/shard-port.js';
import { isAboutConnection } from '../commands/core/command.js';
import { EncodedReply, type Pushes, RedisError, type Reply, type Status } from '../commands/core/reply.js';
import { writeReply } from '../commands/core/resp-writer.js';
import { findCommand, isReadOnlyCommand } from '../commands/table.js';
import { encodeSome } from '../fast-path/encoded-request.js';
import { FastPath } from '../fast-path/fast-path.js';
import { CommandCost } from './command-cost.js';
import { CommandRunner, HTTP_REQUEST_DETECTED, RETRY_LATER, type RunnerContext } from './command-runner.js';
import { type ConnectionContext, ConnectionState } from './connection-state.js';
import { errorText } from './error-text.js';
import { isLongReply, LongOutput } from './long-output.js';
import { type ClientKey, isKeyStillConfigured } from './password.js';
import { ReplyOrder } from './reply-order.js';
import { prefetchPipeline } from './resp-lookahead.js';
import { RespError, type RespLimits, RespReader, type RespRequest } from './resp-reader.js';
import type { NumberedReplies } from './transaction-sender.js';

export interface RedisSessionContext extends RunnerContext, ConnectionContext {
  /** Maximum number of unanswered requests per connection. */
  readonly inflightMax: () => number;
  readonly admission: Admission;
  readonly inputs: InputBudgets;
  readonly traffic: Traffic;
  readonly onCrossSlot: (client: ClientInfo) => void;
  readonly onClosed: (session: RedisSession) => void;
}

const MiB: number = 1024 * 1024;
const LIMITS: RespLimits = { argumentsMax: 16 * MiB, argumentBytesMax: 64 * MiB, requestBytesMax: 128 * MiB };
const UNAUTHENTICATED_LIMITS: RespLimits = { argumentsMax: 10, argumentBytesMax: 1024, requestBytesMax: 4096 };
/** Client libraries send up to this many commands when they connect. */
const GREETING_COMMANDS = 8;
/** A subscriber with more unread output is disconnected, as by Redis's default. */
const SUBSCRIBER_BEHIND_BYTES_MAX: number = 32 * MiB;

/** The most input that waits behind unread replies or a blocking command. It is high since redis-py sends a whole pipeline first. */
const PIPELINE_BYTES_MAX: number = LIMITS.requestBytesMax;
/** While a client is behind, output goes to its socket in pieces of this size, since each piece keeps a whole buffer. */
const UNREAD_PIECE_BYTES: number = 48 * 1024;
/** A connection may have this much more unsent than its longest reply. It is high since redis-py sends a whole pipeline first. */
const PIPELINE_REPLY_BYTES: number = 256 * MiB;
const TOO_MANY_REPLIES: ReplyError = refusal(
  'overloaded',
  'the pending replies of this connection are too long; ask for less at a time',
);
const REPLY_TOO_LONG: ReplyError = refusal(
  'batch-too-large',
  'the reply would exceed what this node can hold; ask for fewer keys',
);

/**
 * One connection that speaks the Redis protocol. Common commands take its `FastPath`, and all others go through a
 * `CommandRunner`.
 *
 * Commands begin in order. A command that depends on an unfinished one waits, and so do all commands behind it.
 */
export class RedisSession implements ConnectionHandler, ReplyTarget, NumberedReplies, Admitted {
  readonly salt: number;
  readonly trace: undefined = undefined;
  /** The replies to fast-path commands, in MemDB's native format, until they are translated to RESP. */
  readonly out: OutgoingBuffer = new LeanBuffer();
  inflight = 0;
  closed = false;
  dirty = false;
  readonly #connection: Connection;
  readonly #context: RedisSessionContext;
  readonly #reader: RespReader;
  readonly #order: ReplyOrder = new ReplyOrder();
  readonly #state: ConnectionState;
  readonly #runner: CommandRunner;
  readonly #long: LongOutput;
  readonly #fast: FastPath;
  readonly #inspected: InspectedRedisSession;
  readonly #traffic: ConnectionTraffic;
  readonly #monitored: MonitoredCommands;
  readonly #work: WorkShare;
  readonly #longInput: LongInput;
  readonly #unread: UnreadOutput;
  readonly #holding: Holding = new Holding((reason) =>
    this.#evict(`${reason}; send shorter pipelines and transactions, and use fewer channels and watched keys`),
  );
  readonly #costs: CommandCost;
  /** The cost of the commands since MULTI, which EXEC pays. */
  #queuedCost = 0;
  readonly #acceptedMs: number;
  /** When the client last sent anything. */
  #lastInputMs: number;
  #sentBytes = 0;
  #isFlushDue = false;
  /** While the client leaves output unread, new commands are `paused`, or run `ahead` all the same. */
  #pace: 'in-step' | 'paused' | 'ahead' = 'in-step';
  /** Set once the connection has made the node keep too much. */
  #evictionError: RedisError | undefined;
  /** The next command has arrived completely, but cannot begin yet. */
  #isWaiting = false;
  /** Whether the last command took the slow path, where one may run for a millisecond. */
  #wasSlow = false;
  #isReceiving = true;
  /** Unless it is `open`, the connection takes no more requests, and closes once all replies are sent. `revoked`: its key is gone. */
  #phase: 'open' | 'ending' | 'revoked' = 'open';
  /** Why the client's side of the connection has ended; undefined while it is open. */
  #inputEndReason: string | undefined;
  /** Callbacks that resume subscriptions once the client has read their earlier messages. */
  readonly #pushWaiters: (() => void)[] = [];

  constructor(id: () => number, connection: Connection, context: RedisSessionContext, salt: number, shard?: ShardPort) {
    this.salt = salt;
    this.#work = new WorkShare(context.admission, this);
    this.#longInput = new LongInput(context.inputs, () => this.resume());
    this.#unread = new UnreadOutput(context.admission.outputChecks, this);
    this.#costs = new CommandCost(context.store);
    this.#connection = connection;
    this.#context = context;
    this.#long = new LongOutput(this.#order, this);
    this.#acceptedMs = context.turn.nowMs;
    this.#lastInputMs = this.#acceptedMs;
    this.#state = new ConnectionState(context, id, connection.remote, shard);
    this.#traffic = new ConnectionTraffic(context.traffic, context.turn, this.#state);
    this.#monitored = new MonitoredCommands(context.monitors, this.#state, this.fail);
    this.#runner = new CommandRunner(context, this, this.#state, this.#order);
    this.#runner.onAsleep = () => this.resume();
    this.#inspected = new InspectedRedisSession(context.inspection, {
      session: this,
      state: this.#state,
      runner: this.#runner,
      traffic: this.#traffic,
      onCrossSlot: context.onCrossSlot,
    });
    context.inspection.addConnection(this, this.#inspected);
    this.#order.onError = (number, bytes, start) => this.#inspected.onErrorReply(number, bytes, start);
    this.#order.observer = this.#traffic;
    const reply = (number: number, whole: Reply): void => this.#queueReply(number, whole);
    this.#fast = new FastPath(context, {
      target: this,
      order: this.#order,
      state: this.#state,
      runner: this.#runner,
      reply,
      failScript: (number, error) => this.#replyWithError(number, 'eval', error),
    });
    this.#reader = new RespReader({
      limits: () => (this.#state.isAuthenticated ? LIMITS : UNAUTHENTICATED_LIMITS),
      onAhead: (bytes, view, start, end) => {
        const { isAuthenticated, database, prefix } = this.#state;
        if (!isAuthenticated || isAtomicDatabase(database)) return end;
        return prefetchPipeline(context.operations.prefetchTarget, prefix, bytes, view, start, end);
      },
      onRequest: (request) => {
        this.#isWaiting = !this.#onRequest(request);

        return !this.#isWaiting;
      },
    });
  }

  get id(): number {
    return this.#state.id;
  }

  get session(): object {
    return this;
  }

  get database(): number {
    return this.#state.database;
  }

  get range(): DatabaseRange {
    return this.#state.range;
  }

  get takenBytes(): number {
    return this.#connection.takenBytes();
  }

  get isBackedUp(): boolean {
    return !this.closed && this.#pace !== 'ahead' && this.#connection.retainedBytes() > SESSION_OUTPUT_PAUSE_BYTES;
  }

  get input(): RespReader {
    return this.#reader;
  }

  get isAuthenticated(): boolean {
    return this.#state.isAuthenticated;
  }

  get rights(): Rights | undefined {
    return this.#state.key?.rights;
  }

  get facts(): ClientInfo {
    const { nowMs } = this.#context.turn;
    return {
      ...this.#runner.facts,
      tracking: this.#runner.tracking,
      state: this.#state,
      ageMs: nowMs - this.#acceptedMs,
      idleMs: nowMs - this.#lastInputMs,
      inputBytes: this.#reader.bufferedBytes,
      outputBytes: this.#unsentReplyBytes,
      close: (reason) => this.close('info', reason),
      unblock: (ending) => this.#runner.unblock(ending),
    };
  }

  get pending(): number {
    return this.#order.pending;
  }

  /** Commands received so far. */
  get commands(): number {
    return this.#order.begun;
  }

  get saturation(): ReplyError | undefined {
    const bytesMax = replyBytesWithin(this.#context.store.bounds.memoryBytesMax);
    const gatheredBytes = this.#fast.gathered.bytes + this.#runner.bufferedReplyBytes;
    if (
      gatheredBytes <= bytesMax &&
      this.#unsentReplyBytes <= Math.min(bytesMax + PIPELINE_REPLY_BYTES, REPLY_BYTES_MAX)
    )
      return undefined;
    return this.#order.pending === 1 && this.#pace === 'in-step' ? REPLY_TOO_LONG : TOO_MANY_REPLIES;
  }

  get #unsentReplyBytes(): number {
    const incomplete = this.out.end + this.#fast.gathered.bytes + this.#runner.bufferedReplyBytes + this.#long.bytes;
    return incomplete + this.#order.out.end + this.#order.outOfOrderBytes + this.#connection.retainedBytes();
  }

  onData(bytes: Uint8Array, view: DataView, start: number, end: number): void {
    if (this.closed) return;
    this.#context.turn.wake();
    this.#lastInputMs = this.#context.turn.nowMs;
    this.#parseInput(() => this.#reader.push(bytes, view, start, end));
    this.#traffic.onReceived(end - start);
    if (this.#pace === 'paused') this.resume();
  }

  onDrain(): void {
    if (this.#order.out.end !== 0) this.#flushSoon();
    this.resume();
  }

  onEnd(): void {
    this.#onInputEnded(undefined);
  }

  /** Commands that have waited for a client which is now gone are dropped. Run so late, they could overwrite what others have written since. */
  onClose(error?: Error): void {
    if (this.#unread.isStalled) {
      this.#reader.stop();
      this.#isWaiting = false;
    }
    this.#onInputEnded(error);
  }

  /** Commands that have already arrived still run, as in Redis. */
  #onInputEnded(error: Error | undefined): void {
    this.#inputEndReason ??= error?.message ?? 'closed by the client';
    this.#runner.onClientGone();
    this.#context.turn.wake();
    if (!this.closed) this.#flushSoon();
  }

  /** Hot path. */
  onReply(number: number, bytes: Uint8Array, view: DataView, start: number, end: number): void {
    if (this.closed) return;
    try {
      this.#order.bufferFor(number).appendRange(bytes, view, start, end - start);
      this.#order.markReplyWritten(number);
    } catch (error) {
      this.fail(error);
    }
  }

  onOwnReply(number: number, bytes: Uint8Array): void {
    this.#queueReply(number, new EncodedReply(bytes));
  }

  takeLongReply({ correlation, rest }: LongReply): boolean {
    this.onOwnReply(correlation, splitReplies(rest).replies[0]);
    return true;
  }

  onFailure(number: number, error: MemDbError, isWrite: boolean): void {
    this.#queueReply(number, new RedisError(errorText(error, isWrite)));
  }

  /** Sends the replies that are ready, and closes. */
  end(reason: string): void {
    if (this.closed) return;
    this.#sendReadyReplies(true);
    if (this.closed) return;
    this.#markClosed('debug', reason);
    this.#connection.end();
  }

  push(messages: Pushes | Status): void {
    if (this.#unsentReplyBytes - this.#long.bytes > SUBSCRIBER_BEHIND_BYTES_MAX)
      this.close('warn', 'a subscriber does not read its messages fast enough');
    if (this.closed) return;
    try {
      writeReply(this.#order.out, messages, this.#state.version);
    } catch (error) {
      this.fail(error);
    }
    this.#flushSoon();
  }

  drained(): Promise<void> {
    if (this.closed) return Promise.resolve();
    this.#flushSoon();
    return new Promise((resolve) => this.#pushWaiters.push(resolve));
  }

  /** Begins no more commands, and closes when those that have begun are answered. */
  closeGracefully(): void {
    this.#stopRequests();
    this.#runner.unblock();
    this.#context.turn.wake();
    this.#flushSoon();
  }

  /**
   * Starts a graceful close if the client's authentication key is no longer in `keys`, or has other databases. A
   * second call forces the close. A key that is still there gets its current rights.
   */
  closeIfKeyRevoked(keys: readonly ClientKey[]): void {
    const { key } = this.#state;
    if (this.#phase === 'revoked') this.close('debug', 'its key was removed');
    else if (key !== undefined && !this.#state.followKey(keys)) {
      this.#phase = 'revoked';
      const fields = { session: this.id, remote: this.#state.remote, key: key.id, role: 'client', protocol: 'redis' };
      this.#context.telemetry.log('info', isKeyStillConfigured(key, keys) ? 'key-renumbered' : 'key-removed', fields);
      this.closeGracefully();
    }
  }

  /** Sends an error, and closes. */
  refuse(message: string): void {
    this.#replyAndClose(new RedisError(message));
  }

  /** Closes the connection at once, dropping unsent replies, and logs `reason` at `level`. */
  close(level: LogLevel, reason: string): void {
    if (this.closed) return;
    this.#markClosed(level, reason);
    this.#connection.destroy();
  }

  /** No reply tells of the error, since the client would take that to mean that its command had no effect. */
  readonly fail = (error: unknown): void => {
    const { remote, key } = this.#state;
    const fields = { session: this.id, remote, key: key?.id, lastCommand: this.#runner.lastCommand };
    this.#context.errors.contain('redis', error, fields);
    this.close('debug', 'an unexpected error');
  };

  /** Sends the replies that are ready, and resumes waiting commands. Called at the end of an event loop iteration. */
  flush(): void {
    this.#sendReadyReplies(false);
    if (this.closed) return;
    if (this.#phase !== 'open' && this.#order.pending === 0) {
      this.end('the client said goodbye');
      return;
    }
    this.resume();
    if (this.#inputEndReason !== undefined && !this.#isWaiting && this.#order.pending === 0)
      this.end(this.#inputEndReason);
  }

  #sendReadyReplies(isLast: boolean): void {
    try {
      this.#translateAndSend(isLast);
    } catch (error) {
      this.fail(error);
    }
  }

  /** Translates the reply frames of the fast path, and sends all replies that are next in order. */
  #translateAndSend(isLast: boolean): void {
    const { out } = this;
    const { bytes, view, end } = out;
    for (let at = 0; at < end; at += frameBytes(view, at))
      this.#fast.translateReplyFrame(bytes, view, at, at + frameBytes(view, at));
    out.clearAndShrink();
    this.#runner.tracking.tracker?.held.release();
    if (this.closed || this.#long.isInReply) return;
    const isBehind = this.#pace !== 'in-step' && this.#connection.retainedBytes() !== 0;
    if (isBehind && !isLast && this.#order.out.end < UNREAD_PIECE_BYTES) return;
    this.#sentBytes += this.#order.out.end;
    this.write(this.#order.out);
    this.#costs.onReplies(this.#order.begun - this.#order.pending, this.#sentBytes + this.#long.sentBytes);
  }

  write(out: OutgoingBuffer): void {
    this.#traffic.onSent(out.end);
    flushTo(out, this.#connection);
  }

  resume(): void {
    if (this.closed) return;
    const isBehind = this.#unread.update(this.#connection.retainedBytes());
    const runsAhead =
      isBehind &&
      this.isAuthenticated &&
      this.#unread.mayRunAhead(this.#context.memory.isTightWith(this.#holding, this.#inputBytes));
    this.#pace = runsAhead ? 'ahead' : isBehind ? 'paused' : 'in-step';
    this.#work.onReplies(this.#runner.isAsleep ? 0 : this.#order.pending, this.#pace === 'paused');
    if (this.#pushWaiters.length !== 0 && !this.isBackedUp)
      for (const resolve of this.#pushWaiters.splice(0)) resolve();
    if (this.#reader.bufferedBytes !== 0) this.#parseInput(() => this.#reader.resume());
    else this.#pauseOrResumeReading();
  }

  /** The commands that have arrived, in part or whole, and have not begun. */
  get #inputBytes(): number {
    return this.#reader.bufferedBytes + this.#runner.queuedBytes;
  }

  #mayReceive(): boolean {
    const [bytes, input] = [this.#inputBytes, this.#longInput];
    if (bytes < REDIS_READ_BYTES) {
      input.release();
      return true;
    }
    const { isAsleep, isQueueing, queuedBytes } = this.#runner;
    // Queued commands count twice. They lie in the heap, whose garbage grows with what is alive in it.
    if (!this.#isWaiting)
      return input.mayRead(this.database, bytes + queuedBytes, isQueueing ? undefined : this.#reader.expectedBytes);
    if (!isAsleep && this.#pace !== 'paused') {
      input.hold();
      return false;
    }
    input.release();
    // Only reading shows that a waiter has hung up, and a client may read nothing until it has sent its whole pipeline.
    if (bytes <= PIPELINE_BYTES_MAX) return isAsleep || (this.#unread.isStalled && this.isAuthenticated);
    if (!isAsleep && !this.#unread.isStuck) return false;
    const obstacle = isAsleep ? 'a blocking command' : 'replies that the client does not read';
    this.#evict(`over ${PIPELINE_BYTES_MAX / MiB} MiB of a pipeline wait behind ${obstacle}; send shorter pipelines`);
    return true;
  }

  /** Frees what the connection keeps, answers the commands that have begun, and closes with an error. Further input is read and dropped. */
  #evict(reason: string): void {
    const { remote, key } = this.#state;
    this.#context.telemetry.log('warn', 'client-evicted', { session: this.id, remote, key: key?.id, reason });
    this.#evictionError = new RedisError(
      `ERR the connection is closed, and its further commands have not run: ${reason}`,
    );
    this.#runner.onEvicted();
    this.#replyAndClose(this.#evictionError);
  }

  #pauseOrResumeReading(): void {
    if (this.closed) return;
    const receives = this.#mayReceive();
    const keptBytes = this.#runner.keptBytes + (this.#longInput.hasShare ? 0 : this.#inputBytes);
    this.#context.memory.resize(this.#holding, this.#evictionError === undefined ? keptBytes : 0);
    if (receives === this.#isReceiving) return;
    this.#isReceiving = receives;
    if (receives) this.#connection.resume();
    else this.#connection.pause();
  }

  #parseInput(read: () => void): void {
    try {
      read();
    } catch (error) {
      if (error instanceof RespError) this.#replyAndClose(new RedisError(`ERR Protocol error: ${error.message}`));
      else this.fail(error);
    }
    this.#work.endTurn();
    this.#pauseOrResumeReading();
  }

  #stopRequests(): void {
    this.#reader.stop();
    if (this.#phase === 'open') this.#phase = 'ending';
  }

  /** Sends a last reply and ignores all further input. */
  #replyAndClose(reply: RedisError): void {
    this.#stopRequests();
    const number = this.#order.assignRequestNumber(UNKNOWN_COMMAND);
    this.#traffic.onRefused(number);
    this.#queueReply(number, reply);
  }

  /** Starts a parsed request on the fast or slow path. Returns false if it must wait and be offered again later. */
  #onRequest(request: RespRequest): boolean {
    if (this.#phase !== 'open') return true;
    const [work, runner, reader] = [this.#work, this.#runner, this.#reader];
    if (work.mustWait || this.#pace === 'paused' || runner.mustWait || this.#long.bytes !== 0) return false;
    if (Math.max(this.#order.pending, this.inflight) >= this.#context.inflightMax()) return false;
    if (this.out.end + this.#order.outOfOrderBytes > SESSION_OUTPUT_PAUSE_BYTES) return false;
    const own = this.#costs.of(request, this.#state);
    const isQueued = runner.isQueueing && request.count > 1;
    // Until a client has logged in and chosen its database, its commands belong to no lane.
    const cost =
      isQueued || !this.isAuthenticated || (this.#order.begun < GREETING_COMMANDS && isAboutItself(request))
        ? 0
        : own + this.#queuedCost;
    if (!work.admits(cost, reader.receivedBytes - reader.parsedBytes) || !this.#begin(request)) return false;
    if (!this.closed) work.onBegun(cost);
    this.#queuedCost = runner.isQueueing ? this.#queuedCost + own : 0;
    if (this.#wasSlow && this.#context.admission.isTurnOver) work.endTurn();
    return true;
  }

  #begin(request: RespRequest): boolean {
    const isEncoded = encodeSome(request);
    this.#wasSlow = !(isEncoded && this.#fast.run(request));
    if (!this.#wasSlow) {
      if (this.#context.monitors.mayBeOn) this.#monitored.onBegun(request);
      return true;
    }
    if (isEncoded && request.decodeSome()) return this.#runOnSlowPath(request);
    this.#flushSoon();
    return false;
  }

  #runOnSlowPath(request: RespRequest): boolean {
    const name = request.word(0);
    const args = request.arguments();
    const { isQueueing } = this.#runner;
    const startedMs = this.#context.turn.nowMs;
    const running = this.#runner.run(name, args);
    if (running === RETRY_LATER) return false;
    if (running === HTTP_REQUEST_DETECTED) {
      this.close('warn', 'a web page, or another client that speaks HTTP, has sent a request');
      return true;
    }
    if (this.#context.monitors.mayBeOn && !this.#runner.wasRefused)
      this.#monitored.onBegun(request, isQueueing ? running : undefined);
    const number = this.#order.assignRequestNumber(findCommand(name)?.name ?? UNKNOWN_COMMAND);
    if (this.#runner.wasRefused) this.#traffic.onRefused(number);
    if (this.#state.isEnding) this.#stopRequests();
    if (running instanceof Promise) {
      running
        .then(
          (reply) => {
            this.#inspected.onCommandEnded(name, args, startedMs, reply);
            this.#queueReply(number, reply);
          },
          (error) => {
            this.#inspected.onCommandEnded(name, args, startedMs, error);
            this.#replyWithError(number, name, error);
          },
        )
        .catch(this.fail);
    } else this.#queueReply(number, running);
    return true;
  }

  #replyWithError(number: number, name: string, error: unknown): void {
    // As in Redis, a wait that ends with its connection gets no reply: libraries would report an error, and not retry.
    if (error instanceof UnblockedError) {
      if (this.#evictionError !== undefined) this.#queueReply(number, this.#evictionError);
      else this.end(this.#inputEndReason ?? 'closed during a blocking command');
    } else if (error instanceof RedisError) this.#queueReply(number, error);
    else if (error instanceof MemDbError) this.onFailure(number, error, !isReadOnlyCommand(name));
    else this.fail(error);
  }

  #queueReply(number: number, reply: Reply): void {
    if (this.closed) return;
    try {
      this.#writeReply(number, reply);
    } catch (error) {
      this.fail(error);
    }
  }

  #writeReply(number: number, reply: Reply): void {
    if (isLongReply(reply)) {
      if (this.#order.isMuted(number)) this.#writeReply(number, null);
      else this.#long.send(number, reply, this.#state.version).catch(this.fail);
      return;
    }
    writeReply(this.#order.bufferFor(number), reply, this.#state.version);
    this.#order.markReplyWritten(number);
    this.#flushSoon();
  }

  #flushSoon(): void {
    if (this.#isFlushDue) return;
    this.#isFlushDue = true;
    this.#context.timers.endOfTurn(() => {
      this.#isFlushDue = false;
      this.flush();
    });
  }

  #markClosed(level: LogLevel, reason: string): void {
    this.closed = true;
    this.#runner.onClosed();
    this.#order.close();
    this.#work.onReplies(0, false);
    this.#longInput.release();
    this.#unread.update(0);
    this.#context.memory.resize(this.#holding, 0);
    for (const resolve of this.#pushWaiters.splice(0)) resolve();
    this.#reader.stop();
    this.#context.telemetry.log(level, 'redis-session-ended', { session: this.id, remote: this.#state.remote, reason });
    this.#context.inspection.removeConnection(this);
    this.#context.onClosed(this);
  }
}

function isAboutItself(request: RespRequest): boolean {
  const command = findCommand(request.word(0));
  return command !== undefined && isAboutConnection(command) && command.name !== 'exec';
}
