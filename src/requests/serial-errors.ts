import { type ReplyError, refusal } from './replies.js';

/** Errors of serial (Paxos) operations: refusals, and failures with an unknown outcome. */

/**
 * The error for a plain operation on a key that is serial (managed by Paxos). The coordinator then retries through
 * Paxos.
 */
export const KEY_IS_SERIAL_ERROR: ReplyError = refusal(
  'serial-key',
  'the key takes serial operations only: this replica has promised or accepted in a round on it',
);

export const KEY_QUEUE_FULL_ERROR: ReplyError = refusal(
  'overloaded',
  'too many serial operations wait for this key; try again in a moment, or spread them over more keys',
);

export const TOO_MANY_QUEUED_BYTES_ERROR: ReplyError = refusal(
  'overloaded',
  'serial operations with long values wait at this node; try again in a moment',
);

export const SERIAL_TIMEOUT_NOT_APPLIED: ReplyError = refusal(
  'timeout',
  'no majority of the replicas answered before the deadline, and nothing was proposed; try again',
);

export const SERIAL_TIMEOUT_OUTCOME_UNKNOWN: ReplyError = {
  code: 'timeout',
  outcome: 'unknown',
  message:
    'no majority of the replicas accepted before the deadline; the operation may have been applied, or may yet be: read the key, or in a MemDB client ask with resolve(error.operationId)',
};

export const OPERATION_FORGOTTEN_ERROR: ReplyError = {
  code: 'operation-forgotten',
  outcome: 'unknown',
  message:
    'so many operations followed on this key, or it was deleted so long ago, that the key no longer remembers whether this one was applied; read the key to find out',
};

/**
 * The error for a new Paxos operation whose id is older than the ids that its key keeps for deduplication. Nothing was
 * applied, so the client may retry under a new id.
 */
export const STALE_OPERATION_ERROR: ReplyError = refusal(
  'operation-forgotten',
  'the id of this operation is older than what the key remembers; try again with a new one',
);

/** This copy of a plain write had no effect. Its sender knows what became of the earlier ones, or else reports the outcome as unknown. */
export const KEY_CHANGED_SINCE_FIRST_ATTEMPT: ReplyError = {
  ...refusal(
    'operation-forgotten',
    'the answer to the write was lost, and another write has changed its key meanwhile',
  ),
  isDecided: true,
};

export const OPERATION_CANCELLED_ERROR: ReplyError = refusal(
  'aborted',
  'not applied, and it never will be: it was cancelled by resolve(), or its comparison failed',
);

export const OVERTAKEN_BY_LATER_WRITE_ERROR: ReplyError = refusal(
  'aborted',
  'not applied: its answer was lost with a node, and a later write of this connection to the key is applied already',
);

export const AHEAD_OF_EARLIER_WRITE_ERROR: ReplyError = refusal(
  'overloaded',
  'not applied: the write before it on this key was refused, or is still on its way',
);

export const VALUE_NOT_INTEGER_ERROR: ReplyError = refusal(
  'no-number',
  'the value is not a whole number of 64 bits in decimal digits, so nothing was added',
);

export const VALUE_TOO_LONG: ReplyError = refusal(
  'value-too-large',
  'the value would become longer than limits.max_value; nothing was appended',
);

export const APPLIED_BUT_RESULT_LOST_ERROR: ReplyError = {
  code: 'operation-forgotten',
  outcome: 'unknown',
  message:
    'the change was applied once, but its answer was lost, and the key no longer has the value to return; read the key to see what it holds now',
};

export const NOT_AT_ALL_REPLICAS: ReplyError = {
  code: 'timeout',
  outcome: 'unknown',
  message: 'a majority has the write, but not every replica has confirmed it before the deadline',
};

export const TOO_MANY_WAIT_FOR_ALL: ReplyError = refusal(
  'overloaded',
  'too many requests wait for all replicas of serial keys; try again in a moment',
);
