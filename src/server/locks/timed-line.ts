import { isTicketId, LOCK_LEASE_MS_MIN, LOCK_MARGIN, type LockTicket, type WireStamp } from '@memdb/protocol';

/** A ticket is suspect after this share of its lease without a sign of life. Clients give one after a third, or sooner. */
const SUSPECT_SHARE = 0.5;
/** The share of its lease that a suspect has left when this node knows that it is not itself cut off. */
const LAST_CHANCE_SHARE = 0.6;
const NEVER = Number.POSITIVE_INFINITY;

/** What a replica knows of one nonce of one ticket. Times are on its monotonic clock. */
interface Timing extends Pick<LockTicket, 'holder' | 'nonce' | 'leaseMs'> {
  /** Its last sign of life. A waiter that gives none counts as alive until its turn. */
  aliveMs: number;
  /** When it may be removed; undefined until a read has confirmed the suspicion. */
  lapseMs: number | undefined;
}

/** The tickets of all locks that wait and give signs of life, by their holder. The first of a line must renew instead. */
export class WaitingTickets extends Map<string, Timing> {
  onSignOfLife(holder: string, nowMs: number): void {
    const timing = this.get(holder);
    if (timing === undefined) return;
    timing.aliveMs = nowMs;
    timing.lapseMs = undefined;
  }
}

export interface LineVersion {
  readonly tickets: readonly LockTicket[];
  readonly stamp: WireStamp;
}

/** Whether a ticket has the exact form that clients give it. A node leaves other values alone. */
export function isTimeable({ holder, nonce, leaseMs }: LockTicket): boolean {
  return isTicketId(holder) && /^[0-9a-z]{14}$/.test(nonce) && leaseMs >= LOCK_LEASE_MS_MIN;
}

/**
 * Decides when the tickets of one lock have lapsed (docs/design/transactions-and-locks.md#nodes-time-the-tickets).
 *
 * Invariant: **a ticket lapses no sooner than its lease and the margin after this node has seen its nonce in a version that
 * was decided.** Signs of life only delay that, so they have no part in safety.
 */
export class TimedLine {
  readonly #tag: number;
  readonly #waiting: WaitingTickets;
  #timings: ReadonlyMap<string, Timing> = new Map();
  #stamp: WireStamp | undefined;
  /** When this replica was first seen to hold the version with that stamp. */
  #versionMs = 0;
  /** False for what may be a program's copy of a lock's value. That is timed, but stays until it is used as a lock. */
  #isLock = false;

  constructor(tag: number, waiting: WaitingTickets) {
    this.#tag = tag;
    this.#waiting = waiting;
  }

  /** Takes the version that this replica holds now. It may be outdated, or never be decided. */
  show({ tickets, stamp }: LineVersion, isSerial: boolean, nowMs: number): void {
    this.#isLock = tickets.some(({ tag }) => (tag === undefined ? isSerial : tag === this.#tag));
    if (!this.#hasStamp(stamp)) this.#versionMs = nowMs;
    this.#stamp = stamp;
    const earlier = this.#timings;
    const timings = new Map<string, Timing>();
    this.clear();
    for (const [place, { holder, nonce, leaseMs, tag }] of tickets.entries()) {
      const known = earlier.get(holder);
      const timing = known?.nonce === nonce ? known : { holder, nonce, leaseMs, aliveMs: NEVER, lapseMs: undefined };
      if (place === 0 || tag !== undefined) timing.aliveMs = Math.min(timing.aliveMs, nowMs);
      if (place !== 0 && tag === this.#tag) this.#waiting.set(holder, timing);
      timings.set(holder, timing);
    }
    this.#timings = timings;
  }

  clear(): void {
    for (const [holder, timing] of this.#timings)
      if (this.#waiting.get(holder) === timing) this.#waiting.delete(holder);
    this.#timings = new Map();
  }

  /** When a ticket becomes suspect or lapses, unless a sign of life comes first. */
  get dueMs(): number {
    let dueMs = NEVER;
    for (const timing of this.#timings.values())
      if (this.#isLock || timing.lapseMs === undefined) dueMs = Math.min(dueMs, timing.lapseMs ?? suspectMsOf(timing));
    return dueMs;
  }

  /** Takes the result of a serial read, and sets the time at which each suspect lapses. */
  confirm({ tickets, stamp }: LineVersion, nowMs: number): void {
    const nonces = new Map(tickets.map(({ holder, nonce }) => [holder, nonce]));
    const seenMs = this.#hasStamp(stamp) ? this.#versionMs : nowMs;
    for (const timing of this.#timings.values()) {
      if (timing.lapseMs !== undefined || nowMs < suspectMsOf(timing)) continue;
      const { holder, nonce, leaseMs, aliveMs } = timing;
      const endMs = Math.max(seenMs, aliveMs) + leaseMs * LOCK_MARGIN;
      if (nonces.get(holder) === nonce) timing.lapseMs = Math.max(endMs, nowMs + leaseMs * LAST_CHANCE_SHARE);
      else timing.aliveMs = nowMs;
    }
  }

  /** The tickets to remove now, in the order of the line. */
  lapsed(nowMs: number): LockTicket[] {
    const timings = this.#isLock ? [...this.#timings.values()] : [];
    return timings.filter(({ lapseMs = NEVER }) => lapseMs <= nowMs);
  }

  /** These tickets are gone or renewed. This replica may learn that much later, and must not go on removing them. */
  onRemoved(tickets: readonly LockTicket[], nowMs: number): void {
    for (const { holder, nonce } of tickets) {
      const timing = this.#timings.get(holder);
      if (timing?.nonce === nonce) Object.assign(timing, { aliveMs: nowMs, lapseMs: undefined });
    }
  }

  #hasStamp({ counter, node }: WireStamp): boolean {
    return counter === this.#stamp?.counter && node === this.#stamp.node;
  }
}

function suspectMsOf({ aliveMs, leaseMs }: Timing): number {
  return aliveMs + leaseMs * SUSPECT_SHARE;
}
