import { type Ballot, compareBallots, NO_BALLOT } from '@memdb/protocol';
import { holdsForMajority } from '../../model/majority.js';

/**
 * Single-decree Paxos (Lamport, "Paxos Made Simple", 2.2) as pure state transitions. Messages, storage and timers are
 * in `EpochVote` (the acceptor) and `EpochProposer`.
 */

/** A value that an acceptor accepted, and in which ballot. */
export interface Accepted<V> {
  readonly ballot: Ballot;
  readonly value: V;
}

/** An acceptor's state. It must be durable before any answer that depends on it. */
export interface AcceptorState<V> {
  /** The acceptor refuses all lower ballots. */
  readonly promised: Ballot;
  readonly accepted: Accepted<V> | undefined;
}

export const INITIAL_ACCEPTOR_STATE: AcceptorState<never> = { promised: NO_BALLOT, accepted: undefined };

/**
 * Paxos phase 1 at an acceptor: returns its state after promising `ballot`, or undefined if it has promised a higher
 * one.
 */
export function prepare<V>(state: AcceptorState<V>, ballot: Ballot): AcceptorState<V> | undefined {
  if (compareBallots(ballot, state.promised) < 0) return undefined;
  return { promised: ballot, accepted: state.accepted };
}

/**
 * Paxos phase 2 at an acceptor: returns its state after accepting `value`, or undefined if it has promised a higher
 * ballot.
 */
export function accept<V>(state: AcceptorState<V>, ballot: Ballot, value: V): AcceptorState<V> | undefined {
  if (compareBallots(ballot, state.promised) < 0) return undefined;
  return { promised: ballot, accepted: { ballot, value } };
}

/** A proposer's attempt, in one ballot. */
export type Round<V> =
  | {
      readonly kind: 'preparing';
      readonly ballot: Ballot;
      readonly voters: readonly number[];
      readonly promises: readonly number[];
      /** The accepted value with the highest ballot that a promise reported. */
      readonly highest: Accepted<V> | undefined;
    }
  /** A majority promised. The proposer chooses its value now, and calls `propose`. */
  | {
      readonly kind: 'prepared';
      readonly ballot: Ballot;
      readonly voters: readonly number[];
      readonly highest: Accepted<V> | undefined;
    }
  | {
      readonly kind: 'accepting';
      readonly ballot: Ballot;
      readonly voters: readonly number[];
      readonly value: V;
      readonly acceptances: readonly number[];
    }
  | { readonly kind: 'decided'; readonly ballot: Ballot; readonly value: V }
  /** A voter promised the higher ballot `by`. The proposer abandons this round. */
  | { readonly kind: 'outbid'; readonly ballot: Ballot; readonly by: Ballot };

/** Begins a round with a ballot that was never used before. The caller sends prepare to every voter. */
export function beginRound<V>(ballot: Ballot, voters: readonly number[]): Round<V> {
  return { kind: 'preparing', ballot, voters, promises: [], highest: undefined };
}

/**
 * Returns the round's state after a voter's promise. `accepted` is the value that the voter had accepted earlier, if
 * any.
 */
export function onPromise<V>(round: Round<V>, voter: number, accepted: Accepted<V> | undefined): Round<V> {
  if (round.kind !== 'preparing' || round.promises.includes(voter)) return round;
  const { ballot, voters } = round;
  const promises = [...round.promises, voter];
  const highest = acceptedWithHigherBallot(round.highest, accepted);
  if (isMajority(voters, promises)) return { kind: 'prepared', ballot, voters, highest };
  return { ...round, promises, highest };
}

/** Starts the accept phase. If any promise reported an accepted value, `value` must be that of the highest ballot. */
export function propose<V>(round: Round<V>, value: V): Round<V> {
  if (round.kind !== 'prepared') throw new Error(`a value was proposed in a round that is ${round.kind}`);
  return { kind: 'accepting', ballot: round.ballot, voters: round.voters, value, acceptances: [] };
}

/** Returns the round's state after a voter has durably accepted its value; `decided` once a majority has. */
export function onAccepted<V>(round: Round<V>, voter: number): Round<V> {
  if (round.kind !== 'accepting' || round.acceptances.includes(voter)) return round;
  const acceptances = [...round.acceptances, voter];
  if (!isMajority(round.voters, acceptances)) return { ...round, acceptances };
  return { kind: 'decided', ballot: round.ballot, value: round.value };
}

/** Returns the round's state after a voter has rejected its ballot in favour of the ballot `by`. */
export function onRefused<V>(round: Round<V>, by: Ballot): Round<V> {
  if (round.kind === 'decided' || compareBallots(by, round.ballot) <= 0) return round;
  return { kind: 'outbid', ballot: round.ballot, by };
}

function acceptedWithHigherBallot<V>(
  one: Accepted<V> | undefined,
  other: Accepted<V> | undefined,
): Accepted<V> | undefined {
  if (one === undefined || other === undefined) return one ?? other;
  return compareBallots(other.ballot, one.ballot) > 0 ? other : one;
}

function isMajority(voters: readonly number[], answered: readonly number[]): boolean {
  return holdsForMajority(voters, (voter) => answered.includes(voter));
}
