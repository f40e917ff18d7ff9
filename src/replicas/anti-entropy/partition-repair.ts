import type { AuditVersion } from '@memdb/protocol';

/**
 * How many differing hash buckets of a partition anti-entropy lists key by key before it compares the digests again.
 */
const ANTI_ENTROPY_BUCKETS_LISTED_MAX = 8;

/**
 * How often anti-entropy rechecks a partition whose differences keep changing (busy keys), before it lists the keys of
 * the differing buckets anyway.
 */
const ANTI_ENTROPY_BUSY_PARTITION_RECHECKS_MAX = 4;

/** The state of the repair of one partition that differs from a peer's. */
export class PartitionRepair {
  readonly partition: number;
  /** When the partition's bucket digests are next compared with the peer's; infinite while a request is in flight. */
  dueMs: number;
  /** Differing hash buckets whose versions have yet to be listed by the peer, before digests are compared again. */
  buckets: number[] = [];
  /** Versions that the peer has and this node lacks, and that have yet to be fetched. */
  missing: AuditVersion[] = [];
  /** Whether the current fetch includes writes that this node itself coordinated (and lost in a crash). */
  includesOwnWrites = false;
  /** Whether any version was fetched from the peer since the bucket digests were last compared. */
  fetched = false;
  checks = 0;
  /** XOR of this node's and the peer's bucket digests at the last comparison, two 32-bit words per bucket. */
  #lastDigestDifference: Int32Array | undefined;

  constructor(partition: number, dueMs: number) {
    this.partition = partition;
    this.dueMs = dueMs;
  }

  /**
   * Compares this node's bucket digests with the peer's, selects the buckets whose key versions are to be listed, and
   * returns how many buckets differ. A bucket is selected if it differs exactly as at the last check: writes in flight
   * change the difference, a missing version does not. Busy keys can hide a missing version in their bucket, so after
   * `ANTI_ENTROPY_BUSY_PARTITION_RECHECKS_MAX` checks any differing bucket is selected.
   */
  compareBucketDigests(own: Int32Array, theirs: Int32Array): number {
    const difference = own.map((word, index) => word ^ theirs[index]);
    const last = this.#lastDigestDifference;
    this.#lastDigestDifference = difference;
    this.checks++;
    const anyway = this.checks > ANTI_ENTROPY_BUSY_PARTITION_RECHECKS_MAX;
    let differing = 0;
    this.buckets = [];
    for (let at = 0; at < difference.length; at += 2) {
      if (difference[at] === 0 && difference[at + 1] === 0) continue;
      differing++;
      const stable = last !== undefined && last[at] === difference[at] && last[at + 1] === difference[at + 1];
      if ((stable || anyway) && this.buckets.length < ANTI_ENTROPY_BUCKETS_LISTED_MAX) this.buckets.push(at / 2);
    }
    return differing;
  }
}
