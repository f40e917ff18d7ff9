import { type ReplyError, refusal } from './replies.js';

/** Errors of reads: refusals and timeouts. */

export const TOO_MANY_READS: ReplyError = refusal(
  'overloaded',
  'too many quorum reads are in flight on this node; try again in a moment',
);

export const TOO_MANY_REPLIES_AWAIT_DISK: ReplyError = refusal(
  'overloaded',
  'too many answers wait for the disk of this node; try again in a moment',
);

export const READ_TIMEOUT: ReplyError = refusal(
  'timeout',
  'not enough replicas answered before the deadline; try again, or raise the timeout',
);

export const READ_UNAVAILABLE: ReplyError = refusal(
  'unavailable',
  'too few replicas of this key answered; try again, or read with consistency "one"',
);

export const READ_NEEDS_DISK: ReplyError = refusal(
  'storage-full',
  'this read must write to a majority of the replicas first, and a disk is full: free space under node.data_dir, or start the replica that is down',
);

/** For a read that has waited almost until its deadline. A retry would end as `timeout`, which hides the cause. */
export const READ_AWAITED_DISK: ReplyError = { ...READ_NEEDS_DISK, isLasting: true };
