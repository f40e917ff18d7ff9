import {
  decodeEpochAccept,
  decodeEpochAcceptance,
  decodeEpochPrepare,
  decodeEpochPromise,
  type EpochAccepted,
  type EpochAnswer,
  encodeEpochAccept,
  encodeEpochAcceptance,
  encodeEpochPrepare,
  encodeEpochPromise,
  encodeTopology,
  Flag,
  FRAME_HEADER_BYTES,
  frameCorrelation,
  frameFlags,
  frameOpcode,
  MemDbError,
  Opcode,
  ProtocolError,
  type WireTopology,
} from '@memdb/protocol';
import { RecordKind, recordBytes } from '../../model/record.js';
import type { Random } from '../../ports/random.js';
import type { Counter, Telemetry } from '../../ports/telemetry.js';
import type { Timers } from '../../ports/timers.js';
import type { Turn } from '../../ports/turn.js';
import type { Store } from '../../storage/store.js';
import type { PeerLink } from '../links/peer-link.js';
import type { PeerRequest } from '../links/peer-request.js';
import { EpochProposer, type TopologyBuilder } from './epoch-proposer.js';
import { decodeEpochTopology, EPOCH_META, isReplicaOf, nodeOf, votersOf } from './epoch-roles.js';
import { EpochVote } from './epoch-vote.js';
import { FENCED_META, isOfOldSide } from './fence.js';
import { formatRefusal } from './formats.js';

/** Rate limit per peer on sending or requesting the topology, which every frame of another epoch would trigger. */
const TOPOLOGY_RESEND_INTERVAL_MS = 200;

export interface EpochsOptions {
  readonly self: number;
  /** Restart count of this node. */
  readonly generation: number;
  readonly store: Store;
  readonly timers: Timers;
  readonly random: Random;
  readonly turn: Turn;
  readonly telemetry: Telemetry;
  /** The current topology when the node starts; it is already durable. */
  readonly topology: WireTopology;
  /** Connections to the other members, indexed by member number. */
  readonly links: readonly (PeerLink | undefined)[];
  /** The highest cluster format version that this node supports. */
  readonly format: number;
  /** Called when a decided epoch needs a newer format version than this node supports. The process must exit. */
  readonly onRefused: (error: MemDbError) => void;
  /** Called instead if that epoch does not list this node. */
  readonly onRemoved: () => void;
  /** Called when a promotion has given this node up. It does not enter that epoch, and must stop. */
  readonly onFenced: () => void;
  /**
   * Whether the node may switch to this topology now. If it must erase stale data first, returns false and calls
   * `onPrepared` when that is done.
   */
  readonly isPrepared: (topology: WireTopology, onPrepared: () => void) => boolean;
  /** Called just before an epoch is logged, to append records that must precede it. `lsn` is the end of the log. */
  readonly onLogging: (topology: WireTopology, lsn: number) => void;
  /**
   * Called when this node, as a Paxos acceptor, has accepted a proposed next topology, which may or may not be chosen.
   */
  readonly onAccepted: () => void;
  /** Called when an epoch is durable and has come into force. */
  readonly onEpoch: (topology: WireTopology) => void;
}

/** In clusters up to this size, every node that enters an epoch announces it to all others. */
const BROADCAST_NODES_MAX = 32;

interface SentEpochAnnouncement {
  readonly epoch: number;
  readonly atMs: number;
}

/**
 * Holds this node's current epoch, learns of newer ones, and takes part in deciding the next
 * (docs/design/membership.md#epochs). Frames carry only an epoch's number; its value is fetched from a node that logged it.
 *
 * Invariants: an epoch is in the log before it is used; epochs only rise, in the log too; no epoch has two values.
 */
export class Epochs {
  readonly #options: EpochsOptions;
  readonly #paxosAcceptor: EpochVote;
  readonly #proposer: EpochProposer;
  readonly #epochsEnteredMetric: Counter;
  #current: WireTopology;
  #encodedCurrentTopology: Uint8Array;
  /** The newest epoch in the log: in force, or waiting for its sync. */
  #logged: { readonly epoch: number; readonly encoded: Uint8Array };
  /** The epoch that began the reconfiguration which is pending in the logged one. */
  #loggedBegun: number | undefined;
  /** The last epoch that was decided with this node as the proposer. */
  #lastEpochDecidedHere = 0;
  #isFenced = false;
  /** For each member, the epoch that this node last sent to it and when; used to limit the rate of resends. */
  readonly #lastAnnouncementByMember: Map<number, SentEpochAnnouncement> = new Map();
  readonly #topologyRequestedMsByMember: Map<number, number> = new Map();

  constructor(options: EpochsOptions) {
    this.#options = options;
    const { self, links } = options;
    this.#current = options.topology;
    this.#encodedCurrentTopology = encodeTopology(options.topology);
    this.#logged = { epoch: options.topology.epoch, encoded: this.#encodedCurrentTopology };
    this.#paxosAcceptor = new EpochVote(options.store);
    this.#epochsEnteredMetric = options.telemetry.counter(
      'epochs_entered_total',
      'Epochs that came into force on this node.',
    );
    this.#proposer = new EpochProposer({
      ...options,
      sendPrepare: (voter, attempt, epoch, ballot) => {
        const proposal = { epoch, ballot };
        if (voter !== self) links[voter]?.send(Opcode.epochPrepare, encodeEpochPrepare(proposal), attempt);
        else if (epoch === this.#current.epoch + 1) {
          this.#paxosAcceptor.onPrepare(this.#current, proposal, (answer, accepted) =>
            this.#proposer.onPromise(voter, attempt, answer, accepted),
          );
        }
      },
      sendAccept: (voter, attempt, epoch, ballot, value) => {
        const proposal = { epoch, ballot };
        if (voter !== self) links[voter]?.send(Opcode.epochAccept, encodeEpochAccept(proposal, value), attempt);
        else if (epoch === this.#current.epoch + 1) {
          this.#paxosAcceptor.onAccept(this.#current, proposal, value, (answer) =>
            this.#proposer.onAcceptance(voter, attempt, answer),
          );
        }
      },
      onDecided: (encoded) => {
        this.#lastEpochDecidedHere = this.#current.epoch + 1;
        this.learnDecidedEpoch(encoded);
      },
    });
  }

  get current(): WireTopology {
    return this.#current;
  }

  /** The epoch that this node is proposing; 0 while it is not. */
  get proposing(): number {
    return this.#proposer.proposing;
  }

  /** Whether this node votes on the next epoch. */
  get isVoter(): boolean {
    return votersOf(this.#current).includes(this.#options.self);
  }

  /**
   * Proposes `next` as the next topology through Paxos; another node's proposal may win instead. `compose` recomputes
   * the proposal once a majority has promised.
   */
  propose(next: WireTopology, compose: TopologyBuilder = () => next): void {
    if (next.epoch !== this.#current.epoch + 1) {
      throw new Error(`epoch ${next.epoch} cannot follow ${this.#current.epoch}`);
    }
    this.#proposer.propose(this.#current, compose);
  }

  /** Whether this node has accepted a value for the next epoch and knows of no decision. */
  get hasUndecidedValue(): boolean {
    return this.#paxosAcceptor.acceptedValueFor(this.#current.epoch + 1) !== undefined;
  }

  /**
   * Re-proposes the next-epoch value that this node accepted as a Paxos voter, in case its proposer died before
   * announcing the decision. Otherwise the cluster would stay in the old epoch until the next reconfiguration.
   */
  reproposeAcceptedValue(): void {
    const value = this.#paxosAcceptor.acceptedValueFor(this.#current.epoch + 1);
    if (value !== undefined) this.propose(decodeEpochTopology(value));
  }

  stop(): void {
    this.#proposer.stop();
  }

  /**
   * Logs a decided epoch, and enters it once it is durable. Throws if it contradicts the logged one, because then two
   * values were decided and the node must stop.
   */
  learnDecidedEpoch(encoded: Uint8Array): void {
    const { store, isPrepared, onLogging, telemetry } = this.#options;
    const topology = decodeEpochTopology(encoded);
    // An older epoch must not be logged after a newer one, because a restart uses the last record.
    if (topology.epoch < this.#logged.epoch) return;
    if (topology.epoch === this.#logged.epoch) {
      if (!Buffer.from(encoded).equals(this.#logged.encoded)) throw new Error(`epoch ${topology.epoch} has two values`);
      // Try to enter again: entering waits for partitions to be dropped, and the log may have had no space for that.
      if (this.#current.epoch < topology.epoch) store.syncNow(() => this.#activateEpoch(topology, encoded));
      return;
    }
    if (!Buffer.from(topology.clusterId).equals(this.#current.clusterId)) {
      telemetry.log('error', 'epoch-of-another-cluster', { epoch: topology.epoch });
      return;
    }
    if (this.#endsByPromotion(topology, encoded)) return;
    const refusal = formatRefusal(topology, this.#options.format);
    if (refusal !== undefined) {
      // The format may rise as soon as an older node has left, and that node may hear of both at once.
      if (topology.nodes.some(({ number }) => number === this.#options.self))
        this.#options.onRefused(new MemDbError('unsupported-version', refusal));
      else this.#options.onRemoved();
      return;
    }
    if (!isPrepared(topology, () => this.learnDecidedEpoch(encoded))) return;
    // If the log is full, the epoch is fetched again when the next frame carries its number.
    const bytes = recordBytes(EPOCH_META.length, encoded.length) * 2;
    if (store.admission(bytes, RecordKind.tombstone) !== 'ok') return;
    onLogging(topology, store.lastLsn);
    store.putMeta(EPOCH_META, encoded);
    this.#logged = { epoch: topology.epoch, encoded };
    this.#loggedBegun = topology.pending?.begun;
    store.syncNow(() => this.#activateEpoch(topology, encoded));
  }

  /** Makes `next` the next epoch without a vote, unless this node has logged another. Only a promotion may. */
  impose(next: WireTopology): void {
    if (this.#logged.epoch === this.#current.epoch) this.learnDecidedEpoch(encodeTopology(next));
  }

  /** Ends this node if a newer epoch follows a promotion in which it has no part. Returns whether it did. */
  #endsByPromotion(topology: WireTopology, encoded: Uint8Array): boolean {
    const { self, store, links, onFenced } = this.#options;
    const current = this.#current;
    const uuid = nodeOf(current, self)?.uuid;
    if (this.#isFenced) return true;
    if (uuid === undefined || (topology.promotion?.epoch ?? 0) <= current.epoch) return false;
    // A survivor may have followed the old side before it heard of the promotion, and have dropped partitions.
    const lacksData = topology.owners.some(
      (node, at) => node === self && !isReplicaOf(current, self, Math.floor(at / topology.replicas)),
    );
    if (!lacksData && !isOfOldSide(topology, uuid, current.epoch)) return false;
    this.#isFenced = true;
    if (store.admission(recordBytes(FENCED_META.length, 1), RecordKind.tombstone) === 'ok')
      store.putMeta(FENCED_META, Uint8Array.of(1));
    for (const link of links) link?.send(Opcode.announceEpoch, encoded);
    onFenced();
    return true;
  }

  /**
   * Whether this node is still in one reconfiguration, and has logged the next. It then takes no data, which after a
   * restart would pass for that of the next. Hot path.
   */
  get isBetweenReconfigurations(): boolean {
    const { pending } = this.#current;
    return pending !== undefined && (this.#loggedBegun ?? pending.begun) !== pending.begun;
  }

  /**
   * Compares the epoch number in a member's frame with this node's, and fetches or sends the newer topology if they
   * differ.
   */
  onPeerEpoch(member: number, epoch: number): void {
    if (epoch > this.#current.epoch) this.#requestEpoch(member);
    else if (epoch < this.#current.epoch) this.#sendEpochTo(member, false);
  }

  onUp(link: PeerLink): void {
    this.#lastAnnouncementByMember.delete(link.number);
    this.#topologyRequestedMsByMember.delete(link.number);
  }

  /** Handles a peer's epochPrepare, epochAccept or announceEpoch. Throws `ProtocolError` when it is malformed. */
  onRequest(request: PeerRequest, bytes: Uint8Array, view: DataView, start: number, end: number): void {
    const { opcode } = request;
    if (opcode === Opcode.announceEpoch) {
      this.learnDecidedEpoch(bytes.slice(start, end));
      request.answer(new Uint8Array(0));
      return;
    }
    const accept = opcode === Opcode.epochAccept ? decodeEpochAccept(bytes, view, start, end) : undefined;
    const proposal = accept ?? decodeEpochPrepare(bytes, view, start, end);
    this.#proposer.observeBallot(proposal.ballot);
    if (proposal.epoch !== this.#current.epoch + 1 || !this.isVoter) {
      request.refuse('wrong-epoch', `epoch ${proposal.epoch} is not voted on here`);
    } else if (accept === undefined) {
      this.#paxosAcceptor.onPrepare(this.#current, proposal, (vote, accepted) =>
        request.answer(encodeEpochPromise(vote, accepted)),
      );
    } else {
      if (!this.#isValidNextEpoch(accept.value)) {
        throw new ProtocolError('bad-request', start, `the value proposed for epoch ${accept.epoch} is invalid`);
      }
      this.#paxosAcceptor.onAccept(this.#current, accept, accept.value, (vote) =>
        request.answer(encodeEpochAcceptance(vote)),
      );
      this.#options.onAccepted();
    }
  }

  /** Handles a peer's reply about epochs. Throws `ProtocolError` when it is malformed. */
  onReply(link: PeerLink, bytes: Uint8Array, view: DataView, start: number, end: number): void {
    if ((frameFlags(view, start) & Flag.error) !== 0) return;
    const [opcode, attempt] = [frameOpcode(view, start), frameCorrelation(view, start)];
    const body = start + FRAME_HEADER_BYTES;
    if (opcode === Opcode.topology) this.learnDecidedEpoch(bytes.slice(body, end));
    else if (opcode === Opcode.epochPrepare) this.#onPromise(link, attempt, decodeEpochPromise(bytes, view, body, end));
    else if (opcode === Opcode.epochAccept)
      this.#proposer.onAcceptance(link.number, attempt, decodeEpochAcceptance(bytes, view, body, end));
  }

  #onPromise(
    link: PeerLink,
    attempt: number,
    promise: EpochAnswer & { readonly accepted: EpochAccepted | undefined },
  ): void {
    // A late answer is about an epoch that may be in force by now. It must not count as malformed below.
    if (!this.#proposer.isCurrentAttempt(attempt)) return;
    if (promise.accepted !== undefined && !this.#isValidNextEpoch(promise.accepted.value)) {
      throw new ProtocolError('bad-request', 0, 'the value accepted for the next epoch is invalid');
    }
    this.#proposer.onPromise(link.number, attempt, promise, promise.accepted);
  }

  /**
   * Whether an encoded topology has this cluster's id and the next epoch number. Both proposer and acceptor check it.
   */
  #isValidNextEpoch(value: Uint8Array): boolean {
    const { epoch, clusterId } = decodeEpochTopology(value);
    return epoch === this.#current.epoch + 1 && Buffer.from(clusterId).equals(this.#current.clusterId);
  }

  #activateEpoch(topology: WireTopology, encoded: Uint8Array): void {
    if (topology.epoch <= this.#current.epoch) return;
    // Checked again, because peers kept sending data of the old epoch while this one was being synced.
    if (!this.#options.isPrepared(topology, () => this.#activateEpoch(topology, encoded))) return;
    this.#current = topology;
    this.#encodedCurrentTopology = encoded;
    this.#epochsEnteredMetric.value++;
    this.#proposer.onEpoch(topology.epoch);
    // A node that is not in the new epoch stops at once. It announces first, since no other node may know the epoch.
    const stays = nodeOf(topology, this.#options.self) !== undefined;
    if (!stays) this.#announceEpochToAllMembers(topology);
    this.#options.onEpoch(topology);
    if (stays) this.#announceEpochToAllMembers(topology);
    this.#options.turn.wake();
  }

  /**
   * Sends a new topology to all members. In a small cluster every node does so, which costs n² × 2 KB. In a large one,
   * where a topology has 100 KB, only its proposer does; a node that misses it learns the epoch number by gossip and
   * fetches it.
   */
  #announceEpochToAllMembers({ epoch, nodes }: WireTopology): void {
    if (nodes.length > BROADCAST_NODES_MAX && this.#lastEpochDecidedHere !== epoch) return;
    for (const link of this.#options.links) if (link !== undefined) this.#sendEpochTo(link.number, true);
  }

  /** Sends a member the current topology. Unless `isNew`, does nothing if that member was sent it a moment ago. */
  #sendEpochTo(member: number, isNew: boolean): void {
    const { turn, links } = this.#options;
    const announcement = this.#lastAnnouncementByMember.get(member);
    const epoch = this.#current.epoch;
    if (!isNew && announcement?.epoch === epoch && turn.nowMs - announcement.atMs < TOPOLOGY_RESEND_INTERVAL_MS) return;
    this.#lastAnnouncementByMember.set(member, { epoch, atMs: turn.nowMs });
    links[member]?.send(Opcode.announceEpoch, this.#encodedCurrentTopology);
  }

  /** Requests a member's current epoch. */
  #requestEpoch(member: number): void {
    const { turn, links } = this.#options;
    const { nowMs } = turn;
    if (
      nowMs - (this.#topologyRequestedMsByMember.get(member) ?? Number.NEGATIVE_INFINITY) <
      TOPOLOGY_RESEND_INTERVAL_MS
    )
      return;
    this.#topologyRequestedMsByMember.set(member, nowMs);
    if (links[member]?.isUp === true) links[member].send(Opcode.topology);
    else {
      // This node may not know that member yet. Any other node that is ahead can send the epoch too.
      for (const link of links) link?.send(Opcode.topology);
    }
  }
}
