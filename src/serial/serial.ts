import { Namespace, Opcode, type OperationId } from '@memdb/protocol';
import type { Request } from '../replies/request.js';
import { SerialAcceptor } from './acceptor.js';
import { SerialCoordinator, type SerialCoordinatorOptions } from './coordinator.js';
import { type SerialAsker, type SerialOperation, serialOperation } from './operation.js';
import { SerialRouter, type SerialRouterOptions } from './router.js';
import { SerialSettler } from './settler.js';

export type SerialReplicationOptions = Omit<SerialCoordinatorOptions, 'acceptor' | 'reroute'> &
  Omit<SerialRouterOptions, 'coordinator'> & { readonly hashSeed: number };

const READ = { kind: 'read' } as const;

/** Serial keys at one node: its acceptor, the rounds that it drives, and the way to the nodes that drive the others. */
export class SerialReplication {
  readonly acceptor: SerialAcceptor;
  readonly coordinator: SerialCoordinator;
  readonly #router: SerialRouter;
  readonly #settler: SerialSettler;

  constructor(options: SerialReplicationOptions) {
    const { store, replies, hashSeed, turn } = options;
    this.acceptor = new SerialAcceptor(store, replies, hashSeed, turn);
    this.coordinator = new SerialCoordinator({
      ...options,
      acceptor: this.acceptor,
      reroute: (operation) => this.submit(operation, false),
    });
    this.#router = new SerialRouter({ ...options, coordinator: this.coordinator });
    this.#settler = new SerialSettler({ ...options, coordinator: this.coordinator });
  }

  /** Operations that are not answered yet. */
  get pending(): number {
    return this.coordinator.pending + this.#router.waiting;
  }

  /** An operation of a client, or one that another node sent here in `epoch`, to be driven (`isForwarded`). */
  submit(operation: SerialOperation, isForwarded: boolean, epoch = 0): void {
    this.#router.submit(operation, isForwarded, epoch);
  }

  /** The member that drives an operation on a key now. See `SerialRouter`. */
  placeOf(hash: number, opcode: number, isForwarded: boolean): number {
    return this.#router.placeOf(hash, opcode, isForwarded);
  }

  /** Another epoch is in force. */
  onEpoch(): void {
    this.coordinator.onEpoch();
    this.#router.onEpoch();
  }

  /** A plain write of a serial key; with an id it was sent before, and may have had its effect. */
  readonly onWrite = (request: Request, id: OperationId | undefined): void => {
    const { opcode, keyValue } = request;
    const value = opcode === Opcode.delete ? undefined : keyValue.copyValue();
    const task = { kind: 'write', value, expiresAtMs: keyValue.expiresAtMs } as const;
    const name = { namespace: Namespace.key, key: keyValue.copyKey(), hash: keyValue.hash };
    this.submit(serialOperation(name, task, request, id, id !== undefined), false);
  };

  /** A plain read that was told that the key is serial. */
  readonly onRead = (asker: SerialAsker, key: Uint8Array, hash: number): void => {
    const operation = serialOperation({ namespace: Namespace.key, key, hash }, READ, asker, undefined, false);
    // A quorumGet cannot be asked of another node in this form.
    this.submit(operation, asker.opcode === Opcode.quorumGet);
  };

  /** A read of a counter that has a register, at quorum: its entries were read, and have this sum. */
  readonly onSum = (asker: SerialAsker, key: Uint8Array, hash: number, entries: bigint): void => {
    const task = { kind: 'sum', entries } as const;
    const operation = serialOperation({ namespace: Namespace.counter, key, hash }, task, asker, undefined, false);
    // Another node would read the entries again.
    this.submit(operation, true);
  };

  sweep(nowMs: number, wallMs: number): void {
    this.coordinator.sweep(nowMs);
    this.#router.sweep(nowMs);
    this.#settler.tick(nowMs, wallMs);
  }

  stop(): void {
    this.coordinator.stop();
  }
}
