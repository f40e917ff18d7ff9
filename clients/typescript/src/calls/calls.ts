import {
  type Capabilities,
  Consistency,
  capabilitiesOf,
  type MemDbError,
  Opcode,
  type ScanPlace,
  scanPosition,
} from '@memdb/protocol';
import type { Session } from '../connection/session.js';
import type { Dispatcher } from '../dispatch/dispatcher.js';
import { Reservation } from '../dispatch/reservation.js';
import type { Statistics } from '../dispatch/statistics.js';
import type { Key, OperationOptions, QuorumGetOptions, SetOptions, Settings, Value } from '../options.js';
import { type Domain, Kind } from '../order/place.js';
import type { Call } from '../request/call.js';
import { CallContext, type RelayedAttempt } from '../request/call-context.js';
import { abortedBeforeStartError, closedError, clusterResetError, tooManyWatchesError } from '../request/failures.js';
import { SET, SerialKeyRequest } from '../request/key-requests.js';
import type { ManyResult } from '../request/many-result.js';
import { type Owners, PING, type Request } from '../request/request.js';
import { ownBytesOf } from '../request/text.js';
import { beginCall, failCall, isTraced } from '../request/tracing.js';
import { parseOperationId } from '../retry/operation-ids.js';
import { checkedOptions, checkSignal, encodeRequiredReplies, ownKey, ownValue } from './arguments.js';
import { type CallKind, checkOptions } from './call-options.js';
import { KeyPrefix } from './key-prefix.js';
import { resolveRequest, type Settlement, storedVerdictRequest } from './resolve.js';
import { checkExpiresAt, checkTimeoutMs, checkTtlMs, encodeConsistency } from './settings.js';

/** Sends a request, as `Calls.send` does. */
export type Send = <Result>(request: Request<Result>, context: CallContext) => Promise<Result>;

type AnyOptions = SetOptions & QuorumGetOptions & { readonly attempt?: RelayedAttempt };

/** Where calls begin: parses their options into a `CallContext`, and gives their requests and reservations to the dispatcher. Hot path. */
export class Calls {
  /** The client's default consistency level, encoded as in the wire protocol. */
  readonly level: number;
  readonly prefix: KeyPrefix;
  readonly #dispatcher: Dispatcher;
  readonly #statistics: Statistics;
  readonly #settings: Settings;
  #isClosed = false;
  /** One controller for each long poll in flight, so that `close` can end them. */
  readonly #longPolls: Set<AbortController> = new Set();

  constructor(dispatcher: Dispatcher, statistics: Statistics, settings: Settings) {
    this.level = encodeConsistency(settings.consistency);
    this.prefix = new KeyPrefix(settings.keyPrefix);
    this.#dispatcher = dispatcher;
    this.#statistics = statistics;
    this.#settings = settings;
  }

  get era(): number {
    return this.#dispatcher.era;
  }

  /** What the cluster's format allows. */
  get can(): Capabilities {
    return this.#dispatcher.routes?.can ?? capabilitiesOf(0);
  }

  /** Resolves once `can` is that of the cluster; undefined if it is. */
  learnFormat(context: CallContext): Promise<unknown> | undefined {
    return this.#dispatcher.routes === undefined ? this.send(PING, context) : undefined;
  }

  get session(): Session {
    return this.#dispatcher.session;
  }

  /** The clock of time limits. */
  nowMs(): number {
    return this.#dispatcher.turn.readClock();
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** Refuses new calls, and calls `callback` once all earlier ones have ended. */
  close(callback: () => void): void {
    this.#isClosed = true;
    for (const stopper of this.#longPolls) stopper.abort();
    this.#dispatcher.whenIdle(callback);
  }

  /** Parses the options of a call. With `name`, the error of its request names the call and its `key`. Throws MemDbError. */
  context(kind: CallKind, given?: object, name?: string, key?: Key): CallContext {
    const { timeoutMs, waitForMajority } = this.#settings;
    const context = new CallContext(timeoutMs, kind === 'quorumGet' ? 0 : this.level, waitForMajority);
    context.name = name;
    context.key = key;
    if (given === undefined) return context;
    checkOptions(kind, given);
    const options: AnyOptions = given;
    const { consistency, replies } = options;
    context.timeoutMs = this.timeoutOf(options);
    context.signal = options.signal;
    if (kind === 'quorumGet') context.level = encodeRequiredReplies(replies ?? 'quorum');
    else if (consistency !== undefined) context.level = encodeConsistency(consistency);
    context.ttlMs = checkTtlMs(options.ttlMs);
    context.expiresAtMs = checkExpiresAt(options);
    context.attempt = options.attempt;
    context.isOrdered = options.attempt === undefined;
    return context;
  }

  /** Checks the options that every call takes, and returns its time limit. Throws MemDbError. */
  timeoutOf(options: OperationOptions | undefined): number {
    if (options === undefined) return this.#settings.timeoutMs;
    const { signal, timeoutMs } = checkedOptions(options);
    if (signal !== undefined) checkSignal(signal);
    return timeoutMs === undefined ? this.#settings.timeoutMs : checkTimeoutMs(timeoutMs);
  }

  /** Sends a request in its turn, with the retries that are safe for it. It never throws. */
  send<Result>(request: Request<Result>, context: CallContext): Promise<Result> {
    // After a cluster reset, the same number means another node.
    const dated = request.target.kind === 'node' ? { ...request, era: request.era ?? this.era } : request;
    const { attempt } = context;
    return this.#start(this.#dispatcher.createCall(attempt ? this.#relayed(request, attempt) : dated, context));
  }

  /** One attempt of a request that would get an id. */
  #relayed(request: Request, attempt: RelayedAttempt): Request {
    const { opcode, target, read, body } = request;
    this.session.observe(attempt.id.sequence);
    return {
      opcode,
      target: { ...(target as Owners), skip: attempt.skip },
      body: typeof body === 'function' ? (out) => body.call(request, out, { ...attempt, answered: undefined }) : body,
      read,
      hasEffect: true,
    };
  }

  /** Like `send`, for a call that takes only the options of all calls. */
  async ask<Result>(request: Request<Result>, options: OperationOptions | undefined): Promise<Result> {
    return this.send(request, this.context('this call', options));
  }

  /** Sends one of `key-requests.ts` for a stored key. Throws MemDbError for a bad key or value. */
  sendForKey<Result>(request: Request<Result>, key: Key, value: Value, context: CallContext): Promise<Result> {
    return this.#start(this.#keyCall(request, key, value, context));
  }

  /** Like `sendForKey`, for a call of the program. It makes no closure, and no second promise. */
  runKeyCall<Result>(
    name: string,
    request: Request<Result>,
    key: Key,
    value: Value,
    options?: object,
  ): Promise<Result> {
    if (isTraced()) return this.#traceKeyCall(name, request, key, value, options);
    try {
      return this.sendForKey(
        request,
        this.prefix.stored(key),
        value,
        this.context(kindOf(request), options, name, key),
      );
    } catch (error) {
      this.#countRefusal();
      return failCall(error, name, key);
    }
  }

  #traceKeyCall<Result>(
    name: string,
    request: Request<Result>,
    key: Key,
    value: Value,
    options?: object,
  ): Promise<Result> {
    return beginCall(name, key, undefined, () => this.runKeyCall(name, request, key, value, options));
  }

  /** Runs one of `key-requests.ts` for many keys. Each gets a result or an error. Throws MemDbError for an unknown option. */
  runBatch<Result>(
    request: Request<Result>,
    keys: readonly Key[],
    values: readonly Value[],
    options?: object,
  ): Promise<ManyResult<Result>[]> {
    checkOptions(kindOf(request), options);
    let context: CallContext | undefined;
    const { promise, resolve } = Promise.withResolvers<ManyResult<Result>[]>();
    const results = new Array<ManyResult<Result>>(keys.length);
    let missing = keys.length;
    const record = (index: number, value: Result | undefined, error: MemDbError | undefined): void => {
      results[index] = { key: keys[index], value, error } as ManyResult<Result>;
      if (--missing === 0) resolve(results);
    };
    const succeed = (value: Result, { index }: Call): void => record(index, value, undefined);
    const fail = (error: MemDbError, { index }: Call): void => record(index, undefined, error);
    const calls: Call[] = [];
    for (let index = 0; index < keys.length; index++) {
      try {
        context ??= this.context(kindOf(request), options);
        this.#checkOpen(context);
        const call = this.#keyCall(request, this.prefix.stored(keys[index] as Key), values[index] as Value, context);
        call.index = index;
        call.sharesFrame = true;
        call.resolve = succeed;
        call.reject = fail;
        calls.push(call);
      } catch (error) {
        this.#countRefusal();
        record(index, undefined, error as MemDbError);
      }
    }
    if (keys.length === 0) resolve(results);
    this.#dispatcher.startAll(calls);
    return promise;
  }

  #countRefusal(): void {
    this.#statistics.operations++;
    this.#statistics.notApplied++;
  }

  /** A write at the consistency `serial` gets an id. */
  #keyCall(request: Request, given: Key, givenValue: Value, context: CallContext): Call {
    const key = ownKey(given, request === SET);
    const value = request === SET ? ownValue(givenValue) : undefined;
    if (request.hasEffect === true && context.level === Consistency.serial) {
      const serial = new SerialKeyRequest(request.opcode, ownBytesOf(key), value, context, request.read);
      return this.#dispatcher.createCall(serial, context);
    }
    const call = this.#dispatcher.createCall(request, context);
    call.key = key;
    call.value = value ?? '';
    return call;
  }

  #start<Result>(call: Call): Promise<Result> {
    const { context } = call;
    const refusal = this.#refusalOf(context);
    if (refusal !== undefined)
      return context.name ? failCall(refusal, context.name, context.key) : Promise.reject(refusal);
    const promise = new Promise<Result>((resolve, reject) => {
      call.resolve = resolve;
      call.reject = reject;
    });
    this.#dispatcher.start(call);
    return promise;
  }

  #refusalOf({ parent, signal }: CallContext): MemDbError | undefined {
    if (this.#isClosed && (parent as Reservation | undefined)?.isReleased !== false) return closedError();
    return signal?.aborted === true ? abortedBeforeStartError(signal) : undefined;
  }

  #checkOpen(context: CallContext): void {
    const refusal = this.#refusalOf(context);
    if (refusal !== undefined) throw refusal;
  }

  /**
   * Reserves the places of a write to `target`, or to `innerKeys` inside it, for a call that sends its requests later. Without a target
   * only `close` waits for it. The caller must release it. Throws MemDbError if the call may not begin.
   */
  reserve(context: CallContext, target?: Owners, innerKeys?: readonly Key[]): Reservation {
    this.#checkOpen(context);
    const reservation = this.#dispatcher.reserve(innerKeys === undefined ? Kind.alone : Kind.member, context);
    if (target !== undefined) this.#dispatcher.calls.reserveKeys(reservation, context, target, innerKeys);
    return reservation;
  }

  /** Like `reserve`, for the one queue of a domain, or for the queues that it has for keys inside `root`. */
  reserveIn(domain: Domain, context: CallContext, root?: Uint8Array, keys: readonly Key[] = []): Reservation {
    const { calls } = this.#dispatcher;
    const reservation = this.reserve(context);
    if (root === undefined) calls.order.enter(reservation, domain, 0, Kind.alone);
    else calls.enterKeys(reservation, domain, calls.queueHashOf(root), keys, Kind.alone, context);
    if (context.isOrdered) calls.waitForWatches(reservation, context);
    return reservation;
  }

  /** Whether a reservation from `reserveIn` waits for another on this key. */
  waitsOn(reservation: Reservation, domain: Domain, root: Uint8Array, key: Key): boolean {
    const { calls } = this.#dispatcher;
    const queue = calls.order.find(domain, calls.queueHashOf(key, calls.queueHashOf(root)));
    return queue !== undefined && reservation.placeIn(queue)?.earlier !== undefined;
  }

  /** Whether a write that was made before this reservation, to its space or atomic database, is unfinished. */
  followsWrite(reservation: Reservation): boolean {
    for (let place = reservation.earlier; place !== undefined; place = place.earlier)
      if (place.kind === Kind.limited || (place.call instanceof Reservation && place.call.hasKeys)) return true;
    return false;
  }

  /** Whether the one queue of a domain has a reservation. */
  isReserved(domain: Domain): boolean {
    return this.#dispatcher.calls.order.find(domain, 0) !== undefined;
  }

  /** Has `sender` make its requests at the end of this turn, so that they leave in the same write as all others. */
  scheduleSend(sender: { sendNow(): void }): void {
    this.#dispatcher.turn.scheduleSend(sender);
  }

  /** The place of a scan just after a stored key. Throws MemDbError while the client knows no topology. */
  placeAfter(key: Uint8Array): ScanPlace {
    const placement = this.#dispatcher.routes?.placementOf(key);
    if (placement === undefined) throw clusterResetError();
    return { partition: placement.partition, position: scanPosition(placement.hash), after: key };
  }

  /**
   * Returns a function that sends requests which depend on each other, such as the pages of a scan. They fail if the
   * cluster is reset (restarts without its data) after the first reply.
   */
  createSeriesSender(firstEra?: number): Send {
    let era = firstEra;
    return (request, context) => {
      const { body } = request;
      const read: typeof request.read = (...reply) => {
        era = this.era;
        return request.read(...reply);
      };
      return this.send(
        { ...request, body: typeof body === 'function' ? body.bind(request) : body, era, read },
        context,
      );
    };
  }

  /**
   * Asks whether a serial (Paxos) operation was applied. Returns `unknown` if the cluster has since restarted without
   * its data.
   */
  async resolve(operationId: string, options: OperationOptions | undefined): Promise<Settlement> {
    const context = this.context('this call', options);
    const named = parseOperationId(operationId);
    const { era } = this;
    if (this.#dispatcher.ids.isFromBeforeReset(named.id, era)) return 'unknown';
    try {
      const settlement = await this.send({ ...resolveRequest(named), era }, context);
      if (settlement !== 'applied' || !named.isConditional) return settlement;
      return await this.send({ ...storedVerdictRequest(named), era }, context);
    } catch (error) {
      if (this.era === era && (error as MemDbError).code !== 'operation-forgotten') throw error;
      return 'unknown';
    }
  }

  /** Sends a long poll for a watch; `isNew` marks the watch's first. Closing aborts `stopper`, whose signal the context must have. */
  async sendLongPoll<Result>(
    request: Request<Result>,
    context: CallContext,
    stopper: AbortController,
    isNew: boolean,
  ): Promise<Result> {
    // Long polls must leave capacity for other requests on a connection. A running watch is never refused.
    const most = Math.floor(this.#settings.maxInFlight / 2);
    if (isNew && this.#longPolls.size >= most) throw tooManyWatchesError(most);
    this.#longPolls.add(stopper);
    try {
      return await this.send(request, context);
    } catch (error) {
      throw this.#isClosed ? closedError() : error;
    } finally {
      this.#longPolls.delete(stopper);
    }
  }
}

function kindOf({ opcode }: Request): CallKind {
  if (opcode === Opcode.set) return 'a set';
  if (opcode === Opcode.delete) return 'a deletion';
  return opcode === Opcode.quorumGet ? 'quorumGet' : 'a read';
}
