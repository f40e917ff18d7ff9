import {
  decodeTransferProgress,
  encodeRequest,
  Flag,
  FRAME_HEADER_BYTES,
  frameEpoch,
  frameFlags,
  frameOpcode,
  isTakenUp,
  Opcode,
  type TransferProgress,
  type WireFormerOwner,
  type WireNode,
  type WireRequest,
  type WireTopology,
} from '@memdb/protocol';
import { hindranceText } from '../../model/away-text.js';
import { placeRefusal } from '../../model/place-name.js';
import type { Random } from '../../ports/random.js';
import type { Telemetry } from '../../ports/telemetry.js';
import type { Timer, Timers } from '../../ports/timers.js';
import type { Turn } from '../../ports/turn.js';
import { votersOf } from '../epochs/epoch-roles.js';
import type { Epochs } from '../epochs/epochs.js';
import type { PeerLink } from '../links/peer-link.js';
import { refusalOf, withoutReleased } from './epoch-change.js';
import { isChange, nextEpoch } from './next-epoch.js';
import { departingOf, newOwnersOf, ProgressPoll } from './progress-poll.js';
import { isAboutPending, type QueuedRequest, RequestQueue } from './request-queue.js';
import { lacksSiblings, olderMemberRefusal } from './whole-servers.js';

/** How often a node that has something to do about the next epoch looks after it; idle, it does not look at all. */
const STEP_MS = 100;
/** Requests for owners to change are collected for so long: nodes that start together join together. */
const COLLECT_MS = 250;
/** The processes of a server wait for each other for so long: one of them may never ask. */
const SIBLINGS_MS = 30_000;
/** What is asked of this node is passed on to the one that proposes this often, for as long as it does not show. */
const PASS_ON_MS = 500;
/**
 * A voter that does not drive steps in this often, for so long, times the number of voters: whatever keeps the driver from
 * its work, a change waits for it some seconds only, and all the others together ask little.
 */
const STEP_IN_EVERY_MS = 5000;
const STEP_IN_FOR_MS = 1500;
/**
 * An operator who brings back several dead nodes starts one after the other. So once one is back, the removal of the others waits
 * for so long.
 */
const RETURN_MS = 10_000;
/** A proposer tells of a decided epoch at once. A voter that accepted it and hears nothing for so long proposes it again. */
const UNDECIDED_MS = 3000;

export interface ChangesOptions {
  readonly self: number;
  readonly epochs: Epochs;
  /** By member number. */
  readonly links: readonly (PeerLink | undefined)[];
  readonly reachable: (member: number) => boolean;
  /** "host:port" where a member is now. */
  readonly addressOf: (node: WireNode) => string;
  readonly turn: Turn;
  readonly timers: Timers;
  readonly random: Random;
  readonly telemetry: Telemetry;
  /** How far this node is with the change in force. */
  readonly progress: () => TransferProgress;
  /** This node asks to leave for as long as it is a member: its server has fewer processes now. */
  readonly leaves: boolean;
  /** See `NextEpochFacts`. */
  readonly forgets: boolean;
  /** Whether a former owner has handed over what it had. */
  readonly isReleased: (entry: WireFormerOwner) => boolean;
  /** Why a setting cannot have that value, as a sentence; undefined when it can. */
  readonly settingRefusal: (name: string, value: string | undefined) => string | undefined;
}

/**
 * What makes epochs follow each other: takes requests, and proposes one step after the other until all of them show. The
 * lowest voter that can be reached drives; the others pass on to it what is asked of them. Any voter may step in, because
 * only what is decided counts: two that drive at once are slower and do no harm.
 */
export class Changes {
  readonly #options: ChangesOptions;
  readonly #queue: RequestQueue = new RequestQueue();
  readonly #poll: ProgressPoll;
  #timer: Timer | undefined;
  #passedOnMs: number = Number.NEGATIVE_INFINITY;
  /** While requests wait: the nodes that are away, and when one of them was back last. */
  readonly #away: Set<number> = new Set();
  #returnedMs: number = Number.NEGATIVE_INFINITY;
  /** When this node steps in although another one drives. */
  #stepInMs: number = Number.POSITIVE_INFINITY;
  /** When this node accepted a value for the next epoch, or found it in its log. */
  #acceptedMs: number;
  #stopped = false;

  constructor(options: ChangesOptions) {
    this.#options = options;
    this.#acceptedMs = options.turn.nowMs;
    this.#poll = new ProgressPoll({
      self: options.self,
      own: options.progress,
      ask: (node) => this.#send(node, Opcode.transferProgress, new Uint8Array(0)),
    });
    this.onEpoch();
  }

  /** What was asked of this node, and shows in no epoch yet. */
  get waiting(): readonly WireRequest[] {
    return this.#queue.all.map(({ request }) => request);
  }

  /**
   * Why a change waits, for people: owners are away without whom the pending one is not done, and no other begins. Undefined
   * when all are there.
   */
  get hindrance(): string | undefined {
    const { epochs, reachable } = this.#options;
    const { nodes, owners, pending } = epochs.current;
    const awaited = new Set(pending?.owners ?? owners);
    return hindranceText({
      nodes,
      isAway: (node) => !reachable(node),
      isAwaited: (node) => awaited.has(node),
      isPending: pending !== undefined,
    });
  }

  /**
   * Keeps a request for a change until an epoch shows it. Returns why it is refused, as a sentence; undefined when it is kept,
   * or shows already. `isPassedOn`: another node, which keeps it too, passed it on.
   */
  ask(request: WireRequest, isPassedOn: boolean): string | undefined {
    const { current } = this.#options.epochs;
    if (isTakenUp(current, request)) {
      if (isAboutPending(request)) return this.#withdraws(request, isPassedOn) ? undefined : this.#overRefusal(request);
      // The operator wants it to stay as it is. A request that waits to change it is older, and void.
      if (!isPassedOn) this.#queue.remove(request);
      return undefined;
    }
    const refusal = this.#refusalOf(request, isPassedOn);
    if (refusal !== undefined) return refusal;
    if (!this.#queue.add(current, request, isPassedOn, this.#options.turn.nowMs)) {
      return 'too many changes wait to be taken up; ask again when some of them are';
    }
    this.#wake();
    return undefined;
  }

  /** This node accepted a value for the next epoch. */
  onAccepted(): void {
    this.#acceptedMs = this.#options.turn.nowMs;
    this.#wake();
  }

  /** Another epoch is in force. */
  onEpoch(): void {
    const { current } = this.#options.epochs;
    this.#poll.onEpoch(current.epoch);
    this.#sweep(current, this.#options.turn.nowMs);
    this.#passedOnMs = Number.NEGATIVE_INFINITY;
    this.#stepInLater();
    this.#wake();
  }

  /** A reply on a peer link. True when it belonged to changes. Throws `ProtocolError` when it is malformed. */
  onReply(link: PeerLink, bytes: Uint8Array, view: DataView, start: number, end: number): boolean {
    const opcode = frameOpcode(view, start);
    if (opcode === Opcode.epochChange) return true;
    if (opcode !== Opcode.transferProgress) return false;
    if ((frameFlags(view, start) & Flag.error) === 0) {
      const progress = decodeTransferProgress(bytes, view, start + FRAME_HEADER_BYTES, end);
      this.#poll.onProgress(link.number, frameEpoch(view, start), progress);
    }
    return true;
  }

  stop(): void {
    this.#stopped = true;
    if (this.#timer !== undefined) this.#options.timers.stop(this.#timer);
    this.#timer = undefined;
  }

  #refusalOf(request: WireRequest, isPassedOn: boolean): string | undefined {
    const { epochs, settingRefusal, reachable, addressOf } = this.#options;
    const { current } = epochs;
    if (request.kind === 'set') return settingRefusal(request.name, request.value);
    if (isAboutPending(request)) return current.pending === undefined ? 'no change is pending' : undefined;
    const refusal = isChange(request) ? refusalOf(current, request) : undefined;
    if (refusal !== undefined || isPassedOn) return refusal;
    if (request.kind === 'move') return placeRefusal(current, request.zone, request.host);
    if (isForTheDead(request) && reachable(request.node)) {
      return `node ${request.node} is alive: it can leave, and hand over what it has; only a dead node is removed or replaced`;
    }
    if (request.kind !== 'join') return undefined;
    const { address } = request.record;
    const other = current.nodes.find((node) => addressOf(node) === address && reachable(node.number));
    return other === undefined
      ? olderMemberRefusal(request.record.uuid, this.#options.links)
      : `node ${other.number} answers at ${address} already; give each node its own`;
  }

  /** Where no change is pending, an operator who aborts means what waits to begin. What another node passes on is older. */
  #withdraws({ kind }: WireRequest, isPassedOn: boolean): boolean {
    if (kind !== 'abort' || isPassedOn) return false;
    const count = this.#queue.withdraw();
    if (count > 0) this.#options.telemetry.log('info', 'changes-withdrawn', { count });
    return count > 0;
  }

  /** A node that was to be removed as dead, and is back while that waits, is one that was brought back: it stays. */
  #sweep(topology: WireTopology, nowMs: number): void {
    this.#queue.sweep(topology, nowMs);
    this.#watchReturns(topology, nowMs);
    for (const { request } of this.#queue.all) {
      if (!isForTheDead(request) || !this.#options.reachable(request.node)) continue;
      this.#queue.remove(request);
      this.#options.telemetry.log('warn', 'change-dropped', {
        message: `node ${request.node} is alive again, and is not ${request.kind === 'remove' ? 'removed' : 'replaced'}`,
      });
    }
  }

  #watchReturns({ nodes }: WireTopology, nowMs: number): void {
    if (this.#queue.size === 0) this.#away.clear();
    else {
      for (const { number } of nodes) {
        if (!this.#options.reachable(number)) this.#away.add(number);
        else if (this.#away.delete(number)) this.#returnedMs = nowMs;
      }
    }
  }

  /** What may be taken up now, of all that waits. */
  #due(nowMs: number): QueuedRequest[] {
    const areReturning = nowMs - this.#returnedMs < RETURN_MS;
    return this.#queue.all.filter(({ request }) => !areReturning || !isForTheDead(request));
  }

  /** What is asked about the pending change shows already. An operator who asks for it twice may have meant another change. */
  #overRefusal(request: WireRequest): string | undefined {
    const { pending } = this.#options.epochs.current;
    if (pending === undefined) return 'no change is pending';
    return request.kind === 'pause' ? 'the change is paused already' : 'the change is not paused';
  }

  #wake(): void {
    if (this.#stopped || this.#timer !== undefined) return;
    this.#timer = this.#options.timers.start(STEP_MS, this.#step);
  }

  readonly #step = (): void => {
    this.#timer = undefined;
    const { self, epochs, turn } = this.#options;
    const { current } = epochs;
    const { nowMs } = turn;
    this.#sweep(current, nowMs);
    if (this.#options.leaves && this.#queue.size === 0) this.ask({ kind: 'leave', node: self }, false);
    if (this.#isIdle(current)) {
      this.#stepInLater();
      return;
    }
    this.#wake();
    const driver = this.#driver(current);
    if (driver !== self) this.#passOn(driver, nowMs);
    if (!epochs.isVoter || epochs.proposing !== 0) return;
    if (driver !== self && !this.#stepsIn(nowMs)) return;
    this.#poll.step(current, nowMs);
    this.#propose(nowMs);
  };

  #isIdle(topology: WireTopology): boolean {
    const isMoving = topology.pending !== undefined && !topology.pending.isPaused;
    const isAtRest = !isMoving && departingOf(topology).length === 0 && !this.#options.epochs.isUndecided;
    return isAtRest && this.#queue.size === 0;
  }

  /** The lowest voter that can be reached; 0 when none can. */
  #driver(topology: WireTopology): number {
    const { reachable } = this.#options;
    return votersOf(topology).find((voter) => reachable(voter)) ?? 0;
  }

  #passOn(driver: number, nowMs: number): void {
    if (driver === 0 || nowMs - this.#passedOnMs < PASS_ON_MS) return;
    this.#passedOnMs = nowMs;
    for (const { request } of this.#due(nowMs)) this.#send(driver, Opcode.epochChange, encodeRequest(request));
  }

  #stepsIn(nowMs: number): boolean {
    if (nowMs < this.#stepInMs) return false;
    if (nowMs > this.#stepInMs + STEP_IN_FOR_MS) {
      this.#stepInLater();
      return false;
    }
    return true;
  }

  #stepInLater(): void {
    const { epochs, random, turn } = this.#options;
    const everyMs = STEP_IN_EVERY_MS * votersOf(epochs.current).length;
    this.#stepInMs = turn.nowMs + everyMs * (0.5 + random.uint32() / 2 ** 32);
  }

  /** What is to follow the epoch in force, as things are now. */
  readonly #compose = (): WireTopology | undefined => {
    const { epochs, forgets, isReleased, reachable, turn } = this.#options;
    const { current } = epochs;
    const { nowMs } = turn;
    this.#sweep(current, nowMs);
    const { waiting } = this;
    const due = this.#due(nowMs).filter(
      ({ request, sinceMs }) => nowMs - sinceMs >= SIBLINGS_MS || !lacksSiblings(current, request, waiting, reachable),
    );
    const isReady = due.some(({ request, sinceMs }) => !isChange(request) || nowMs - sinceMs >= COLLECT_MS);
    return nextEpoch(withoutReleased(current, isReleased), {
      // What came last goes along with what has waited long enough.
      requests: isReady ? due.map(({ request }) => request) : [],
      isComplete: current.pending !== undefined && this.#poll.isComplete(current),
      drained: this.#poll.drained(current),
      reachable,
      forgets,
    });
  };

  #propose(nowMs: number): void {
    const { epochs, telemetry } = this.#options;
    const next = this.#compose();
    if (next === undefined) {
      if (nowMs - this.#acceptedMs >= UNDECIDED_MS) epochs.proposeAccepted();
      return;
    }
    telemetry.log('info', 'epoch-proposed', {
      epoch: next.epoch,
      members: next.nodes.length,
      pending: next.pending !== undefined,
      owners: newOwnersOf(next).length,
    });
    epochs.propose(next, this.#compose);
  }

  #send(node: number, opcode: number, body: Uint8Array): void {
    const link = this.#options.links[node];
    if (link?.isUp !== true) return;
    const at = link.begin(opcode, 0, 0, 0, body.length);
    link.out.bytes.set(body, at);
  }
}

function isForTheDead(request: WireRequest): request is WireRequest & { readonly kind: 'remove' | 'replace' } {
  return request.kind === 'remove' || request.kind === 'replace';
}
