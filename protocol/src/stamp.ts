import { readCounter, writeCounter } from './frame.js';

/**
 * Encoded size of a stamp (Lamport timestamp): u64 counter below 2^53, u16 node number, u16 zero. All zeros mean that
 * nothing was ever written. Stamps are ordered by counter, then by node (docs/design/quorum.md#stamps).
 */
export const STAMP_BYTES = 12;

/** Writes a stamp (Lamport timestamp) at `offset`. Hot path. */
export function writeStamp(view: DataView, offset: number, counter: number, node: number): void {
  writeCounter(view, offset, counter);
  view.setUint32(offset + 8, node, true);
}
/** The counter of the stamp at `offset`. Hot path. */
export function stampCounter(view: DataView, offset: number): number {
  return readCounter(view, offset);
}
/** The node number of the stamp at `offset`. Hot path. */
export function stampNode(view: DataView, offset: number): number {
  return view.getUint16(offset + 8, true);
}

/** Negative when a is older than b, 0 when they are the same, positive when a is newer. Hot path. */
export function compareStamps(counterA: number, nodeA: number, counterB: number, nodeB: number): number {
  return counterA !== counterB ? counterA - counterB : nodeA - nodeB;
}

/** A stamp (Lamport timestamp) as an object. Hot paths pass its two numbers separately instead. */
export interface WireStamp {
  readonly counter: number;
  readonly node: number;
}

/**
 * A ballot on the wire (PROTOCOL.md, "Ballots"): u64 counter below 2^53, u16 node number, u16 zero, u32 restart count
 * of the node's data directory. Order: the counter, then the node number, then the restart count. Counter 0 means
 * no ballot.
 */
export const BALLOT_BYTES = 16;

/** A Paxos ballot. It is never reused: the proposer's counter grows, and `generation` changes with each restart. */
export interface Ballot {
  readonly counter: number;
  readonly node: number;
  readonly generation: number;
}

/** Stands for "no ballot yet". It sorts below every real ballot. */
export const NO_BALLOT: Ballot = { counter: 0, node: 0, generation: 0 };

/** Negative when a is the lower ballot, 0 when they are the same, positive when a is the higher one. */
export function compareBallots(a: Ballot, b: Ballot): number {
  return a.counter - b.counter || a.node - b.node || a.generation - b.generation;
}

export function writeBallot(view: DataView, offset: number, ballot: Ballot): void {
  writeCounter(view, offset, ballot.counter);
  view.setUint32(offset + 8, ballot.node, true);
  view.setUint32(offset + 12, ballot.generation, true);
}

/** Reads a Paxos ballot without validating it. For received frames use `BodyReader.ballot`, which does validate. */
export function readBallot(view: DataView, offset: number): Ballot {
  return {
    counter: readCounter(view, offset),
    node: view.getUint16(offset + 8, true),
    generation: view.getUint32(offset + 12, true),
  };
}
