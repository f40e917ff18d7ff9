import type { Quorum } from '../cluster/epochs/quorum.js';
import { bitCount } from '../cluster/epochs/quorum.js';
import type { ReplicaSet } from '../cluster/epochs/replica-sets.js';
import { DATABASE_FULL_MESSAGE } from '../model/eviction-policy.js';
import { type ReplyError, refusal } from './replies.js';
import { LEASE_EXHAUSTED_MESSAGE, PAST_BOUND_MESSAGE } from './routine-refusals.js';

/** Errors of writes: refusals, and failures with an unknown outcome. */

/**
 * Builds the error for an operation that cannot reach a quorum. `reachable` is the bit mask of the reachable replicas
 * in `set`.
 */
export function unavailable(reachable: number, quorum: Quorum, set: ReplicaSet): ReplyError {
  // During a reconfiguration there are two sets of replicas; the error names the one that lacks members.
  const lacksReplicas = bitCount(reachable & set.currentMask) < quorum.current;
  const among = lacksReplicas || set.nextMask === 0 ? set.currentMask : set.nextMask;
  const needed = among === set.currentMask ? quorum.current : quorum.next;
  const missing = set.members.filter((_, at) => (among & ~reachable & (1 << at)) !== 0);
  return refusal(
    'unavailable',
    `${bitCount(reachable & among)} of ${bitCount(among)} replicas of this key can be reached and ${needed} are needed; start the others (node ${missing.join(', node ')}), or use a lower consistency if the call has one; a write to a serial key always needs a majority`,
  );
}

const EVICTION_ADVICE = 'or set storage.eviction: "lru" evicts plain keys, and "allkeys-lru" serial keys too';

export const ERROR_BY_STORE_ADMISSION_RESULT: Record<'busy' | 'disk-full' | 'memory-full', ReplyError> = {
  busy: refusal('overloaded', 'the next log segment is still being prepared; try again in a moment'),
  'disk-full': refusal(
    'storage-full',
    'the disk of this node is full: free space under node.data_dir; writing resumes by itself',
  ),
  'memory-full': refusal(
    'memory-full',
    `storage.max_memory is reached: delete data, raise it, ${EVICTION_ADVICE}; an atomic database evicts only with the cluster setting database.N.eviction`,
  ),
};

export const DATABASE_FULL: ReplyError = refusal('memory-full', DATABASE_FULL_MESSAGE);

export const MAX_ENTRIES_REACHED: ReplyError = refusal(
  'memory-full',
  `storage.max_entries is reached: delete keys, raise it, ${EVICTION_ADVICE}`,
);

export const CLOCK_LEASE_EXHAUSTED: ReplyError = refusal('clock-ahead', LEASE_EXHAUSTED_MESSAGE);

export const PAST_STAMP_BOUND: ReplyError = refusal('clock-ahead', PAST_BOUND_MESSAGE);

export const TOO_MANY_JUMPS: ReplyError = refusal(
  'clock-ahead',
  'so many writes were repeated lately that this one must wait; memdb status says which node is unsteady',
);

export const REPLICAS_HANG: ReplyError = refusal(
  'unavailable',
  'no majority of the replicas has stored anything within limits.request_timeout; memdb status says what hangs',
);

export const WRITE_TIMEOUT: ReplyError = {
  code: 'timeout',
  outcome: 'unknown',
  message:
    'not enough replicas answered before the deadline; the write may have been applied: read the key to find out',
};

export const SECOND_STAMP_FAILED: ReplyError = {
  code: 'unavailable',
  outcome: 'unknown',
  message: 'a newer version superseded the write and it could not be stamped again; read the key to find out',
};

export const OVERWRITTEN_BY_LATER_WRITE_ERROR: ReplyError = {
  code: 'unavailable',
  outcome: 'unknown',
  message:
    'a newer version superseded the write, and a later write of this connection to the key, at a weaker consistency, stands above it; read the key to find out',
};

export const WRITE_MAY_HAVE_BEEN_SEEN: ReplyError = {
  code: 'unavailable',
  outcome: 'unknown',
  message:
    'another write to this key came at the same time, and a replica that may have this one is away or has restarted; it may have been applied: read the key to find out',
};

export const NODE_REMOVED: ReplyError = {
  code: 'unavailable',
  outcome: 'unknown',
  message:
    'the node that took this was removed from the cluster before enough replicas had acknowledged it; it may have been applied: read the key to find out',
};
