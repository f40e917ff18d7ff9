import {
  BodyReader,
  BodyWriter,
  compareBallots,
  decodeSerialRead,
  encodeSerialRead,
  FRESH_SERIAL_STATE,
  SerialContent,
  type SerialName,
  type SerialState,
} from '@memdb/protocol';
import { hasAccepted, isFirmState, outranks } from '../model/acceptor-rules.js';
import type { QuorumRequest } from '../replicas/quorum-requests.js';

/**
 * The rules by which a serial key is read while its replicas cannot log a round
 * (docs/design/serial-keys.md#reads-on-full-disks).
 */

/** What each replica has answered, by its index in the replica set. */
export type ReplicaStates = readonly (SerialState | undefined)[];
type Replicas = Pick<QuorumRequest, 'set' | 'isQuorum'>;

/** The body of `serialExpiry`: a read that also asks the acceptor to confirm that a time has passed. */
export interface ExpiryQuestion extends SerialName {
  readonly expiresAtMs: number;
  /** The sum of the replicas' restart counts, as the sender knows them. */
  readonly restartSum: number;
}

/**
 * The first confirmation shows that no replica will propose on the living value any more. The second refuses the
 * proposals that were made until then.
 */
export const EXPIRY_CONFIRMATIONS = 2;

/**
 * The latest state that no round can undo, expired or not; undefined if the answers do not prove one. `earlier` are the
 * answers to the poll before, if there was one.
 */
export function provenStateOf(
  states: ReplicaStates,
  earlier: ReplicaStates,
  replicas: Replicas,
): SerialState | undefined {
  const { members } = replicas.set;
  const maskOf = (fits: (state: SerialState, at: number) => boolean): number =>
    states.reduce((mask, state, at) => (state !== undefined && fits(state, at) ? mask | (1 << at) : mask), 0);
  const isQuorum = (fits: (state: SerialState, at: number) => boolean): boolean => replicas.isQuorum(maskOf(fits));
  const areAll = (fits: (state: SerialState) => boolean): boolean => maskOf(fits) === (1 << members.length) - 1;
  const isProven = (one: SerialState): boolean => {
    if (one.accepted.counter === 0) {
      // No quorum holds a newer plain version, and a quorum holds this one or a newer one.
      const isPlain = ({ promised }: SerialState): boolean => promised.counter === 0;
      return (
        isQuorum((state) => isPlain(state) && !outranks(state, one)) &&
        isQuorum((state) => isPlain(state) && !outranks(one, state))
      );
    }
    const hasVoted = (state: SerialState): boolean => hasAccepted(state, one.accepted);
    // Among more than three replicas, a rival's proposal could still slip in between their ballots.
    if (areAll((state) => hasVoted(state) || (members.length <= 3 && state.isVote && isSameVersion(state, one))))
      return true;
    if (!isFirmState(one)) return false;
    if (isQuorum(hasVoted)) return true;
    if (maskOf((state) => isInNextBallotOf(state, one)) !== 0) return isQuorum((state) => !outranks(state, one));
    // Answers that are given twice were all true at one moment. A quorum had then promised no later ballot without
    // reporting this state, so all later proposals build on it, and another quorum makes future ones do so.
    const isSteady = (state: SerialState, at: number): boolean => hasSameBallots(state, earlier[at]);
    const isUnaware = ({ promised }: SerialState): boolean => compareBallots(promised, one.accepted) <= 0;
    return (
      isQuorum((state, at) => isSteady(state, at) && (hasVoted(state) || isUnaware(state))) &&
      isQuorum((state, at) => isSteady(state, at) && state.isVote && !outranks(one, state))
    );
  };
  return states.find((state) => state !== undefined && isProven(state));
}

function hasSameBallots({ accepted, promised }: SerialState, other: SerialState | undefined): boolean {
  return (
    other !== undefined &&
    compareBallots(accepted, other.accepted) === 0 &&
    compareBallots(promised, other.promised) === 0
  );
}

/** A round that changes nothing proposes the same version in another ballot. */
function isSameVersion({ stamp, content, expiresAtMs }: SerialState, other: SerialState): boolean {
  const isSameStamp = stamp.counter === other.stamp.counter && stamp.node === other.stamp.node;
  return isSameStamp && content === other.content && expiresAtMs === other.expiresAtMs;
}

/** A proposer uses the ballot that was promised with a firm state only once that state is decided. */
function isInNextBallotOf(state: SerialState, { accepted, stamp }: SerialState): boolean {
  const next = { ...accepted, counter: Math.max(accepted.counter, stamp.counter) + 1 };
  return isFirmState(state) && compareBallots(state.accepted, next) === 0;
}

/**
 * When the value of a proven state has expired, and so have those of all later proposals, which may yet be decided.
 * Infinite if one never does, or a replica has not answered.
 */
export function lastExpiryMsOf(proven: SerialState, states: ReplicaStates, { set }: Replicas): number {
  const times = set.members.map((_, at) => {
    const state = states[at];
    if (state === undefined) return Number.POSITIVE_INFINITY;
    if (!outranks(state, proven) || state.content !== SerialContent.value) return 0;
    return state.expiresAtMs || Number.POSITIVE_INFINITY;
  });
  return Math.max(proven.expiresAtMs, ...times);
}

export function withoutValue(state: SerialState): SerialState {
  const { value } = FRESH_SERIAL_STATE;
  return { ...state, content: SerialContent.tombstone, value, hasRoot: false, expiresAtMs: 0 };
}

export function encodeExpiryQuestion(question: ExpiryQuestion): Uint8Array {
  return new BodyWriter().u64(question.expiresAtMs).u64(question.restartSum).finish(encodeSerialRead(question));
}

/** Throws `ProtocolError` if the body is malformed. */
export function decodeExpiryQuestion(bytes: Uint8Array, view: DataView, start: number, end: number): ExpiryQuestion {
  const body = new BodyReader('serialExpiry', bytes, view, start, end);
  const [expiresAtMs, restartSum] = [body.u64('expiry'), body.u64('restart counts')];
  return { expiresAtMs, restartSum, ...decodeSerialRead(bytes, view, body.at, end) };
}
