import { type Ballot, compareBallots, FRESH_SERIAL_STATE, SerialContent, type SerialState } from '@memdb/protocol';
import { RecordKind } from './record.js';
import { compareVersions } from './version-order.js';

/**
 * The rules of an acceptor for one key (docs/design/serial-keys.md#rounds; Lamport, "Paxos Made Simple", 2.2). The
 * functions are pure. Each returns the state to make durable before answering, or undefined if nothing changes.
 */

/** The fields of a state that identify its version. */
export type Holding = Pick<SerialState, 'accepted' | 'stamp' | 'content'>;

/** Prepare: promises the ballot. Undefined if a higher one was promised. */
export function promise(state: SerialState, ballot: Ballot): SerialState | undefined {
  if (compareBallots(ballot, state.promised) < 0) return undefined;
  return { ...state, promised: ballot };
}

/**
 * The state as the acceptor reports it at `wallMs`. An expired plain version is reported as a deletion with the stamp
 * of the value, like an eviction. Quorums overlap, so once a quorum has reported the value gone, no later read or round
 * finds it, however far the owners' clocks differ, as long as none is set back. So this needs no round. An accepted
 * state expires only by a round.
 */
export function toldAt(state: SerialState, wallMs: number): SerialState {
  const { accepted, expiresAtMs } = state;
  if (accepted.counter !== 0 || expiresAtMs === 0 || expiresAtMs > wallMs) return state;
  return { ...state, content: SerialContent.tombstone, value: FRESH_SERIAL_STATE.value, expiresAtMs: 0 };
}

/**
 * Accept: `proposal.accepted` is the ballot, and `proposal.promised` the proposer's next one, which is promised along
 * with it. Undefined if a higher ballot was promised. The caller checks `hasAccepted` first.
 */
export function accept(state: SerialState, proposal: SerialState): SerialState | undefined {
  if (compareBallots(proposal.accepted, state.promised) < 0) return undefined;
  return { ...proposal, isVote: true };
}

/** Whether the acceptor has voted for the proposal of this ballot. */
export function hasAccepted(state: SerialState, ballot: Ballot): boolean {
  return state.isVote && ballot.counter !== 0 && compareBallots(state.accepted, ballot) === 0;
}

/**
 * Accept of a ballot that is accepted already, because the frame was repeated or a relayed copy came first. The
 * proposer's next ballot must still be promised, since the answer implies that. Nothing between the two ballots was
 * accepted here, or `hasAccepted` would not hold. Undefined if that ballot or a higher one is promised already.
 */
export function acceptAgain(state: SerialState, proposal: SerialState): SerialState | undefined {
  return compareBallots(proposal.promised, state.promised) > 0 ? { ...state, promised: proposal.promised } : undefined;
}

/**
 * A copy of another acceptor's state, by repair or comparison. It is that acceptor's Accept, relayed, and obeys the
 * promise check, or a copy below the promise would put an older value on a majority
 * (docs/design/serial-keys.md#copies-obey-promises). What the other acceptor promised does not matter here.
 */
export function relay(state: SerialState, copy: SerialState): SerialState | undefined {
  if (copy.accepted.counter === 0 || compareBallots(copy.accepted, state.promised) < 0) return undefined;
  if (hasAccepted(state, copy.accepted)) return undefined;
  return { ...copy, isVote: true, promised: copy.accepted };
}

/**
 * What a next owner makes of a source's state of a key (docs/design/serial-keys.md#promises-move-with-a-partition). It
 * keeps the newer content even below its promise, since a majority of the old owners may have decided it, and takes
 * over the higher promise. Neither is a vote until a real Accept comes: this node's earlier answers did not report the
 * content, and a round under that promise may not have seen the vote.
 */
export function takeTransferred(state: SerialState, copy: SerialState, isCopyNewer: boolean): SerialState | undefined {
  const isHigher = compareBallots(copy.promised, state.promised) > 0;
  if (!isCopyNewer && !isHigher) return undefined;
  return { ...(isCopyNewer ? copy : state), isVote: false, promised: isHigher ? copy.promised : state.promised };
}

/**
 * Whether one state is newer than the other: accepted in a higher ballot or, if neither has accepted anything, the
 * newer plain version. Promises and votes do not matter.
 */
export function isNewer(one: Holding, other: Holding): boolean {
  const order = compareBallots(one.accepted, other.accepted);
  if (order !== 0 || one.accepted.counter !== 0) return order > 0;
  if (one.content === SerialContent.never || other.content === SerialContent.never) {
    return one.content !== SerialContent.never;
  }
  const { counter, node } = other.stamp;
  const [kind, otherKind] = [kindOfContent(one.content), kindOfContent(other.content)];
  return compareVersions(one.stamp.counter, one.stamp.node, kind, counter, node, otherKind) > 0;
}

/** The plain `RecordKind` for a `SerialContent`; absence without a record counts as a deletion. */
export function kindOfContent(content: number): number {
  return content === SerialContent.value ? RecordKind.value : RecordKind.tombstone;
}
