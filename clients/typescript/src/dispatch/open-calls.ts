import type { MemDbError } from '@memdb/protocol';
import type { Turn } from '../connection/turn.js';
import type { Key, Settings } from '../options.js';
import { CallOrder } from '../order/call-order.js';
import { Domain, Kind, type OrderedCall } from '../order/place.js';
import { type Call, State } from '../request/call.js';
import type { CallContext } from '../request/call-context.js';
import { notAppliedError, queueFullError, timeoutError } from '../request/failures.js';
import { isReadOfValue, resultForValue, SET } from '../request/key-requests.js';
import type { KeyScratch } from '../request/key-scratch.js';
import type { Owners } from '../request/request.js';
import { byteLength, bytesOf } from '../request/text.js';
import { withCall } from '../request/tracing.js';
import type { CallTimers } from './call-timers.js';
import { Reservation } from './reservation.js';
import type { Statistics } from './statistics.js';

export interface OpenCallsContext {
  readonly settings: Settings;
  readonly scratch: KeyScratch;
  readonly statistics: Statistics;
}

/** The bookkeeping of unfinished calls: their places, states and timers, and what to release when they end. It sends nothing. */
export class OpenCalls {
  readonly order: CallOrder = new CallOrder();
  readonly timers: CallTimers;
  /** The calls that wait until a node is connected. */
  readonly parked: Set<Call> = new Set();
  /** What the dispatcher runs between two steps: all code outside it that may call it in turn. */
  readonly tasks: (() => void)[] = [];
  /** The number of unfinished calls, without internal ones. */
  count = 0;
  /** The number of attempts in the queues of connections. */
  onLinks = 0;
  /** The seed of the hashes of queues. It becomes the cluster's whenever there are none, and one hash then also routes a call. */
  seed = 0;
  readonly #context: OpenCallsContext;
  readonly #turn: Turn;
  #waiting = 0;
  #reservations = 0;
  #whenIdle: (() => void) | undefined = undefined;

  constructor(context: OpenCallsContext, turn: Turn, timers: CallTimers) {
    this.#context = context;
    this.#turn = turn;
    this.timers = timers;
  }

  /** The number of calls that wait for a connection, for capacity on one, or for earlier calls. */
  get queued(): number {
    return this.parked.size + this.onLinks + this.#waiting;
  }

  get isQueueFull(): boolean {
    return this.parked.size + this.onLinks >= this.#context.settings.maxQueued;
  }

  get isIdle(): boolean {
    return this.count + this.#reservations === 0;
  }

  /** Starts a call's time limit, and gives it its places. Hot path. */
  begin(call: Call, nowMs: number = this.#turn.readClock()): void {
    const { request, context, kind } = call;
    const { target, innerKeys } = request;
    call.deadlineAt = nowMs + context.timeoutMs;
    this.timers.add(call);
    if (call.isInternal) return;
    this.count++;
    this.#context.statistics.operations++;
    if (target.kind === 'any' || target.kind === 'node') return;
    if (target.kind !== 'partition') call.hash = this.hashOf(call, this.seed);
    if (!context.isOrdered) return;
    if (innerKeys !== undefined) {
      this.enterKeys(call, Domain.key, call.hash, innerKeys, kind, context);
      const inRoot = kind === Kind.serial ? Kind.limited : kind === Kind.alone ? kind : Kind.member;
      this.order.enter(call, Domain.root, call.hash, inRoot, context.parent);
      if (kind === Kind.commuting) this.order.enter(call, Domain.commits, call.hash, Kind.limited);
    } else if (target.kind !== 'partition') this.order.enter(call, Domain.key, call.hash, kind, context.parent);
    this.waitForWatches(call, context);
  }

  /** Of a call on one key or counter. */
  hashOf({ request: { target }, key }: Call, seed: number): number {
    const { scratch } = this.#context;
    return target.kind === 'owners' ? scratch.hashOf(target.key, seed, target.namespace) : scratch.hashOf(key, seed);
  }

  /** The hash of the queue of a stored key or, given the hash of its `root`, of a key inside a space or an atomic database. */
  queueHashOf(key: Key, root = 0, namespace?: number): number {
    return this.#context.scratch.hashOf(key, this.seed, namespace) ^ root;
  }

  enterKeys(
    call: OrderedCall,
    domain: Domain,
    root: number,
    keys: readonly Key[],
    kind: Kind,
    { parent }: CallContext,
  ): void {
    for (const key of keys) this.order.enter(call, domain, this.queueHashOf(key, root), kind, parent);
  }

  /** Reserves the places that a write to `target` would have, or with `innerKeys` one to those keys inside it. */
  reserveKeys(reservation: Reservation, context: CallContext, target: Owners, innerKeys?: readonly Key[]): void {
    const hash = this.queueHashOf(target.key, 0, target.namespace);
    const domain = innerKeys === undefined ? Domain.key : Domain.root;
    this.order.enter(reservation, domain, hash, reservation.kind, context.parent);
    if (innerKeys !== undefined) this.enterKeys(reservation, Domain.key, hash, innerKeys, Kind.alone, context);
    this.waitForWatches(reservation, context);
  }

  /** The step of a call that began before a watch does not wait for it. Hot path. */
  waitForWatches(call: OrderedCall, { parent }: CallContext): void {
    const queue = this.order.find(Domain.watches, 0);
    if (queue?.barriers?.[0] !== undefined && (parent === undefined || parent.placeIn(queue) !== undefined))
      this.order.enter(call, Domain.watches, 0, Kind.member, parent);
  }

  onReserved(): void {
    this.#reservations++;
  }

  onReleased(reservation: Reservation): void {
    this.order.end(reservation, false);
    this.#reservations--;
    this.#checkIdle();
  }

  /** Hot path. */
  moveTo(call: Call, state: State): void {
    if (call.state === State.parked) this.parked.delete(call);
    else if (call.state === State.waiting || call.state === State.held) this.#waiting--;
    call.state = state;
    call.isWaiting = state === State.waiting || state === State.held;
    if (call.isWaiting) this.#waiting++;
    else if (state === State.parked) this.parked.add(call);
  }

  /** Lets a call wait for earlier ones. It could be in flight or queued as well, so both limits count for it. */
  wait(call: Call): void {
    const { maxQueued, maxInFlight } = this.#context.settings;
    const isNew = call.state === State.due && call.failures === 0;
    if (isNew && this.#waiting >= maxQueued + maxInFlight) this.fail(call, queueFullError(maxQueued));
    else this.moveTo(call, State.waiting);
  }

  /** Takes a call off its connection, and has the dispatcher look at it again: in its next step, or after `delayMs`. */
  sendAgain(call: Call, delayMs = 0): void {
    this.leaveAttempt(call, false);
    this.order.comeBack(call);
    this.moveTo(call, delayMs === 0 ? State.due : State.backingOff);
    if (delayMs === 0) this.order.schedule(call);
    else this.timers.set(call, this.#turn.nowMs() + delayMs);
  }

  /** Has a call go on without its current attempt. With `listens`, it still gets the reply to that. Hot path. */
  leaveAttempt(call: Call, listens: boolean): void {
    const { attempt } = call;
    call.attempt = undefined;
    if (attempt === undefined || --attempt.owners !== 0) return;
    if (attempt.isSent) attempt.link.leave(attempt, listens);
    else if (attempt.link.queue.remove(attempt)) this.onLinks--;
  }

  /**
   * Lets the next plain write to its key be sent in the stead of this one, which then takes effect just before that. The reads between
   * them find this one's value. So a burst on one key takes one request. Returns false if there is no such write, or if that one could
   * fail for reasons of its own.
   */
  cover(write: Call): boolean {
    let behind = write.later;
    while (behind?.kind === Kind.read && findsValueOf(behind.call as Call, write)) behind = behind.later;
    const next = behind?.kind === Kind.plain ? (behind.call as Call) : undefined;
    if (next === undefined || write.isInDoubt || write.isStranded || next.deadlineAt < write.deadlineAt) return false;
    const { signal } = next.context;
    if (!isAlike(write, next) || (signal !== undefined && signal !== write.context.signal)) return false;
    const covered = write.covered ?? [];
    write.covered = undefined;
    for (let call = write; call !== next;) {
      const following = call.later?.call as Call;
      covered.push(call);
      this.moveTo(call, State.covered);
      this.order.end(call, false);
      call = following;
    }
    next.covered = next.covered === undefined ? covered : covered.concat(next.covered);
    return true;
  }

  /** Hot path. */
  succeed(call: Call, value: unknown): void {
    call.retries.onEnded(call, undefined);
    if (!call.isInternal) this.#context.statistics.succeeded++;
    if (value instanceof Error) this.#keepPlaces(call);
    this.#end(call, undefined);
    if (call.isInternal) this.tasks.push(call.resolve.bind(call, value as never, call));
    else if (value instanceof Error) reject(call, value as MemDbError);
    else call.resolve(value as never, call);
  }

  fail(call: Call, given: MemDbError): void {
    const error = call.retries.onEnded(call, given) as MemDbError;
    if (!call.isInternal) this.#context.statistics[error.outcome === 'unknown' ? 'unknown' : 'notApplied']++;
    this.#keepPlaces(call);
    this.#end(call, error);
    if (call.isInternal) this.tasks.push(() => call.reject(error, call));
    else reject(call, error);
  }

  #keepPlaces(failed: Call): void {
    const { parent } = failed.context;
    if (parent instanceof Reservation && parent.keepsFailedSteps && !parent.isReleased)
      this.order.keepPlaces(failed, parent);
  }

  #end(call: Call, error: MemDbError | undefined): void {
    if (call.state === State.ended) throw new Error('invariant: a call ends twice');
    this.leaveAttempt(call, false);
    this.moveTo(call, State.ended);
    if (call.covered !== undefined) {
      if (error === undefined) this.#succeedCovered(call.covered);
      else for (const one of call.covered) this.#failCovered(one, call, error);
    }
    this.order.end(call, call.hasEffect && error?.outcome !== 'not-applied');
    this.timers.remove(call);
    call.stopListening?.();
    if (call.isInternal) return;
    this.count--;
    this.#checkIdle();
  }

  #succeedCovered(covered: readonly Call[]): void {
    // The last write so far, unless that has timed out or was aborted, and so has had no effect.
    let applied: Call | undefined;
    for (const call of covered) {
      if (call.hasEffect) applied = call.state === State.ended ? undefined : call;
      if (call.state === State.ended) continue;
      if (applied === undefined) this.fail(call, timeoutError(call));
      else if (call.hasEffect) this.succeed(call, undefined);
      else this.succeed(call, resultForValue(call.request, applied.request === SET ? applied.value : undefined));
    }
  }

  /**
   * If `sent` has had no effect, a read takes its place again. So does a write that may succeed: one where a longer one was refused,
   * and a deletion where a `set` was.
   */
  #failCovered(call: Call, sent: Call, error: MemDbError): void {
    if (call.state === State.ended) return;
    const isRefusal = !error.retryable || error.isLasting === true;
    const differs = call.request.opcode !== sent.request.opcode || byteLength(call.value) < byteLength(sent.value);
    const isPassed = sent.isPassed || sent.queue === undefined || sent.later?.call.isInDoubt === true;
    if (error.outcome === 'unknown') this.fail(call, notAppliedError(error));
    else if (isPassed || (call.hasEffect && !(isRefusal && differs))) this.fail(call, error);
    else {
      this.order.comeBack(sent);
      this.order.enterBefore(call, sent);
      this.sendAgain(call);
    }
  }

  /** Has `callback` run once no call and no reservation is left. */
  whenIdle(callback: () => void): void {
    this.#whenIdle = callback;
    this.#checkIdle();
  }

  #checkIdle(): void {
    if (this.#whenIdle === undefined || !this.isIdle) return;
    this.tasks.push(this.#whenIdle);
    this.#whenIdle = undefined;
  }
}

/** Whether two calls have the same key, and not only the same hash, and the same consistency. */
function isAlike({ key, context }: Call, other: Call): boolean {
  const isSameKey = key === other.key || Buffer.compare(bytesOf(key), bytesOf(other.key)) === 0;
  return isSameKey && context.level === other.context.level;
}

/** Whether a read can be answered with the value of the write before it. That write must not give up long before the read would. */
function findsValueOf(read: Call, write: Call): boolean {
  const { signal, timeoutMs, expiresAtMs } = write.context;
  // Only a node can tell whether a time has passed.
  if (!isReadOfValue(read.request) || read.link !== undefined || expiresAtMs !== 0 || !isAlike(read, write))
    return false;
  return read.context.timeoutMs <= timeoutMs && (signal === undefined || signal === read.context.signal);
}

function reject(call: Call, error: MemDbError): void {
  const { name, key } = call.context;
  call.reject(name === undefined ? error : withCall(error, name, key), call);
}
