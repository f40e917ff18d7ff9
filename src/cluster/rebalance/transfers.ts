import {
  decodeHoldings,
  encodeHoldings,
  encodeTransferProgress,
  Opcode,
  type TransferProgress,
  type WireFormerOwner,
  type WireTopology,
} from '@memdb/protocol';
import type { LamportClock } from '../../model/lamport-clock.js';
import { HOLDINGS_INTERVAL_MS, TRANSFER_TICK_MS } from '../../model/limits.js';
import type { Telemetry } from '../../ports/telemetry.js';
import type { Timer, Timers } from '../../ports/timers.js';
import type { Turn } from '../../ports/turn.js';
import type { Store } from '../../storage/store.js';
import type { PeerLink } from '../links/peer-link.js';
import type { PeerRequest } from '../links/peer-request.js';
import { GivingAway } from './give-away.js';
import { PeerAsks } from './peer-asks.js';
import { Receiving } from './receive.js';
import { TransferSource } from './transfer-source.js';

export interface TransfersOptions {
  readonly self: number;
  /** The epoch in force when the node starts. */
  readonly topology: WireTopology;
  readonly store: Store;
  readonly lamport: LamportClock;
  readonly turn: Turn;
  readonly timers: Timers;
  readonly telemetry: Telemetry;
  /** By member number. */
  readonly links: readonly (PeerLink | undefined)[];
  readonly reachable: (member: number) => boolean;
  /** LSN in this node's log up to which a member has acknowledged the write stream. */
  readonly cursorOf: (member: number) => number;
  /** Whether this node still coordinates an unanswered write to the partition. */
  readonly isPending: (partition: number) => boolean;
  /** Called when fetched records include writes that this node coordinated and then lost in a crash. */
  readonly onReturned: () => void;
  /** Called when a former replica has dropped a partition, so that purging need not wait for that node. */
  readonly onReleased: (partition: number, node: number) => void;
}

/**
 * Moves partitions to new replicas while the cluster keeps serving (docs/design/membership.md#moving-partitions). This
 * node fills the partitions that it gains, answers other nodes that do so, and hands over those it lost. Only epochs
 * decide ownership.
 */
export class Transfers {
  readonly #options: TransfersOptions;
  readonly #asks: PeerAsks;
  readonly #source: TransferSource;
  readonly #receiving: Receiving;
  readonly #givingAway: GivingAway;
  /**
   * By former replica: the partitions that it still holds, by its last report in this epoch. Until it has released a
   * partition it may hold a write that no other node has, so the partition is not purged and epochs keep listing it.
   */
  readonly #reported: Map<number, ReadonlySet<number>> = new Map();
  #topology: WireTopology;
  #timer: Timer | undefined;
  #toldMs = Number.NEGATIVE_INFINITY;
  /** The holdings that were last reported in this epoch. */
  #told: string | undefined;

  constructor(options: TransfersOptions) {
    this.#options = options;
    const { topology } = options;
    this.#topology = topology;
    this.#asks = new PeerAsks(options.links, () => this.#topology.epoch);
    this.#source = new TransferSource(options, topology);
    this.#receiving = new Receiving({ ...options, asks: this.#asks }, topology);
    this.#givingAway = new GivingAway({ ...options, asks: this.#asks }, topology, this.#receiving.begun);
    this.#tick();
  }

  /** This node's progress with filling and with handing over. */
  progress(): TransferProgress {
    const { partitions, filled, bytesTaken } = this.#receiving;
    return { partitions, filled, bytesTaken, isDrained: this.isDrained };
  }

  /** Whether this node is ready for the pending reconfiguration to be committed. */
  get isComplete(): boolean {
    return this.#receiving.filled === this.#receiving.partitions;
  }

  /** Whether a partition that this node fills for the pending reconfiguration is complete. */
  isFull(partition: number): boolean {
    return this.#receiving.isFull(partition);
  }

  /** Partitions that this node owned, and has not handed over yet. */
  get holdings(): readonly number[] {
    return this.#givingAway.holdings;
  }

  /** Whether this node has handed over every partition that it used to own. */
  get isDrained(): boolean {
    return this.#givingAway.holdings.length === 0;
  }

  /** Whether a former replica has reported in the current epoch that it no longer holds the partition. */
  isReleased({ partition, node }: WireFormerOwner): boolean {
    if (node === this.#options.self) return !this.#givingAway.holdings.includes(partition);
    return this.#reported.get(node)?.has(partition) === false;
  }

  /** Sets the rate limit for incoming transfers. */
  set bytesPerSecond(value: number) {
    this.#receiving.budget.bytesPerSecond = value;
  }

  /** Whether the node may enter that epoch now; if not, `onPrepared` is called when it may. */
  isPrepared(next: WireTopology, onPrepared: () => void): boolean {
    return this.#givingAway.isPrepared(next, this.#receiving.begun, onPrepared);
  }

  onEpoch(topology: WireTopology): void {
    this.#topology = topology;
    this.#asks.forget();
    this.#reported.clear();
    this.#source.onEpoch(topology);
    this.#receiving.onEpoch(topology);
    this.#givingAway.onEpoch(topology, this.#receiving.begun);
    this.#told = undefined;
    this.#options.turn.wake();
  }

  onDown(link: PeerLink): void {
    this.#asks.onDown(link.number);
  }

  /** Handles a peer's reply; false if it is not about transfers. Throws `ProtocolError` when it is malformed. */
  onReply(link: PeerLink, bytes: Uint8Array, view: DataView, start: number, end: number): boolean {
    if (!this.#asks.onReply(link, bytes, view, start, end)) return false;
    this.#step();
    return true;
  }

  /** Handles a member's request of the current epoch. Throws `ProtocolError` when it is malformed. */
  onRequest(request: PeerRequest, bytes: Uint8Array, view: DataView, start: number, end: number): void {
    if (request.opcode === Opcode.transferProgress) request.answer(encodeTransferProgress(this.progress()));
    else this.#source.onRequest(request, bytes, view, start, end);
  }

  /** Handles a member's report, in the current epoch, of the partitions that it still has to hand over. */
  onHoldings(member: number, bytes: Uint8Array, view: DataView, start: number, end: number): void {
    const held = new Set(decodeHoldings(bytes, view, start, end));
    this.#reported.set(member, held);
    for (const { partition, node } of this.#topology.former) {
      if (node === member && !held.has(partition)) this.#options.onReleased(partition, member);
    }
  }

  stop(): void {
    if (this.#timer !== undefined) this.#options.timers.stop(this.#timer);
    this.#asks.forget();
    this.#source.stop();
  }

  #step(): void {
    const { nowMs } = this.#options.turn;
    this.#receiving.step(nowMs);
    this.#givingAway.step(nowMs);
  }

  readonly #tick = (): void => {
    const { timers, turn } = this.#options;
    this.#asks.expire(turn.nowMs);
    this.#step();
    this.#tell(turn.nowMs);
    this.#timer = timers.start(TRANSFER_TICK_MS, this.#tick);
  };

  /** Reports the partitions still to be handed over to all members, whenever they change and at intervals. */
  #tell(nowMs: number): void {
    const { self, links } = this.#options;
    if (!this.#topology.former.some(({ node }) => node === self)) return;
    const { holdings } = this.#givingAway;
    const told = holdings.join(' ');
    if (told === this.#told && nowMs - this.#toldMs < HOLDINGS_INTERVAL_MS) return;
    this.#told = told;
    this.#toldMs = nowMs;
    const body = encodeHoldings(holdings);
    for (const link of links) link?.send(Opcode.holdings, body);
  }
}
