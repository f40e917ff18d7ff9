import {
  type Ballot,
  compareBallots,
  FRESH_SERIAL_STATE,
  NO_BALLOT,
  SerialContent,
  type SerialState,
} from '@memdb/protocol';
import { RecordKind } from './record.js';
import { compareVersions } from './version-order.js';

/**
 * What an acceptor of one key does with what it is asked (docs/design/serial-keys.md#rounds; Lamport, "Paxos Made
 * Simple", 2.2). Pure: each function returns the state to make durable before it is answered, or undefined where
 * nothing changes.
 */

/** What of a state names the version that it holds. */
export type Holding = Pick<SerialState, 'accepted' | 'stamp' | 'content'>;

/** A proposer asks to be the highest; undefined: a higher ballot was promised, which is the answer. */
export function promise(state: SerialState, ballot: Ballot): SerialState | undefined {
  if (compareBallots(ballot, state.promised) < 0) return undefined;
  return { ...state, promised: ballot };
}

/**
 * What an acceptor tells of a state whose plain version has expired by its own clock: a deletion with the very stamp of the
 * value, as an eviction is. Each quorum has a member of every other one, so once a quorum tells that a value has gone, no read
 * and no round finds a quorum that tells it as there, however far the clocks of its owners are apart, as long as none is set
 * back; nothing has to be decided for it. What was accepted expires by a round alone.
 */
export function toldAt(state: SerialState, wallMs: number): SerialState {
  const { accepted, expiresAtMs } = state;
  if (accepted.counter !== 0 || expiresAtMs === 0 || expiresAtMs > wallMs) return state;
  return { ...state, content: SerialContent.tombstone, value: FRESH_SERIAL_STATE.value, expiresAtMs: 0 };
}

/**
 * Accept: `proposal.accepted` is the ballot, `proposal.promised` the one that its proposer means to use next, and that is
 * promised with it. Undefined: a higher ballot was promised, or this very proposal was accepted already (`hasAccepted`).
 */
export function accept(state: SerialState, proposal: SerialState): SerialState | undefined {
  if (compareBallots(proposal.accepted, state.promised) < 0) return undefined;
  return { ...proposal, isVote: true };
}

/** Whether it accepted a proposal of this ballot, by vote. */
export function hasAccepted(state: SerialState, ballot: Ballot): boolean {
  return state.isVote && ballot.counter !== 0 && compareBallots(state.accepted, ballot) === 0;
}

/**
 * Accept of what it has accepted already, as a repeated copy or because another acceptor's state came first: nothing is
 * accepted anew, but the ballot that its proposer means to use next is promised all the same, for the answer says so. Nothing
 * between the two ballots was accepted here, or `hasAccepted` would not hold. Undefined: it or a higher one was promised.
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
 * A copy that is streamed to an owner which is joining. It is kept even below the promise, since a majority of the old
 * owners may have decided it, but then it is no vote until a real Accept comes
 * (docs/design/serial-keys.md#copies-obey-promises).
 */
export function takeTransferred(state: SerialState, copy: SerialState): SerialState | undefined {
  if (copy.accepted.counter === 0) return undefined;
  if (compareBallots(copy.accepted, state.accepted) <= 0) return undefined;
  const isBelow = compareBallots(copy.accepted, state.promised) < 0;
  // To be a vote it would have to have been accepted here: what this node answered so far did not speak of it.
  return { ...copy, isVote: false, promised: isBelow ? state.promised : copy.accepted };
}

/** A plain version that is streamed to a joining owner which has promised and accepted nothing: the newer one stays. */
export function takeTransferredPlain(state: SerialState, plain: SerialState): SerialState | undefined {
  if (!isNewer(plain, state)) return undefined;
  return { ...plain, promised: state.promised, accepted: NO_BALLOT, isVote: false };
}

/**
 * Whether a state is newer than what another acceptor holds: accepted in a higher ballot or, where neither has accepted
 * anything, the newer plain version. What was promised, and what votes, does not matter.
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

/** As which kind of plain record a content stands in the log; absence without a record counts as a deletion. */
export function kindOfContent(content: number): number {
  return content === SerialContent.value ? RecordKind.value : RecordKind.tombstone;
}
