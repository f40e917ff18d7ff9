import { partitionOfHash, SerialContent, type WireStamp } from '@memdb/protocol';
import type { SerialHead } from '@memdb/protocol/internal';
import { highestKnownOperationSequence } from '../model/purge-rules.js';
import type { Zones } from '../replicas/zones.js';

/**
 * How long a key counts as contended after a Paxos Prepare or a failed round. Meanwhile it makes no move that it need not make.
 */
const KEY_CONTENTION_WINDOW_MS = 1000;

/** Size of the tables that are indexed by key hash; a power of two. */
const KEY_HASH_SLOTS = 4096;
/** On long links a key stays contended for at least this many round trips, in which each rival can finish its round. */
const CONTENTION_WINDOW_ROUND_TRIPS = 12;
/** A proposer's Accept arrives one round trip and two syncs after its Prepare. */
const ROUND_TRIPS_FROM_PREPARE_TO_ACCEPT = 1.5;
/** The time that a rival gets to finish. It doubles each time that it was too short, as for the replay of a journal. */
const [RIVAL_TURN_MS_MIN, RIVAL_TURN_MS_MAX] = [8, 512];
/** Purges wait for the retry of a slow proposal: for its back-off and Prepare, and in all for no more than a minute. */
const [PURGE_PAUSE_MS_MIN, PURGE_PAUSE_MS_MAX] = [500, 60_000];
/** What an attempt is taken to have lasted, if the Prepare of another key has overwritten the time of its own. */
const UNTIMED_ATTEMPT_MS = 10_000;

/**
 * Tracks which Paxos ballots may no longer be used because a purge of deleted keys was proposed, which logged promises
 * may lack a quorum, and which keys have competing proposers. None of this needs to be durable: a restarted node
 * continues no earlier ballot, and receives no frame sent before its restart. Hot path.
 */
export class Ballots {
  /**
   * For each partition, the ballot counter below which the latest proposed purge may erase deleted keys.
   * `#purgeCutoffsMs` has the same purge's cutoff time for expired values, in Unix milliseconds.
   */
  readonly #purgeBallotBounds: Float64Array;
  readonly #purgeCutoffsMs: Float64Array;
  /** For each partition, the highest operation id that a proposed purge may forget, and the ballot bound of the last one that named none. */
  readonly #forgettableSequences: Float64Array;
  readonly #unlimitedPurgeBounds: Float64Array;
  /** For each partition, until when this replica takes part in no purge. */
  readonly #purgePausedUntilMs: Float64Array;
  /**
   * Log records up to this LSN may hold a Paxos promise that no quorum has given, so a proposer must not skip Prepare
   * because of them. It applies to all keys; `#unconfirmedPromiseLsns` has the same bound for each slot of key hashes.
   */
  #unconfirmedPromiseLsn: number;
  readonly #unconfirmedPromiseLsns: Float64Array = new Float64Array(KEY_HASH_SLOTS);
  /** For each slot of key hashes, the highest ballot counter that `close` was given. */
  readonly #closedCounters: Float64Array = new Float64Array(KEY_HASH_SLOTS);
  readonly #contendedHashes: Uint32Array = new Uint32Array(KEY_HASH_SLOTS);
  readonly #contendedUntilMs: Float64Array = new Float64Array(KEY_HASH_SLOTS);
  /** For each slot of key hashes, the latest Prepare: its key, its ballot, its proposer, and when it came. */
  readonly #preparedHashes: Uint32Array = new Uint32Array(KEY_HASH_SLOTS);
  readonly #preparedCounters: Float64Array = new Float64Array(KEY_HASH_SLOTS);
  readonly #preparingNodes: Uint16Array = new Uint16Array(KEY_HASH_SLOTS);
  readonly #preparedMs: Float64Array = new Float64Array(KEY_HASH_SLOTS).fill(Number.NEGATIVE_INFINITY);
  /** The proposers of that key's recent Prepares, as bits of their member numbers modulo 32, and the time for a rival. */
  readonly #bidders: Int32Array = new Int32Array(KEY_HASH_SLOTS);
  readonly #rivalTurnsMs: Uint16Array = new Uint16Array(KEY_HASH_SLOTS);
  /** For each slot of key hashes: the proposer that has last outbid this node, on which key, and the end of the log then. */
  readonly #rivals: ({ readonly hash: number; readonly node: number; readonly lsn: number } | undefined)[] = new Array(
    KEY_HASH_SLOTS,
  ).fill(undefined);
  readonly #zones: Pick<Zones, 'longLinkMs'>;

  constructor(partitions: number, lastLsn: number, zones: Pick<Zones, 'longLinkMs'> = { longLinkMs: 0 }) {
    this.#zones = zones;
    this.#purgeBallotBounds = new Float64Array(partitions);
    this.#purgeCutoffsMs = new Float64Array(partitions);
    this.#forgettableSequences = new Float64Array(partitions);
    this.#unlimitedPurgeBounds = new Float64Array(partitions);
    this.#purgePausedUntilMs = new Float64Array(partitions);
    this.#unconfirmedPromiseLsn = lastLsn;
  }

  /**
   * Forbids ballots below `counter` for the partition's deleted or expired keys, because a proposed purge may erase
   * those keys along with their Paxos promises (docs/design/serial-keys.md#purging). It spares those with an operation id above `forgettable`.
   */
  forbidBallotsBelow(partition: number, counter: number, cutoffMs: number, forgettable: number): void {
    if (Number.isFinite(forgettable))
      this.#forgettableSequences[partition] = Math.max(this.#forgettableSequences[partition], forgettable);
    else this.#unlimitedPurgeBounds[partition] = Math.max(this.#unlimitedPurgeBounds[partition], counter);
    this.#purgeBallotBounds[partition] = Math.max(this.#purgeBallotBounds[partition], counter);
    this.#purgeCutoffsMs[partition] = Math.max(this.#purgeCutoffsMs[partition], cutoffMs);
  }

  /**
   * Whether ballot `counter` is unsafe to use for a key, because other replicas may have purged the deleted or expired
   * key, and so lost their Paxos promise. The key's operation ids are at `view[at]`.
   */
  isBallotForbiddenByPurge(hash: number, counter: number, head: SerialHead, view: DataView, at: number): boolean {
    const { acceptedCounter, content, expiresAtMs } = head;
    const partition = partitionOfHash(hash, this.#purgeBallotBounds.length);
    if (counter >= this.#purgeBallotBounds[partition]) return false;
    const isAlive =
      content === SerialContent.value && (expiresAtMs === 0 || expiresAtMs > this.#purgeCutoffsMs[partition]);
    return acceptedCounter === 0 || (!isAlive && this.#mayBeForgotten(partition, counter, head, view, at));
  }

  #mayBeForgotten(partition: number, counter: number, head: SerialHead, view: DataView, at: number): boolean {
    if (counter < this.#unlimitedPurgeBounds[partition]) return true;
    return highestKnownOperationSequence(head, view, at) <= this.#forgettableSequences[partition];
  }

  /** A purge has forbidden a ballot between its Prepare and its Accept. The next attempt may take as long, so purges wait for it. */
  onAcceptTooLate(hash: number, counter: number, nowMs: number): void {
    const slot = hash & (KEY_HASH_SLOTS - 1);
    const isOverwritten = this.#preparedHashes[slot] !== hash && this.#preparedCounters[slot] !== 0;
    if (!isOverwritten && this.#preparedCounters[slot] !== counter) return;
    const tookMs = isOverwritten ? UNTIMED_ATTEMPT_MS : nowMs - this.#preparedMs[slot];
    const pauseMs = Math.min(PURGE_PAUSE_MS_MIN + 2 * tookMs, PURGE_PAUSE_MS_MAX);
    const partition = partitionOfHash(hash, this.#purgePausedUntilMs.length);
    this.#purgePausedUntilMs[partition] = Math.max(this.#purgePausedUntilMs[partition], nowMs + pauseMs);
  }

  isPurgePaused(partition: number, nowMs: number): boolean {
    return nowMs < this.#purgePausedUntilMs[partition];
  }

  /** Closes a key's ballots up to `counter`, because a read is about to find its value expired without a round. */
  close(hash: number, counter: number): void {
    this.#closedCounters[hash & (KEY_HASH_SLOTS - 1)] = counter;
  }

  isClosed(hash: number, counter: number): boolean {
    return counter <= this.#closedCounters[hash & (KEY_HASH_SLOTS - 1)];
  }

  /**
   * Marks the Paxos promises in all log records up to `lsn` as unusable for skipping Prepare. Called when a new epoch
   * (cluster configuration) begins.
   */
  requirePrepareForAllKeys(lsn: number): void {
    this.#unconfirmedPromiseLsn = lsn;
  }

  /**
   * Marks the Paxos promise of a key with this hash, in log records up to `lsn`, as unusable for skipping Prepare.
   * Called when this node gives up a round on the key, or cannot log its own proposal.
   */
  doubt(hash: number, lsn: number): void {
    this.#unconfirmedPromiseLsns[hash & (KEY_HASH_SLOTS - 1)] = lsn;
  }

  /**
   * Whether this node may skip Prepare for a key, because a quorum accepted its proposal logged at `lsn`, and thereby
   * promised its next ballot. Valid only while no round on the key is in flight.
   */
  isNextBallotPromised(hash: number, lsn: number): boolean {
    return lsn > this.#unconfirmedPromiseLsn && lsn > this.#unconfirmedPromiseLsns[hash & (KEY_HASH_SLOTS - 1)];
  }

  /**
   * Notes a Prepare of the proposer `node`, which marks the key as contended. On long links keys move between zones by
   * Prepare, so there it takes the Prepares of two proposers.
   */
  onPrepare(hash: number, { counter, node }: WireStamp, nowMs: number): void {
    if (this.#zones.longLinkMs === 0 || this.#msSinceRivalPrepared(hash, node, nowMs) < this.#contentionWindowMs)
      this.markContended(hash, nowMs);
    const slot = hash & (KEY_HASH_SLOTS - 1);
    if (!this.#hasRecentPrepare(hash, nowMs)) {
      this.#bidders[slot] = 0;
      this.#rivalTurnsMs[slot] = RIVAL_TURN_MS_MIN;
    }
    this.#bidders[slot] |= 1 << node;
    this.#preparedHashes[slot] = hash;
    this.#preparedCounters[slot] = counter;
    this.#preparingNodes[slot] = node;
    this.#preparedMs[slot] = nowMs;
  }

  /** An acceptor has promised `node` a higher ballot, whose Prepare may never reach this node. */
  onOutbid(hash: number, node: number, lsn: number): void {
    this.#rivals[hash & (KEY_HASH_SLOTS - 1)] = { hash, node, lsn };
  }

  /** The proposer that has outbid this node since the key's record at `lsn` was written; 0 if none has. */
  rivalSince(hash: number, lsn: number): number {
    const rival = this.#rivals[hash & (KEY_HASH_SLOTS - 1)];
    return rival?.hash === hash && rival.lsn >= lsn ? rival.node : 0;
  }

  /** This node is about to send a Prepare. A rival that comes back after it has needed more time. */
  onOwnPrepare(hash: number): void {
    const slot = hash & (KEY_HASH_SLOTS - 1);
    this.#rivalTurnsMs[slot] = Math.min(2 * this.#rivalTurnsMs[slot], RIVAL_TURN_MS_MAX);
  }

  #hasRecentPrepare(hash: number, nowMs: number): boolean {
    return this.#msSinceRivalPrepared(hash, 0, nowMs) < this.#contentionWindowMs;
  }

  /** Whether the member has sent one of the key's recent Prepares. */
  hasBid(hash: number, member: number, nowMs: number): boolean {
    return this.#hasRecentPrepare(hash, nowMs) && (this.#bidders[hash & (KEY_HASH_SLOTS - 1)] & (1 << member)) !== 0;
  }

  /**
   * How long the proposer `node` should delay a Prepare, so that a rival can finish: one on a long link, or one that comes
   * after it in `order`, and so gets no further operations.
   */
  msUntilRivalHasFinished(hash: number, node: number, nowMs: number, order: Uint16Array | undefined): number {
    const slot = hash & (KEY_HASH_SLOTS - 1);
    const rank = order?.indexOf(node) ?? -1;
    const isAhead = rank !== -1 && order?.subarray(0, rank).includes(this.#preparingNodes[slot]) === false;
    const roundMs = ROUND_TRIPS_FROM_PREPARE_TO_ACCEPT * this.#zones.longLinkMs;
    const turnMs = Math.max(roundMs, isAhead ? this.#rivalTurnsMs[slot] : 0);
    return Math.max(0, turnMs - this.#msSinceRivalPrepared(hash, node, nowMs));
  }

  /** Infinity unless the key's latest Prepare came from another proposer than `node`. */
  #msSinceRivalPrepared(hash: number, node: number, nowMs: number): number {
    const slot = hash & (KEY_HASH_SLOTS - 1);
    const isRival = this.#preparedHashes[slot] === hash && this.#preparingNodes[slot] !== node;
    return isRival ? nowMs - this.#preparedMs[slot] : Number.POSITIVE_INFINITY;
  }

  get #contentionWindowMs(): number {
    return Math.max(KEY_CONTENTION_WINDOW_MS, CONTENTION_WINDOW_ROUND_TRIPS * this.#zones.longLinkMs);
  }

  /** Marks a key with this hash as contended: several nodes are proposing on it. */
  markContended(hash: number, nowMs: number): void {
    this.#contendedHashes[hash & (KEY_HASH_SLOTS - 1)] = hash;
    this.#contendedUntilMs[hash & (KEY_HASH_SLOTS - 1)] = nowMs + this.#contentionWindowMs;
  }

  isContended(hash: number, nowMs: number): boolean {
    const slot = hash & (KEY_HASH_SLOTS - 1);
    return this.#contendedHashes[slot] === hash && this.#contendedUntilMs[slot] > nowMs;
  }
}
