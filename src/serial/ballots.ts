import { partitionOfHash, SerialContent } from '@memdb/protocol';
import type { SerialHead } from '@memdb/protocol/internal';
import { SERIAL_CONTENDED_MS } from '../model/limits.js';

/** Size of the tables that are indexed by key hash; a power of two. */
const KEY_HASH_SLOTS = 4096;

/**
 * Tracks which Paxos ballots may no longer be used because a purge of deleted keys was proposed, which logged promises
 * may lack a quorum, and which keys have competing proposers. None of this needs to be durable: a restarted node
 * continues no earlier ballot, and receives no frame sent before its restart. Hot path.
 */
export class Ballots {
  /**
   * For each partition, the ballot counter below which the latest proposed purge may erase deleted keys. `#closedMs`
   * has the same purge's cutoff time for expired values, in Unix milliseconds.
   */
  readonly #closedCounters: Float64Array;
  readonly #closedMs: Float64Array;
  /**
   * Log records up to this LSN may hold a Paxos promise that no quorum has given, so a proposer must not skip Prepare
   * because of them. It applies to all keys; `#doubtedLsns` has the same bound for each slot of key hashes.
   */
  #doubtedLsn: number;
  readonly #doubtedLsns: Float64Array = new Float64Array(KEY_HASH_SLOTS);
  readonly #contendedHashes: Uint32Array = new Uint32Array(KEY_HASH_SLOTS);
  readonly #contendedUntilMs: Float64Array = new Float64Array(KEY_HASH_SLOTS);

  constructor(partitions: number, lastLsn: number) {
    this.#closedCounters = new Float64Array(partitions);
    this.#closedMs = new Float64Array(partitions);
    this.#doubtedLsn = lastLsn;
  }

  /**
   * Forbids ballots below `counter` for the partition's deleted or expired keys, because a proposed purge may erase
   * those keys along with their Paxos promises (docs/design/serial-keys.md#purging).
   */
  forbidBallotsBelow(partition: number, counter: number, cutoffMs: number): void {
    this.#closedCounters[partition] = Math.max(this.#closedCounters[partition], counter);
    this.#closedMs[partition] = Math.max(this.#closedMs[partition], cutoffMs);
  }

  /**
   * Whether ballot `counter` is unsafe to use for a key, because other replicas may have purged the deleted or expired
   * key, and so lost their Paxos promise.
   */
  isBallotForbiddenByPurge(
    hash: number,
    counter: number,
    { acceptedCounter, content, expiresAtMs }: SerialHead,
  ): boolean {
    const partition = partitionOfHash(hash, this.#closedCounters.length);
    if (counter >= this.#closedCounters[partition]) return false;
    const isAlive = content === SerialContent.value && (expiresAtMs === 0 || expiresAtMs > this.#closedMs[partition]);
    return acceptedCounter === 0 || !isAlive;
  }

  /**
   * Marks the Paxos promises in all log records up to `lsn` as unusable for skipping Prepare. Called when a new epoch
   * (cluster configuration) begins.
   */
  doubtAll(lsn: number): void {
    this.#doubtedLsn = lsn;
  }

  /**
   * Marks the Paxos promise of a key with this hash, in log records up to `lsn`, as unusable for skipping Prepare.
   * Called when this node gives up a round on the key, or cannot log its own proposal.
   */
  doubt(hash: number, lsn: number): void {
    this.#doubtedLsns[hash & (KEY_HASH_SLOTS - 1)] = lsn;
  }

  /**
   * Whether this node may skip Prepare for a key, because a quorum accepted its proposal logged at `lsn`, and thereby
   * promised its next ballot. Valid only while no round on the key is in flight.
   */
  isNextBallotPromised(hash: number, lsn: number): boolean {
    return lsn > this.#doubtedLsn && lsn > this.#doubtedLsns[hash & (KEY_HASH_SLOTS - 1)];
  }

  /** Marks a key with this hash as contended: several nodes are proposing on it. */
  contend(hash: number, nowMs: number): void {
    this.#contendedHashes[hash & (KEY_HASH_SLOTS - 1)] = hash;
    this.#contendedUntilMs[hash & (KEY_HASH_SLOTS - 1)] = nowMs + SERIAL_CONTENDED_MS;
  }

  isContended(hash: number, nowMs: number): boolean {
    const slot = hash & (KEY_HASH_SLOTS - 1);
    return this.#contendedHashes[slot] === hash && this.#contendedUntilMs[slot] > nowMs;
  }
}
