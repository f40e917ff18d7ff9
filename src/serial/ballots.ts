import { partitionOfHash, SerialContent } from '@memdb/protocol';
import type { SerialHead } from '@memdb/protocol/internal';
import { SERIAL_CONTENDED_MS } from '../model/limits.js';

/** A power of two. */
const SLOTS = 4096;

/**
 * Tracks which ballots a purge has closed, which promises are in doubt, and which keys are contended. None of it needs
 * to be durable: a restarted node continues no earlier ballot, and receives no frame sent to its previous run. Hot path.
 */
export class Ballots {
  /** By partition: the counter and the cutoff (Unix milliseconds) of the latest purge that was proposed. */
  readonly #closedCounters: Float64Array;
  readonly #closedMs: Float64Array;
  /** Records up to these LSNs may hold a promise that no quorum has given: one for all keys, and one per hash slot. */
  #doubtedLsn: number;
  readonly #doubtedLsns: Float64Array = new Float64Array(SLOTS);
  readonly #contendedHashes: Uint32Array = new Uint32Array(SLOTS);
  readonly #contendedUntilMs: Float64Array = new Float64Array(SLOTS);

  constructor(partitions: number, lastLsn: number) {
    this.#closedCounters = new Float64Array(partitions);
    this.#closedMs = new Float64Array(partitions);
    this.#doubtedLsn = lastLsn;
  }

  /** Closes the ballots below `counter`, because a purge is proposed (docs/design/serial-keys.md#purging). */
  close(partition: number, counter: number, cutoffMs: number): void {
    this.#closedCounters[partition] = Math.max(this.#closedCounters[partition], counter);
    this.#closedMs[partition] = Math.max(this.#closedMs[partition], cutoffMs);
  }

  /** Whether other replicas may have purged a key with this state, and so lost their promise of ballot `counter`. */
  isClosed(hash: number, counter: number, { acceptedCounter, content, expiresAtMs }: SerialHead): boolean {
    const partition = partitionOfHash(hash, this.#closedCounters.length);
    if (counter >= this.#closedCounters[partition]) return false;
    const isAlive = content === SerialContent.value && (expiresAtMs === 0 || expiresAtMs > this.#closedMs[partition]);
    return acceptedCounter === 0 || !isAlive;
  }

  /** Distrusts the promises in all records up to `lsn`, because they are from an earlier epoch. */
  doubtAll(lsn: number): void {
    this.#doubtedLsn = lsn;
  }

  /** Distrusts the promise of a key with this hash in records up to `lsn`, because this node gave up a round on it. */
  doubt(hash: number, lsn: number): void {
    this.#doubtedLsns[hash & (SLOTS - 1)] = lsn;
  }

  /** Whether a quorum promised the next ballot of this node's proposal at `lsn`. Valid while no round is in flight. */
  isPromised(hash: number, lsn: number): boolean {
    return lsn > this.#doubtedLsn && lsn > this.#doubtedLsns[hash & (SLOTS - 1)];
  }

  /** Marks a key with this hash as contended: several nodes are proposing on it. */
  contend(hash: number, nowMs: number): void {
    this.#contendedHashes[hash & (SLOTS - 1)] = hash;
    this.#contendedUntilMs[hash & (SLOTS - 1)] = nowMs + SERIAL_CONTENDED_MS;
  }

  isContended(hash: number, nowMs: number): boolean {
    const slot = hash & (SLOTS - 1);
    return this.#contendedHashes[slot] === hash && this.#contendedUntilMs[slot] > nowMs;
  }
}
