import {
  Consistency,
  decodeSerialAnswer,
  ErrorCode,
  FRAME_HEADER_BYTES,
  frameOpcode,
  isRegisterState,
  Namespace,
  Opcode,
  ProtocolError,
  partitionOfHash,
} from '@memdb/protocol';
import { type Quorum, quorumOf } from '../cluster/epochs/quorum.js';
import type { ReplicaSet } from '../cluster/epochs/replica-sets.js';
import type { PeerLink } from '../cluster/links/peer-link.js';
import { IntrusiveHashTable } from '../model/hash-chains.js';
import { isLogoutKey } from '../model/libraries-key.js';
import { PENDING_PAXOS_VALUE_BYTES_MAX } from '../model/limits.js';
import { RecordKind, recordBytes } from '../model/record.js';
import type { Counter, Telemetry } from '../ports/telemetry.js';
import { QuorumRequests, type QuorumRequestsOptions } from '../replicas/quorum-requests.js';
import type { LongReplies } from '../requests/long-replies.js';
import type { Replies, ReplyError } from '../requests/replies.js';
import { withOutcome } from '../requests/replies.js';
import type { RequestsInFlight } from '../requests/requests-in-flight.js';
import { KEY_QUEUE_FULL_ERROR, TOO_MANY_QUEUED_BYTES_ERROR } from '../requests/serial-errors.js';
import { ERROR_BY_STORE_ADMISSION_RESULT, MAX_ENTRIES_REACHED } from '../requests/write-errors.js';
import { writeOperationReply } from './answer.js';
import { OperationIdRetention } from './id-retention.js';
import { POOLED_PAXOS_OBJECTS_MAX } from './limits.js';
import { changesLine } from './lock-guard.js';
import { OperationPool, type SerialOperation } from './operation.js';
import { Proposer } from './proposer.js';
import type { Forwarding, RoundOptions, SerialContext } from './round-context.js';
import { RoundDriver } from './round-driver.js';
import { DatabaseUse } from './spreading/database-use.js';
import { StreamedProposals } from './streamed-proposals.js';

/**
 * The most operations queued at a node for one key's Paxos rounds; more are refused. They fill 32 rounds if all have
 * ids.
 */
const SERIAL_WAITING_MAX = 8192;

/** Buckets in the hash table of keys with operations in flight; a power of two. */
const IN_FLIGHT_TABLE_BUCKETS = 4096;

const MOVES_METRIC = ['proposer_moves_total', 'Serial keys that this node has taken from another proposer.'] as const;

const majorityOfSet = (set: ReplicaSet): Quorum => quorumOf(set, Consistency.quorum);

export interface SerialCoordinatorOptions extends RoundOptions, QuorumRequestsOptions {
  readonly longReplies: LongReplies;
  /** The most operation ids that a key keeps for deduplicating retries. */
  readonly operationsMax: number;
  readonly replies: Replies;
  readonly telemetry: Telemetry;
}

/**
 * Runs this node's Paxos rounds: keeps a `RoundDriver` for each key with waiting operations, and replies to the
 * operations (docs/design/serial-keys.md#rounds). Any replica may propose; `SerialRouter` picks one per key at a time.
 * A node runs the subclass `CollectionCoordinator`, which differs only for commands.
 */
export class SerialCoordinator
  extends QuorumRequests<RoundDriver>
  implements SerialContext<RoundDriver>, RequestsInFlight
{
  readonly options: SerialCoordinatorOptions;
  readonly proposer: Proposer;
  readonly streamed: StreamedProposals;
  readonly pool: OperationPool = new OperationPool();
  /** The round drivers of all keys and counters that have operations in flight, by hash. */
  readonly inFlight: IntrusiveHashTable<RoundDriver> = new IntrusiveHashTable(IN_FLIGHT_TABLE_BUCKETS);
  /** Number of operations on this node that are queued for a Paxos round, or are part of a round in flight. */
  pending = 0;
  /** Set by the router. */
  router!: Forwarding;
  readonly databaseUse: DatabaseUse = new DatabaseUse();
  readonly #retention: OperationIdRetention;
  readonly #idleDrivers: RoundDriver[] = [];
  /**
   * Round drivers that begin a Paxos attempt at the end of this event-loop turn. Only the first `#scheduledCount` are
   * valid.
   */
  readonly #scheduledDrivers: RoundDriver[] = [];
  #scheduledCount = 0;
  /** The key hash of the last operation that was queued. */
  #lastHash = -1;
  /** A read may come back from its confirmation with a new epoch's set before `onEpoch`, so no table by index will do. */
  readonly #majorities: Map<ReplicaSet, Quorum> = new Map();
  /** Whether the last turn has left drivers waiting for their share of the next. */
  isBehind = false;
  /** Bytes of the values in the operations in flight. */
  #heldBytes = 0;
  /** Whether a Paxos proposal was appended to the log since the last `flush()`. */
  #isAppended = false;
  readonly #rounds: Counter;
  readonly #operations: Counter;

  constructor(options: SerialCoordinatorOptions) {
    super(options);
    this.options = options;
    this.#retention = new OperationIdRetention(options.operationsMax);
    this.proposer = new Proposer(options, this.#retention);
    this.streamed = new StreamedProposals(options);
    const { telemetry } = options;
    this.#rounds = telemetry.counter(
      'serial_rounds_total',
      'Paxos phases (read, Prepare, Accept) sent to the acceptors of a serial key.',
    );
    telemetry.counter(...MOVES_METRIC, { reason: 'unfit' });
    this.#operations = telemetry.counter('serial_operations_total', 'Serial operations that were answered.');
  }

  /** Queues an operation for the next Paxos round of its key, which this node replicates. Hot path. */
  add(operation: SerialOperation): void {
    if (operation.isRepeated) this.expectRetries();
    let driver = this.roundDriverOf(operation);
    const refusal = this.#refusalForLoad(operation, driver) ?? this.#capacityError(operation);
    if (refusal !== undefined) {
      this.refuse(operation, refusal);
      return;
    }
    if (driver === undefined) {
      driver = this.#idleDrivers.pop() ?? new RoundDriver(this);
      driver.start(operation);
      this.inFlight.add(driver, driver.hash);
    }
    this.#heldBytes += operation.heldBytes;
    this.pending++;
    const { hash } = operation;
    const isAlone = driver.set.members.length === 1 && this.options.store.durability === 'none';
    driver.add(operation);
    // Without a disk or a peer to wait for, batching gains only if operations on one key follow each other.
    if (isAlone && this.#scheduledCount === 1 && hash !== this.#lastHash) this.#startScheduledAttempts();
    this.#lastHash = hash;
  }

  /** Why there is no room for an operation. Patient ones were bounded by the Redis endpoint. Hot path. */
  #refusalForLoad({ isPatient, heldBytes }: SerialOperation, driver: RoundDriver | undefined): ReplyError | undefined {
    if (isPatient) return undefined;
    if ((driver?.size ?? 0) >= SERIAL_WAITING_MAX) return KEY_QUEUE_FULL_ERROR;
    return this.#heldBytes > PENDING_PAXOS_VALUE_BYTES_MAX && heldBytes !== 0 ? TOO_MANY_QUEUED_BYTES_ERROR : undefined;
  }

  /** Replies with an error to an operation that is not queued for any Paxos round, and returns it to the pool. */
  refuse(operation: SerialOperation, error: ReplyError): void {
    this.fail(operation, error);
    this.pool.release(operation);
  }

  /**
   * The error to return if the operation would exceed a storage limit; otherwise undefined. The proposer checks this
   * because acceptors store proposals regardless of the memory limit. A retry passes, since it may be applied already
   * and only need a reply.
   */
  #capacityError(operation: SerialOperation): ReplyError | undefined {
    const { namespace, key, hash, writtenBytes, isRepeated } = operation;
    // Whether commands or the edits of a lock make their key larger shows only when they have run.
    if (writtenBytes === 0 || isRepeated || operation.task === 'execute' || changesLine(operation)) return undefined;
    // A token must end on a full cluster too. The managers bound the number of these records.
    if (isLogoutKey(key.bytes, key.start, key.length)) return undefined;
    const { store } = this.options;
    if (store.admission(recordBytes(key.length, writtenBytes), RecordKind.value) === 'memory-full') {
      return ERROR_BY_STORE_ADMISSION_RESULT['memory-full'];
    }
    if (namespace !== Namespace.key || !store.isFull) return undefined;
    const has = store.lookup(hash, key.view, key.start, key.length);
    return has && store.found.kind === RecordKind.value ? undefined : MAX_ENTRIES_REACHED;
  }

  /** The `RoundDriver` that runs the Paxos rounds of the operation's key; undefined if the key is idle. Hot path. */
  roundDriverOf({ namespace, key, hash }: SerialOperation): RoundDriver | undefined {
    let found = this.inFlight.first(hash);
    while (found !== undefined && !(found.hash === hash && found.namespace === namespace && found.key.equals(key))) {
      found = found.following;
    }
    return found;
  }

  /**
   * Whether `session` has an unanswered serial (Paxos) operation on a key with this hash. `reads` and `writes` select
   * which kinds of operation count. Hot path.
   */
  isInFlight(session: object, hash: number, reads: boolean, writes: boolean): boolean {
    for (let driver = this.inFlight.first(hash); driver !== undefined; driver = driver.following) {
      if (driver.hash === hash && driver.isInFlight(session, reads, writes)) return true;
    }
    return false;
  }

  /**
   * The lowest Lamport counter that a Paxos attempt in flight in the partition may have used for a ballot or a version;
   * undefined if the partition has no operation in flight.
   */
  lowestInFlightLamportCounter(partition: number): number | undefined {
    const { partitions } = this.options.sets;
    const drivers = this.inFlight.all().filter(({ hash }) => partitionOfHash(hash, partitions) === partition);
    if (drivers.length === 0) return undefined;
    return drivers.reduce((oldest, driver) => Math.min(oldest, driver.oldestCounter), Number.POSITIVE_INFINITY);
  }

  /**
   * Called at the end of each event-loop turn: starts the scheduled Paxos attempts, and syncs new proposals. Hot path.
   */
  flush(): void {
    const { store } = this.options;
    if (this.#scheduledCount !== 0) this.#startScheduledAttempts();
    // In mode `sync` the commit at the end of the turn syncs anyway.
    if (this.#isAppended && store.durability === 'interval') store.syncNow(this.#onSynced);
    this.#isAppended = false;
  }

  #startScheduledAttempts(): void {
    const { turn } = this.options;
    const drivers = this.#scheduledDrivers;
    let begun = 0;
    // The list may grow meanwhile.
    while (begun < this.#scheduledCount && this.startAttempt(drivers[begun])) begun++;
    this.isBehind = begun < this.#scheduledCount;
    if (this.isBehind) {
      drivers.copyWithin(0, begun, this.#scheduledCount);
      turn.wake();
    }
    this.#scheduledCount -= begun;
  }

  /** Returns false if this driver and the later ones must wait for the next turn. */
  protected startAttempt(driver: RoundDriver): boolean {
    driver.startScheduledAttempt();
    return true;
  }

  readonly #onSynced = (): void => {
    this.streamed.advanceAcknowledgedProposals();
    this.options.turn.wake();
  };

  /** Handles an acceptor's reply. */
  onReply(link: PeerLink, bytes: Uint8Array, view: DataView, start: number, end: number): void {
    const driver = this.matchReply(link, view, start, end);
    if (driver === undefined) return;
    const hasState = frameOpcode(view, start) !== Opcode.serialAccept;
    const answered = decodeSerialAnswer(bytes, view, start + FRAME_HEADER_BYTES, end, hasState);
    if (driver.namespace === Namespace.counter && answered.kind === 'state' && !isRegisterState(answered.state)) {
      throw new ProtocolError('bad-request', start, 'the state of a register is malformed');
    }
    driver.onAnswer(driver.set.members.indexOf(link.number), answered);
  }

  protected override onRefused(driver: RoundDriver, at: number, view: DataView, body: number, end: number): void {
    const isFull = end - body >= 2 && view.getUint16(body, true) === ErrorCode['storage-full'];
    if (isFull) this.options.health.onDiskFull(driver.set.members[at]);
    driver.onAcceptorFailed(at);
  }

  protected override onReplicaFailed(driver: RoundDriver, at: number): void {
    driver.onAcceptorFailed(at);
  }

  /**
   * Restarts every Paxos round with a new ballot, because replies and promises from the previous epoch (cluster
   * configuration) no longer count.
   */
  onEpoch(): void {
    const { store, ballots } = this.options;
    ballots.requirePrepareForAllKeys(store.lastLsn);
    this.#majorities.clear();
    this.streamed.onEpoch();
    for (const driver of this.inFlight.all()) driver.onEpoch();
  }

  /** Fails all operations, because this node is no longer a member. */
  failAllOperations(why: ReplyError): void {
    for (const driver of this.inFlight.all()) driver.failAllOperations(why);
  }

  onSilent(): void {
    this.expectRetries();
    for (const driver of this.inFlight.all()) driver.goOnWithoutStalledReplicas();
  }

  onDurable(): void {
    this.streamed.advanceAcknowledgedProposals();
  }

  override onLost(member: number): void {
    this.expectRetries();
    for (const driver of this.inFlight.all()) {
      const at = driver.set.members.indexOf(member);
      if (at !== -1) driver.onAcceptorFailed(at);
    }
  }

  sweep(nowMs: number): void {
    this.#retention.sweep(nowMs, this.options.lamport.current);
    for (const driver of this.inFlight.all()) driver.sweep(nowMs);
  }

  stop(): void {
    this.streamed.stop();
    for (const driver of this.inFlight.all()) driver.close();
  }

  protected override canReach(member: number): boolean {
    return this.options.links[member]?.isUp === true && super.canReach(member);
  }

  majorityOf(set: ReplicaSet): Quorum {
    return this.#majorities.getOrInsertComputed(set, majorityOfSet);
  }

  onTakenOver(operation: SerialOperation | undefined): void {
    const reason = operation?.choice?.reason ?? (operation?.task === 'settle' ? 'given-up' : 'unfit');
    this.options.telemetry.counter(...MOVES_METRIC, { reason }).value++;
    // The former proposer may ask about its last proposal, and its clients may send retries.
    this.expectRetries();
  }

  expectRetries(): void {
    this.#retention.expectRetries(this.options.turn.nowMs);
  }

  schedule(driver: RoundDriver): void {
    this.#scheduledDrivers[this.#scheduledCount++] = driver;
    this.options.turn.wake();
  }

  override begin(driver: RoundDriver): void {
    this.#rounds.value++;
    super.begin(driver);
  }

  send(driver: RoundDriver, member: number, opcode: number, body: Uint8Array): boolean {
    const link = this.options.links[member];
    if (link?.isUp !== true) return false;
    link.send(opcode, body, driver.id);
    return true;
  }

  onStreamed(driver: RoundDriver): void {
    this.#rounds.value++;
    this.#isAppended = true;
    this.options.turn.wake();
    this.streamed.add(driver);
  }

  answer(operation: SerialOperation, driver: Pick<RoundDriver, 'holders'>): void {
    if (operation.target === undefined) return;
    this.#operations.value++;
    this.databaseUse.onAnswered(operation);
    if (operation.result.kind !== 'applied') this.proposer.draft.failedIds.onDecided(operation);
    writeOperationReply(this.options, operation.target, operation, driver);
  }

  fail(operation: SerialOperation, error: ReplyError): void {
    const { target, opcode, correlation, mayBeApplied } = operation;
    operation.target = undefined;
    operation.hasFailed = true;
    if (target === undefined) return;
    const outcome = mayBeApplied ? 'unknown' : 'not-applied';
    this.options.replies.error(target, opcode, correlation, withOutcome(error, outcome));
  }

  release(operation: SerialOperation): void {
    this.#heldBytes -= operation.heldBytes;
    this.pending--;
    this.pool.release(operation);
  }

  handOver(operation: SerialOperation, member: number): void {
    this.#heldBytes -= operation.heldBytes;
    this.pending--;
    this.router.submit(operation, member);
  }

  done(driver: RoundDriver): void {
    this.inFlight.remove(driver);
    if (this.#idleDrivers.length < POOLED_PAXOS_OBJECTS_MAX) this.#idleDrivers.push(driver);
  }
}
