import { BodyReader } from './body-reader.js';
import { BodyWriter } from './body-writer.js';
import type { Ballot } from './stamp.js';

/**
 * Bodies of the Paxos messages that decide the next epoch (PROTOCOL.md, "Epochs"):
 *
 * epochPrepare  0 u32 epoch to decide · 4 ballot
 *   reply       0 u8 1 refused · 1 u8 1 a value follows · 2 zero · 4 ballot promised · 20 with a value: the ballot it
 *               was accepted in · 36 the value, a topology
 * epochAccept   0 u32 epoch to decide · 4 ballot · 20 the value, a topology
 *   reply       0 u8 1 refused · 1 3 zero · 4 ballot promised
 */

/** The Paxos ballot of a Prepare or Accept request, and the epoch (topology version) that it is to decide. */
export interface EpochProposal {
  /** Number of the epoch (topology version) that this Paxos instance decides. */
  readonly epoch: number;
  readonly ballot: Ballot;
}

/** A proposal for the next topology that a Paxos acceptor has accepted: its ballot and the encoded topology. */
export interface EpochAccepted {
  readonly ballot: Ballot;
  readonly value: Uint8Array;
}

/** A Paxos acceptor's reply about the next topology: whether it refused, and the highest ballot it has promised. */
export interface EpochAnswer {
  readonly isRefused: boolean;
  readonly promised: Ballot;
}

export function encodeEpochPrepare({ epoch, ballot }: EpochProposal): Uint8Array {
  return new BodyWriter().u32(epoch).ballot(ballot).finish();
}

export function encodeEpochAccept({ epoch, ballot }: EpochProposal, value: Uint8Array): Uint8Array {
  return new BodyWriter().u32(epoch).ballot(ballot).finish(value);
}

/** Decodes the Paxos Prepare request for the next epoch (topology version). Throws ProtocolError if it is malformed. */
export function decodeEpochPrepare(bytes: Uint8Array, view: DataView, start: number, end: number): EpochProposal {
  const reader = new BodyReader('epochPrepare', bytes, view, start, end);
  const proposal = { epoch: reader.u32('epoch'), ballot: reader.ballot() };
  reader.finish();
  return proposal;
}

/**
 * Decodes the Paxos Accept request for the next epoch, and copies its `value`, the proposed topology. Throws
 * ProtocolError if it is malformed.
 */
export function decodeEpochAccept(
  bytes: Uint8Array,
  view: DataView,
  start: number,
  end: number,
): EpochProposal & { readonly value: Uint8Array } {
  const reader = new BodyReader('epochAccept', bytes, view, start, end);
  const proposal = { epoch: reader.u32('epoch'), ballot: reader.ballot() };
  return { ...proposal, value: reader.bytes(end - reader.at, 'value') };
}

export function encodeEpochPromise(answer: EpochAnswer, accepted: EpochAccepted | undefined): Uint8Array {
  const hasValue = accepted !== undefined;
  const body = new BodyWriter().flag(answer.isRefused).flag(hasValue).zeros(2).ballot(answer.promised);
  return hasValue ? body.ballot(accepted.ballot).finish(accepted.value) : body.finish();
}

export function encodeEpochAcceptance(answer: EpochAnswer): Uint8Array {
  return new BodyWriter().flag(answer.isRefused).zeros(3).ballot(answer.promised).finish();
}

/** Reads the reply to an epochPrepare. Throws `ProtocolError` when it is malformed. */
export function decodeEpochPromise(
  bytes: Uint8Array,
  view: DataView,
  start: number,
  end: number,
): EpochAnswer & { readonly accepted: EpochAccepted | undefined } {
  const reader = new BodyReader('answer to epochPrepare', bytes, view, start, end);
  const isRefused = reader.flag('refused');
  const hasValue = reader.flag('value');
  reader.zeros(2);
  const promised = reader.ballot();
  if (!hasValue) {
    reader.finish();
    return { isRefused, promised, accepted: undefined };
  }
  const ballot = reader.ballot();
  return { isRefused, promised, accepted: { ballot, value: reader.bytes(end - reader.at, 'value') } };
}

/** Reads the reply to an epochAccept. Throws `ProtocolError` when it is malformed. */
export function decodeEpochAcceptance(bytes: Uint8Array, view: DataView, start: number, end: number): EpochAnswer {
  const reader = new BodyReader('answer to epochAccept', bytes, view, start, end);
  const isRefused = reader.flag('refused');
  reader.zeros(3);
  const promised = reader.ballot();
  reader.finish();
  return { isRefused, promised };
}
