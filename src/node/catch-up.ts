import { Opcode, ProtocolError } from '@memdb/protocol';
import type { Membership } from '../cluster/gossip/membership.js';
import { type PeerAnswer, WHILE_CONNECTED } from '../cluster/links/outgoing-requests.js';
import type { PeerLink } from '../cluster/links/peer-link.js';
import { TICK_MS } from '../cluster/links/timing.js';
import type { Timer, Timers } from '../ports/timers.js';
import type { Turn } from '../ports/turn.js';
import type { WarmUps } from './warm-ups.js';

/** A peer is not awaited once it has had no link for this many ticks. A silent link counts: the backlog may clog it. */
const CONNECT_TICKS = 10;
/** The same for a peer that another one reaches. A dial that began during a cut takes this long to be repeated. */
const REDIAL_TICKS = 25;
/** How often a node that has caught up looks whether it is cut off, and how long a freeze must be to count as a cut. */
const [WATCH_MS, FROZEN_MS] = [1000, 5000];
/** A status grows with the cluster, so only this many peers are asked at each tick. */
const PEERS_ASKED_MAX = 8;
/** A new epoch refuses a stream once. A node that does so this often is at a limit, and ready for reads all the same. */
const REFUSALS_MAX = 10;

/** The part of a peer's status that tells how far its streams are. Every release answers with it. */
interface PeerStatus {
  readonly lastLsn: number;
  readonly members: readonly {
    readonly number: number;
    readonly reachable?: boolean;
    readonly stream?: string;
    readonly lagRecords?: number;
  }[];
}

interface Backlog {
  /** The state of the peer's stream to this node. */
  readonly stream: string | undefined;
  readonly records: number;
  /** The end of the peer's log when its stream was first seen live. Later writes are no backlog. */
  readonly endLsn: number | undefined;
  /** How often the stream was found refused by this node. */
  readonly refusals: number;
  readonly isDone: boolean;
}

export interface CatchUpOptions {
  readonly self: number;
  /** Restart count of this node. At its first start it has missed nothing. */
  readonly generation: number;
  readonly membership: Pick<Membership, 'admitted' | 'links'>;
  readonly timers: Timers;
  readonly turn: Turn;
  readonly hasMajority: () => boolean;
  readonly warmUps: Pick<WarmUps, 'catchUp' | 'isCatchingUp'>;
}

/** Asks the peers of a node that was restarted, cut off or frozen whether it has acknowledged the writes that it missed, until it has. */
export class CatchUp {
  readonly #options: CatchUpOptions;
  readonly #backlogs: Map<number, Backlog> = new Map();
  #isDone: boolean;
  /** Ticks since the admission, and for each peer the last one at which its link was up. */
  #ticks = 0;
  readonly #linkedTicks: Map<number, number> = new Map();
  /** The peers that others have said they reach, since a cut; undefined before the first cut. */
  #reachedByOthers: Set<number> | undefined;
  #hadMajority = false;
  #tickedMs = 0;
  #timer: Timer | undefined;

  constructor(options: CatchUpOptions) {
    this.#options = options;
    this.#isDone = options.generation === 1;
    this.#tick();
  }

  /** What the node still waits for; undefined once it has caught up. */
  get problem(): string | undefined {
    const [peer] = this.#awaitedPeers();
    const lacksPages = (!this.#isDone && this.#backlogs.size !== 0) || this.#options.warmUps.isCatchingUp;
    if (peer === undefined)
      return lacksPages
        ? 'the node is catching up: it fetches the pages of large collections and atomic databases'
        : undefined;
    const { stream, records = 0 } = this.#backlogs.get(peer.number) ?? {};
    const isSending = stream !== undefined && stream !== 'down';
    const what = isSending ? `has up to ${records} records for it` : 'has not connected to it yet';
    return `the node is catching up: node ${peer.number} ${what}`;
  }

  /** Throws `ProtocolError` when the status is malformed. */
  #onStatus(number: number, answer: PeerAnswer | undefined): void {
    const known = this.#backlogs.get(number);
    if (answer === undefined || known?.isDone === true) return;
    const { lastLsn, stream, records, reached } = readStream(answer, this.#options.self);
    for (const peer of reached) this.#reachedByOthers?.add(peer);
    const endLsn = known?.endLsn ?? (stream === 'live' ? lastLsn : undefined);
    const refusals = (known?.refusals ?? 0) + (stream === 'refused' ? 1 : 0);
    const isDone = refusals === REFUSALS_MAX || (endLsn !== undefined && lastLsn - records >= endLsn);
    this.#backlogs.set(number, { stream, records, endLsn, refusals, isDone });
    this.#endUnlessAwaiting();
  }

  #endUnlessAwaiting(): void {
    if (this.#isDone || this.#awaitedPeers().length !== 0) return;
    this.#isDone = true;
    this.#options.warmUps.catchUp();
  }

  stop(): void {
    if (this.#timer !== undefined) this.#options.timers.stop(this.#timer);
  }

  #awaitedPeers(): PeerLink[] {
    if (this.#isDone) return [];
    const { membership } = this.#options;
    return membership.links
      .filter((link) => link !== undefined)
      .filter(({ number }) => this.#backlogs.get(number)?.isDone !== true)
      .filter(
        ({ number, isUp }) =>
          isUp ||
          this.#ticks - (this.#linkedTicks.get(number) ?? 0) <
            (this.#reachedByOthers?.has(number) ? REDIAL_TICKS : CONNECT_TICKS),
      );
  }

  #beginAnew(): void {
    this.#isDone = false;
    this.#ticks = 0;
    this.#backlogs.clear();
    this.#linkedTicks.clear();
    this.#reachedByOthers = new Set();
  }

  readonly #tick = (): void => {
    const { membership, timers, turn } = this.#options;
    const hasMajority = this.#options.hasMajority();
    const isCutOff = this.#hadMajority && (!hasMajority || turn.nowMs - this.#tickedMs > FROZEN_MS);
    this.#hadMajority ||= hasMajority;
    this.#tickedMs = turn.nowMs;
    if (isCutOff) this.#beginAnew();
    else if (membership.admitted && !this.#isDone) {
      this.#ticks++;
      for (const link of membership.links) if (link?.isUp === true) this.#linkedTicks.set(link.number, this.#ticks);
      const awaited = this.#awaitedPeers();
      this.#endUnlessAwaiting();
      for (const link of awaited.filter(({ isUp }) => isUp).slice(0, PEERS_ASKED_MAX))
        link.requests.ask(Opcode.status, undefined, WHILE_CONNECTED, (answer) => this.#onStatus(link.number, answer));
    }
    this.#timer = this.#isDone ? timers.start(WATCH_MS, this.#tick, 'tick') : timers.start(TICK_MS, this.#tick);
  };
}

/** Reads from a peer's status how far its stream to the node `self` is. */
function readStream({ bytes, start, end }: PeerAnswer, self: number) {
  try {
    const { lastLsn, members }: PeerStatus = JSON.parse(Buffer.from(bytes.subarray(start, end)).toString());
    const member = members.find(({ number }) => number === self);
    const reached = members.filter(({ reachable }) => reachable).map(({ number }) => number);
    return { lastLsn, reached, stream: member?.stream, records: member?.lagRecords ?? 0 };
  } catch {
    throw new ProtocolError('bad-request', start, 'the answer to status lists no members');
  }
}
