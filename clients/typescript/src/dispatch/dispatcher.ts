import {
  decodeErrorBody,
  Flag,
  FRAME_HEADER_BYTES,
  featureOf,
  frameFlags,
  type MemDbError,
  Namespace,
  Opcode,
} from '@memdb/protocol';
import type { Link, OperationHandler } from '../connection/link.js';
import type { Turn } from '../connection/turn.js';
import type { Random } from '../ports.js';
import { BatchPart } from '../request/batch.js';
import {
  abortedError,
  clusterResetError,
  keyLengthError,
  lostRequestError,
  nodeUnreachableError,
  olderNodeError,
  refusedKeyError,
  retriesTimedOutError,
  silentNodeError,
  timeoutError,
  unreachableError,
} from '../request/failures.js';
import { isValidKeyLength, type KeyScratch } from '../request/key-scratch.js';
import { Form, type Lane, type Operation, State } from '../request/operation.js';
import type { PreparedRequest, Target } from '../request/prepared-request.js';
import { readReply } from '../request/reply-reader.js';
import { isTooLateToRetry, retryDelayMs } from '../request/retry.js';
import { Batches } from './batches.js';
import { Operations, type OperationsContext } from './operations.js';
import type { Routes } from './routes.js';
import type { Statistics } from './statistics.js';

/** The dependencies and callbacks that the client passes to its dispatcher. */
export interface DispatcherContext extends OperationsContext {
  /** Called when a node's answer shows that the client's topology is out of date. */
  onStaleTopology(link: Link): void;
  /** Lets no request be sent on an untested connection if the program has stood for long. */
  checkForPause(): void;
  connections(): Reachability;
}

/** Why no node is connected; see `Connections`. */
export interface Reachability {
  readonly unreachableReason: string;
  readonly refusalOfKey: MemDbError | undefined;
  readonly isKeyRefused: boolean;
}

/**
 * Decides which connection an operation takes, whether it is retried after a failure, and when it is given up.
 * Invariant: **a plain write that was sent is never sent again, unless it was answered `not-applied`**. Otherwise a
 * delayed first attempt could overwrite a newer write of another client.
 */
export class Dispatcher implements OperationHandler {
  /** The routing table of the current topology; undefined until the first topology arrives. */
  routes: Routes | undefined = undefined;
  /** The number of cluster resets seen: how often the client's diskless cluster has restarted without its data. */
  era = 0;
  readonly operations: Operations;
  readonly turn: Turn;
  readonly checkForPause: () => void;
  readonly #context: DispatcherContext;
  readonly #scratch: KeyScratch;
  readonly #statistics: Statistics;
  readonly #random: Random;
  readonly #batches: Batches;

  constructor(context: DispatcherContext) {
    this.#context = context;
    this.checkForPause = context.checkForPause;
    this.#scratch = context.scratch;
    this.#statistics = context.statistics;
    this.#random = context.ports.random;
    this.operations = new Operations(
      context,
      (operation, nowMs) => this.#onOperationTimer(operation, nowMs),
      (operation) => this.abort(operation),
    );
    this.turn = this.operations.turn;
    this.#batches = new Batches(this.operations, context.scratch, (operation) => this.dispatch(operation));
  }

  /** Starts the timeout of an operation and sends it. The caller takes it from the pool and fills it in first. */
  start(operation: Operation): void {
    this.operations.begin(operation);
    this.checkForPause();
    this.dispatch(operation);
  }

  /** Starts an operation with an absolute deadline, so that several attempts of one call can share it. */
  startWithDeadline(operation: Operation, deadlineAt: number): void {
    this.operations.begin(operation);
    this.checkForPause();
    operation.deadlineAt = deadlineAt;
    this.#armTimerAndDispatch(operation);
  }

  /** Sends an internal request (topology, ping) on the given connection, or in a lane beside it. It is not retried. */
  sendInternalRequest(
    link: Link,
    request: PreparedRequest,
    timeoutMs: number,
    resolve: (value: unknown) => void,
    reject: (error: MemDbError) => void,
    lane?: Lane,
  ): void {
    const operation = this.operations.pool.take();
    operation.form = Form.own;
    operation.opcode = request.opcode;
    operation.prepared = request;
    operation.isWrite = false;
    operation.timeoutMs = timeoutMs;
    operation.resolve = resolve;
    operation.reject = reject;
    this.operations.begin(operation);
    operation.lane = lane;
    if (lane !== undefined) {
      this.operations.sendOrQueue(operation, link);
      return;
    }
    operation.link = link;
    operation.state = State.sent;
    link.request(operation, this.turn.nowMs());
  }

  /** Finds the connection for an operation, and sends or queues it there. Hot path for operations on one key. */
  dispatch(operation: Operation): void {
    const { routes } = this;
    const { part, prepared } = operation;
    if (part === undefined && prepared === undefined) {
      const keyLength = this.#scratch.load(operation.key);
      if (isValidKeyLength(keyLength, operation.opcode === Opcode.set)) this.#dispatchKey(operation);
      else this.operations.fail(operation, keyLengthError(keyLength));
      return;
    }
    if (routes !== undefined && part !== undefined) {
      this.#batches.splitAndSend(operation, part, routes);
      return;
    }
    if (prepared?.era !== undefined && prepared.era !== this.era) {
      this.operations.fail(operation, clusterResetError());
      return;
    }
    if (routes === undefined || prepared === undefined) this.operations.park(operation);
    else if (prepared.target.kind === 'owners') this.#dispatchNamed(operation, prepared.target, routes);
    else {
      const link = routes.pickLinkForTarget(prepared.target, operation.attempts);
      if (link === undefined) this.operations.park(operation);
      else this.operations.sendOrQueue(operation, link);
    }
  }

  /** Dispatches the operations that waited for a connection, now that one is ready. */
  dispatchParkedOperations(): void {
    for (const operation of this.operations.takeParked()) this.dispatch(operation);
  }

  /** Counts a cluster reset, and forgets the order of earlier writes, as keys hash differently in the new cluster. */
  onClusterReset(): void {
    this.era++;
    this.operations.order.forgetAllWrites();
  }

  /** Fails the operations that wait for a connection, once the nodes have refused the access key. */
  failParkedOperations(): void {
    const refusal = this.#context.connections().refusalOfKey;
    if (refusal === undefined) return;
    for (const operation of this.operations.takeParked()) this.operations.fail(operation, refusedKeyError(refusal));
  }

  pump(link: Link): void {
    this.operations.pump(link);
  }

  reply(operation: Operation, link: Link, bytes: Uint8Array, view: DataView, frame: number, end: number): void {
    const flags = frameFlags(view, frame);
    const { form, part, prepared } = operation;
    if ((flags & Flag.error) !== 0) {
      this.#onErrorReply(operation, link, decodeErrorBody(bytes, view, frame + FRAME_HEADER_BYTES, end));
    } else if (part !== undefined) {
      const refusal = this.#batches.processBatchReply(operation, part, bytes, view, frame, end);
      if (refusal === undefined) this.operations.retire(operation);
      else this.#onErrorReply(operation, link, refusal);
    } else if (prepared !== undefined) {
      this.operations.succeed(operation, prepared.read(bytes, view, frame + FRAME_HEADER_BYTES, end));
    } else this.operations.succeed(operation, readReply(form, bytes, view, frame, end, flags));
  }

  connectionLost(link: Link, sent: readonly Operation[], error: MemDbError): void {
    const unsent = this.operations.takeQueued(link);
    // Unbind all of them first, so that a rerouted write does not follow one that is still bound to this connection.
    for (const operation of unsent) this.operations.detachFromLink(operation);
    for (const operation of sent) this.operations.detachFromLink(operation);
    for (const operation of sent) {
      const lost = lostRequestError(operation, error);
      if (operation.hasEffect || operation.form === Form.own) this.operations.fail(operation, lost);
      else this.#retry(operation, lost, 0);
    }
    for (const operation of unsent) this.dispatch(operation);
  }

  /** Routes and sends a single-key operation. Its key must already be loaded into the shared `KeyScratch` buffer. */
  #dispatchKey(operation: Operation): void {
    const { operations, routes } = this;
    if (routes === undefined) {
      operations.park(operation);
      return;
    }
    operation.hash = this.#scratch.hash(routes.hashSeed);
    if (operation.isWrite) this.#dispatchWrite(operation, routes);
    else this.#dispatchRead(operation, routes);
  }

  #dispatchWrite(operation: Operation, routes: Routes): void {
    const { operations } = this;
    const { order } = operations;
    const { hash } = operation;
    if (operations.recallSharedReads(hash, routes)) this.#scratch.load(operation.key);
    if (this.#batches.readBeforeWrite(hash)) this.#scratch.load(operation.key);
    operations.sharedReads.noteWrite(operation.level);
    if (operation.sequence === 0) operation.sequence = order.registerWrite(hash);
    else if (operation.lastError !== undefined && !order.isLatestWrite(hash, operation.sequence)) {
      operations.fail(operation, operation.lastError);
      return;
    }
    const link = order.linkInUse(hash) ?? routes.pick(hash, operation.attempts);
    if (link === undefined) {
      operations.park(operation);
      return;
    }
    order.bindKeyToLink(hash, link);
    operations.sendOrQueue(operation, link);
  }

  #dispatchRead(operation: Operation, routes: Routes): void {
    const { operations } = this;
    const { order, sharedReads } = operations;
    const { hash, attempts } = operation;
    const shared = order.linkInUse(hash) === undefined ? sharedReads.share(operation, routes) : undefined;
    if (attempts === 0) operation.wasDiverted = shared !== undefined && shared !== routes.pick(hash, 0);
    if (shared !== undefined) {
      operations.sendOrQueue(operation, shared);
      return;
    }
    if (operations.recallSharedReads(hash, routes)) this.#scratch.load(operation.key);
    const link =
      order.linkForRead(hash, attempts) ?? routes.pick(hash, operation.wasDiverted ? attempts - 1 : attempts);
    if (link === undefined) operations.park(operation);
    else operations.sendAsUsual(operation, link);
  }

  /** Routes and sends a prepared request for the replicas of a key or counter. */
  #dispatchNamed(operation: Operation, { name, skip }: Target & { kind: 'owners' }, routes: Routes): void {
    const { operations } = this;
    const hash = this.#scratch.hashOf(name, routes.hashSeed);
    operation.hash = hash;
    operations.recallSharedReads(hash, routes);
    if (operation.hasEffect) {
      this.#batches.readBeforeWrite(hash);
      if (name.namespace === Namespace.key) operations.sharedReads.noteSerialWrite(hash);
    }
    const link = routes.pick(hash, skip + operation.attempts);
    if (link === undefined) operations.park(operation);
    else operations.sendAsUsual(operation, link);
  }

  #onErrorReply(operation: Operation, link: Link, refusal: MemDbError): void {
    const { part, opcode } = operation;
    const needed = featureOf(opcode);
    // Operations since release 0.6.0 have no bit, so only that release's message shows its age.
    const isUnknown = needed === 0 ? refusal.message.includes('does not know operation') : !link.hasFeature(needed);
    const isTooOld = isUnknown && !refusal.retryable;
    const error = isTooOld ? olderNodeError(link.node, refusal) : refusal;
    if (part !== undefined && !part.isAlone && (error.code === 'batch-too-large' || error.code === 'frame-too-large')) {
      this.operations.detachFromLink(operation);
      operation.part = new BatchPart(part.batch, part.indexes, true);
      this.dispatch(operation);
      return;
    }
    if (error.code === 'overloaded' && operation.prepared === undefined) link.onOverloaded();
    if (error.code === 'unavailable') link.main.isUnavailable = true;
    if (error.code === 'shutting-down') link.main.drain();
    if (error.code === 'wrong-epoch' || error.code === 'not-replica') this.#context.onStaleTopology(link);
    const delayMs = retryDelayMs(operation, error, this.routes?.replicas ?? 1, this.#random);
    if (delayMs === undefined) this.operations.fail(operation, error);
    else this.#retry(operation, error, delayMs);
  }

  #retry(operation: Operation, error: MemDbError, delayMs: number): void {
    const nowMs = this.turn.nowMs();
    this.operations.detachFromLink(operation);
    operation.lastError = error;
    operation.attempts++;
    if (isTooLateToRetry(operation, nowMs + delayMs)) {
      this.operations.fail(operation, retriesTimedOutError(error, operation.attempts, operation.timeoutMs));
      return;
    }
    this.#statistics.retries++;
    if (delayMs === 0) this.#armTimerAndDispatch(operation);
    else {
      operation.state = State.backingOff;
      this.operations.pool.setDueTime(operation, nowMs + delayMs);
    }
  }

  #armTimerAndDispatch(operation: Operation): void {
    this.operations.pool.scheduleNextCheck(operation);
    this.dispatch(operation);
  }

  /** Handles an operation's timer: times it out, retries it after a back-off, or fails over from a silent node. */
  #onOperationTimer(operation: Operation, nowMs: number): void {
    const { state, link } = operation;
    if (nowMs >= operation.deadlineAt) {
      this.#failWithTimeout(operation);
      return;
    }
    operation.prepared?.waiter?.onUnanswered();
    if (this.operations.isParked(operation) && this.#context.connections().isKeyRefused) {
      this.failParkedOperations();
      return;
    }
    if (state === State.backingOff) {
      this.#armTimerAndDispatch(operation);
      return;
    }
    this.operations.pool.scheduleNextCheck(operation);
    if (link === undefined) return;
    const isQueued = state === State.queued;
    // Queued operations and long polls expect no reply now, so they rely on other requests to detect a silent node.
    const reliesOnOthers = isQueued || (state === State.sent && operation.prepared?.isLongPoll === true);
    const isStuck = !reliesOnOthers && link.chunks === operation.chunksAtCheck && this.#isLastChance(operation);
    operation.chunksAtCheck = link.chunks;
    const isSilent = reliesOnOthers
      ? link.main.isSilent
      : state === State.sent && link.chunks === operation.chunksAtSend;
    if (!isSilent && !isStuck) return;
    link.isSilent = true;
    link.main.isSilent = true;
    if (operation.hasEffect || operation.form === Form.own) return;
    // The node that it has left was alive, so this read is slow, and would be abandoned at each node in turn.
    if (!reliesOnOthers && !isStuck && operation.leftLink?.isSilent === false) return;
    const other = this.routes?.pickAnyLink();
    if (other === undefined || other.isSilent) return;
    if (isQueued) this.operations.leaveQueue(operation);
    else link.abandon(operation);
    if (!reliesOnOthers) operation.leftLink ??= link;
    this.#retry(operation, silentNodeError(link.address), 0);
  }

  /**
   * Whether a read must now leave a node that has said nothing since its previous check, although the node spoke before that, or
   * the read may just be slow. It does not pass a write to its key.
   */
  #isLastChance(operation: Operation): boolean {
    if (operation.hasEffect || operation.form === Form.own || operation.prepared?.target.kind === 'node') return false;
    return this.operations.pool.isLastCheck(operation) && !this.operations.hasWriteToKeyOf(operation);
  }

  #failWithTimeout(operation: Operation): void {
    const isSent = operation.state === State.sent;
    const refusal = this.operations.isParked(operation) ? this.#context.connections().refusalOfKey : undefined;
    let error: MemDbError;
    if (isSent) {
      operation.link?.abandon(operation);
      error = timeoutError(operation, true);
    } else if (refusal !== undefined) error = refusedKeyError(refusal);
    else if (operation.lastError !== undefined) {
      error = retriesTimedOutError(operation.lastError, operation.attempts, operation.timeoutMs);
    } else
      error = this.operations.isParked(operation) ? this.#unroutedError(operation) : timeoutError(operation, false);
    this.operations.fail(operation, error);
  }

  /** The error for an operation for which no suitable node was connected in time. */
  #unroutedError({ prepared, timeoutMs }: Operation): MemDbError {
    const target = prepared?.target;
    if (target?.kind !== 'node' || this.routes === undefined) {
      return unreachableError(timeoutMs, this.#context.connections().unreachableReason);
    }
    const entry = this.routes.nodes.find(({ number }) => number === target.node);
    return nodeUnreachableError(target.node, entry?.address, timeoutMs, entry?.lastError);
  }

  /** Ends an operation whose caller no longer waits for it. */
  abort(operation: Operation): void {
    const isSent = operation.state === State.sent;
    const error = abortedError(operation, isSent);
    if (isSent) operation.link?.abandon(operation);
    this.operations.fail(operation, error);
  }
}
