import type { MemDbError } from '@memdb/protocol';
import { Lanes } from '../connection/lanes.js';
import type { Link } from '../connection/link.js';
import { Turn } from '../connection/turn.js';
import type { Settings } from '../options.js';
import type { ClientPorts } from '../ports.js';
import type { Batch, BatchPart } from '../request/batch.js';
import { backlogError, queueFullError, retriesTimedOutError, timeoutError } from '../request/failures.js';
import type { KeyScratch } from '../request/key-scratch.js';
import { Form, type Operation, OperationList, State } from '../request/operation.js';
import { isTooLateToRetry } from '../request/retry.js';
import { withCall } from '../request/tracing.js';
import { OpenReads } from './open-reads.js';
import { OperationPool } from './operation-pool.js';
import type { Routes } from './routes.js';
import { SharedReads } from './shared-reads.js';
import { SignalWatch } from './signal-watch.js';
import type { Statistics } from './statistics.js';
import { WriteOrder } from './write-order.js';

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
  readonly order: WriteOrder = new WriteOrder();
  readonly openReads: OpenReads = new OpenReads();
  readonly sharedReads: SharedReads;
  readonly lanes: Lanes;
  readonly #signals: SignalWatch;
  readonly #scratch: KeyScratch;
  readonly #statistics: Statistics;
  readonly #maxQueued: number;
  /** Operations that wait until a node is connected. */
  readonly #parked: OperationList = new OperationList();
  #queued = 0;
  /** The number of internal operations (topology, ping). */
  #internalCount = 0;
  #whenIdle: (() => void) | undefined = undefined;

  /** `onDue` is called when an operation's timer fires, `onAbort` when its signal has fired. */
  constructor(
    { ports, settings, scratch, statistics }: OperationsContext,
    onDue: (operation: Operation, nowMs: number) => void,
    onAbort: (operation: Operation) => void,
  ) {
    this.turn = new Turn(ports.clock, ports.timers);
    this.pool = new OperationPool(this.turn, ports.timers, onDue);
    this.sharedReads = new SharedReads(this.turn, ports.random.uint32());
    this.lanes = new Lanes(ports.clock, (link) => this.pump(link));
    this.#signals = new SignalWatch(onAbort);
    this.#scratch = scratch;
    this.#statistics = statistics;
    this.#maxQueued = settings.maxQueued;
  }

  /** The number of operations that wait for a connection, or for capacity on one. */
  get queued(): number {
    return this.#queued;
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
  fork(operation: Operation, part: BatchPart): Operation {
    const fork = this.pool.take();
    fork.opcode = operation.opcode;
    fork.form = operation.form;
    fork.level = operation.level;
    fork.isWrite = operation.isWrite;
    fork.ttlMs = operation.ttlMs;
    fork.expiresAtMs = operation.expiresAtMs;
    fork.timeoutMs = operation.timeoutMs;
    fork.deadlineAt = operation.deadlineAt;
    fork.attempts = operation.attempts;
    fork.lastError = operation.lastError;
    fork.leftLink = operation.leftLink;
    fork.signal = operation.signal;
    fork.part = part;
    if (fork.signal !== undefined) this.#signals.add(fork, fork.signal);
    this.pool.scheduleNextCheck(fork);
    return fork;
  }

  /** Sends an operation, or queues it while its link is full. A single key must be in `KeyScratch` already. Hot path. */
  sendOrQueue(operation: Operation, main: Link): void {
    const { lane } = operation;
    const link = lane === undefined ? main : this.lanes.pick(main, lane, operation.hasEffect);
    operation.link = link;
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
      if (this.#endLateRetry(operation)) continue;
      const nowMs = this.turn.nowMs();
      if (link.window.isOverloaded && isTooLateToWrite(operation, nowMs)) {
        this.fail(operation, timeoutError(operation, false));
        continue;
      }
      link.window.onDequeued(nowMs);
      // This also covers a batch key that is sent alone, which has `key` set.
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
    return this.#takeAll(this.#parked);
  }

  /** Removes and returns all operations that are queued on `link`. */
  takeQueued(link: Link): Operation[] {
    return this.#takeAll(link.queue);
  }

  leaveQueue(operation: Operation): void {
    if (operation.list === undefined) return;
    operation.list.remove(operation);
    this.#queued--;
  }

  /** Takes an operation off the connection that it was sent on or waits for. */
  detachFromLink(operation: Operation): void {
    if (operation.link === undefined) return;
    operation.link = undefined;
    operation.chunksAtCheck = -1;
    const { part, route } = operation;
    operation.route = undefined;
    if (route === 'shared') this.sharedReads.leaveShared(operation);
    else if (route === 'usual') this.sharedReads.leaveUsual(operation.hash);
    else if (part === undefined) {
      if (operation.isWrite) this.order.unbindKeyFromLink(operation.hash);
    } else if (operation.isWrite) {
      for (const index of part.indexes) this.order.unbindKeyFromLink(part.batch.hashes[index] as number);
    } else {
      for (const index of part.indexes) this.sharedReads.leaveUsual(part.batch.hashes[index] as number);
      if (!part.isAlone) this.openReads.remove(operation, part);
    }
  }

  /** Whether a plain write is unfinished to a key of this read, which has a connection. */
  hasWriteToKeyOf({ part, route, hash }: Operation): boolean {
    const isWritten = (ofKey: number): boolean => this.order.linkInUse(ofKey) !== undefined;
    if (part === undefined) return route !== undefined && isWritten(hash);
    return part.indexes.some((index) => isWritten(part.batch.hashes[index] as number));
  }

  /** Sends a request on one key, other than a plain write, on that key's usual connection. */
  sendAsUsual(operation: Operation, link: Link): void {
    operation.route = 'usual';
    this.sharedReads.enterUsual(operation.hash);
    this.sendOrQueue(operation, link);
  }

  /** Call it before a call that is no shared read; see `SharedReads`. It overwrites `KeyScratch` if it returns true. Hot path. */
  recallSharedReads(hash: number, routes: Routes): boolean {
    let read = this.sharedReads.earliestOf(hash);
    if (read === undefined) return false;
    while (read !== undefined) {
      const { laterShared: later, link: former }: Operation = read;
      const link = routes.pick(read.hash, 0);
      read.wasDiverted = false;
      if (link === former) {
        this.sharedReads.leaveShared(read);
        this.sharedReads.enterUsual(read.hash);
        read.route = 'usual';
      } else {
        this.leaveQueue(read);
        this.detachFromLink(read);
        if (read.state === State.sent) former?.abandon(read);
        this.#scratch.load(read.key);
        if (link === undefined) this.park(read);
        else this.sendAsUsual(read, link);
      }
      // A connection may end when a request is abandoned, and then hands back the others itself.
      read = later?.route === 'shared' ? later : this.sharedReads.earliestOf(hash);
    }
    return true;
  }

  succeed(operation: Operation, value: unknown): void {
    const { resolve, form } = operation;
    if (form !== Form.own) this.#statistics.succeeded++;
    this.retire(operation);
    resolve(value as never);
  }

  fail(operation: Operation, error: MemDbError): void {
    const { reject, part, form, call, calledKey } = operation;
    if (part === undefined && form !== Form.own) this.#countFailure(error);
    this.retire(operation);
    if (part === undefined) reject(call === undefined ? error : withCall(error, call, calledKey));
    else for (const index of part.indexes) this.failKey(part.batch, index, error);
  }

  succeedKey(batch: Batch, index: number, value: unknown): void {
    this.#statistics.succeeded++;
    batch.succeed(index, value);
  }

  failKey(batch: Batch, index: number, error: MemDbError): void {
    this.#countFailure(error);
    batch.fail(index, error);
  }

  /** Releases an operation that has ended, or whose keys were handed to other operations. */
  retire(operation: Operation): void {
    this.leaveQueue(operation);
    this.detachFromLink(operation);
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
    const isCrowded = window.waitMs(queue.length) > operation.timeoutMs / 2;
    const passesOthers = operation.attempts > 0 || (operation.lane !== undefined && link === link.main);
    if (passesOthers || operation.prepared !== undefined || !isCrowded) {
      this.#enqueue(operation, queue, passesOthers);
    } else if (operation.lastError !== undefined) {
      this.fail(operation, operation.lastError);
    } else {
      this.detachFromLink(operation);
      operation.lastError = backlogError(link.node, queue.length);
      operation.state = State.backingOff;
      this.pool.setDueTime(operation, this.turn.nowMs() + SHED_DELAY_MS);
    }
  }

  #enqueue(operation: Operation, list: OperationList, isFirst = false): void {
    if (this.#queued >= this.#maxQueued && operation.lane === undefined) {
      this.fail(operation, queueFullError(this.#maxQueued));
      return;
    }
    operation.state = State.queued;
    this.#queued++;
    if (isFirst) list.unshift(operation);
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
