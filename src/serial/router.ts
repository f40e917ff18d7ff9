import {
  Consistency,
  encodeCounterGet,
  encodeKeyChange,
  encodeSerialAdd,
  encodeSerialRequest,
  Namespace,
  Opcode,
  type OperationId,
} from '@memdb/protocol';
import type { ReplicaSets } from '../cluster/epochs/replica-sets.js';
import type { PeerLink } from '../cluster/links/peer-link.js';
import type { LamportClock } from '../model/lamport-clock.js';
import { SERIAL_EARLY_MAX, SERIAL_VALUES_BYTES_MAX } from '../model/limits.js';
import type { Forwarder } from '../replies/forwarder.js';
import type { Request } from '../replies/request.js';
import { TOO_MANY_EARLY } from '../replies/serial-errors.js';
import { LEASE_SHORT } from '../replies/write-errors.js';
import type { SerialCoordinator } from './coordinator.js';
import { heldBytesOf, isSerialWrite, type SerialAsker, type SerialOperation, serialOperation } from './operation.js';
import { CONNECTIONS_MAX } from './remembered-operations.js';

export interface SerialRouterOptions {
  readonly self: number;
  readonly sets: ReplicaSets;
  readonly lamport: LamportClock;
  readonly forwarder: Forwarder;
  readonly coordinator: SerialCoordinator;
  /** By member number. */
  readonly links: readonly (PeerLink | undefined)[];
}

const READ = { kind: 'read' } as const;

/** An operation that was sent here in an epoch which this node is not in yet. */
interface EarlyOperation {
  readonly operation: SerialOperation;
  readonly epoch: number;
}

/**
 * Sends serial operations to the key's preferred owner, the first live one of its preference list, so that they share
 * rounds and do not outbid each other. If that owner is lost, they go on here or at another owner, under the same id.
 *
 * Invariant: a forwarded operation is forwarded again only in an epoch that is not older than the sender's. So
 * operations do not circle between nodes that know different owners.
 */
export class SerialRouter {
  readonly #options: SerialRouterOptions;
  #early: EarlyOperation[] = [];
  /** Bytes of the values in `#early`. */
  #earlyBytes = 0;
  /** By session. An id names its connection, so that an owner can tell when a retry comes after a later write. */
  readonly #numbers: WeakMap<object, number> = new WeakMap();
  #lastNumber = 0;

  constructor(options: SerialRouterOptions) {
    this.#options = options;
  }

  /** Operations that wait for an epoch. */
  get waiting(): number {
    return this.#early.length;
  }

  /** Another epoch is in force. */
  onEpoch(): void {
    this.#earlyBytes = 0;
    for (const { operation, epoch } of this.#early.splice(0)) this.submit(operation, true, epoch);
  }

  /** Fails the operations whose deadline has passed while they waited for an epoch. */
  sweep(nowMs: number): void {
    if (this.#early.length === 0) return;
    const due = this.#early.filter(({ operation }) => operation.deadlineMs <= nowMs);
    this.#early = this.#early.filter(({ operation }) => operation.deadlineMs > nowMs);
    for (const { operation } of due) {
      this.#earlyBytes -= heldBytesOf(operation.task);
      this.#options.coordinator.expire(operation);
    }
  }

  /** Drives the operation here, or forwards it. `isForwarded`: another node, in `epoch`, chose this one to drive it. */
  submit(operation: SerialOperation, isForwarded: boolean, epoch = 0): void {
    const { self, sets, forwarder, coordinator } = this.#options;
    const { target, opcode, correlation, deadlineMs, hash, task } = operation;
    const member = this.proposerOf(hash, opcode, isForwarded || target === undefined);
    if (member === self) {
      coordinator.add(operation);
      return;
    }
    if (target === undefined) return;
    if (epoch > sets.epoch) {
      // By this node's older epoch, the operation might go back to its sender. It waits for the newer epoch.
      if (this.#early.length >= SERIAL_EARLY_MAX || this.#earlyBytes > SERIAL_VALUES_BYTES_MAX) {
        coordinator.fail(operation, TOO_MANY_EARLY);
        return;
      }
      this.#earlyBytes += heldBytesOf(task);
      this.#early.push({ operation, epoch });
      return;
    }
    const body = this.#bodyOf(operation);
    if (body === undefined) {
      coordinator.fail(operation, LEASE_SHORT);
      return;
    }
    const isOwner = sets.ofHash(hash).coordinates;
    const mayBeApplied = isSerialWrite(operation) && operation.isRepeated;
    const resume = (): void => {
      operation.isRepeated = true;
      operation.isElsewhere = true;
      this.submit(operation, true);
    };
    const owners = isOwner ? Uint16Array.of(member) : sets.preferenceOfHash(hash);
    const serial = { isRepeated: mayBeApplied, resume: isOwner ? resume : undefined };
    forwarder.forward({ target, opcode, correlation, deadlineMs }, owners, hash, body, serial);
  }

  /** Turns a plain write into a serial one. With an `id` it was sent to other owners before, and may be applied. */
  submitWrite(request: Request, id: OperationId | undefined): void {
    const { opcode, keyValue } = request;
    const value = opcode === Opcode.delete ? undefined : keyValue.copyValue();
    const task = { kind: 'write', value, expiresAtMs: keyValue.expiresAtMs } as const;
    const name = { namespace: Namespace.key, key: keyValue.copyKey(), hash: keyValue.hash };
    this.submit(serialOperation(name, task, request, id, id !== undefined), false);
  }

  /** Turns a plain read into a serial one. */
  submitRead(asker: SerialAsker, key: Uint8Array, hash: number): void {
    this.submit(serialOperation({ namespace: Namespace.key, key, hash }, READ, asker, undefined, false), false);
  }

  /** Finishes the quorum read of a counter: reads its register, and adds `entries`, the sum of its entries. */
  submitSum(asker: SerialAsker, key: Uint8Array, hash: number, entries: bigint): void {
    const task = { kind: 'sum', entries } as const;
    const operation = serialOperation({ namespace: Namespace.counter, key, hash }, task, asker, undefined, false);
    // It stays here, because another node would read the entries again.
    this.submit(operation, true);
  }

  /**
   * The member that should drive an operation on a key with this hash; `isChosen` if another node chose this one. While
   * operations on the key are under way here, later ones stay here too, so that they cannot overtake them.
   */
  proposerOf(hash: number, opcode: number, isChosen: boolean): number {
    const { self, sets, forwarder, coordinator } = this.#options;
    if (!sets.ofHash(hash).coordinates) return forwarder.choose(sets.preferenceOfHash(hash));
    // A serial quorumGet has no encoding in which it could be forwarded.
    if (isChosen || opcode === Opcode.quorumGet || coordinator.isBusy(hash)) return self;
    return this.preferredOwner(hash);
  }

  /** The first live owner of a key that this node owns. */
  preferredOwner(hash: number): number {
    const { self, sets, links, forwarder } = this.#options;
    const isLive = (member: number): boolean =>
      member === self || (forwarder.answers(member) && links[member]?.isUp === true);
    return sets.preferenceOfHash(hash).find(isLive) ?? self;
  }

  #numberOf(session: object): number {
    const known = this.#numbers.get(session);
    if (known !== undefined) return known;
    this.#lastNumber = (this.#lastNumber % CONNECTIONS_MAX) + 1;
    this.#numbers.set(session, this.#lastNumber);
    return this.#lastNumber;
  }

  /** Encodes the operation for forwarding. Undefined if it needs an id, and the clock's lease has none left now. */
  #bodyOf(operation: SerialOperation): Uint8Array | undefined {
    const { lamport, self } = this.#options;
    const { task, namespace, key, target } = operation;
    if (isSerialWrite(operation) && operation.id === undefined) {
      const counter = lamport.next(0);
      if (counter === 0) return undefined;
      operation.id = { sequence: counter, sessionLow: self, sessionHigh: this.#numberOf(target?.session ?? this) };
    }
    const { id, isRepeated } = operation;
    if (task.kind === 'add') return encodeSerialAdd({ name: key, amount: task.amount, id, isRepeated });
    if (task.kind === 'sum') return encodeCounterGet(Consistency.quorum, key);
    const bare = { namespace, key, ttlMs: 0, id: undefined, isRepeated: false, expected: undefined, value: undefined };
    switch (task.kind) {
      case 'read':
      case 'settle':
        return encodeSerialRequest(Object.assign(bare, { tellsDeadline: target?.tellsDeadline === true }), false);
      case 'resolve':
        return encodeSerialRequest({ ...bare, id: task.of }, false);
      case 'change':
        return encodeSerialRequest({ ...bare, id, isRepeated, value: encodeKeyChange(task.change) }, false);
      case 'write':
      case 'cas': {
        const { expiresAtMs } = task;
        const isCas = task.kind === 'cas';
        const value = isCas ? task.next : task.value;
        const expected = isCas ? task.expected : undefined;
        return encodeSerialRequest({ namespace, key, ttlMs: 0, expiresAtMs, id, isRepeated, expected, value }, isCas);
      }
    }
  }
}
