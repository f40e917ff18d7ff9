import {
  decodeHoldings,
  encodeHoldings,
  encodeTransferProgress,
  Opcode,
  placementOf,
  type TransferProgress,
  type WireFormerOwner,
  type WireTopology,
} from '@memdb/protocol';
import type { LamportClock } from '../../model/lamport-clock.js';
import type { Telemetry } from '../../ports/telemetry.js';
import type { Timer, Timers } from '../../ports/timers.js';
import type { Turn } from '../../ports/turn.js';
import type { Store } from '../../storage/store.js';
import { isConnecting, joiningNodesOf, nodeOf, preferenceListOf } from '../epochs/epoch-roles.js';
import { WITHIN_EPOCH } from '../links/outgoing-requests.js';
import type { PeerLink } from '../links/peer-link.js';
import type { PeerRequest } from '../links/peer-request.js';
import type { ByteBudget } from './byte-budget.js';
import type { AskReplica } from './partition-fill.js';
import { PartitionReceiver } from './partition-receiver.js';
import { PartitionReleaser } from './partition-releaser.js';
import { TransferSource } from './transfer-source.js';

/** How often a node checks for partitions to receive or to hand over, while any are moving. */
const TRANSFER_TICK_MS = 20;
/** After a tick that was this late, the node counts as short of CPU for so long. It then copies less, so that clients come first. */
const [LATE_TICK_MS, STRAINED_MS] = [60, 2000];

/**
 * How often a former replica announces which partitions it still stores. The announcement repeats, since nodes that
 * were down or had another cluster configuration miss it.
 */
const ANNOUNCE_HELD_PARTITIONS_INTERVAL_MS = 500;
/** The epoch names a former replica until some later epoch comes, which may take months. */
const ANNOUNCE_NO_PARTITIONS_INTERVAL_MS = 2000;

export interface TransfersOptions {
  readonly self: number;
  /** The current topology when the node starts. */
  readonly topology: WireTopology;
  readonly store: Store;
  readonly lamport: LamportClock;
  readonly turn: Turn;
  readonly timers: Timers;
  readonly telemetry: Telemetry;
  /** Connections to the other members, indexed by member number. */
  readonly links: readonly (PeerLink | undefined)[];
  readonly reachable: (member: number) => boolean;
  /** LSN in this node's log up to which a member has acknowledged the write stream. */
  readonly cursorOf: (member: number) => number;
  readonly isBetweenReconfigurations: () => boolean;
  /** Whether this node still copies large collections, ahead of the epoch that needs its vote. */
  readonly isWarmingUp: () => boolean;
  /** Whether this node still coordinates an unanswered write to the partition. */
  readonly isPending: (partition: number) => boolean;
  /** Called when fetched records include writes that this node coordinated and then lost in a crash. */
  readonly onOwnWritesRecovered: () => void;
  /** Called when a former replica has erased a partition, so that purging tombstones need not wait for that node. */
  readonly onReleased: (partition: number, node: number) => void;
}

/**
 * Moves partitions to new replicas while the cluster keeps serving (docs/design/membership.md#moving-partitions). This
 * node fills the partitions that it gains, answers other nodes that do so, and hands over those it lost. Only epochs
 * decide ownership.
 */
export class Transfers {
  readonly #options: TransfersOptions;
  readonly #source: TransferSource;
  readonly #receiver: PartitionReceiver;
  readonly #releaser: PartitionReleaser;
  /**
   * For each node that has lost partitions, those that it last reported as not yet handed over, in this epoch. Such a
   * partition may hold a write that no other node has, so its tombstones are not purged and the topology keeps listing
   * that node as a former replica.
   */
  readonly #heldPartitionsByFormerReplica: Map<number, ReadonlySet<number>> = new Map();
  #topology: WireTopology;
  #timer: Timer | undefined;
  #tickDueMs = Number.POSITIVE_INFINITY;
  #strainedUntilMs = 0;
  #lastHandoverReportMs = Number.NEGATIVE_INFINITY;
  /**
   * The last report sent to the members in this epoch: the numbers of the partitions that this node has yet to hand
   * over, joined by spaces. Used to detect changes.
   */
  #lastHandoverReport: string | undefined;

  constructor(options: TransfersOptions) {
    this.#options = options;
    const { topology } = options;
    this.#topology = topology;
    this.#source = new TransferSource(options, topology);
    this.#receiver = new PartitionReceiver({ ...options, ask: this.#ask }, topology);
    this.#releaser = new PartitionReleaser({ ...options, ask: this.#ask }, topology, this.#receiver.begun);
    this.#tick();
  }

  /** This node's progress in copying the partitions that it gains, and in handing over those that it lost. */
  progress(): TransferProgress {
    const { partitions, filled, bytesTaken } = this.#receiver;
    const { reachable, isWarmingUp } = this.#options;
    const isUnprepared =
      isConnecting(this.#topology) &&
      (this.#isMakingRoom || isWarmingUp() || !joiningNodesOf(this.#topology).every(reachable));
    return { partitions, filled, bytesTaken, isDrained: this.isDrained, ...(isUnprepared && { isConnecting: true }) };
  }

  /**
   * Whether this node has copied all the partitions that it needs, so that the pending reconfiguration can be
   * committed.
   */
  get isComplete(): boolean {
    return this.#receiver.filled === this.#receiver.partitions;
  }

  /**
   * Whether this node is still dropping partitions, ahead of a further step that needs their memory. A handover to an
   * unreachable replica does not count, since that step may be the one that removes it.
   */
  get #isMakingRoom(): boolean {
    const { owners, replicas } = this.#topology;
    const canEnd = (partition: number): boolean =>
      preferenceListOf(owners, replicas, partition).every((node) => this.#options.reachable(node));
    return placementOf(this.#topology) === 'partial' && this.holdings.some(canEnd);
  }

  /** Whether this node has completely copied the partition for the pending reconfiguration. */
  isFull(partition: number): boolean {
    return this.#receiver.isFull(partition);
  }

  /** Partitions that this node owned, and has not handed over yet. */
  get holdings(): readonly number[] {
    return this.#releaser.holdings;
  }

  /** Whether this node has handed over every partition that it used to own. */
  get isDrained(): boolean {
    return this.#releaser.holdings.length === 0;
  }

  /** Whether a former replica has reported in the current epoch that it no longer holds the partition. */
  isReleased({ partition, node }: WireFormerOwner): boolean {
    if (node === this.#options.self) return !this.#releaser.holdings.includes(partition);
    return this.#heldPartitionsByFormerReplica.get(node)?.has(partition) === false;
  }

  /** For the pages of collections, which travel apart from their partitions. */
  get pace(): Pick<ByteBudget, 'allows' | 'spend'> {
    const receiver = this.#receiver;
    return { allows: (nowMs) => receiver.budget.allows(nowMs), spend: (bytes) => receiver.onReceived(bytes) };
  }

  /** Sets the rate limit for incoming transfers. */
  set bytesPerSecond(value: number) {
    this.#receiver.budget.bytesPerSecond = value;
  }

  /**
   * Whether the node may switch to the topology `next` now. If it must erase stale data first, returns false and calls
   * `onPrepared` when that is done.
   */
  isPrepared(next: WireTopology, onPrepared: () => void): boolean {
    return this.#releaser.prepareForEpoch(next, this.#receiver.begun, onPrepared);
  }

  onEpoch(topology: WireTopology): void {
    this.#topology = topology;
    this.#heldPartitionsByFormerReplica.clear();
    this.#source.onEpoch(topology);
    this.#receiver.onEpoch(topology);
    this.#releaser.onEpoch(topology, this.#receiver.begun);
    this.#lastHandoverReport = undefined;
    this.#tickAfter(TRANSFER_TICK_MS);
    this.#options.turn.wake();
  }

  readonly #ask: AskReplica = (member, opcode, body, done) =>
    this.#options.links[member]?.requests.ask(opcode, body, WITHIN_EPOCH, (answer) => {
      // The next epoch repeats the request.
      if (this.#options.isBetweenReconfigurations()) return;
      done(answer);
      if (answer !== undefined && !this.#isStrained) this.#advanceTransfers();
    }) === true;

  /** Handles a member's request of the current epoch. Throws `ProtocolError` when it is malformed. */
  onRequest(request: PeerRequest, bytes: Uint8Array, view: DataView, start: number, end: number): void {
    if (request.opcode === Opcode.transferProgress) request.answer(encodeTransferProgress(this.progress()));
    else this.#source.onRequest(request, bytes, view, start, end);
  }

  /** Handles a member's report, in the current epoch, of the partitions that it still has to hand over. */
  onPendingHandoversReport(member: number, bytes: Uint8Array, view: DataView, start: number, end: number): void {
    const held = new Set(decodeHoldings(bytes, view, start, end));
    this.#heldPartitionsByFormerReplica.set(member, held);
    for (const { partition, node } of this.#topology.former) {
      if (node === member && !held.has(partition)) this.#options.onReleased(partition, member);
    }
  }

  stop(): void {
    if (this.#timer !== undefined) this.#options.timers.stop(this.#timer);
    this.#source.stop();
  }

  get #isStrained(): boolean {
    return this.#options.turn.nowMs < this.#strainedUntilMs;
  }

  #tickAfter(delayMs: number): void {
    const { timers, turn } = this.#options;
    if (this.#timer !== undefined) timers.stop(this.#timer);
    this.#tickDueMs = turn.nowMs + delayMs;
    this.#timer = timers.start(delayMs, this.#tick, 'tick');
  }

  #advanceTransfers(): void {
    const { nowMs } = this.#options.turn;
    this.#receiver.step(nowMs, this.#isStrained);
    this.#releaser.step(nowMs);
  }

  readonly #tick = (): void => {
    const { self, turn } = this.#options;
    if (turn.nowMs - this.#tickDueMs > LATE_TICK_MS) this.#strainedUntilMs = turn.nowMs + STRAINED_MS;
    this.#advanceTransfers();
    this.#reportPendingHandovers(turn.nowMs);
    const { pending, former } = this.#topology;
    const isDeparting = nodeOf(this.#topology, self)?.standing === 'departing';
    if (pending !== undefined || isDeparting || !this.isDrained) this.#tickAfter(TRANSFER_TICK_MS);
    else if (former.some(({ node }) => node === self)) this.#tickAfter(ANNOUNCE_NO_PARTITIONS_INTERVAL_MS);
  };

  /** Reports the partitions still to be handed over to all members, whenever they change and at intervals. */
  #reportPendingHandovers(nowMs: number): void {
    const { self, links } = this.#options;
    if (!this.#topology.former.some(({ node }) => node === self)) return;
    const { holdings } = this.#releaser;
    const report = holdings.join(' ');
    if (
      report === this.#lastHandoverReport &&
      nowMs - this.#lastHandoverReportMs < ANNOUNCE_HELD_PARTITIONS_INTERVAL_MS
    )
      return;
    this.#lastHandoverReport = report;
    this.#lastHandoverReportMs = nowMs;
    const body = encodeHoldings(holdings);
    for (const link of links) link?.send(Opcode.holdings, body);
  }
}
