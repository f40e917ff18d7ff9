import { type Ballot, type EpochAccepted, type EpochAnswer, encodeTopology, type WireTopology } from '@memdb/protocol';
import type { Random } from '../../ports/random.js';
import type { Timer, Timers } from '../../ports/timers.js';
import { decodeEpochTopology, votersOf } from './epoch-roles.js';
import { beginRound, onAccepted, onPromise, onRefused, propose, type Round } from './paxos.js';

/** Timeout of one Paxos attempt (prepare and accept) to decide the next epoch. */
const ATTEMPT_TIMEOUT_MS = 1500;
/**
 * Base delay between Paxos attempts. It is multiplied by the number of attempts so far, and jittered to separate
 * competing proposers.
 */
const BACKOFF_STEP_MS = 100;
const BACKOFF_STEPS_MAX = 8;

export interface EpochProposerOptions {
  readonly self: number;
  /** This node's restart count. It is part of each ballot, so that no ballot from before a restart is reused. */
  readonly generation: number;
  readonly timers: Timers;
  readonly random: Random;
  /** Sends a Paxos prepare to a voter, possibly this node. The reply must be passed to `onPromise` with `attempt`. */
  readonly sendPrepare: (voter: number, attempt: number, epoch: number, ballot: Ballot) => void;
  readonly sendAccept: (voter: number, attempt: number, epoch: number, ballot: Ballot, value: Uint8Array) => void;
  /** Called with the decided value, which may be another proposer's. */
  readonly onDecided: (encoded: Uint8Array) => void;
}

type ProposerState =
  | { readonly kind: 'idle' }
  | { readonly kind: 'trying'; readonly wanted: Proposal; readonly round: Round<Uint8Array>; readonly timer: Timer }
  | { readonly kind: 'pausing'; readonly wanted: Proposal; readonly timer: Timer };

interface Proposal {
  readonly epoch: number;
  readonly compose: TopologyBuilder;
  readonly voters: readonly number[];
}

/** Computes the value to propose from the current state; undefined if there is nothing to propose any more. */
export type TopologyBuilder = () => WireTopology | undefined;

/**
 * Proposes the next epoch, and retries until some value is decided for it. `paxos.ts` has the rules of one round; this
 * class adds voters, timers and ballots.
 *
 * Invariant: each ballot is used for one attempt only. Its counter rises within a run, and it holds the restart count.
 */
export class EpochProposer {
  readonly #options: EpochProposerOptions;
  #state: ProposerState = { kind: 'idle' };
  /** The highest ballot counter used or seen. */
  #highestBallotCounter = 0;
  /** Number of the current attempt, used to ignore answers to earlier ones. */
  #currentAttemptId = 0;
  #attemptsForProposal = 0;

  constructor(options: EpochProposerOptions) {
    this.#options = options;
  }

  /** Number of the topology epoch that this node is proposing; 0 if it is not proposing. */
  get proposing(): number {
    return this.#state.kind === 'idle' ? 0 : this.#state.wanted.epoch;
  }

  /** Whether the Paxos attempt with this number is still in progress. Replies to any other attempt are stale. */
  isCurrentAttempt(attempt: number): boolean {
    return this.#state.kind === 'trying' && attempt === this.#currentAttemptId;
  }

  /**
   * Proposes the epoch after `current`, unless a proposal is in progress. Voters may be unreachable for hours, so the
   * value is composed only once a majority has promised, from the state at that time.
   */
  propose(current: WireTopology, compose: TopologyBuilder): void {
    if (this.#state.kind !== 'idle') return;
    this.#attemptsForProposal = 0;
    this.#startPaxosAttempt({ epoch: current.epoch + 1, compose, voters: votersOf(current) });
  }

  /** Called when `epoch` takes effect. Abandons a proposal for that epoch or an earlier one. */
  onEpoch(epoch: number): void {
    if (this.#state.kind !== 'idle' && this.#state.wanted.epoch <= epoch) this.stop();
  }

  stop(): void {
    if (this.#state.kind !== 'idle') this.#options.timers.stop(this.#state.timer);
    this.#state = { kind: 'idle' };
  }

  /** Records another proposer's ballot, so that this node's next ballot is higher. */
  observeBallot(ballot: Ballot): void {
    this.#highestBallotCounter = Math.max(this.#highestBallotCounter, ballot.counter);
  }

  /** Handles a voter's reply to a Paxos prepare. Ignores it unless `attempt` is the current attempt. */
  onPromise(voter: number, attempt: number, answer: EpochAnswer, accepted: EpochAccepted | undefined): void {
    const state = this.#state;
    if (state.kind !== 'trying' || !this.isCurrentAttempt(attempt)) return;
    if (answer.isRefused) this.#advancePaxosRound(state, onRefused(state.round, answer.promised));
    else this.#advancePaxosRound(state, onPromise(state.round, voter, accepted));
  }

  /** Handles a voter's reply to a Paxos accept. Ignores it unless `attempt` is the current attempt. */
  onAcceptance(voter: number, attempt: number, answer: EpochAnswer): void {
    const state = this.#state;
    if (state.kind !== 'trying' || !this.isCurrentAttempt(attempt)) return;
    if (answer.isRefused) this.#advancePaxosRound(state, onRefused(state.round, answer.promised));
    else this.#advancePaxosRound(state, onAccepted(state.round, voter));
  }

  #startPaxosAttempt(wanted: Proposal): void {
    const { self, generation, timers, sendPrepare } = this.#options;
    this.#currentAttemptId = (this.#currentAttemptId + 1) >>> 0;
    this.#attemptsForProposal++;
    this.#highestBallotCounter++;
    const ballot = { counter: this.#highestBallotCounter, node: self, generation };
    const round: Round<Uint8Array> = beginRound(ballot, wanted.voters);
    const timer = timers.start(ATTEMPT_TIMEOUT_MS, () => this.#retryAfterBackoff(wanted));
    this.#state = { kind: 'trying', wanted, round, timer };
    const attempt = this.#currentAttemptId;
    // This node's own answer may come synchronously and end the attempt.
    for (const voter of wanted.voters) {
      if (this.#currentAttemptId === attempt && this.#state.kind === 'trying')
        sendPrepare(voter, attempt, wanted.epoch, ballot);
    }
  }

  #retryAfterBackoff(wanted: Proposal): void {
    const { timers, random } = this.#options;
    if (this.#state.kind !== 'idle') timers.stop(this.#state.timer);
    const longestMs = BACKOFF_STEP_MS * Math.min(this.#attemptsForProposal, BACKOFF_STEPS_MAX);
    const pauseMs = longestMs * (0.5 + random.uint32() / 2 ** 33);
    this.#state = { kind: 'pausing', wanted, timer: timers.start(pauseMs, () => this.#startPaxosAttempt(wanted)) };
  }

  /** Continues the Paxos round after a reply: sends accepts once prepared, backs off if outbid, reports a decision. */
  #advancePaxosRound(state: ProposerState & { readonly kind: 'trying' }, round: Round<Uint8Array>): void {
    const { wanted } = state;
    switch (round.kind) {
      case 'preparing':
      case 'accepting':
        this.#state = { ...state, round };
        return;
      case 'prepared': {
        // A value that a voter has accepted may already be decided, so it takes precedence.
        const value = round.highest?.value ?? buildEncodedTopology(wanted);
        if (value === undefined) {
          this.stop();
          return;
        }
        const proposed = propose(round, value);
        this.#state = { ...state, round: proposed };
        const attempt = this.#currentAttemptId;
        for (const voter of wanted.voters) {
          if (this.#currentAttemptId !== attempt || this.#state.kind !== 'trying') return;
          this.#options.sendAccept(voter, attempt, wanted.epoch, round.ballot, value);
        }
        return;
      }
      case 'outbid':
        this.observeBallot(round.by);
        this.#retryAfterBackoff(wanted);
        return;
      case 'decided': {
        this.stop();
        const { epoch } = decodeEpochTopology(round.value);
        if (epoch !== wanted.epoch) throw new Error(`epoch ${epoch} was decided where ${wanted.epoch} was proposed`);
        this.#options.onDecided(round.value);
        return;
      }
    }
  }
}

function buildEncodedTopology({ epoch, compose }: Proposal): Uint8Array | undefined {
  const next = compose();
  if (next === undefined) return undefined;
  if (next.epoch !== epoch) throw new Error(`epoch ${next.epoch} was composed where ${epoch} is proposed`);
  return encodeTopology(next);
}
