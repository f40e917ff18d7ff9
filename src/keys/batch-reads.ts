import {
  Consistency,
  copyBytes,
  Opcode,
  OutgoingBuffer,
  ProtocolError,
  partitionOfHash,
  VERSION_HEADER_BYTES,
  writeStamp,
} from '@memdb/protocol';
import type { ReplicaSet } from '../cluster/epochs/replica-sets.js';
import type { PeerLink } from '../cluster/links/peer-link.js';
import { hasJustExpired } from '../model/fresh-expiry.js';
import { Span } from '../model/span.js';
import { QuorumRead, QuorumReads, type QuorumReadsOptions } from '../replicas/quorum-reads.js';
import { type ReplyTarget, saltedHash } from '../requests/replies.js';
import { Request } from '../requests/request.js';
import type { Store } from '../storage/store.js';
import type { LocalReads } from './local-reads.js';
import type { KeyReads } from './reads.js';
import type { HeldVersion, Replica } from './replica.js';

/** The body of a comparison fits a frame at the smallest limits of a node. */
const BODY_BYTES_MAX: number = 32 * 1024;
/** Further keys are read singly, and bounded there. */
const KEYS_IN_FLIGHT_MAX = 65_536;
const POOLED_COMPARISONS_MAX = 64;
/** A power of two. */
const FILTER_SLOTS = 16_384;
const [IS_PATIENT, IS_FORWARDED] = [1, 2];

export interface BatchReadsOptions extends QuorumReadsOptions {
  readonly self: number;
  readonly store: Store;
  readonly replica: Replica;
  readonly reads: KeyReads;
  readonly localReads: LocalReads;
}

/** The proposer of a serial key, which wants to know whether its own record is the key's decided state. */
export interface ConfirmationListener {
  onConfirmation(number: number, isConfirmed: boolean): void;
}

/** Keys that have the same replicas. The lists have an item for each. */
class Comparison extends QuorumRead {
  /** The body of its `compareVersions`. */
  readonly body: OutgoingBuffer = new OutgoingBuffer();
  count = 0;
  readonly hashes: number[] = [];
  /** A `get` has a target, and a confirmation has a listener instead. */
  readonly targets: (ReplyTarget | undefined)[] = [];
  readonly listeners: (ConfirmationListener | undefined)[] = [];
  /** Or the numbers of the confirmations. */
  readonly correlations: number[] = [];
  readonly deadlinesMs: number[] = [];
  /** `IS_PATIENT` and `IS_FORWARDED`. */
  readonly traits: number[] = [];
  /** Of this node's record when it was compared; 0 without one. */
  readonly lsns: number[] = [];
  /** Bit mask of the other replicas that hold the same version. */
  readonly agreeing: number[] = [];

  /** Returns the index of the new item. */
  add(hash: number, key: Span, version: HeldVersion, correlation: number, deadlineMs: number): number {
    const { body } = this;
    const at = body.reserve(VERSION_HEADER_BYTES + key.length);
    body.view.setUint32(at, version.held | (key.length << 16), true);
    writeStamp(body.view, at + 4, version.counter, version.node);
    key.copyTo(body.bytes, body.view, at + VERSION_HEADER_BYTES);
    const index = this.count++;
    this.hashes[index] = hash;
    this.correlations[index] = correlation;
    this.deadlinesMs[index] = deadlineMs;
    this.deadlineMs = Math.min(this.deadlineMs, deadlineMs);
    this.lsns[index] = version.lsn;
    this.agreeing[index] = 0;
    return index;
  }

  /** Whether a majority holds this node's version of an item. */
  isAgreed(index: number): boolean {
    return this.isQuorum(this.agreeing[index] | (1 << this.set.selfIndex));
  }
}

/**
 * Coordinates the quorum `get`s of one turn together (docs/design/quorum.md#batches). A key on which a majority agrees is answered
 * from this node's store. Whatever else happens to it, it becomes a read of its own. The confirmations of serial keys that one turn
 * needs are in the same comparison. Hot path.
 *
 * Invariant: a key is answered here only with the very record that a majority has vouched for, after its request had arrived.
 */
export class BatchReads extends QuorumReads<Comparison> {
  readonly #options: BatchReadsOptions;
  /** The comparisons that this turn will send. */
  #unsent: Comparison[] = [];
  /** The last of them for each replica set, by its index. */
  readonly #open: (Comparison | undefined)[] = [];
  readonly #pool: Comparison[] = [];
  /** How many unanswered keys there are, by their `saltedHash`. */
  readonly #filter: Uint32Array = new Uint32Array(FILTER_SLOTS);
  readonly #request: Request = new Request();
  readonly #key: Span = new Span();
  #keys = 0;

  constructor(options: BatchReadsOptions) {
    super(options);
    this.#options = options;
    this.#request.opcode = Opcode.get;
    this.#request.consistency = Consistency.quorum;
  }

  override get pending(): number {
    return this.#keys;
  }

  /** Takes a `get` whose key has this node among its replicas. Returns false if it needs a read of its own. */
  take(request: Request, set: ReplicaSet): boolean {
    const { target, keyValue, correlation, deadlineMs, isPatient, isForwarded } = request;
    const { hash, bytes, view, keyStart, keyLength } = keyValue;
    if (request.consistency !== Consistency.quorum || !this.#mayCompare(keyLength) || !this.#mayAnswer(hash))
      return false;
    const { replica, store, zones } = this.#options;
    // A logged trace lists each replica's answer. Over a long link, a difference would cost a second round trip.
    if (!request.isOfBatch && (target.trace?.id !== undefined || zones.longLinkMs !== 0)) return false;
    const version = replica.vouchedVersion(hash, view, keyStart, keyLength);
    if (version === undefined || (store.found.serial && store.found.head.isCollection)) return false;
    const comparison = this.#unsentFor(set, hash, keyLength);
    const key = this.#key.point(bytes, view, keyStart, keyLength);
    const index = comparison.add(hash, key, version, correlation, deadlineMs);
    comparison.targets[index] = target;
    comparison.traits[index] = (isPatient ? IS_PATIENT : 0) | (isForwarded ? IS_FORWARDED : 0);
    key.clear();
    this.#filter[slotOf(target.session, hash)]++;
    this.#keys++;
    return true;
  }

  /**
   * Asks just enough replicas whether they have accepted the same ballot as this node's record of a serial key. If so, that record
   * is the key's decided state. The listener is told once, with this `number`, and perhaps at once. With `takesOpening` the caller
   * knows that the record is decided if it is an opening.
   */
  confirm(
    hash: number,
    key: Span,
    deadlineMs: number,
    listener: ConfirmationListener,
    number: number,
    takesOpening = false,
  ): void {
    const { sets, replica } = this.#options;
    const set = sets.ofHash(hash);
    const isAlone = set.majority === 1 && set.nextMajority === 0;
    const mayCount = isAlone ? set.coordinates : set.selfIndex !== -1 && this.#mayCompare(key.length);
    const version = mayCount ? replica.vouchedVersion(hash, key.view, key.start, key.length, takesOpening) : undefined;
    if (version === undefined || isAlone) listener.onConfirmation(number, version !== undefined);
    else {
      const comparison = this.#unsentFor(set, hash, key.length);
      comparison.listeners[comparison.add(hash, key, version, number, deadlineMs)] = listener;
    }
  }

  #mayCompare(keyLength: number): boolean {
    return VERSION_HEADER_BYTES + keyLength <= BODY_BYTES_MAX;
  }

  /** The first replica of a cache must see all reads, since it evicts. */
  #mayAnswer(hash: number): boolean {
    const { store, zones, self } = this.#options;
    return this.#keys < KEYS_IN_FLIGHT_MAX && (!store.evicts || zones.nearestReplicasOfHash(hash)[0] === self);
  }

  /** A comparison of this turn that has room for the key. */
  #unsentFor(set: ReplicaSet, hash: number, keyLength: number): Comparison {
    const open = this.#open[set.index];
    if (open !== undefined && open.body.end + VERSION_HEADER_BYTES + keyLength <= BODY_BYTES_MAX) return open;
    const { sets, turn } = this.#options;
    const comparison = this.#pool.pop() ?? new Comparison();
    comparison.consistency = Consistency.quorum;
    comparison.deadlineMs = Number.POSITIVE_INFINITY;
    comparison.partition = partitionOfHash(hash, sets.partitions);
    this.#open[set.index] = comparison;
    this.#unsent.push(comparison);
    turn.wake();
    return comparison;
  }

  #takeUnsent(): Comparison[] {
    const unsent = this.#unsent;
    this.#unsent = [];
    this.#open.fill(undefined);
    return unsent;
  }

  /** Sends the comparisons of this turn. */
  flush(): void {
    if (this.#unsent.length !== 0) for (const comparison of this.#takeUnsent()) this.start(comparison);
  }

  /** False if `session` surely has no unanswered key with this hash here. */
  mayHave(session: object, hash: number): boolean {
    return this.#keys !== 0 && this.#filter[slotOf(session, hash)] !== 0;
  }

  isInFlight(session: object, hash: number): boolean {
    if (!this.mayHave(session, hash)) return false;
    return [...this.#unsent, ...this.all()].some(({ targets, hashes }) => {
      let index = hashes.indexOf(hash);
      while (index !== -1 && targets[index]?.session !== session) index = hashes.indexOf(hash, index + 1);
      return index !== -1;
    });
  }

  /** The keys of a comparison may no longer have the same replicas. */
  override onEpoch(): void {
    for (const comparison of [...this.#takeUnsent(), ...this.all()]) this.fail(comparison);
  }

  protected override replicasToAsk(partition: number): Uint16Array {
    return this.#options.reads.replicasToAsk(partition);
  }

  protected override onHedged(): void {
    this.#options.reads.onHedged();
  }

  protected override query(comparison: Comparison, link: PeerLink): void {
    const { body, id } = comparison;
    const at = link.begin(Opcode.compareVersions, 0, id, this.remainingMs(comparison), body.end);
    copyBytes(link.out.bytes, link.out.view, at, body.bytes, body.view, 0, body.end);
  }

  protected override queryLocalReplica(comparison: Comparison): void {
    comparison.answered |= 1 << comparison.set.selfIndex;
    comparison.confirm(comparison.set.selfIndex);
    this.advance(comparison);
  }

  protected override merge(
    comparison: Comparison,
    at: number,
    bytes: Uint8Array,
    _view: DataView,
    start: number,
    end: number,
  ): void {
    const { count, agreeing } = comparison;
    if (end - start !== count)
      throw new ProtocolError('bad-request', start, `${end - start} answers for ${count} keys`);
    for (let index = 0; index < count; index++) if (bytes[start + index] === 1) agreeing[index] |= 1 << at;
    comparison.answered |= 1 << at;
    comparison.confirm(at);
  }

  protected override finish(comparison: Comparison): void {
    this.#end(comparison, true);
  }

  /** Each key then finds out by itself why it fails, if it does. */
  protected override fail(comparison: Comparison): void {
    this.#end(comparison, false);
  }

  #end(comparison: Comparison, isAnswered: boolean): void {
    const { body, count, targets, listeners, correlations } = comparison;
    this.release(comparison);
    for (let index = 0, item = 0; index < count; index++) {
      const isAgreed = isAnswered && comparison.isAgreed(index);
      const target = targets[index];
      if (target === undefined) listeners[index]?.onConfirmation(correlations[index], isAgreed);
      else this.#answer(comparison, index, item, target, isAgreed);
      targets[index] = listeners[index] = undefined;
      item += VERSION_HEADER_BYTES + body.view.getUint16(item + 2, true);
    }
    comparison.count = 0;
    body.clear();
    if (this.#pool.length < POOLED_COMPARISONS_MAX) this.#pool.push(comparison);
  }

  /** Answers the `get` whose item begins at `item` in the body, or makes it a read of its own. */
  #answer(comparison: Comparison, index: number, item: number, target: ReplyTarget, isAgreed: boolean): void {
    const { store, reads, localReads } = this.#options;
    const { bytes, view } = comparison.body;
    const hash = comparison.hashes[index];
    const request = this.#request;
    const { keyValue } = request;
    request.target = target;
    request.correlation = comparison.correlations[index];
    request.deadlineMs = comparison.deadlinesMs[index];
    request.isPatient = (comparison.traits[index] & IS_PATIENT) !== 0;
    request.isForwarded = (comparison.traits[index] & IS_FORWARDED) !== 0;
    keyValue.bytes = bytes;
    keyValue.view = view;
    keyValue.hash = hash;
    keyValue.keyStart = item + VERSION_HEADER_BYTES;
    keyValue.keyLength = view.getUint16(item + 2, true);
    this.#filter[slotOf(target.session, hash)]--;
    this.#keys--;
    const has = isAgreed && store.lookup(hash, view, keyValue.keyStart, keyValue.keyLength);
    if (isAgreed) target.trace?.markStage('quorum');
    if (target.closed) target.inflight--;
    else if (isAgreed && this.#isUnchanged(has, comparison.lsns[index])) localReads.answerWithFound(request, has);
    else reads.read(request);
  }

  /** Whether `store.found` is what was compared. A serial value expires only through a round, and a plain one at first through a repair. */
  #isUnchanged(has: boolean, lsn: number): boolean {
    const { store, turn } = this.#options;
    const { found } = store;
    if (!has || found.lsn !== lsn) return !has && lsn === 0;
    if (found.expiresAtMs === 0 || found.expiresAtMs > turn.wallMs) return true;
    return !found.serial && !hasJustExpired(found.expiresAtMs, turn.wallMs);
  }
}

function slotOf(session: object, hash: number): number {
  return saltedHash(session, hash) & (FILTER_SLOTS - 1);
}
