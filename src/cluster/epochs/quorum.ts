import { Consistency } from '@memdb/protocol';
import type { ReplicaSet } from './replica-sets.js';

/** How many replies an operation needs from the current replicas and, during a reconfiguration, the future ones. */
export interface Quorum {
  readonly current: number;
  readonly next: number;
}

/**
 * The number of replies that a consistency level requires from a replica set. For `one`, any current replica is enough.
 */
export function quorumOf(set: ReplicaSet, level: number): Quorum {
  switch (level) {
    case Consistency.one:
      return SINGLE_REPLICA_QUORUM;
    case Consistency.all:
      return { current: bitCount(set.currentMask), next: bitCount(set.nextMask) };
    default:
      return { current: set.majority, next: set.nextMajority };
  }
}

/**
 * The quorum of a `quorumGet` that asks for `replies` answers: 0 means a majority, 255 all. A read that asks for at
 * least a majority also waits for a majority of the next replicas, so its guarantee holds during a reconfiguration.
 */
export function quorumForReplyCount(set: ReplicaSet, replies: number): Quorum {
  if (replies === 0) return quorumOf(set, Consistency.quorum);
  if (replies === WAIT_FOR_ALL_REPLIES) return quorumOf(set, Consistency.all);
  const current = Math.min(replies, bitCount(set.currentMask));
  return { current, next: current >= set.majority ? set.nextMajority : 0 };
}

/** Whether `members`, a bit mask of positions in the set, make up the quorum. Hot path. */
export function isQuorum(set: ReplicaSet, members: number, quorum: Quorum): boolean {
  return bitCount(members & set.currentMask) >= quorum.current && bitCount(members & set.nextMask) >= quorum.next;
}

/** Like `isQuorum`, at the consistency `quorum`. Hot path. */
export function hasMajority(set: ReplicaSet, members: number): boolean {
  return bitCount(members & set.currentMask) >= set.majority && bitCount(members & set.nextMask) >= set.nextMajority;
}

const WAIT_FOR_ALL_REPLIES = 255;
const SINGLE_REPLICA_QUORUM: Quorum = { current: 1, next: 0 };

/** How many bits are set. Sets of replicas are kept as bits. */
export function bitCount(bits: number): number {
  let count = 0;
  for (let rest = bits; rest !== 0; rest &= rest - 1) count++;
  return count;
}
