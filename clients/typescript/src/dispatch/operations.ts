import { EarlierAttempts, type MemDbError } from '@memdb/protocol';
import { Lanes } from '../connection/lanes.js';
import type { Link } from '../connection/link.js';
import { Turn } from '../connection/turn.js';
import type { Key, Settings } from '../options.js';
import type { ClientPorts } from '../ports.js';
import type { Batch, BatchPart } from '../request/batch.js';
import {
  backlogError,
  queueFullError,
  repeatFailedError,
  retriesTimedOutError,
  timeoutError,
} from '../request/failures.js';
import type { KeyScratch } from '../request/key-scratch.js';
import { Form, type Operation, OperationList, State } from '../request/operation.js';
import { Kind, type QueuedCall, type Repeat } from '../request/queued-call.js';
import { isTooLateToRetry } from '../request/retry.js';
import { withCall } from '../request/tracing.js';
import { CallOrder, isFirst } from './call-order.js';
import { LateReply } from './late-reply.js';
import { inCallOrder, OperationPool } from './operation-pool.js';
import { SharedReads } from './shared-reads.js';
import { SignalWatch } from './signal-watch.js';
import type { Statistics } from './statistics.js';

/** Load shedding: an operation that finds the queue too long retries once after this delay, and then fails. */
const SHED_DELAY_MS = 4;
/** The share of its timeout that a write must have left when it is sent to an overloaded node. */
const TIME_LEFT_SHARE_MIN = 0.125;

export interface OperationsContext {
  readonly ports: ClientPorts;
  readonly settings: Settings;
  readonly scratch: KeyScratch;
  readonly statistics: Statistics;
}

/**
 * Bookkeeping for all unfinished operations: their queues, their timers, and what to release when they end. The
 * dispatcher decides where an operation goes and whether it is retried.
 */
export class Operations {
  readonly turn: Turn;
  readonly pool: OperationPool;
  readonly order: CallOrder;
  readonly sharedReads: SharedReads;
  readonly lanes: Lanes;
  readonly #signals: SignalWatch;
  readonly #scratch: KeyScratch;
  readonly #statistics: Statistics;
  readonly #maxQueued: number;
  /** Operations that wait until a node is connected. */
  readonly #parked: OperationList = new OperationList();
  #queued = 0;
  /** The operations that wait for earlier calls. They could be in flight or queued as well, so both limits count for them. */
  #waiting = 0;
  readonly #waitingMax: number;
  /** The number of internal operations (topology, ping). */
  #internalCount = 0;
  #whenIdle: (() => void) | undefined = undefined;

  /** `onDue` is called when an operation's timer fires, `onAbort` when its signal has fired, `onTurn` when it may leave. */
  constructor(
    { ports, settings, scratch, statistics }: OperationsContext,
    onDue: (operation: Operation, nowMs: number) => void,
    onAbort: (operation: Operation) => void,
    onTurn: (operation: Operation) => void,
  ) {
    this.order = new CallOrder(onTurn);
    this.turn = new Turn(ports.clock, ports.timers);
    this.pool = new OperationPool(this.turn, ports.timers, onDue);
    this.sharedReads = new SharedReads(this.turn, ports.random.uint32());
    this.lanes = new Lanes(ports.clock, (link) => this.pump(link));
    this.#signals = new SignalWatch(onAbort);
    this.#scratch = scratch;
    this.#statistics = statistics;
    this.#maxQueued = settings.maxQueued;
    this.#waitingMax = settings.maxQueued + settings.maxInFlight;
  }

  /** The number of operations that wait for a connection, for capacity on one, or for earlier calls. */
  get queued(): number {
    return this.#queued + this.#waiting;
  }

  /** The number of unfinished operations, without internal ones. */
  get live(): number {
    return this.pool.live - this.#internalCount;
  }

  /** Starts an operation's time limit and listens to its signal. */
  begin(operation: Operation): void {
    if (operation.form === Form.own) this.#internalCount++;
    operation.deadlineAt = this.turn.readClock() + operation.timeoutMs;
    this.pool.scheduleNextCheck(operation);
    if (operation.signal !== undefined) this.#signals.add(operation, operation.signal);
  }

  /** Creates an operation for a subset of a batch's keys, with the same options, deadline and abort signal. */
  fork(operation: Operation, part: BatchPart | undefined): Operation {
    const fork = this.pool.take();
    fork.opcode = operation.opcode;
    fork.form = operation.form;
    fork.level = operation.level;
    fork.isWrite = operation.isWrite;
    fork.ttlMs = operation.ttlMs;
    fork.expiresAtMs = operation.expiresAtMs;
    fork.timeoutMs = operation.timeoutMs;
    fork.deadlineAt = operation.deadlineAt;
    fork.window = operation.window;
    fork.attempts = operation.attempts;
    fork.stays = operation.stays;
    fork.lastError = operation.lastError;
    fork.leftLink = operation.leftLink;
    fork.signal = operation.signal;
    fork.part = part;
    if (fork.signal !== undefined) this.#signals.add(fork, fork.signal);
    this.pool.scheduleNextCheck(fork);
    return fork;
  }

  /** The place of a plain read or write of one key: `known` while that is still in its queue, or else a new one. Hot path. */
  placeOf({ isWrite, level }: Operation, key: Key, hash: number, known: QueuedCall | undefined): QueuedCall {
    if (known?.queue !== undefined) return known;
    const place = this.order.enter(isWrite ? Kind.write : Kind.read, hash);
    if (!isWrite) return place;
    this.sharedReads.noteWrite(level);
    place.key = key;
    place.level = level;
    return place;
  }

  /** Holds an operation until `CallOrder` says that its turn may have come. */
  wait(operation: Operation, place: QueuedCall): void {
    if (this.#waiting >= this.#waitingMax && operation.attempts === 0) {
      this.fail(operation, queueFullError(this.#maxQueued));
      return;
    }
    operation.state = State.waiting;
    place.waiting = operation;
    this.#waiting++;
  }

  /** Lets a plain write end with a later one to its key, whose next attempt is then stamped above the bounds of both. */
  endWith(write: Operation, place: QueuedCall, later: QueuedCall): void {
    this.order.end(place, 'none');
    write.state = State.waiting;
    later.floor = Math.max(later.floor, place.floor);
    (later.repeat as Repeat).attempts.coversOthers = true;
    later.overwritten ??= [];
    later.overwritten.push({ operation: write, number: write.number });
    for (const earlier of place.overwritten ?? []) later.overwritten.push(earlier);
    place.overwritten = undefined;
  }

  /**
   * Notes that the last attempt of a plain write may have been applied, so that the next one is stamped above its bound. The caller
   * gives its answer, or the loss of that, to the result.
   */
  giveUp(operation: Operation): LateReply {
    const places = placesOf(operation);
    for (const place of places) {
      this.#statistics.repeats++;
      this.order.doubt(place);
      place.floor = Math.max(place.floor, operation.terms.bound);
      place.repeat ??= { attempts: new EarlierAttempts(), leftAtWallMs: operation.sentAtWallMs, error: undefined };
      place.repeat.attempts.coversOthers ||= place.overwritten !== undefined;
      place.repeat.attempts.add(Math.max(operation.sentAtCounter, place.queue?.acknowledgedCounter ?? 0));
    }
    return new LateReply(this.order, places);
  }

  /** Lets later calls pass an operation that cannot be repeated, since its node has gone silent. */
  strand(operation: Operation): void {
    for (const place of placesOf(operation)) this.order.strand(place);
  }

  /** Sends an operation, or queues it while its link is full. A single key must be in `KeyScratch` already. Hot path. */
  sendOrQueue(operation: Operation, main: Link): void {
    const { lane } = operation;
    const link = lane === undefined ? main : this.lanes.pick(main, lane, operation.hasEffect);
    operation.link = link;
    if (operation.place !== undefined)
      this.order.depart(operation.place, link, operation.prepared?.caller?.sequence ?? 0);
    if (this.#endLateRetry(operation)) return;
    if (link.hasCapacity && link.queue.length === 0) {
      operation.state = State.sent;
      link.request(operation, this.turn.nowMs());
    } else this.#queueOrShed(operation, link);
  }

  /** Sends the operations queued on `link` while it has capacity. */
  pump(link: Link): void {
    while (link.hasCapacity) {
      const operation = link.queue.shift();
      if (operation === undefined) return;
      this.#queued--;
      // The answer to its first attempt has come while the repeat was queued.
      if (operation.place?.repeat?.attempts.outcome === 'applied') {
        this.succeed(operation, undefined);
        continue;
      }
      if (this.#endLateRetry(operation)) continue;
      const nowMs = this.turn.nowMs();
      if (link.window.isOverloaded && isTooLateToWrite(operation, nowMs)) {
        this.fail(operation, timeoutError(operation, false));
        continue;
      }
      link.window.onDequeued(nowMs);
      // Its node can be silent only from now on.
      this.pool.scheduleNextCheck(operation);
      this.#scratch.load(operation.key);
      operation.state = State.sent;
      link.request(operation, nowMs);
    }
  }

  /** Queues an operation until a node is connected or its deadline passes. */
  park(operation: Operation): void {
    // It may have to fail, but not at once: a caller that repeats it would starve the event loop.
    this.pool.setDueTime(operation, Math.min(operation.deadlineAt, this.turn.nowMs() + SHED_DELAY_MS));
    this.#enqueue(operation, this.#parked);
  }

  isParked(operation: Operation): boolean {
    return operation.list === this.#parked;
  }

  /** Removes and returns all operations that wait for a node. */
  takeParked(): Operation[] {
    return inCallOrder(this.#takeAll(this.#parked));
  }

  /** Removes and returns all operations that are queued on `link`. */
  takeQueued(link: Link): Operation[] {
    return this.#takeAll(link.queue);
  }

  leaveQueue(operation: Operation): void {
    const { list, place } = operation;
    if (list !== undefined) {
      list.remove(operation);
      this.#queued--;
    } else if (place?.waiting === operation) {
      place.waiting = undefined;
      this.#waiting--;
    }
  }

  /** Takes an operation off the connection that it was sent on or waits for. */
  detachFromLink(operation: Operation): void {
    if (operation.link === undefined) return;
    operation.link = undefined;
    operation.chunksAtCheck = -1;
    for (const place of placesOf(operation)) this.order.comeBack(place);
  }

  succeed(operation: Operation, value: unknown): void {
    const { resolve, form, place } = operation;
    if (form !== Form.own) this.#statistics.succeeded++;
    const isOwnPlace = operation.prepared?.caller === undefined;
    this.retire(operation);
    if (isOwnPlace) this.#endPlace(place, undefined);
    resolve(value as never);
  }

  fail(operation: Operation, given: MemDbError): void {
    const { reject, part, form, call, calledKey, place } = operation;
    const isOwnPlace = operation.prepared?.caller === undefined;
    const error = isOwnPlace && place?.isInDoubt === true ? repeatFailedError(given) : given;
    if (part === undefined && form !== Form.own) this.#countFailure(error);
    this.retire(operation);
    if (isOwnPlace) this.#endPlace(place, error);
    else if (place !== undefined) this.order.comeBack(place);
    if (part === undefined) reject(call === undefined ? error : withCall(error, call, calledKey));
    else for (const index of part.indexes) this.failKey(part.batch, index, error);
  }

  succeedKey(batch: Batch, index: number, value: unknown): void {
    this.#statistics.succeeded++;
    this.#endPlace(batch.places[index], undefined);
    batch.succeed(index, value);
  }

  failKey(batch: Batch, index: number, given: MemDbError): void {
    const place = batch.places[index];
    const error = place?.isInDoubt === true ? repeatFailedError(given) : given;
    this.#countFailure(error);
    this.#endPlace(place, error);
    batch.fail(index, error);
  }

  /** Takes a call out of its queue, and ends the earlier writes that end with it. Hot path. */
  #endPlace(place: QueuedCall | undefined, error: MemDbError | undefined): void {
    if (place === undefined) return;
    this.order.end(place, error === undefined ? 'applied' : error.outcome === 'unknown' ? 'maybe' : 'none');
    if (place.overwritten === undefined) return;
    for (const earlier of place.overwritten) {
      const operation = earlier.operation as Operation;
      if (operation.number !== earlier.number) continue;
      if (error === undefined) this.succeed(operation, undefined);
      else this.fail(operation, operation.lastError ?? error);
    }
  }

  /** Releases an operation that has ended, or whose keys were handed to other operations. */
  retire(operation: Operation): void {
    this.leaveQueue(operation);
    operation.chunksAtCheck = -1;
    if (operation.signal !== undefined) this.#signals.drop(operation, operation.signal);
    if (operation.form === Form.own) this.#internalCount--;
    operation.call = operation.calledKey = undefined;
    this.pool.release(operation);
    if (this.#whenIdle !== undefined && this.live === 0) {
      const callback = this.#whenIdle;
      this.#whenIdle = undefined;
      callback();
    }
  }

  /** Calls `callback` as soon as no operation is unfinished, not counting internal ones such as pings. */
  whenIdle(callback: () => void): void {
    if (this.live === 0) callback();
    else this.#whenIdle = callback;
  }

  /** Fails a refused write with its refusal if a queue or a late timer has held it for too long. Returns whether it did. Hot path. */
  #endLateRetry(operation: Operation): boolean {
    const { attempts, lastError } = operation;
    if (attempts === 0 || lastError === undefined || !operation.hasEffect) return false;
    if (!isTooLateToRetry(operation, this.turn.nowMs())) return false;
    this.fail(operation, retriesTimedOutError(lastError, attempts, operation.timeoutMs));
    return true;
  }

  /**
   * Queues an operation if it is expected to be sent within half its time limit, and refuses it otherwise. The refusal
   * is delayed, because a caller that retries at once would starve the event loop. The queue may shrink meanwhile.
   */
  #queueOrShed(operation: Operation, link: Link): void {
    const { queue, window } = link;
    if (queue.length === 0) window.onFirstQueued();
    // Queued repeats vanish at once when their first attempt is answered.
    const isCrowded = queue.first?.place?.repeat === undefined && window.waitMs(queue.length) > operation.timeoutMs / 2;
    const passesOthers = operation.attempts > 0 || (operation.lane !== undefined && link === link.main);
    if (passesOthers || operation.prepared !== undefined || !isCrowded) {
      this.#enqueue(operation, queue, passesOthers && placesOf(operation).every(isFirst));
    } else if (operation.lastError !== undefined) {
      this.fail(operation, operation.lastError);
    } else if (
      operation.deadlineAt - this.turn.nowMs() < operation.timeoutMs - SHED_DELAY_MS / 2 &&
      operation.place?.earlier
    ) {
      // It has waited behind a call that was shed, and would hold up the next in turn.
      this.fail(operation, backlogError(link.node, queue.length));
    } else {
      this.detachFromLink(operation);
      operation.lastError = backlogError(link.node, queue.length);
      operation.state = State.backingOff;
      this.pool.setDueTime(operation, this.turn.nowMs() + SHED_DELAY_MS);
    }
  }

  #enqueue(operation: Operation, list: OperationList, isAtFront = false): void {
    if (this.#queued >= this.#maxQueued && operation.lane === undefined) {
      this.fail(operation, queueFullError(this.#maxQueued));
      return;
    }
    operation.state = State.queued;
    this.#queued++;
    if (isAtFront) list.unshift(operation);
    else list.push(operation);
  }

  #takeAll(list: OperationList): Operation[] {
    const taken: Operation[] = [];
    for (let next = list.shift(); next !== undefined; next = list.shift()) taken.push(next);
    this.#queued -= taken.length;
    return taken;
  }

  #countFailure(error: MemDbError): void {
    if (error.outcome === 'unknown') this.#statistics.unknown++;
    else this.#statistics.notApplied++;
  }
}

/** Its answer would hardly come in time, and its outcome would then be unknown. */
function isTooLateToWrite({ hasEffect, deadlineAt, timeoutMs }: Operation, nowMs: number): boolean {
  return hasEffect && deadlineAt - nowMs < timeoutMs * TIME_LEFT_SHARE_MIN;
}

/** Of a frame, those of its keys. */
export function placesOf({ part, place }: Operation): QueuedCall[] {
  if (part !== undefined) return part.indexes.flatMap((index) => part.batch.places[index] ?? []);
  return place === undefined ? [] : [place];
}

export function isPlainAdd({ place, prepared }: Operation): boolean {
  return place?.kind === Kind.commuting && prepared?.caller === undefined;
}
