import { Namespace, Opcode } from '@memdb/protocol';
import type { ConfirmationListener } from '../../keys/batch-reads.js';
import type { Replica } from '../../keys/replica.js';
import { databaseAt, isAtomicDatabase } from '../../model/database-prefix.js';
import { IntrusiveHashTable } from '../../model/hash-chains.js';
import { isFirm } from '../../model/serial-record.js';
import type { Counter, Telemetry } from '../../ports/telemetry.js';
import { POOLED_PAXOS_OBJECTS_MAX } from '../limits.js';
import type { SerialOperation } from '../operation.js';
import type { Proposer } from '../proposer.js';
import type { RoundOptions } from '../round-context.js';
import type { RoundDriver } from '../round-driver.js';
import type { ProposalCommandRunner } from './commands.js';

/** A power of two. */
const BUCKETS = 4096;
/** More reads of a key go to its driver, which decodes and confirms the record once for all of them. */
const READS_OF_BUCKET_MAX = 4;
/** While the held replies have more bytes, reads go to their drivers, which evaluate them only when they can be answered. */
export const HELD_REPLY_BYTES_MAX: number = 16 * 2 ** 20;

/** What the reads need of the `SerialCoordinator`. */
interface Coordinator {
  readonly options: RoundOptions & {
    readonly replica: Replica;
    readonly telemetry: Telemetry;
    readonly commands: ProposalCommandRunner;
  };
  readonly proposer: Proposer;
  readonly isBehind: boolean;
  roundDriverOf(operation: SerialOperation): RoundDriver | undefined;
  /** Answers the operation if its result counts, and otherwise gives it to its key's driver. */
  onRoundlessRead(operation: SerialOperation, hasResult: boolean): void;
}

/** A read that has its result, and waits for the confirmation of its record. */
class HeldRead implements ConfirmationListener {
  following: HeldRead | undefined = undefined;
  preceding: HeldRead | undefined = undefined;
  bucket = -1;
  hash = 0;
  session: object | undefined = undefined;
  /** Undefined once it has been answered, or has gone to the driver. */
  operation: SerialOperation | undefined = undefined;
  bytes = 0;
  /** The id of the pin that it has made. */
  pin: number | undefined = undefined;
  readonly #reads: HeldReads;

  constructor(reads: HeldReads) {
    this.#reads = reads;
  }

  onConfirmation(_number: number, isConfirmed: boolean): void {
    this.#reads.onConfirmation(this, isConfirmed);
  }
}

/**
 * Evaluates a read of an idle serial key as it arrives at the proposer, and holds the reply until a majority has confirmed the record
 * (docs/design/serial-keys.md#reads-on-arrival). Any other read goes to its key's driver. Hot path.
 *
 * Invariants: the record that was read is decided, and was the last accepted one of a majority at some time after the read had arrived.
 * The reads of one session on one key are answered here, or reach the driver, in the order of their arrival.
 */
export class HeldReads {
  /** By the hash of the key. A bucket has the newest read first. */
  readonly inFlight: IntrusiveHashTable<HeldRead> = new IntrusiveHashTable(BUCKETS);
  readonly #coordinator: Coordinator;
  readonly #pool: HeldRead[] = [];
  readonly #reads: Counter;
  #bytes = 0;

  constructor(coordinator: Coordinator) {
    this.#coordinator = coordinator;
    this.#reads = coordinator.options.telemetry.counter(
      'serial_held_reads_total',
      'Reads of serial keys that were evaluated on arrival, and answered once a majority had confirmed the record.',
    );
  }

  /** Whether a session has a read of this key here. */
  has(session: object, hash: number): boolean {
    return this.inFlight.size !== 0 && oldestOf(this.inFlight.first(hash), session, hash) !== undefined;
  }

  /** Returns false if the operation needs its key's driver. Otherwise the coordinator hears of it once, and perhaps at once. */
  take(operation: SerialOperation): boolean {
    const { target, hash, key, deadlineMs } = operation;
    if (target === undefined || !this.#isCandidate(operation)) return false;
    const { store, replica, turn, commands, confirm } = this.#coordinator.options;
    const { found } = store;
    if (replica.vouchedVersion(hash, key.view, key.start, key.length, true) === undefined || !found.serial)
      return false;
    if (!isFirm(found.head) && !this.#coordinator.proposer.hasDecidedFoundRecord(hash)) return false;
    if (found.expiresAtMs !== 0 && found.expiresAtMs <= turn.wallMs) return false;
    const { newestId } = commands.pins;
    if (!this.#evaluate(operation)) return false;
    const read = this.#pool.pop() ?? new HeldRead(this);
    read.hash = hash;
    read.session = target.session;
    read.operation = operation;
    read.bytes = operation.heldBytes + (operation.result.hasValue ? operation.result.value.length : 0);
    read.pin = commands.pins.newestId === newestId ? undefined : commands.pins.newestId;
    this.#bytes += read.bytes;
    this.inFlight.add(read, hash);
    target.trace?.markStage('confirming');
    confirm(hash, key, deadlineMs, read, 0, true);
    return true;
  }

  #isCandidate(operation: SerialOperation): boolean {
    const { task, opcode, namespace, hash, key } = operation;
    if ((task !== 'query' && task !== 'read') || opcode === Opcode.quorumGet || namespace !== Namespace.key)
      return false;
    if (operation.displaced !== 0 || operation.long !== undefined || this.#bytes > HELD_REPLY_BYTES_MAX) return false;
    // These reads take their share of a turn before any driver, and could leave nothing for writes, turn after turn.
    if (this.#coordinator.isBehind) return false;
    let reads = 0;
    for (let read = this.inFlight.first(hash); read !== undefined; read = read.following) reads++;
    if (reads >= READS_OF_BUCKET_MAX || isAtomicDatabase(databaseAt(key.view, key.start, key.length))) return false;
    const coordinator = this.#coordinator;
    // An earlier write of the same session may be waiting at the driver.
    return coordinator.options.sets.ofHash(hash).coordinates && coordinator.roundDriverOf(operation) === undefined;
  }

  /** Reads the record in `store.found`. Returns whether the operation has its result. */
  #evaluate(operation: SerialOperation): boolean {
    const { store, machine, commands } = this.#coordinator.options;
    const { draft } = machine;
    const { found } = store;
    found.verify();
    operation.result.set('applied', found.counter, found.node);
    if (operation.task === 'query' && commands.readInPlace(operation, found)) return true;
    draft.loadRecord(Namespace.key, found);
    if (operation.task === 'query') return machine.apply(operation, 'read') === 'done';
    draft.copyValueToResult(operation.result);
    return true;
  }

  onConfirmation(read: HeldRead, isConfirmed: boolean): void {
    const { operation, session, hash } = read;
    if (operation !== undefined && session !== undefined) {
      // An earlier read may yet fail, and would then see a later state than this one.
      if (isConfirmed && oldestOf(read, session, hash) === read) this.#end(read, true);
      else this.giveUp(session, hash);
    }
    if (this.#pool.length < POOLED_PAXOS_OBJECTS_MAX) this.#pool.push(read);
  }

  /** Gives the session's reads of a key to its driver, the oldest first. */
  giveUp(session: object, hash: number): void {
    while (this.has(session, hash)) this.#end(oldestOf(this.inFlight.first(hash), session, hash) as HeldRead, false);
  }

  giveUpAll(): void {
    for (const { session, hash } of this.inFlight.all()) if (session !== undefined) this.giveUp(session, hash);
  }

  #end(read: HeldRead, hasResult: boolean): void {
    const operation = read.operation as SerialOperation;
    this.inFlight.remove(read);
    this.#bytes -= read.bytes;
    read.operation = read.session = undefined;
    if (hasResult) this.#reads.value++;
    else {
      // Its driver must ask anew who proposes.
      operation.choice = undefined;
      operation.result.clear();
      if (read.pin !== undefined) this.#coordinator.options.commands.pins.release(read.pin);
    }
    this.#coordinator.onRoundlessRead(operation, hasResult);
  }
}

/** The session's last read of the key in a bucket, from `first` on. */
function oldestOf(first: HeldRead | undefined, session: object, hash: number): HeldRead | undefined {
  let oldest: HeldRead | undefined;
  for (let read = first; read !== undefined; read = read.following)
    if (read.hash === hash && read.session === session) oldest = read;
  return oldest;
}
