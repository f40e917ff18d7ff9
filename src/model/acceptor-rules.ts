import {
  type Ballot,
  compareBallots,
  FRESH_SERIAL_STATE,
  type SerialBase,
  SerialContent,
  type SerialState,
} from '@memdb/protocol';
import { RecordKind } from './record.js';
import { compareVersions } from './version-order.js';

/**
 * The rules of a Paxos acceptor for one key (docs/design/serial-keys.md#rounds; Lamport, "Paxos Made Simple", 2.2). The
 * functions are pure. Each returns the state to make durable before answering, or undefined if nothing changes.
 *
 * `watermark` is the counter below which the partition's serial keys may have been purged. A key without a promise of
 * its own counts as having promised the watermark.
 */

/** The fields of a key's Paxos state that determine which of two states is newer. */
export type VersionIdentity = Pick<SerialState, 'accepted' | 'stamp' | 'content' | 'base'>;

/**
 * Whether a Paxos acceptor must refuse `ballot`: it is below the key's promise or, if the key has no promise, below
 * `watermark`, up to which promises may have been purged.
 */
function mustRefuseBallot({ promised }: SerialState, ballot: Ballot, watermark: number): boolean {
  return promised.counter === 0 ? ballot.counter < watermark : compareBallots(ballot, promised) < 0;
}

/** Handles a Paxos Prepare: returns the state with `ballot` promised, or undefined if a higher ballot was promised. */
export function promiseBallot(state: SerialState, ballot: Ballot, watermark = 0): SerialState | undefined {
  return mustRefuseBallot(state, ballot, watermark) ? undefined : { ...state, promised: ballot };
}

/**
 * The state as the acceptor reports it at `wallMs`. An expired plain (non-Paxos) version is reported as a deletion with
 * the stamp of the value, like an eviction. Quorums overlap, so once a quorum has reported the value gone, no later
 * read or round finds it, however far the replicas' clocks differ, as long as none is set back. So this needs no round.
 * An accepted state expires only by a round.
 */
export function stateWithExpiryApplied(state: SerialState, wallMs: number): SerialState {
  const { accepted, expiresAtMs } = state;
  if (accepted.counter !== 0 || expiresAtMs === 0 || expiresAtMs > wallMs) return state;
  return { ...state, content: SerialContent.tombstone, value: FRESH_SERIAL_STATE.value, expiresAtMs: 0 };
}

/**
 * Handles a Paxos Accept: returns the new state, or undefined if a higher ballot was promised. `proposal.accepted` is
 * the proposal's ballot; `proposal.promised` is the proposer's next ballot, which is promised at the same time. The
 * caller has ruled out a duplicate with `hasAccepted`.
 */
export function acceptProposal(state: SerialState, proposal: SerialState, watermark = 0): SerialState | undefined {
  return mustRefuseBallot(state, proposal.accepted, watermark) ? undefined : { ...proposal, isVote: true };
}

/**
 * Whether the acceptor may accept a key's first proposal, made without Prepare, that builds on the plain (non-Paxos)
 * version `base` (docs/design/serial-keys.md#openings). It must have promised nothing, and hold no newer version.
 * `state` comes from `stateWithExpiryApplied`, so an expired value counts as a newer deletion.
 */
export function canAcceptOpening(state: SerialState, base: SerialBase): boolean {
  if (state.promised.counter !== 0) return false;
  // The key is absent on both sides, so their purge watermarks do not matter.
  if (state.content === SerialContent.never && base.content !== SerialContent.value) return true;
  return comparePlainVersions(state, base) <= 0;
}

/** Whether the acceptor has voted for the proposal of this ballot. */
export function hasAccepted(state: SerialState, ballot: Ballot): boolean {
  return state.isVote && ballot.counter !== 0 && compareBallots(state.accepted, ballot) === 0;
}

/**
 * Handles an Accept of an already accepted ballot: the frame was repeated, or a relayed state came first. The
 * proposer's next ballot must still be promised, since the answer implies that. Nothing between the two ballots was
 * accepted here, or `hasAccepted` would not hold. Undefined if that ballot or a higher one is promised already.
 */
export function handleDuplicateAccept(state: SerialState, proposal: SerialState): SerialState | undefined {
  return compareBallots(proposal.promised, state.promised) > 0 ? { ...state, promised: proposal.promised } : undefined;
}

/**
 * Applies another acceptor's state, received by repair or anti-entropy. It counts as a relayed Accept and must pass the
 * promise check, or a state below the promise would put an older value on a majority
 * (docs/design/serial-keys.md#relayed-states-obey-promises). What the other acceptor promised does not matter here.
 */
export function acceptStateFromRepair(
  state: SerialState,
  incoming: SerialState,
  watermark = 0,
): SerialState | undefined {
  // An opening that a replica lacks is not decided, and may be wrong. A round settles it.
  if (
    incoming.accepted.counter === 0 ||
    incoming.base !== undefined ||
    mustRefuseBallot(state, incoming.accepted, watermark)
  )
    return undefined;
  if (hasAccepted(state, incoming.accepted)) return undefined;
  return { ...incoming, isVote: true, promised: incoming.accepted };
}

/**
 * Merges a transferred state on a key's new replica (docs/design/serial-keys.md#promises-move-with-a-partition). The
 * newer content is kept even below this node's promise, since a majority of the old replicas may have decided it, and
 * so is the higher promise. The result is not a vote until a real Accept comes: this node's earlier answers did not
 * report the content, and a round under that promise may not have seen the vote.
 */
export function mergeTransferredPaxosState(
  state: SerialState,
  incoming: SerialState,
  isIncomingNewer: boolean,
): SerialState | undefined {
  const isHigher = compareBallots(incoming.promised, state.promised) > 0;
  if (!isIncomingNewer && !isHigher) return undefined;
  return {
    ...(isIncomingNewer ? incoming : state),
    isVote: false,
    promised: isHigher ? incoming.promised : state.promised,
  };
}

/**
 * Whether one Paxos state of a key is newer than the other: accepted in a higher ballot or, if neither has accepted
 * anything, the newer plain version. Promises and votes do not matter.
 */
export function isNewer(one: VersionIdentity, other: VersionIdentity): boolean {
  const order = compareBallots(one.accepted, other.accepted);
  if (order !== 0 || one.accepted.counter !== 0) return order > 0;
  if (one.content === SerialContent.never || other.content === SerialContent.never) {
    return one.content !== SerialContent.never;
  }
  return comparePlainVersions(one, other) > 0;
}

/**
 * Whether a Paxos proposer must build on state `one` rather than `other`. An ordinary accepted state beats all other
 * kinds, and ranks by its ballot. The rest rank by timestamp: an absent key as a deletion at the purge watermark (up to
 * which tombstones are erased), and a key's first proposal, made without Prepare, just above the version that it
 * replaces.
 */
export function outranks(one: VersionIdentity, other: VersionIdentity): boolean {
  const ballots = compareBallots(one.accepted, other.accepted);
  if (isFirmState(one) || isFirmState(other)) return isFirmState(one) && (ballots > 0 || !isFirmState(other));
  const order = comparePlainVersions(one.base ?? one, other.base ?? other) || ballots;
  // A deletion beats a purge watermark with the same stamp, because the deletion identifies its operation.
  return order > 0 || (order === 0 && other.content === SerialContent.never && one.content !== SerialContent.never);
}

/** Whether a Paxos state is "firm": it holds an accepted proposal other than a key's first one made without Prepare. */
export function isFirmState({ accepted, base }: VersionIdentity): boolean {
  return accepted.counter !== 0 && base === undefined;
}

function comparePlainVersions({ stamp, content }: SerialBase, other: SerialBase): number {
  const { counter, node } = other.stamp;
  return compareVersions(
    stamp.counter,
    stamp.node,
    recordKindOfContent(content),
    counter,
    node,
    recordKindOfContent(other.content),
  );
}

/** Maps the content type of a Paxos state to a `RecordKind`: `value` for a value, otherwise `tombstone`. */
export function recordKindOfContent(content: number): number {
  return content === SerialContent.value ? RecordKind.value : RecordKind.tombstone;
}
