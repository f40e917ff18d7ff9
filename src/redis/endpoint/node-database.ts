import {
  byteText,
  type ChangeReply,
  type CommandsReply,
  type CommandWords,
  Consistency,
  encodedCommandsBytes,
  type KeyChange,
  MemDbError,
  type Message,
  type ScanPlace,
  type ScanReply,
  TTL_MS_MAX,
  type WatchReply,
  type WatchRequest,
} from '@memdb/protocol';
import type { KeyContent } from '../../model/apply-change.js';
import type { LamportClock } from '../../model/lamport-clock.js';
import type { Timers } from '../../ports/timers.js';
import type { Turn } from '../../ports/turn.js';
import type { ReplyError } from '../../replies/replies.js';
import { LocalClient, type LocalSession, type ResultReceiver } from '../../server/local-client.js';
import type { Operations } from '../../server/operations.js';
import { ClusterDatabase } from '../commands/cluster-database.js';
import { refuseIfMissing } from '../commands/command-rights.js';
import type { KeySteps } from '../commands/key-steps.js';
import { type KeyStep, KeyView } from '../commands/key-view.js';
import { KEYS_IN_FLIGHT_MAX } from '../commands/key-window.js';
import { BackpressureQueue } from './backpressure-queue.js';

export interface NodeDatabaseOptions {
  readonly operations: Operations;
  readonly lamport: LamportClock;
  readonly turn: Turn;
  readonly timers: Timers;
  /** Returns the node's executor of read-modify-writes, which all connections share. */
  readonly steps: () => KeySteps;
}

/** A live view of which numbered database a connection has chosen with SELECT. */
export interface DatabaseSelection {
  /** The prefix of the selected database; empty for database 0. Undefined selects the keys of all databases. */
  readonly prefix: Uint8Array | undefined;
  /** The RESP version in which proposers encode their replies; default 2. */
  readonly version?: number;
}

/** Receives an operation's result. `outcome` returns it directly if it has already arrived, and otherwise a promise. */
class SyncOrAsyncReceiver<Result> implements ResultReceiver<Result> {
  #outcome: Result | Promise<Result> | undefined;
  #late: ResultReceiver<Result> | undefined;

  resolve(result: Result): void {
    this.#outcome = result;
    this.#late?.resolve(result);
  }

  reject(error: MemDbError): void {
    if (this.#late === undefined) this.#outcome = Promise.reject(error);
    else this.#late.reject(error);
  }

  outcome(): Result | Promise<Result> {
    return (
      this.#outcome ??
      new Promise((resolve, reject) => {
        this.#late = { resolve, reject };
      })
    );
  }
}

/** The `Database` of one Redis connection. Each call becomes a native operation that this node coordinates. */
export class NodeDatabase extends ClusterDatabase {
  readonly #client: LocalClient;
  readonly #selection: DatabaseSelection;
  readonly #options: NodeDatabaseOptions;
  /** For each key, the pending read that precedes a read-modify-write. Later ones on the key wait for the same read. */
  readonly #firstReads: Map<string, Promise<KeyContent>> = new Map();
  readonly #backpressure: BackpressureQueue;

  constructor(options: NodeDatabaseOptions, session: LocalSession, selection: DatabaseSelection) {
    super();
    this.#options = options;
    this.#selection = selection;
    // Redis clients send no causal token, so assume that the client has seen every stamp that this node has.
    this.#client = new LocalClient(options.operations, session, () => options.lamport.current);
    this.#backpressure = new BackpressureQueue(options.timers, options.turn, () => options.operations.deadlineOf(0));
  }

  /** Whether operations are queued because of backpressure. */
  get isThrottled(): boolean {
    return !this.#backpressure.isEmpty;
  }

  /** Bytes of the replies that have arrived in this turn of the event loop. Hot path. */
  get replyBytes(): number {
    return this.#client.out.end;
  }

  get(key: Uint8Array, mayBeStale = false): Promise<KeyContent> {
    const stored = this.withDatabasePrefix(key);
    return this.#runOperation(undefined, (receiver) => this.#client.get(stored, readConsistency(mayBeStale), receiver));
  }

  has(key: Uint8Array, mayBeStale = false): Promise<boolean> {
    const stored = this.withDatabasePrefix(key);
    return this.#runOperation(undefined, (receiver) =>
      this.#client.contains(stored, readConsistency(mayBeStale), receiver),
    );
  }

  async set(key: Uint8Array, value: Uint8Array, expiresAtMs: number): Promise<void> {
    const { operations, turn } = this.#options;
    if (expiresAtMs - turn.beginMs < TTL_MS_MAX || operations.carriesExpiry) {
      const stored = this.withDatabasePrefix(key);
      return this.#runOperation(stored.length + value.length, (receiver) =>
        this.#client.set(stored, value, expiresAtMs, receiver),
      );
    }
    // Programs write 2147483647 seconds for "never". Only a `change` can send such an expiry to an older release.
    const expiry = { kind: 'at', ms: expiresAtMs, unlessSet: false } as const;
    await this.change(key, { condition: { kind: 'none' }, effect: { kind: 'put', value }, expiry, tells: 'nothing' });
  }

  delete(key: Uint8Array): Promise<void> {
    const stored = this.withDatabasePrefix(key);
    return this.#runOperation(stored.length, (receiver) => this.#client.delete(stored, receiver));
  }

  change(key: Uint8Array, change: KeyChange): Promise<ChangeReply> {
    const { effect } = change;
    const stored = this.withDatabasePrefix(key);
    const bytes = key.length + ('value' in effect ? effect.value.length : 0);
    return this.#runOperation(bytes, (receiver) => this.#client.change(stored, change, receiver));
  }

  /**
   * Runs an atomic read-modify-write. It reads the key first, which orders it after the connection's earlier commands
   * and provides the version for the first compare-and-set.
   */
  step<Result>(key: Uint8Array, step: KeyStep<Result>): Promise<Result> {
    const stored = this.withDatabasePrefix(key);
    const missing = this.#client.rights?.missingKey('write', stored);
    if (missing !== undefined) return this.#stepWithoutWrite(key, step, missing);
    const steps = this.#options.steps();
    const earlier = this.#firstReads.size === 0 ? undefined : this.#firstReads.get(byteText(stored));
    if (earlier !== undefined) return earlier.then(() => steps.run(stored, undefined, step));
    const receiver = new SyncOrAsyncReceiver<KeyContent>();
    this.#startOrQueue(undefined, () => this.#client.getBeforeWrite(stored, receiver));
    const guess = receiver.outcome();
    if (!(guess instanceof Promise)) return steps.run(stored, guess, step);
    const name = byteText(stored);
    const forget = (): boolean => this.#firstReads.delete(name);
    this.#firstReads.set(name, guess);
    guess.then(forget, forget);
    return guess.then((content) => steps.run(stored, content, step));
  }

  /** The node's shared read-modify-writes run with all rights, so a client that may not write the key stays out of them. */
  async #stepWithoutWrite<Result>(key: Uint8Array, step: KeyStep<Result>, missing: string): Promise<Result> {
    const view = new KeyView(await this.get(key));
    const result = await step(view);
    if (view.next !== undefined) refuseIfMissing(missing);
    return result;
  }

  publish(message: Message): number | Promise<number> {
    const { messageGate } = this.#options.operations;
    if (!messageGate.isOpen)
      return new Promise<Message>((resolve) => messageGate.hold(message, resolve)).then((held) => this.publish(held));
    const receivers = this.#options.operations.publish(message, this.#client.rights);
    if (typeof receivers !== 'number') throw errorOfRefusal(receivers);
    return receivers;
  }

  pause(ms?: number): Promise<void> {
    const { timers } = this.#options;
    return new Promise((resolve) => (ms === undefined ? timers.endOfTurn(resolve) : timers.start(ms, resolve)));
  }

  /** Polls the cluster's change feed. The keys in the reply include their database prefixes. */
  watch(request: WatchRequest): Promise<WatchReply> {
    return new Promise((resolve, reject) => this.#client.watch(request, { resolve, reject }));
  }

  protected get prefix(): Uint8Array | undefined {
    return this.#selection.prefix;
  }

  protected sendCommands(key: Uint8Array, commands: readonly CommandWords[], isWrite: boolean): Promise<CommandsReply> {
    const stored = this.withDatabasePrefix(key);
    const { version = 2 } = this.#selection;
    return this.#runOperation(isWrite ? encodedCommandsBytes(commands) : undefined, (receiver) =>
      this.#client.execute(stored, commands, version, isWrite, receiver),
    );
  }

  protected storedPage(place: ScanPlace, prefix: Uint8Array): Promise<ScanReply> {
    return new Promise((resolve, reject) => this.#client.scan(place, prefix, { resolve, reject }));
  }

  #runOperation<Result>(written: number | undefined, run: (receiver: ResultReceiver<Result>) => void): Promise<Result> {
    return new Promise((resolve, reject) => this.#startOrQueue(written, () => run({ resolve, reject })));
  }

  /**
   * Starts an operation now, or queues it if the node is overloaded or others are queued. `written` is the size of a
   * write in bytes, or undefined for a read.
   */
  #startOrQueue(written: number | undefined, begin: () => void): void {
    if (this.#backpressure.isEmpty && !this.#mustWait(written)) begin();
    else this.#backpressure.add({ isThrottled: () => this.#mustWait(written), begin });
  }

  #mustWait(written: number | undefined): boolean {
    const { inflight } = this.#client;
    return (
      inflight >= KEYS_IN_FLIGHT_MAX ||
      (written !== undefined && this.#options.operations.isThrottled(inflight + 1, written))
    );
  }
}

/** The `Consistency` of a read. Hot path. */
export function readConsistency(mayBeStale: boolean): number {
  return mayBeStale ? Consistency.one : Consistency.quorum;
}

export function errorOfRefusal({ code, message, outcome }: ReplyError): MemDbError {
  return new MemDbError(code, message, { outcome });
}
