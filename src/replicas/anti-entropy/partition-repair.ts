import type { AuditVersion } from '@memdb/protocol';
import { ANTI_ENTROPY_BUCKETS_LISTED_MAX, ANTI_ENTROPY_UNSTABLE_CHECKS_MAX } from '../../model/limits.js';

/** The state of the repair of one partition that differs from a peer's. */
export class PartitionRepair {
  readonly partition: number;
  /** When the bucket digests (the "tables") are compared next. */
  dueMs: number;
  /** Correlation id of the request in flight; 0 for none. */
  correlation = 0;
  requestedMs = 0;
  /** Buckets still to be listed before the tables are compared again. */
  buckets: number[] = [];
  /** Versions still to be fetched. */
  missing: AuditVersion[] = [];
  /** Some of the requested versions were coordinated by this node. */
  includesOwnWrites = false;
  /** A version was fetched since the tables were last compared. */
  fetched = false;
  checks = 0;
  /** XOR of the two tables at the last check, two words per bucket. */
  #difference: Int32Array | undefined;

  constructor(partition: number, dueMs: number) {
    this.partition = partition;
    this.dueMs = dueMs;
  }

  /**
   * Compares the tables, chooses the buckets to list, and returns how many differ. It chooses those that differ exactly
   * as they did at the last check: writes in flight change the difference, a missing version does not. Busy keys can
   * hide a missing version in their bucket, so after `ANTI_ENTROPY_UNSTABLE_CHECKS_MAX` checks any differing bucket is
   * chosen.
   */
  compare(own: Int32Array, theirs: Int32Array): number {
    const difference = own.map((word, index) => word ^ theirs[index]);
    const last = this.#difference;
    this.#difference = difference;
    this.checks++;
    const anyway = this.checks > ANTI_ENTROPY_UNSTABLE_CHECKS_MAX;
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
