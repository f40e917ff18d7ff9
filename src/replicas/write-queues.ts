import { partitionOfHash } from '@memdb/protocol';
import { isQuorum, type Quorum, quorumOf } from '../cluster/epochs/quorum.js';
import type { ReplicaSet, ReplicaSets } from '../cluster/epochs/replica-sets.js';
import type { Counter } from '../ports/telemetry.js';
import type { Deadline, RequestDeadlines } from '../requests/deadlines.js';
import type { Replies, ReplyError } from '../requests/replies.js';
import type { RequestsInFlight } from '../requests/requests-in-flight.js';
import { unavailable } from '../requests/write-errors.js';
import type { OutgoingStream } from './outgoing-stream.js';
import { PendingWrites } from './pending-writes.js';
import { WriteLoad } from './write-load.js';

export interface WriteQueuesOptions {
  readonly self: number;
  readonly sets: ReplicaSets;
  readonly replies: Replies;
  readonly deadlines: RequestDeadlines;
  /** The outgoing replication stream to each peer, indexed by member number. */
  readonly streams: readonly (OutgoingStream | undefined)[];
  readonly reachable: (member: number) => boolean;
}

/** Number of consistency levels that have queues: `one`, `quorum` and `all`. */
export const QUEUED_CONSISTENCY_LEVELS = 3;
const REPLICAS_MAX = 16;

/**
 * Holds the writes that this node coordinates until enough replicas have acknowledged them. Each **lane**, a pair of
 * replica set and consistency, has its own queue, so that one position in the log, the commit point, releases all
 * writes before it (docs/design/quorum.md#writes).
 *
 * Invariant: a write is acknowledged once as many replicas hold it durably as its consistency requires, and during a
 * reconfiguration as many of the next replicas too. No acknowledgement counts in another epoch. A write that a
 * replica refuses must leave its lane before the next `release`.
 */
export abstract class WriteQueues implements RequestsInFlight {
  readonly #options: WriteQueuesOptions;
  protected queues: PendingWrites[] = [];
  protected quorums: Quorum[] = [];
  load: WriteLoad = new WriteLoad();
  /** For each replica set, a bit mask of its reachable replicas. */
  #reachableMaskBySet: Uint32Array = new Uint32Array(0);
  /**
   * For each write queue (one per replica set and consistency level), 1 if enough replicas are reachable for a write.
   */
  #hasQuorumByQueue: Uint8Array = new Uint8Array(0);
  /** Scratch space for the replicas' acknowledged LSNs, the highest first. */
  readonly #sortedAckedLsnsScratch: Float64Array = new Float64Array(REPLICAS_MAX);

  constructor(options: WriteQueuesOptions) {
    this.#options = options;
  }

  /** The LSN up to which this node's own log counts as an acknowledgement toward a write's quorum. */
  protected abstract get localDurableLsn(): number;

  /** The error for a write that is not acknowledged by its deadline. */
  protected abstract readonly timeout: ReplyError;
  protected abstract readonly timeouts: Counter;

  protected queueIndexOf(set: ReplicaSet, consistency: number): number {
    return set.index * QUEUED_CONSISTENCY_LEVELS + consistency - 1;
  }

  protected replicaSetOfQueue(lane: number): ReplicaSet {
    return this.#options.sets.sets[Math.floor(lane / QUEUED_CONSISTENCY_LEVELS)];
  }

  /**
   * Rebuilds the write queues after a topology change. Writes in flight keep their timestamps, but now need
   * acknowledgements from the new topology's replicas (docs/design/membership.md#epochs). A node that is no longer a
   * replica still completes the writes that it began.
   */
  onEpoch(): void {
    const { sets } = this.#options;
    const pending = this.queues.flatMap((queue, lane) =>
      queue.unansweredSlots().map((slot) => ({ queue, slot, lane })),
    );
    pending.sort((one, other) => one.queue.lsn(one.slot) - other.queue.lsn(other.slot));
    this.load = new WriteLoad();
    this.quorums = sets.sets.flatMap((set) => [1, 2, 3].map((consistency) => quorumOf(set, consistency)));
    this.queues = this.quorums.map(() => new PendingWrites(this.load));
    for (const { queue, slot, lane } of pending) {
      const set = sets.ofHash(queue.hash(slot));
      this.queues[this.queueIndexOf(set, (lane % QUEUED_CONSISTENCY_LEVELS) + 1)].copyWriteFrom(queue, slot);
    }
    this.onLiveness();
  }

  /** Recomputes which quorums are reachable, after a member became reachable or was suspected down. */
  onLiveness(): void {
    const { sets, reachable } = this.#options;
    this.#reachableMaskBySet = Uint32Array.from(sets.sets, ({ members }) => {
      return members.reduce((bits, member, at) => bits | (reachable(member) ? 1 << at : 0), 0);
    });
    this.#hasQuorumByQueue = Uint8Array.from(this.quorums, (quorum, lane) => {
      const set = this.replicaSetOfQueue(lane);
      return isQuorum(set, this.#reachableMaskBySet[set.index], quorum) ? 1 : 0;
    });
  }

  /** A write is streamed to all replicas, and waits for whichever answer. So it has nobody else to ask. */
  onSilent(): void {}

  /** A write cannot be taken back, so it waits until its deadline for the member to return. */
  onLost(): void {}

  onDurable(): void {
    this.release();
  }

  sweep(): void {
    this.expire();
  }

  /** Why a write could not be acknowledged now; undefined while enough replicas can be reached. Hot path. */
  protected unavailable(lane: number): ReplyError | undefined {
    if (this.#hasQuorumByQueue[lane] === 1) return undefined;
    const set = this.replicaSetOfQueue(lane);
    return unavailable(this.#reachableMaskBySet[set.index], this.quorums[lane], set);
  }

  /** Number of writes that are not answered yet. */
  get pending(): number {
    return this.load.writes;
  }

  /** The lowest LSN of a waiting write, whose record may be needed again; infinity when there is none. */
  get readLsn(): number {
    let lowest = Number.POSITIVE_INFINITY;
    for (const queue of this.queues) if (queue.size !== 0) lowest = Math.min(lowest, queue.lsn(queue.headSlot));
    return lowest;
  }

  /** Lowers each partition's entry in `oldest` to the LSN of its oldest unanswered write. */
  collectOldestPendingLsns(oldest: Map<number, number>): void {
    for (const queue of this.queues) {
      for (const slot of queue.unansweredSlots()) {
        const partition = partitionOfHash(queue.hash(slot), this.#options.sets.partitions);
        oldest.set(partition, Math.min(queue.lsn(slot), oldest.get(partition) ?? Number.POSITIVE_INFINITY));
      }
    }
  }

  /** Whether a write to a key of the partition is in flight here. */
  hasPendingIn(partition: number): boolean {
    const { partitions } = this.#options.sets;
    const isInPartition = (queue: PendingWrites, slot: number): boolean =>
      partitionOfHash(queue.hash(slot), partitions) === partition;
    return this.queues.some(
      (queue) => queue.size !== 0 && queue.unansweredSlots().some((slot) => isInPartition(queue, slot)),
    );
  }

  /** Whether a write of `session` to a key with this hash is not answered yet. */
  isInFlight(session: object, hash: number): boolean {
    const first = this.#options.sets.ofHash(hash).index * QUEUED_CONSISTENCY_LEVELS;
    for (let lane = first; lane < first + QUEUED_CONSISTENCY_LEVELS; lane++) {
      if (this.queues[lane].isInFlight(session, hash)) return true;
    }
    return false;
  }

  /** The lowest LSN of a write that waits for these replicas; infinity when there is none. Hot path. */
  oldestPendingLsnOf({ index }: ReplicaSet): number {
    let lowest = Number.POSITIVE_INFINITY;
    for (let lane = index * QUEUED_CONSISTENCY_LEVELS; lane < (index + 1) * QUEUED_CONSISTENCY_LEVELS; lane++) {
      const queue = this.queues[lane];
      if (queue.size !== 0) lowest = Math.min(lowest, queue.lsn(queue.headSlot));
    }
    return lowest;
  }

  /** Answers the writes that enough replicas hold now. Called after a sync or a peer's acknowledgement. Hot path. */
  release(): void {
    for (let lane = 0; lane < this.queues.length; lane++) {
      if (this.queues[lane].size !== 0) this.#answerCommittedWrites(this.queues[lane], lane);
    }
  }

  #answerCommittedWrites(queue: PendingWrites, lane: number): void {
    const { replies, self } = this.#options;
    const set = this.replicaSetOfQueue(lane);
    const quorum = this.quorums[lane];
    const commitLsn = this.#quorumAcknowledgedLsn(set, quorum);
    while (queue.size !== 0) {
      const slot = queue.headSlot;
      const target = queue.target(slot);
      if (target !== undefined) {
        if (queue.lsn(slot) > commitLsn) return;
        replies.stamp(target, queue.opcode(slot), 0, queue.correlation(slot), queue.counter(slot), self);
      }
      queue.pop();
    }
  }

  /**
   * The highest LSN that a quorum of the replicas has acknowledged. During a reconfiguration, a quorum of the future
   * replicas must have acknowledged it too.
   */
  #quorumAcknowledgedLsn(set: ReplicaSet, quorum: Quorum): number {
    const lsn = this.#lsnAcknowledgedByAtLeast(set, set.currentMask, quorum.current);
    return quorum.next === 0 ? lsn : Math.min(lsn, this.#lsnAcknowledgedByAtLeast(set, set.nextMask, quorum.next));
  }

  /** The highest LSN that at least `needed` of the replicas in the bit mask `replicas` have acknowledged. */
  #lsnAcknowledgedByAtLeast(set: ReplicaSet, replicas: number, needed: number): number {
    const sorted = this.#sortedAckedLsnsScratch;
    let count = 0;
    for (let at = 0; at < set.members.length; at++) {
      if ((replicas & (1 << at)) === 0) continue;
      const lsn = this.#acknowledgedLsnOf(set, at);
      let rank = count++;
      for (; rank > 0 && sorted[rank - 1] < lsn; rank--) sorted[rank] = sorted[rank - 1];
      sorted[rank] = lsn;
    }
    return sorted[needed - 1];
  }

  /** Bit mask of the replicas that have durably stored or refused the record with this LSN. */
  answeredBy(set: ReplicaSet, lsn: number): number {
    let answered = 0;
    for (let at = 0; at < set.members.length; at++) if (this.#acknowledgedLsnOf(set, at) >= lsn) answered |= 1 << at;
    return answered;
  }

  #acknowledgedLsnOf({ members, selfIndex }: ReplicaSet, at: number): number {
    return at === selfIndex ? this.localDurableLsn : (this.#options.streams[members[at]]?.acknowledgedLsn ?? 0);
  }

  /** Fails all waiting writes. */
  failAll(why: ReplyError): void {
    this.#failWrites(() => true, why);
  }

  /** Answers writes that have passed their deadline. Their outcome is unknown, because they may be stored somewhere. */
  protected expire(): void {
    this.timeouts.value += this.#failWrites(this.#isOverdue, this.timeout);
  }

  readonly #isOverdue = (deadline: Deadline, hash: number): boolean =>
    this.#options.deadlines.isOverdue(deadline, this.#options.sets.ofHash(hash));

  #failWrites(isDue: (deadline: Deadline, hash: number) => boolean, error: ReplyError): number {
    const deadline = { deadlineMs: 0, isPatient: false };
    let answered = 0;
    for (const queue of this.queues) {
      for (let index = 0; index < queue.size; index++) {
        const slot = queue.slotAt(index);
        const target = queue.target(slot);
        deadline.deadlineMs = queue.deadlineMs(slot);
        deadline.isPatient = queue.isPatient(slot);
        if (target === undefined || !isDue(deadline, queue.hash(slot))) continue;
        this.#options.replies.error(target, queue.opcode(slot), queue.correlation(slot), error);
        queue.markAnswered(slot);
        answered++;
      }
      while (queue.size !== 0 && queue.target(queue.headSlot) === undefined) queue.pop();
    }
    return answered;
  }
}
