/** The body of a `compact` request: only report, begin an erasure anew, or go on to rewrite the log now. */
export const ErasureStep = { report: 0, release: 1, rewrite: 2 } as const;
export type ErasureStep = (typeof ErasureStep)[keyof typeof ErasureStep];

/**
 * - `idle`: no erasure has begun since the node started.
 * - `releasing`: live records still hold expired values, kept replies, or deleted keys of atomic databases.
 * - `released`: the node waits for its turn to rewrite its log. It is `releasing` again when it becomes the proposer of a further database.
 * - `partial`: it has rewritten its log, but its turn came before it had released everything.
 * - `no-room`: it has given up, since its disk is too full.
 */
export const ERASURE_PHASES = ['idle', 'releasing', 'released', 'rewriting', 'done', 'partial', 'no-room'] as const;

/** The reply to `compact`. */
export interface ErasureReport {
  readonly phase: (typeof ERASURE_PHASES)[number];
  /** The keys that are still to be released, or the bytes that are still to be rewritten. */
  readonly left: number;
  /** The replicas that it could not reach when it had released its keys. They may have missed that. */
  readonly unreached: readonly number[];
  /** When the node's last whole erasure began, in Unix milliseconds. Its files have no value that had gone by then. */
  readonly erasedUpToMs: number | null;
}
