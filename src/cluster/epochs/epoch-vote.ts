import {
  BodyReader,
  BodyWriter,
  compareBallots,
  type EpochAccepted,
  type EpochAnswer,
  type EpochProposal,
  NO_BALLOT,
  viewOf,
  type WireTopology,
} from '@memdb/protocol';
import { RecordKind, recordBytes } from '../../model/record.js';
import type { Store } from '../../storage/store.js';
import { decodeEpochTopology } from './epoch-roles.js';
import { type AcceptorState, accept, INITIAL_ACCEPTOR_STATE, prepare } from './paxos.js';

const VOTE_META_NAME = 'epoch-vote';
/** Size of a stored vote before its value: u32 epoch, promised ballot, accepted ballot (zeros if none). */
const VOTE_HEADER_BYTES: number = 4 + 16 + 16;

/** Called with the voter's answer once it is durable. Never called if the log has no space for the vote. */
export type OnVoteDurable = (answer: EpochAnswer, accepted: EpochAccepted | undefined) => void;

/**
 * This node's Paxos acceptor for the next epoch. Its state is logged before it is reported to any other node.
 *
 * Invariants: the promised ballot never decreases, even across restarts; a ballot has one value.
 */
export class EpochVote {
  readonly #store: Store;
  /** The epoch that is being decided; `#state` holds the promise and the accepted value for it. */
  #epoch = 0;
  #state: AcceptorState<Uint8Array> = INITIAL_ACCEPTOR_STATE;

  constructor(store: Store) {
    this.#store = store;
    const kept = store.meta(VOTE_META_NAME);
    if (kept !== undefined) this.#restoreSavedVote(kept);
  }

  /** The value that this node has accepted for `epoch`, if any. */
  acceptedValueFor(epoch: number): Uint8Array | undefined {
    return epoch === this.#epoch ? this.#state.accepted?.value : undefined;
  }

  /**
   * Handles a Paxos prepare for the next epoch, and calls `done` with the promise or refusal. `current` is the current
   * topology, in which this node is a voter.
   */
  onPrepare(current: WireTopology, { epoch, ballot }: EpochProposal, done: OnVoteDurable): void {
    this.#resetVoteIfNewEpoch(current, epoch);
    const promised = prepare(this.#state, ballot);
    if (promised === undefined) {
      done({ isRefused: true, promised: this.#state.promised }, undefined);
      return;
    }
    this.#persistAcceptorState(promised, () => done({ isRefused: false, promised: ballot }, promised.accepted));
  }

  /** Handles a Paxos accept for the next epoch. Throws when the proposed value is not a valid next topology. */
  onAccept(current: WireTopology, { epoch, ballot }: EpochProposal, value: Uint8Array, done: OnVoteDurable): void {
    const topology = decodeEpochTopology(value);
    if (topology.epoch !== epoch || Buffer.compare(topology.clusterId, current.clusterId) !== 0) {
      throw new Error(`epoch ${topology.epoch} of another cluster was proposed as epoch ${epoch}`);
    }
    this.#resetVoteIfNewEpoch(current, epoch);
    const { accepted } = this.#state;
    const isSameBallot = accepted !== undefined && compareBallots(accepted.ballot, ballot) === 0;
    if (isSameBallot && Buffer.compare(accepted.value, value) !== 0) throw new Error('one ballot proposes two epochs');
    const next = accept(this.#state, ballot, value);
    if (next === undefined) {
      done({ isRefused: true, promised: this.#state.promised }, undefined);
      return;
    }
    this.#persistAcceptorState(next, () => done({ isRefused: false, promised: ballot }, undefined));
  }

  #resetVoteIfNewEpoch(current: WireTopology, epoch: number): void {
    if (epoch !== current.epoch + 1) throw new Error(`epoch ${epoch} is voted on in epoch ${current.epoch}`);
    if (epoch === this.#epoch) return;
    this.#epoch = epoch;
    this.#state = INITIAL_ACCEPTOR_STATE;
  }

  #persistAcceptorState(state: AcceptorState<Uint8Array>, done: () => void): void {
    if (compareBallots(state.promised, this.#state.promised) < 0) throw new Error('the promised ballot would decrease');
    const value = state.accepted?.value ?? new Uint8Array(0);
    if (
      this.#store.admission(
        recordBytes(VOTE_META_NAME.length, VOTE_HEADER_BYTES + value.length),
        RecordKind.tombstone,
      ) !== 'ok'
    )
      return;
    this.#state = state;
    const body = new BodyWriter()
      .u32(this.#epoch)
      .ballot(state.promised)
      .ballot(state.accepted?.ballot ?? NO_BALLOT);
    this.#store.putMeta(VOTE_META_NAME, body.finish(value));
    this.#store.syncNow(done);
  }

  #restoreSavedVote(bytes: Uint8Array): void {
    const reader = new BodyReader('epoch vote', bytes, viewOf(bytes), 0, bytes.length);
    this.#epoch = reader.u32('epoch');
    const promised = reader.ballot();
    const ballot = reader.ballot();
    const value = reader.bytes(bytes.length - VOTE_HEADER_BYTES, 'value');
    this.#state = { promised, accepted: ballot.counter === 0 ? undefined : { ballot, value } };
  }
}
