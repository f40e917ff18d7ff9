import type { WireStamp } from '@memdb/protocol';
import type { ReplicaSet, ReplicaSets } from '../cluster/epochs/replica-sets.js';
import type { PeerLink } from '../cluster/links/peer-link.js';
import type { Timer, Timers } from '../ports/timers.js';
import type { Turn } from '../ports/turn.js';
import type { OutgoingStream } from '../replicas/outgoing-stream.js';
import type { Store } from '../storage/store.js';
import { type Round, RoundList } from './round.js';

/** The least time for which an opening at a majority waits for the other replicas: a few syncs of a busy disk. */
const OPENING_WAIT_MS = 8;

export interface StreamedProposalsOptions {
  readonly sets: ReplicaSets;
  readonly store: Store;
  readonly turn: Turn;
  readonly timers: Timers;
  /** The connection to each peer, indexed by member number. */
  readonly links: readonly (PeerLink | undefined)[];
  /** The outgoing replication stream to each peer, indexed by member number. */
  readonly streams: readonly (OutgoingStream | undefined)[];
}

/** The Paxos proposals in flight to one replica set. */
interface ReplicaSetProposals {
  readonly set: ReplicaSet;
  /**
   * The proposals that still wait for a majority. `established` has the openings that reached a majority,
   * but need all replicas to be decided.
   */
  readonly proposed: RoundList;
  readonly established: RoundList;
}

/**
 * Counts the acknowledgements of Paxos proposals that are sent as log records on the replication streams. A replica has
 * accepted a proposal if it has acknowledged its LSN without refusing it.
 *
 * Invariant: an opening (a key's first proposal, without Prepare) is decided only by all replicas, and any other
 * proposal by a quorum. Hot path.
 */
export class StreamedProposals {
  readonly #options: StreamedProposalsOptions;
  #proposalsByReplicaSet: ReplicaSetProposals[] = [];
  /**
   * For each member, the LSN of the last proposal that timed out waiting for it. Until the member acknowledges that
   * LSN, proposals that already have a majority do not wait for it.
   */
  readonly #missedLsns: number[] = [];
  #timer: Timer | undefined;

  constructor(options: StreamedProposalsOptions) {
    this.#options = options;
    this.onEpoch();
  }

  /**
   * Creates empty proposal lists for the replica sets of a new epoch (cluster configuration). Rounds in flight remove
   * themselves from the old lists.
   */
  onEpoch(): void {
    this.#proposalsByReplicaSet = this.#options.sets.sets.map((set) => ({
      set,
      proposed: new RoundList(),
      established: new RoundList(),
    }));
  }

  /** Tracks a round whose proposal was just appended to the log. */
  add(round: Round): void {
    const { set, lsn } = round;
    if (set.members.length === 1 && lsn <= this.#options.store.syncedLsn) round.onDecided(1);
    else this.#proposalsByReplicaSet[set.index].proposed.push(round);
  }

  /**
   * The lowest LSN of any proposal in flight. Compaction must keep the records from here on; otherwise a replication
   * stream could skip a proposal, and the peer's acknowledgement would count for a record that it never received.
   */
  get readLsn(): number {
    let lowest = Number.POSITIVE_INFINITY;
    for (const { proposed, established } of this.#proposalsByReplicaSet) {
      for (let round = established.first; round !== undefined; round = round.later)
        lowest = Math.min(lowest, round.lsn);
      lowest = Math.min(lowest, proposed.first?.lsn ?? lowest);
    }
    return lowest;
  }

  /**
   * Handles a member's refusal of the proposal logged at `lsn`. Must be called before the acknowledgement that carried
   * the refusal is counted.
   */
  onRefused(member: number, lsn: number, promised: WireStamp): void {
    for (const { set, proposed, established } of this.#proposalsByReplicaSet) {
      const round = findRoundByLsn(proposed, lsn) ?? findRoundByLsn(established, lsn);
      const at = set.members.indexOf(member);
      if (round === undefined || at === -1) continue;
      round.refused |= 1 << at;
      round.onRefused(at, promised);
      return;
    }
  }

  /** Advances the proposals that enough replicas now hold. Called after a sync or a peer's acknowledgement. */
  advanceAcknowledgedProposals(): void {
    const lanes = this.#proposalsByReplicaSet;
    for (let index = 0; index < lanes.length; index++) {
      const lane = lanes[index];
      if (lane.established.first !== undefined) this.#advanceProposalsAwaitingAllReplicas(lane);
      if (lane.proposed.first !== undefined) this.#advanceProposalsAwaitingMajority(lane);
    }
  }

  #advanceProposalsAwaitingMajority({ set, proposed, established }: ReplicaSetProposals): void {
    for (let round = proposed.first; round !== undefined;) {
      const { later } = round;
      const reached = this.#acknowledgingReplicasMask(set, round.lsn);
      if (!round.isQuorum(reached)) return;
      const voters = reached & ~round.refused;
      if (round.isQuorum(voters)) {
        proposed.remove(round);
        if (!round.isOpening || voters === set.currentMask) round.onDecided(voters);
        else if (this.#areReplicasWorthAwaiting(round, set.currentMask & ~voters))
          this.#awaitRemainingReplicas(established, round);
        else round.onOpeningAtMajority();
      }
      round = later;
    }
  }

  #advanceProposalsAwaitingAllReplicas({ set, established }: ReplicaSetProposals): void {
    for (let round = established.first; round !== undefined; round = established.first) {
      if (this.#acknowledgingReplicasMask(set, round.lsn) !== set.currentMask) return;
      established.remove(round);
      if (round.refused === 0) round.onDecided(set.currentMask);
      else round.onOpeningAtMajority();
    }
  }

  /** The replicas that have acknowledged this LSN, as bits. */
  #acknowledgingReplicasMask(set: ReplicaSet, lsn: number): number {
    let reached = 0;
    for (let at = 0; at < set.members.length; at++) if (this.#acknowledgedLsnOf(set, at) >= lsn) reached |= 1 << at;
    return reached;
  }

  /** Whether the replicas in the bit mask `missing` are likely to accept the round's proposal soon. */
  #areReplicasWorthAwaiting(round: Round, missing: number): boolean {
    const { set, queried, failed, beganMs } = round;
    if ((missing & ~(queried & ~failed)) !== 0) return false;
    const { members } = set;
    for (let at = 0; at < members.length; at++) {
      if ((missing & (1 << at)) === 0) continue;
      if (this.#acknowledgedLsnOf(set, at) < (this.#missedLsns[members[at]] ?? 0)) return false;
      const link = this.#options.links[members[at]];
      if (link?.isLong === true && beganMs + link.roundTrip.ms > this.#endOfWaitMs(round)) return false;
    }
    return true;
  }

  #acknowledgedLsnOf({ members, selfIndex }: ReplicaSet, at: number): number {
    const { store, streams } = this.#options;
    return at === selfIndex ? store.syncedLsn : (streams[members[at]]?.acknowledgedLsn ?? 0);
  }

  /**
   * Until when an opening, which a majority has just accepted, may wait for the remaining replicas. It waits
   * about as long as the majority took, since the alternative, proposing again, would take at least that long.
   */
  #endOfWaitMs({ beganMs }: Round): number {
    const { nowMs } = this.#options.turn;
    return nowMs + Math.max(OPENING_WAIT_MS, nowMs - beganMs);
  }

  #awaitRemainingReplicas(established: RoundList, round: Round): void {
    const { timers } = this.#options;
    round.dueMs = this.#endOfWaitMs(round);
    established.push(round);
    this.#timer ??= timers.start(OPENING_WAIT_MS, this.#onTimer);
  }

  readonly #onTimer = (): void => {
    const { turn, timers } = this.#options;
    this.#timer = undefined;
    for (const { set, established } of this.#proposalsByReplicaSet) {
      for (let round = established.first; round !== undefined && round.dueMs <= turn.nowMs; round = established.first) {
        const reached = this.#acknowledgingReplicasMask(set, round.lsn);
        for (const [at, member] of set.members.entries()) {
          if ((reached & (1 << at)) === 0) this.#missedLsns[member] = round.lsn;
        }
        established.remove(round);
        round.onOpeningAtMajority();
      }
      if (established.first !== undefined) this.#timer ??= timers.start(OPENING_WAIT_MS, this.#onTimer);
    }
  };

  stop(): void {
    if (this.#timer !== undefined) this.#options.timers.stop(this.#timer);
    this.#timer = undefined;
  }
}

function findRoundByLsn(list: RoundList, lsn: number): Round | undefined {
  let round = list.first;
  while (round !== undefined && round.lsn !== lsn) round = round.later;
  return round;
}
