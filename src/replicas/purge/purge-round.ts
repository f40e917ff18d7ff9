import { PURGE_ATTEMPTS_MAX } from '../../model/limits.js';
import { ALL_BUCKETS, type Buckets, differingBuckets, hasNoBucket } from '../../storage/index/partition-digests.js';
import type { SurveyRequest } from '../../storage/index/purge.js';
import { higherWatermark, isAnyComponentHigher, type Watermark } from '../../storage/index/watermarks.js';
import type { SurveyReply } from './messages.js';

/**
 * One purge of one partition, run by its first replica. It surveys all replicas for their digests, and repeats that for
 * the buckets where writes in flight made them differ, until each bucket has been equal once.
 */
export class PurgeRound {
  readonly partition: number;
  /** Whether the replicas have been asked for their digests, and some have not answered yet. */
  isAwaitingReplies = false;
  /** For each replica, the end of its log at its first answer in this round. Later records were not fully compared. */
  lsns: readonly number[] = [];
  readonly #counter: number;
  #watermark: Watermark;
  #buckets: Buckets = ALL_BUCKETS;
  #attempts = 0;
  #limit = Number.POSITIVE_INFINITY;
  #cutoffMs = Number.POSITIVE_INFINITY;
  #forgotten = 0;
  #erasable = 0;

  /**
   * Creates a round that tries to raise the purge watermark, up to which tombstones are erased, to Lamport `counter`.
   */
  constructor(partition: number, counter: number, watermark: Watermark) {
    this.partition = partition;
    this.#counter = counter;
    this.#watermark = watermark;
  }

  get request(): SurveyRequest {
    const watermark = this.#watermark;
    const counter = Math.max(this.#counter, watermark.serial?.counter ?? 0);
    return { partition: this.partition, counter, buckets: this.#buckets, watermark };
  }

  /**
   * Compares the digests that all replicas returned, and says whether the purge is agreed, needs another query, or is
   * abandoned (`over`). `replies` must list the replicas in the same order each time.
   */
  onReplies(replies: readonly SurveyReply[]): 'agreed' | 'again' | 'over' {
    const [own, ...others] = replies;
    if (++this.#attempts > PURGE_ATTEMPTS_MAX || others.some(({ restartSum }) => restartSum !== own.restartSum))
      return 'over';
    if (replies.some(({ watermark }) => isAnyComponentHigher(watermark, this.#watermark))) {
      this.#watermark = replies.reduce(
        (highest, { watermark }) => higherWatermark(highest, watermark),
        this.#watermark,
      );
      this.#buckets = ALL_BUCKETS;
      return 'again';
    }
    if (this.lsns.length === 0) this.lsns = replies.map(({ lsn }) => lsn);
    for (const { limit, cutoffMs, forgotten, erasable } of replies) {
      this.#limit = Math.min(this.#limit, limit);
      this.#cutoffMs = Math.min(this.#cutoffMs, cutoffMs);
      this.#forgotten = Math.max(this.#forgotten, forgotten);
      this.#erasable += erasable;
    }
    if (this.#erasable === 0) return 'over';
    this.#buckets = differingBuckets(replies.map(({ table }) => table));
    return hasNoBucket(this.#buckets) ? 'agreed' : 'again';
  }

  /** The new purge watermark (up to which tombstones are erased) on which the replicas have agreed. */
  get agreedWatermark(): Watermark {
    const { serial, cutoffMs } = this.#watermark;
    const counter = Math.max(this.#limit, serial?.counter ?? 0);
    const forgotten = Math.max(this.#forgotten, serial?.forgotten ?? 0);
    return { counter, node: 0, cutoffMs: Math.max(this.#cutoffMs, cutoffMs), serial: { counter, forgotten } };
  }
}
