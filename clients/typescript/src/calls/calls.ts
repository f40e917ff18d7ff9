import type { Capabilities, ScanPlace, SerialName } from '@memdb/protocol';
import { capabilitiesOf, MemDbError, Namespace, Opcode, scanPosition } from '@memdb/protocol';
import type { Session } from '../connection/session.js';
import type { Dispatcher } from '../dispatch/dispatcher.js';
import type { Statistics } from '../dispatch/statistics.js';
import type {
  CasOptions,
  Key,
  OperationOptions,
  QuorumGetOptions,
  ReadOptions,
  SetOptions,
  Settings,
  Value,
} from '../options.js';
import type { ClientPorts } from '../ports.js';
import { Batch, type BatchKind, BatchPart, type ManyResult } from '../request/batch.js';
import { abortedBeforeStartError, closedError, clusterResetError, tooManyWatchesError } from '../request/failures.js';
import { onAbort } from '../request/on-abort.js';
import { Form, INNER_KEYS, LANE, type LaneOption, type Operation } from '../request/operation.js';
import { PING, type PreparedRequest, type ReadBody, readNothing } from '../request/prepared-request.js';
import type { QueuedCall } from '../request/queued-call.js';
import { isTraced, runCall, withCall } from '../request/tracing.js';
import {
  checkedContent,
  checkedKeyBytes,
  checkedOptions,
  checkSignal,
  encodeRequiredReplies,
  sizeErrorOf,
  typeErrorOf,
} from './arguments.js';
import { type CallKind, checkOptions } from './call-options.js';
import { KeyPrefix } from './key-prefix.js';
import { SerialCall, type SerialContext } from './serial-call.js';
import {
  ATTEMPT,
  type AttemptOption,
  OperationIds,
  parseOperationId,
  resolveRequest,
  type SerialOperation,
  type Settlement,
  serialKeyOperation,
  storedVerdictRequest,
} from './serial-operation.js';
import { checkExpiresAt, checkTimeoutMs, checkTtlMs, encodeConsistency, expiryOf } from './settings.js';

export interface CallsContext {
  readonly dispatcher: Dispatcher;
  readonly statistics: Statistics;
  readonly settings: Settings;
  readonly session: Session;
  readonly ports: ClientPorts;
}

/** The expected and the new value of a serial (Paxos) set, delete or compare-and-set. Undefined means absent. */
export interface SerialValues {
  readonly expected?: Value | undefined;
  readonly next: Value | undefined;
}

/** Marks the options of a call that began before `close`. */
const BEGUN: unique symbol = Symbol('begun');

/** Turns calls of the client's methods into operations: checks the arguments and starts the operation. Hot path. */
export class Calls {
  /** The client's default consistency level, encoded as in the wire protocol. */
  readonly level: number;
  readonly prefix: KeyPrefix;
  readonly #dispatcher: Dispatcher;
  readonly #statistics: Statistics;
  readonly #settings: Settings;
  readonly #session: Session;
  readonly #serialContext: SerialContext;
  #isClosed = false;
  /** The unfinished calls that may take several requests. The dispatcher cannot count them, since it sees only those. */
  #longCalls = 0;
  #whenLongCallsEnd: () => void = noop;
  /** One controller for each long poll in flight, so that `close` can end them. */
  readonly #longPolls: Set<AbortController> = new Set();
  #resolve: (value: never) => void = noop;
  #reject: (error: MemDbError) => void = noop;

  constructor({ dispatcher, statistics, settings, session, ports }: CallsContext) {
    this.level = encodeConsistency(settings.consistency);
    this.prefix = new KeyPrefix(settings.keyPrefix);
    this.#dispatcher = dispatcher;
    this.#statistics = statistics;
    this.#settings = settings;
    this.#session = session;
    this.#serialContext = {
      dispatcher,
      ports,
      statistics,
      ids: new OperationIds(session, ports.random),
      onEnded: this.#endLongCall,
    };
  }

  get era(): number {
    return this.#dispatcher.era;
  }

  /** What the cluster's format allows. */
  get can(): Capabilities {
    return this.#dispatcher.routes?.can ?? capabilitiesOf(0);
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** Refuses new calls, and calls `callback` once all earlier ones have ended. */
  close(callback: () => void): void {
    this.#isClosed = true;
    for (const stopper of this.#longPolls) stopper.abort();
    this.#whenLongCallsEnd = (): void => this.#dispatcher.operations.whenIdle(callback);
    if (this.#longCalls === 0) this.#whenLongCallsEnd();
  }

  /** Runs a call that may send requests later. `close` waits for it, and lets those pass that have the options which `work` gets. */
  async runLongCall<Result>(
    options: OperationOptions | undefined,
    work: (options: OperationOptions) => Promise<Result>,
  ): Promise<Result> {
    this.#checkOpen(options);
    const begun = { ...checkedOptions(options ?? {}), [BEGUN]: true };
    this.#longCalls++;
    try {
      return await work(begun);
    } finally {
      this.#endLongCall();
    }
  }

  readonly #endLongCall = (): void => {
    if (--this.#longCalls === 0) this.#whenLongCallsEnd();
  };

  #checkOpen(options: object | undefined): void {
    if (this.#isClosed && !(typeof options === 'object' && options !== null && BEGUN in options)) throw closedError();
  }

  /** Makes the call of `begin` once `value` is ready. The later calls on the key wait, so that it keeps its place. */
  whenReady<Ready, Result>(
    key: Key,
    value: Promise<Ready>,
    options: OperationOptions | undefined,
    begin: (value: Ready, options: OperationOptions) => Promise<Result>,
  ): Promise<Result> {
    return this.runLongCall(options, async (begun) => {
      const name = { namespace: Namespace.key, key: Uint8Array.from(checkedKeyBytes(this.prefix.stored(key))) };
      const { order } = this.#dispatcher.operations;
      const place = await this.#reserve(name, begun);
      try {
        const ready = await value;
        return order.inPlaceOf(place, () => begin(ready, begun));
      } finally {
        order.end(place, 'none');
      }
    });
  }

  /**
   * Runs the two steps of a counter's deletion, which share one time limit, and one place among the calls on `name`. `found` is
   * undefined if the survey was given up for a plain add.
   */
  afterSurvey<Found>(
    name: SerialName,
    options: OperationOptions | undefined,
    survey: (options: OperationOptions) => Promise<Found>,
    act: (options: OperationOptions, found: Found | undefined) => Promise<void>,
  ): Promise<void> {
    return this.runLongCall(options, async (begun) => {
      const { turn, operations } = this.#dispatcher;
      const endMs = turn.readClock() + this.timeoutOf(begun);
      const place = await this.#reserve(name, begun);
      const limits = (): OperationOptions => ({
        ...begun,
        timeoutMs: Math.max(1, Math.ceil(endMs - turn.readClock())),
      });
      place.hurry ??= new AbortController();
      const { hurry } = place;
      const stopListening = onAbort(begun.signal, () => hurry.abort());
      const leavePlace = (): void => operations.order.end(place, 'none');
      if (begun.signal?.aborted === true) hurry.abort();
      try {
        const found = await operations.order
          .inPlaceOf(place, async () => survey({ ...limits(), signal: hurry.signal }))
          .catch((error: unknown) => (hurry.signal.aborted ? undefined : Promise.reject(error)));
        const acting = operations.order.inPlaceOf(place, () => act(limits(), found));
        // A plain add may follow this step on its connection.
        if (hurry.signal.aborted) leavePlace();
        else hurry.signal.addEventListener('abort', leavePlace);
        await acting;
      } finally {
        stopListening();
        leavePlace();
      }
    });
  }

  async #reserve(name: SerialName, options: OperationOptions): Promise<QueuedCall> {
    const reservation = { ...PING, target: { kind: 'owners', name, skip: 0 }, isReservation: true } as const;
    return (await this.prepared(reservation, options)) as QueuedCall;
  }

  /** The place of a scan just after a stored key. Throws MemDbError while the client knows no topology. */
  placeAfter(key: Uint8Array): ScanPlace {
    const placement = this.#dispatcher.routes?.placementOf(key);
    if (placement === undefined) throw clusterResetError();
    return { partition: placement.partition, position: scanPosition(placement.hash), after: key };
  }

  /** Like `runKeyOperation`, for a call of the program. It needs no second promise to name `call` in an error. Hot path. */
  runKeyCall<Result>(
    call: string,
    opcode: Opcode,
    form: Form,
    key: Key,
    value: Value,
    options: ReadOptions | undefined,
  ): Promise<Result> {
    if (isTraced()) return this.#runWrapped(call, opcode, form, key, value, options);
    return this.runKeyOperation(opcode, form, this.prefix.stored(key), value, options, call, key);
  }

  #runWrapped<Result>(
    call: string,
    opcode: Opcode,
    form: Form,
    key: Key,
    value: Value,
    options: ReadOptions | undefined,
  ): Promise<Result> {
    return runCall(call, key, undefined, () =>
      this.runKeyOperation(opcode, form, this.prefix.stored(key), value, options),
    );
  }

  /** Starts a single-key get, quorumGet, contains, or plain (non-Paxos) set or delete. */
  runKeyOperation<Result>(
    opcode: Opcode,
    form: Form,
    key: Key,
    value: Value,
    options: (ReadOptions & QuorumGetOptions & LaneOption) | undefined,
    call?: string,
    calledKey?: Key,
  ): Promise<Result> {
    let operation: Operation;
    try {
      checkOptions(kindOf(opcode), options);
      const replies = form === Form.quorum ? encodeRequiredReplies(options?.replies ?? 'quorum') : undefined;
      operation = this.#operationFromOptions(options, opcode === Opcode.set);
      if (replies !== undefined) operation.level = replies;
    } catch (error) {
      return Promise.reject(
        call !== undefined && error instanceof MemDbError ? withCall(error, call, calledKey) : error,
      );
    }
    operation.call = call;
    operation.calledKey = calledKey;
    return this.#startOperation(operation, opcode, form, key, value);
  }

  /** Hot path. */
  prepared<Result>(request: PreparedRequest<Result>, options: OperationOptions | undefined): Promise<Result> {
    let operation: Operation;
    try {
      operation = this.#operationFromOptions(options);
    } catch (error) {
      return Promise.reject(error);
    }
    // After a cluster reset, the same number means another node.
    operation.prepared = request.target.kind === 'node' ? { ...request, era: request.era ?? this.era } : request;
    return this.#startOperation(operation, request.opcode, Form.prepared, '', '');
  }

  /**
   * Returns a function that sends requests which depend on each other, such as the pages of a scan. They fail if the
   * cluster is reset (restarts without its data) after the first reply.
   */
  createSeriesSender(
    options: OperationOptions | undefined,
    firstEra?: number,
  ): <Result>(request: PreparedRequest<Result>) => Promise<Result> {
    let era = firstEra;
    return (request) => {
      const read: typeof request.read = (...body) => {
        era = this.era;
        return request.read(...body);
      };
      return this.prepared({ ...request, era, read }, options);
    };
  }

  /**
   * Asks whether a serial (Paxos) operation was applied. Returns `unknown` if the cluster has since restarted without
   * its data.
   */
  async resolve(operationId: string, options: OperationOptions | undefined): Promise<Settlement> {
    checkOptions('this call', options);
    const named = parseOperationId(operationId);
    const { era } = this;
    if (this.#serialContext.ids.isFromBeforeReset(named.id, era)) return 'unknown';
    try {
      const settlement = await this.prepared({ ...resolveRequest(named), era }, options);
      if (settlement !== 'applied' || !named.isConditional) return settlement;
      return await this.prepared({ ...storedVerdictRequest(named), era }, options);
    } catch (error) {
      if (this.era === era && (error as MemDbError).code !== 'operation-forgotten') throw error;
      return 'unknown';
    }
  }

  /** Sends a long poll for a watch; `isNew` marks the watch's first. Aborting `stopper` or closing cancels it. */
  async sendLongPoll<Result>(
    request: PreparedRequest<Result>,
    options: OperationOptions & LaneOption,
    stopper: AbortController,
    isNew: boolean,
  ): Promise<Result> {
    // Long polls must leave capacity for other requests on a connection. A running watch is never refused.
    const most = Math.floor(this.#settings.maxInFlight / 2);
    if (isNew && this.#longPolls.size >= most) throw tooManyWatchesError(most);
    this.#longPolls.add(stopper);
    try {
      return await this.prepared(request, { ...options, signal: stopper.signal });
    } catch (error) {
      throw this.#isClosed ? closedError() : error;
    } finally {
      this.#longPolls.delete(stopper);
    }
  }

  holdLaterCalls(): () => void {
    return this.#dispatcher.holdLaterCalls();
  }

  /** Whether a write with these options has consistency `serial`, and so goes through Paxos. */
  isSerial(options: ReadOptions | undefined): boolean {
    return (options?.consistency ?? this.#settings.consistency) === 'serial';
  }

  /** Runs a serial (Paxos) set, delete or compare-and-set. Resolves with the reply as decoded by `read`. Throws MemDbError for a bad argument. */
  runSerialWrite<Result>(
    opcode: Opcode,
    key: Key,
    { expected, next }: SerialValues,
    options: CasOptions | undefined,
    read: ReadBody<Result>,
  ): Promise<Result> {
    checkOptions(kindOf(opcode), options);
    const { ttlMs, expiresAtMs } = expiryOf(options);
    const ask = serialKeyOperation(opcode, this.prefix.stored(key), {
      expected: expected === undefined ? undefined : checkedContent(expected),
      value: next === undefined ? undefined : checkedContent(next),
      ttlMs,
      expiresAtMs,
    });
    return this.serial(ask, options, read);
  }

  /** Runs a serial (Paxos) operation, with retries. Resolves with the reply as decoded by `read`. */
  serial<Result>(
    ask: SerialOperation,
    options: (ReadOptions & LaneOption & AttemptOption) | undefined,
    read: ReadBody<Result>,
  ): Promise<Result> {
    const attempt = options?.[ATTEMPT];
    if (attempt !== undefined) {
      const { id, isRepeated, skip } = attempt;
      this.#session.observe(id.sequence);
      const [body, target] = [ask.encode(id, isRepeated, undefined), { kind: 'owners', name: ask, skip } as const];
      return this.prepared({ opcode: ask.opcode, body, target, hasEffect: true, isAttempt: true, read }, options);
    }
    return new Promise((resolve, reject) => {
      this.#checkOpen(options);
      const timeoutMs = this.timeoutOf(options);
      if (options?.consistency !== undefined) encodeConsistency(options.consistency);
      const [signal, lane, innerKeys] = [options?.signal, options?.[LANE], options?.[INNER_KEYS]];
      const call = { ask, read, timeoutMs, signal, lane, innerKeys, resolve, reject };
      this.#longCalls++;
      new SerialCall(this.#serialContext, call).start();
    });
  }

  /** Runs a getMany, setMany or deleteMany. Each key gets a result or an error. Rejects only for an option that the call does not take. */
  async runBatch<Result>(
    kind: BatchKind,
    keys: readonly Key[],
    values: readonly Value[],
    options: ReadOptions | undefined,
  ): Promise<ManyResult<Result>[]> {
    const isWrite = kind === 'set' || kind === 'delete';
    checkOptions(kind === 'set' ? 'a set' : isWrite ? 'a deletion' : 'a read', options);
    if (keys.length === 0) return [];
    if (isWrite && this.isSerial(options))
      return this.#writeSerially(keys, kind === 'set' ? values : undefined, options) as Promise<ManyResult<Result>[]>;
    const { operations } = this.#dispatcher;
    this.#statistics.operations += keys.length;
    return new Promise((resolve) => {
      const { text, stored } = this.prefix;
      const batch = new Batch(kind, text === '' ? keys : keys.map(stored), values, (results) =>
        resolve(
          (text === '' ? results : results.map((result, at) => ({ ...result, key: keys[at] }))) as ManyResult<Result>[],
        ),
      );
      let operation: Operation;
      try {
        operation = this.#operationFromOptions(options, kind === 'set');
      } catch (error) {
        for (let index = 0; index < keys.length; index++) operations.failKey(batch, index, error as MemDbError);
        return;
      }
      const valid: number[] = [];
      for (let index = 0; index < keys.length; index++) {
        const value = kind === 'set' ? (values[index] as Value) : '';
        const problem = typeErrorOf(keys[index] as Key) ?? typeErrorOf(value) ?? sizeErrorOf(value);
        if (problem === undefined) valid.push(index);
        else operations.failKey(batch, index, problem);
      }
      operation.form = Form.batch;
      operation.isWrite = isWrite;
      operation.part = new BatchPart(batch, valid);
      this.#dispatcher.start(operation);
    });
  }

  /** A frame of a batch has no room for ids, without which a write could not take effect exactly once. Without `values` it deletes. */
  #writeSerially(
    keys: readonly Key[],
    values: readonly Value[] | undefined,
    options: CasOptions | undefined,
  ): Promise<ManyResult<unknown>[]> {
    const write = async (key: Key, at: number): Promise<ManyResult<unknown>> => {
      try {
        const next = values && checkedContent(values[at] as Value);
        await this.runSerialWrite(values ? Opcode.set : Opcode.delete, key, { next }, options, readNothing);
        return { key, value: undefined, error: undefined };
      } catch (error) {
        return { key, value: undefined, error: error as MemDbError };
      }
    };
    return Promise.all(keys.map(write));
  }

  /** Validates a call's options (throws MemDbError), then returns a pooled operation that is set up with them. */
  #operationFromOptions(options: (SetOptions & LaneOption) | undefined, stores = false): Operation {
    this.#checkOpen(options);
    const timeoutMs = this.timeoutOf(options);
    const level = options?.consistency === undefined ? this.level : encodeConsistency(options.consistency);
    if (options?.signal?.aborted === true) throw abortedBeforeStartError(options.signal);
    const mayExpire = stores && options !== undefined;
    const ttlMs = mayExpire ? checkTtlMs(options.ttlMs) : 0;
    const expiresAtMs = mayExpire ? checkExpiresAt(options) : 0;
    const operation = this.#dispatcher.operations.pool.take();
    operation.ttlMs = ttlMs;
    operation.expiresAtMs = expiresAtMs;
    operation.level = level;
    operation.timeoutMs = timeoutMs;
    operation.signal = options?.signal;
    operation.lane = options?.[LANE];
    operation.innerKeys = options?.[INNER_KEYS];
    return operation;
  }

  /** Checks the options that every call takes, and returns its time limit. Throws MemDbError. */
  timeoutOf(options: OperationOptions | undefined): number {
    if (options === undefined) return this.#settings.timeoutMs;
    checkedOptions(options);
    if (options.signal !== undefined) checkSignal(options.signal);
    return options.timeoutMs === undefined ? this.#settings.timeoutMs : checkTimeoutMs(options.timeoutMs);
  }

  #startOperation<Result>(operation: Operation, opcode: Opcode, form: Form, key: Key, value: Value): Promise<Result> {
    this.#statistics.operations++;
    operation.opcode = opcode;
    operation.form = form;
    operation.isWrite = form === Form.nothing;
    operation.key = key;
    operation.value = value;
    const promise = new Promise<Result>(this.#capturePromiseCallbacks);
    operation.resolve = this.#resolve;
    operation.reject = this.#reject;
    const problem = typeErrorOf(key) ?? typeErrorOf(value) ?? sizeErrorOf(value);
    if (problem !== undefined) this.#dispatcher.operations.fail(operation, problem);
    else if (operation.isWrite && this.#dispatcher.takesId(operation)) this.#writeWithId(operation);
    else this.#dispatcher.start(operation);
    return promise;
  }

  /** Makes a serial call of a plain `set` or `delete` that has not started. */
  #writeWithId(write: Operation): void {
    const { opcode, key, ttlMs, expiresAtMs, timeoutMs, signal, lane, call, calledKey, resolve, reject } = write;
    const value = opcode === Opcode.set ? write.value : undefined;
    const ask = serialKeyOperation(opcode as Opcode, key, { expected: undefined, value, ttlMs, expiresAtMs });
    this.#statistics.operations--;
    this.#longCalls++;
    this.#dispatcher.operations.retire(write);
    new SerialCall<void>(this.#serialContext, {
      ask,
      read: readNothing,
      timeoutMs,
      signal,
      lane,
      innerKeys: undefined,
      isPlain: true,
      resolve: resolve as () => void,
      reject: call === undefined ? reject : (error): void => reject(withCall(error, call, calledKey)),
    }).start();
  }

  /**
   * A promise executor shared by all calls, to avoid a closure for each. It stores `resolve` and `reject` in fields.
   */
  readonly #capturePromiseCallbacks = (resolve: (value: never) => void, reject: (error: MemDbError) => void): void => {
    this.#resolve = resolve;
    this.#reject = reject;
  };
}

function kindOf(opcode: Opcode): CallKind {
  if (opcode === Opcode.set) return 'a set';
  if (opcode === Opcode.delete) return 'a deletion';
  if (opcode === Opcode.cas) return 'a conditional write';
  return opcode === Opcode.quorumGet ? 'quorumGet' : 'a read';
}

function noop(): void {}
