import {
  type ChangeReply,
  type CommandsReply,
  Consistency,
  capabilitiesOf,
  decodeCommandsReply,
  type KeyChange,
  type Message,
  type ScanPlace,
  type ScanReply,
  TTL_MS_MAX,
  type WatchReply,
  type WatchRequest,
} from '@memdb/protocol';
import type { Inspection } from '../../inspection/inspection.js';
import type { KeyContent } from '../../model/apply-change.js';
import { DATABASE_PREFIX_BYTES, isAtomicDatabase } from '../../model/database-prefix.js';
import type { LamportClock } from '../../model/lamport-clock.js';
import type { Timers } from '../../ports/timers.js';
import type { Turn } from '../../ports/turn.js';
import { LocalClient, type LocalSession, type ResultReceiver } from '../../server/local-client.js';
import type { Operations } from '../../server/operations.js';
import type { Words } from '../commands/core/arguments.js';
import { ROOT_KEY } from '../commands/core/database-prefix.js';
import { KEYS_IN_FLIGHT_MAX } from '../commands/core/key-window.js';
import { ClusterDatabase } from '../dispatch/cluster-database.js';
import type { ReadTracker } from '../events/read-tracker.js';
import { appendCommands } from '../proposer/sent-commands.js';
import { BackpressureQueue } from './backpressure-queue.js';
import { errorOfRefusal } from './error-text.js';
import type { FrameLane } from './frame-lane.js';
import {
  type Encode,
  type NumberedReplies,
  TransactionSender,
  type TransactionSenderOptions,
} from './transaction-sender.js';

export interface NodeDatabaseOptions {
  readonly operations: Operations;
  readonly lamport: LamportClock;
  readonly turn: Turn;
  readonly timers: Timers;
  readonly inspection: Inspection;
  readonly laneOf: (database: number) => FrameLane;
}

/** A live view of which numbered database a connection has chosen with SELECT. */
export interface DatabaseSelection {
  /** The prefix of the selected database; empty for database 0. Undefined selects the keys of all databases. */
  readonly prefix: Uint8Array | undefined;
  /** The RESP version in which proposers encode their replies; default 2. */
  readonly version?: number;
}

/** A longer transaction is copied into its queue in one turn, and into its operation in the next. */
const COPIED_PER_TURN_BYTES_MAX: number = 1024 * 1024;

/** The `Database` of one Redis connection. Each call becomes a native operation that this node coordinates. */
export class NodeDatabase extends ClusterDatabase {
  override readonly commandBytesMax: number = 8 * 1024 * 1024;
  /** Set if the connection can have CLIENT TRACKING. */
  tracking: { readonly tracker: ReadTracker | undefined } | undefined = undefined;
  readonly #client: LocalClient;
  readonly #selection: DatabaseSelection;
  readonly #options: NodeDatabaseOptions;
  readonly #backpressure: BackpressureQueue;

  /** Made on first use. From then on it has all transactions in atomic databases. */
  #transactions: TransactionSender | undefined;
  readonly #replies: NumberedReplies | undefined;

  /** Without `replies` it sends no frames. */
  constructor(
    options: NodeDatabaseOptions,
    session: LocalSession,
    selection: DatabaseSelection,
    replies?: NumberedReplies,
  ) {
    super();
    this.#replies = replies;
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

  get(key: string, mayBeStale = false): Promise<KeyContent> {
    const stored = this.withDatabasePrefix(key);
    return this.#runOperation(undefined, (receiver) => this.#client.get(stored, readConsistency(mayBeStale), receiver));
  }

  has(key: string, mayBeStale = false): Promise<boolean> {
    const stored = this.withDatabasePrefix(key);
    return this.#runOperation(undefined, (receiver) =>
      this.#client.contains(stored, readConsistency(mayBeStale), receiver),
    );
  }

  async set(key: string, value: Uint8Array, expiresAtMs: number): Promise<void> {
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

  delete(key: string): Promise<void> {
    const stored = this.withDatabasePrefix(key);
    return this.#runOperation(stored.length, (receiver) => this.#client.delete(stored, receiver));
  }

  change(key: string, change: KeyChange): Promise<ChangeReply> {
    const { effect } = change;
    const stored = this.withDatabasePrefix(key);
    const bytes = key.length + ('value' in effect ? effect.value.length : 0);
    return this.#runOperation(bytes, (receiver) => this.#client.change(stored, change, receiver));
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

  /** The queue for the transactions in an atomic database; undefined while each must be an operation of its own. Hot path. */
  get transactions(): TransactionSender | undefined {
    const { operations, inspection } = this.#options;
    const replies = this.#replies;
    if (this.#transactions !== undefined || replies === undefined || !capabilitiesOf(operations.format).frames)
      return this.#transactions;
    // A frame could overtake the operations from before the upgrade.
    if (this.#client.inflight !== 0 || this.isThrottled) return undefined;
    const sendAlone: TransactionSenderOptions['sendAlone'] = async (encode, isWrite, bytes) => {
      if (bytes > COPIED_PER_TURN_BYTES_MAX) await this.pause();
      return this.#execute(ROOT_KEY, encode, isWrite ? bytes : undefined);
    };
    this.#transactions = new TransactionSender({
      operations,
      inspection,
      session: this.#client.session,
      replies,
      sendAlone,
    });
    return this.#transactions;
  }

  protected sendCommands(
    key: string,
    commands: readonly Words[],
    isWrite: boolean,
    bySha: readonly Words[] = commands,
  ): Promise<CommandsReply> {
    const { prefix } = this.#selection;
    const database = prefix?.length === DATABASE_PREFIX_BYTES ? prefix[DATABASE_PREFIX_BYTES - 1] : 0;
    const tracker = isAtomicDatabase(database) ? this.tracking?.tracker : undefined;
    if (tracker === undefined) return this.#send(database, key, commands, isWrite, bySha);
    return tracker.sendTransaction(database, isWrite, (last) =>
      this.#send(database, key, [...commands, ...last], isWrite, [...bySha, ...last]),
    );
  }

  #send(
    database: number,
    key: string,
    commands: readonly Words[],
    isWrite: boolean,
    bySha: readonly Words[],
  ): Promise<CommandsReply> {
    const { version = 2 } = this.#selection;
    const encodeWhole: Encode = (out) => appendCommands(out, commands, version);
    const transactions = isAtomicDatabase(database) ? this.transactions : undefined;
    if (transactions === undefined) {
      const bytes = commands.reduce((sum, words) => words.reduce((all, { length }) => all + length + 4, sum), 0);
      return this.#execute(key, encodeWhole, isWrite ? bytes : undefined);
    }
    return new Promise((resolve, reject) => {
      const at = transactions.beginTransaction();
      appendCommands(transactions.out, bySha, version);
      transactions.endTransaction(at, this.#options.laneOf(database), isWrite, { resolve, reject, encodeWhole });
    });
  }

  /** Without `encode` it sends the oldest transaction, whose buffer may change until the operation begins. */
  #execute(key: string, encode: Encode | undefined, written: number | undefined): Promise<CommandsReply> {
    const stored = this.withDatabasePrefix(key);
    return this.#runOperation(written, (receiver) => {
      const commands = encode ?? (this.#transactions as TransactionSender).oldestTransaction;
      this.#client.execute(stored, commands, written !== undefined, decodeCommandsReply, receiver);
    });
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
