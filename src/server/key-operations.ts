import {
  Consistency,
  KEY_REQUEST_FIXED_BYTES,
  Opcode,
  OutgoingBuffer,
  RequestOption,
  TTL_BYTES,
  writeCounter,
} from '@memdb/protocol';
import type { ReplicaSet, ReplicaSets } from '../cluster/epochs/replica-sets.js';
import type { LocalReads } from '../keys/local-reads.js';
import type { KeyValue } from '../model/key-value.js';
import type { Replies, ReplyError } from '../replies/replies.js';
import type { Asker, Request } from '../replies/request.js';
import type { Traces } from '../replies/traces.js';
import { heldBytesOf, isSerialWrite, type SerialOperation } from '../serial/operation.js';
import type { Store } from '../storage/store.js';
import { NOT_REPLICA } from './refusals.js';
import type { SessionOrder, SessionOrderOptions } from './session-order.js';

export interface KeyOperationsOptions extends SessionOrderOptions {
  readonly order: SessionOrder;
  readonly sets: ReplicaSets;
  readonly localReads: LocalReads;
  readonly store: Store;
  readonly replies: Replies;
  readonly traces: Traces;
}

/**
 * Routes the operations on keys that `Operations` has checked: to a part of this node, or to another node. An operation waits
 * for conflicting earlier ones of its session (`SessionOrder`).
 */
export class KeyOperations {
  readonly #options: KeyOperationsOptions;
  readonly #order: SessionOrder;
  /** The body of a request that is forwarded. */
  readonly #body: OutgoingBuffer = new OutgoingBuffer();

  constructor(options: KeyOperationsOptions) {
    this.#options = options;
    this.#order = options.order;
  }

  /** A get, set, delete, contains or quorumGet to which its client has given no id, of a key with this set of owners. Hot. */
  run(request: Request, set: ReplicaSet): void {
    // Nothing is in the way of most.
    const isPlain = request.consistency !== Consistency.serial;
    if (isPlain && set.coordinates && this.#order.isIdle(request.keyValue.hash)) this.#do(request, set);
    else this.#runInOrder(request);
  }

  #runInOrder(request: Request): void {
    const { order, replies } = this.#options;
    if (!order.hasLine(request.target.session, request.keyValue.hash) && this.#begin(request)) return;
    const copy = request.copy();
    const { target, opcode, correlation, deadlineMs, keyValue } = copy;
    const fail = (error: ReplyError): void => replies.error(target, opcode, correlation, error);
    const bytes = keyValue.bytes.length;
    order.add(keyValue.hash, { target, deadlineMs, bytes, begin: () => this.#begin(copy), fail });
  }

  /** An operation at consistency `serial`. */
  runSerially(operation: SerialOperation, { target, isForwarded, epoch }: Request): void {
    const { serial, order } = this.#options;
    const { task, opcode, key, hash, deadlineMs } = operation;
    const isWrite = isSerialWrite(operation);
    const begin = (): boolean => {
      const member = serial.placeOf(hash, opcode, isForwarded);
      const mayBegin = order.mayBegin(target.session, hash, isWrite, true, member, isForwarded);
      if (mayBegin) serial.submit(operation, isForwarded, epoch);
      return mayBegin;
    };
    // Adds to a counter commute, and a resolve asks about another operation.
    if (task.kind === 'add' || task.kind === 'resolve') serial.submit(operation, isForwarded, epoch);
    else if (order.hasLine(target.session, hash) || !begin()) {
      const fail = (error: ReplyError): void => serial.coordinator.fail(operation, error);
      order.add(hash, { target, deadlineMs, bytes: key.length + heldBytesOf(task), begin, fail });
    }
  }

  /**
   * A plain read was told that the key is serial, and goes on as a round. Plain writes of its session that it began beside may
   * become rounds at another node: it stays behind them, and in front of what waits for it.
   */
  onSerial(asker: Asker, key: Uint8Array, hash: number): void {
    const { serial, order, replies } = this.#options;
    const { target, opcode, correlation, deadlineMs } = asker;
    const begin = (): boolean => {
      const mayBegin = order.mayBegin(target.session, hash, false, true, serial.placeOf(hash, opcode, false), false);
      if (mayBegin) serial.onRead(asker, key, hash);
      return mayBegin;
    };
    const fail = (error: ReplyError): void => replies.error(target, opcode, correlation, error);
    if (!begin()) order.add(hash, { target, deadlineMs, bytes: key.length, begin, fail }, true);
  }

  /** Has the operation done, unless an earlier one of its session has to end first: then it is false. Hot. */
  #begin(request: Request): boolean {
    const { opcode, consistency, isForwarded, keyValue } = request;
    const { self, sets, order, forwarder, serial } = this.#options;
    const { hash } = keyValue;
    const { session } = request.target;
    const isWrite = opcode === Opcode.set || opcode === Opcode.delete;
    if (consistency !== Consistency.serial || opcode === Opcode.quorumGet) {
      const set = sets.ofHash(hash);
      const member = set.coordinates ? self : forwarder.choose(sets.preferenceOfHash(hash));
      if (order.mayBegin(session, hash, isWrite, false, member, isForwarded)) {
        this.#do(request, set);
        return true;
      }
      // On a key that is known to be serial it goes the way of the serial operations in front of it.
      if (!set.coordinates || !this.#isSerial(keyValue)) return false;
    }
    if (!order.mayBegin(session, hash, isWrite, true, serial.placeOf(hash, opcode, false), isForwarded)) return false;
    // The client gave it no id, so its coordinator does.
    if (isWrite) serial.onWrite(request, undefined);
    else serial.onRead(request, keyValue.copyKey(), hash);
    return true;
  }

  #isSerial({ hash, view, keyStart, keyLength }: KeyValue): boolean {
    const { store } = this.#options;
    return store.lookup(hash, view, keyStart, keyLength) && store.found.serial;
  }

  /** Has a plain operation done. Hot. */
  #do(request: Request, set: ReplicaSet): void {
    const { opcode } = request;
    if (!set.coordinates) this.#forward(request);
    else if (opcode === Opcode.set || opcode === Opcode.delete) this.#write(request, set);
    else {
      // One owner, and no change pending: its version is that of every quorum.
      const isAlone = set.majority === 1 && set.nextMajority === 0;
      const isLocal = opcode !== Opcode.quorumGet && (isAlone || request.consistency === Consistency.one);
      if (isLocal) this.#options.localReads.read(request);
      else this.#options.reads.read(request);
    }
  }

  #write(request: Request, set: ReplicaSet): void {
    const { writes, traces, store } = this.#options;
    writes.write(request, set);
    const { trace } = request.target;
    if (trace !== undefined) traces.followWrite(trace, set, store.lastLsn);
  }

  /** One of the owners does it. */
  #forward(request: Request): void {
    const { target, opcode, correlation, keyValue } = request;
    const { forwarder, sets, replies } = this.#options;
    // It was an owner when the request began to wait.
    if (request.isForwarded) {
      replies.error(target, opcode, correlation, NOT_REPLICA);
      return;
    }
    const { hash } = keyValue;
    const body = this.#body;
    writeKeyBody(body, request);
    forwarder.forward(request, sets.preferenceOfHash(hash), hash, body.bytes.subarray(0, body.end));
    body.clearAndShrink();
  }
}

/** Writes the body of a get, set, delete, contains or quorumGet as clients send it. */
function writeKeyBody(out: OutgoingBuffer, { consistency, ttlMs, tellsDeadline, keyValue }: Request): void {
  const { bytes, view, keyStart, keyLength, valueStart, valueLength } = keyValue;
  const options = (ttlMs === 0 ? 0 : RequestOption.ttl) | (tellsDeadline ? RequestOption.deadline : 0);
  const at = out.reserve(KEY_REQUEST_FIXED_BYTES);
  out.view.setUint32(at, consistency | (options << 8) | (keyLength << 16), true);
  out.appendRange(bytes, view, keyStart, keyLength);
  if (ttlMs !== 0) {
    const ttlStart = out.reserve(TTL_BYTES);
    writeCounter(out.view, ttlStart, ttlMs);
  }
  out.appendRange(bytes, view, valueStart, valueLength);
}
