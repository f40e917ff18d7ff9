import { partitionOfHash, SerialContent } from '@memdb/protocol';
import type { SerialHead } from '@memdb/protocol/internal';
import { SERIAL_CONTENDED_MS } from '../model/limits.js';

/** A power of two. */
const SLOTS = 4096;

/**
 * What a node knows about ballots beyond its records. It is kept in memory only: after a restart a node continues no
 * ballot, and gets no frame that was sent to it before. Hot.
 */
export class Ballots {
  /** By partition: the counter and the cutoff (Unix milliseconds) of the latest purge that was proposed. */
  readonly #closedCounters: Float64Array;
  readonly #closedMs: Float64Array;
  /** Records up to these LSNs may hold a promise that no quorum has given: of any key, and by the low bits of a hash. */
  #doubtedLsn: number;
  readonly #doubtedLsns: Float64Array = new Float64Array(SLOTS);
  readonly #contendedHashes: Uint32Array = new Uint32Array(SLOTS);
  readonly #contendedUntilMs: Float64Array = new Float64Array(SLOTS);

  constructor(partitions: number, lastLsn: number) {
    this.#closedCounters = new Float64Array(partitions);
    this.#closedMs = new Float64Array(partitions);
    this.#doubtedLsn = lastLsn;
  }

  /** A purge is proposed (docs/design/serial-keys.md#purging). */
  close(partition: number, counter: number, cutoffMs: number): void {
    this.#closedCounters[partition] = Math.max(this.#closedCounters[partition], counter);
    this.#closedMs[partition] = Math.max(this.#closedMs[partition], cutoffMs);
  }

  /** Whether other replicas may have purged a key with this state, and with it their promise of the ballot `counter`. */
  isClosed(hash: number, counter: number, { acceptedCounter, content, expiresAtMs }: SerialHead): boolean {
    const partition = partitionOfHash(hash, this.#closedCounters.length);
    if (counter >= this.#closedCounters[partition]) return false;
    const isAlive = content === SerialContent.value && (expiresAtMs === 0 || expiresAtMs > this.#closedMs[partition]);
    return acceptedCounter === 0 || !isAlive;
  }

  /** The promises in the records up to `lsn` are from another epoch. */
  doubtAll(lsn: number): void {
    this.#doubtedLsn = lsn;
  }

  /** This node has given up a round on a key with this hash, whose last record is at or below `lsn`. */
  doubt(hash: number, lsn: number): void {
    this.#doubtedLsns[hash & (SLOTS - 1)] = lsn;
  }

  /** Whether a quorum has promised what this node's own proposal at `lsn` asked for, if no round on it is in flight. */
  isPromised(hash: number, lsn: number): boolean {
    return lsn > this.#doubtedLsn && lsn > this.#doubtedLsns[hash & (SLOTS - 1)];
  }

  /** Several nodes want to drive a key with this hash. */
  contend(hash: number, nowMs: number): void {
    this.#contendedHashes[hash & (SLOTS - 1)] = hash;
    this.#contendedUntilMs[hash & (SLOTS - 1)] = nowMs + SERIAL_CONTENDED_MS;
  }

  isContended(hash: number, nowMs: number): boolean {
    const slot = hash & (SLOTS - 1);
    return this.#contendedHashes[slot] === hash && this.#contendedUntilMs[slot] > nowMs;
  }
}
