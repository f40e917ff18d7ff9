import { type BodyReader, BodyWriter, capabilitiesOf, isAtomicDatabase, Opcode } from '@memdb/protocol';
import type { ReplicaSets } from '../cluster/epochs/replica-sets.js';
import type { PeerLink } from '../cluster/links/peer-link.js';
import { SWEEP_INTERVAL_MS } from '../model/limits.js';
import type { Turn } from '../ports/turn.js';
import type { Store } from '../storage/store.js';
import type { Replies, ReplyTarget } from './replies.js';

export const DiskState = {
  working: 0,
  /** The log has run out of prepared files, and makes the next one. */
  preparing: 1,
  hung: 2,
} as const;

/** What a node says of itself. */
export interface Report {
  readonly generation: number;
  readonly number: number;
  readonly disk: number;
  /** Whether its event loop has stood still again and again lately, as when it is short of CPU. */
  readonly isBusy: boolean;
  /** The members that it cannot dial, or that do not answer it. */
  readonly unreached: ReadonlySet<number>;
  /** The busy atomic databases for which it proposes, and whether it would take further ones. */
  readonly databases: readonly number[];
  readonly takesDatabases: boolean;
}

export interface VitalsOptions {
  readonly self: number;
  readonly generation: number;
  readonly links: readonly (PeerLink | undefined)[];
  readonly sets: Pick<ReplicaSets, 'format'>;
  readonly store: Pick<Store, 'syncBeganMs' | 'awaitsLogFile'>;
  readonly replies: Replies;
  readonly turn: Turn;
  readonly isResponsive: (member: number) => boolean;
}

const [PREPARING_AFTER_MS, HUNG_AFTER_MS] = [500, 1500];
/** A node is busy from the second stall of this length within that time. One alone may have been a freeze. */
const [STALL_MS, BUSY_MS] = [120, 15_000];
/** A peer pings at least once a second. */
const CALLER_GONE_AFTER_MS = 2000;
/** Each report goes to all members, so large clusters report less often: 100 nodes once a second. */
const [REPORT_MS_PER_PAIR, REPORT_MS_MAX] = [0.1, 5000];

/**
 * Tells the other nodes whom this one reaches and how its disk is, and keeps what they tell (docs/design/proposers.md#vitals).
 * A report travels in both directions of every connection, so one that cannot dial, or cannot be dialled, is still heard.
 */
export class Vitals {
  /** Grows whenever `reaches` or `diskOf` may answer differently. */
  version = 0;
  /** For how long this process has run, without its pauses. Time that it did not watch counts against nobody. */
  ranMs = 0;
  readonly #options: VitalsOptions;
  #own: Report;
  readonly #reports: (Report | undefined)[] = [];
  /** The connections that peers have dialled, while pings come over them. */
  readonly #callers: Map<number, { readonly session: ReplyTarget; readonly heardMs: number }> = new Map();
  /** By connection. */
  readonly #sent: WeakMap<object, Report> = new WeakMap();
  #isSendDue = true;
  #nextSendMs = 0;
  #sweptMs: number;
  #sync = { beganMs: 0, seenMs: 0 };
  #hadLogFileMs = 0;
  #lastStallsMs: readonly number[] = [-BUSY_MS, -BUSY_MS];

  constructor(options: VitalsOptions) {
    this.#options = options;
    this.#own = {
      generation: options.generation,
      number: 0,
      disk: DiskState.working,
      isBusy: false,
      unreached: new Set(),
      databases: [],
      takesDatabases: false,
    };
    this.#sweptMs = options.turn.nowMs;
  }

  /** For how long the running sync of the log has taken; 0 without one. */
  get syncMs(): number {
    return this.#sync.beganMs === 0 ? 0 : this.ranMs - this.#sync.seenMs;
  }

  /** Undefined unless this node hears the member. */
  reportOf(member: number): Report | undefined {
    if (member === this.#options.self) return this.#own;
    return this.#own.unreached.has(member) && this.callerOf(member) === undefined ? undefined : this.#reports[member];
  }

  /** A living connection that the member has dialled. */
  callerOf(member: number): ReplyTarget | undefined {
    const session = this.#callers.get(member)?.session;
    return session?.closed === false ? session : undefined;
  }

  /** Whether `from` gets answers from `to`. A member that is not heard is taken to reach those that reach it. */
  reaches(from: number, to: number): boolean {
    const report = this.reportOf(from);
    return report === undefined ? this.reportOf(to)?.unreached.has(from) !== true : !report.unreached.has(to);
  }

  /** Whether another node that this one hears gets no answers from the member. */
  isMissed(member: number): boolean {
    return this.#reports.some((_, other) => this.reportOf(other)?.unreached.has(member));
  }

  isBusy(member: number): boolean {
    return this.#reports[member]?.isBusy === true;
  }

  diskOf(member: number): number {
    return this.reportOf(member)?.disk ?? DiskState.working;
  }

  onPing(member: number, session: ReplyTarget): void {
    if (this.#callers.get(member)?.session !== session) {
      this.version++;
      this.#isSendDue = true;
    }
    this.#callers.set(member, { session, heardMs: this.ranMs });
  }

  /** Throws `ProtocolError`. */
  onReport(member: number, body: BodyReader): void {
    const [generation, number, disk] = [body.u32('generation'), body.u32('number'), body.u8('disk')];
    const isBusy = body.flag('busy');
    const unreached = new Set(Array.from({ length: body.u16('count') }, () => body.u16('member')));
    const takesDatabases = body.flag('takes databases');
    const databases = Array.from({ length: body.u8('count') }, () => body.u8('database'));
    if (!databases.every(isAtomicDatabase)) body.fail('a database that is not atomic');
    const known = this.#reports[member];
    if (known !== undefined && (generation - known.generation || number - known.number) <= 0) return;
    this.#reports[member] = { generation, number, disk, isBusy, unreached, databases, takesDatabases };
    this.version++;
  }

  setDatabases(databases: readonly number[], takesDatabases: boolean): void {
    const own = this.#own;
    if (takesDatabases === own.takesDatabases && databases.join() === own.databases.join()) return;
    this.#own = { ...own, number: own.number + 1, databases, takesDatabases };
    this.#isSendDue = true;
    this.refresh();
  }

  sweep(nowMs: number): void {
    const { syncBeganMs, awaitsLogFile } = this.#options.store;
    this.ranMs += Math.min(nowMs - this.#sweptMs, 2 * SWEEP_INTERVAL_MS);
    if (nowMs - this.#sweptMs > STALL_MS) this.#lastStallsMs = [this.#lastStallsMs[1], this.ranMs];
    this.#sweptMs = nowMs;
    if (syncBeganMs !== this.#sync.beganMs) this.#sync = { beganMs: syncBeganMs, seenMs: this.ranMs };
    if (!awaitsLogFile) this.#hadLogFileMs = this.ranMs;
    for (const [member, { session, heardMs }] of this.#callers) {
      if (!session.closed && this.ranMs - heardMs < CALLER_GONE_AFTER_MS) continue;
      this.#callers.delete(member);
      this.version++;
    }
    this.refresh();
  }

  /** Call when a link has changed, before anything is sent another way because of that. */
  refresh(): void {
    const { links, isResponsive, sets, turn } = this.#options;
    const unreached: number[] = [];
    for (const link of links)
      if (link !== undefined && !(link.isUp && isResponsive(link.number))) unreached.push(link.number);
    const isPreparing = this.ranMs - this.#hadLogFileMs > PREPARING_AFTER_MS;
    const disk = this.syncMs > HUNG_AFTER_MS ? DiskState.hung : isPreparing ? DiskState.preparing : DiskState.working;
    const own = this.#own;
    const isBusy = this.ranMs - this.#lastStallsMs[0] < BUSY_MS;
    if (
      disk !== own.disk ||
      isBusy !== own.isBusy ||
      unreached.length !== own.unreached.size ||
      !unreached.every((one) => own.unreached.has(one))
    ) {
      this.#own = { ...own, number: own.number + 1, disk, isBusy, unreached: new Set(unreached) };
      this.version++;
      this.#isSendDue = true;
    }
    if (this.#isSendDue && turn.nowMs >= this.#nextSendMs && capabilitiesOf(sets.format).relays) this.#send();
  }

  #send(): void {
    const { links, replies, turn } = this.#options;
    const own = this.#own;
    const writer = new BodyWriter()
      .u32(own.generation)
      .u32(own.number)
      .u8(own.disk)
      .flag(own.isBusy)
      .u16(own.unreached.size);
    for (const member of own.unreached) writer.u16(member);
    writer.flag(own.takesDatabases).u8(own.databases.length);
    for (const database of own.databases) writer.u8(database);
    const body = writer.finish();
    const isNewOn = (connection: object): boolean => {
      const isNew = this.#sent.get(connection) !== own;
      this.#sent.set(connection, own);
      return isNew;
    };
    for (const link of links) if (link?.peer !== undefined && isNewOn(link.peer)) link.send(Opcode.vitals, body);
    for (const { session } of this.#callers.values()) {
      if (!isNewOn(session)) continue;
      session.inflight++;
      replies.body(session, Opcode.vitals, 0, 0, body);
    }
    this.#isSendDue = false;
    this.#nextSendMs = turn.nowMs + Math.min(REPORT_MS_PER_PAIR * this.#callers.size ** 2, REPORT_MS_MAX);
  }
}
