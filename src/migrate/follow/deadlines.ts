import { EXPIRES_AT_MS_MAX } from '@memdb/protocol';
import { KeyMap } from '../key-map.js';

/**
 * While a source is followed, only its `DEL` may end a key, since the write that prolongs one may still be on its way.
 * So an expiry that comes near is **held**: MemDB gets a later one. Distant expiries are stored as they are, which
 * leaves little to mend at the end, or to be wrong if the follower is killed.
 */

/** An expiry is held from this long before it is due, until this long from now. */
const NEAR_MS = 4000;
const HOLD_MS = 60_000;
/** By this much the nodes' clocks may be ahead of the follower's. */
const SKEW_MS = 1000;
const SECOND_MS = 1000;

/** The expiry of a key, or of a field of it. */
export interface Deadline {
  readonly id: string;
  readonly field: string | undefined;
  readonly realMs: number;
  /** What MemDB has. */
  readonly storedMs: number;
  /** The second in which it comes near. */
  readonly dueSecond: number;
}

/** No id begins with a character above 255. */
const nameOf = (id: string, field: string | undefined): string =>
  field === undefined ? id : `\u0100${id}\u0100${field}`;

/**
 * The expiries that were sent to MemDB. It does not learn of each one that ends with its last element or field, so a
 * hold must change only an expiry that exists.
 */
export class Deadlines {
  readonly #nowMs: () => number;
  readonly #all: KeyMap<Deadline> = new KeyMap();
  readonly #bySecond: Map<number, Set<Deadline>> = new Map();
  /** The keys that have had a field with an expiry. */
  readonly #hashes: KeyMap<true> = new KeyMap();
  /** The first second that `takeNear` has not taken. */
  #second: number;
  /** Those that MemDB still has, until the writes that replace them are done. */
  #replaced: Deadline[] = [];

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
    this.#second = Math.floor(nowMs() / SECOND_MS);
  }

  /** Notes an expiry, and returns the one to store. */
  set(id: string, field: string | undefined, given: number): number {
    this.#remove(this.#all.get(nameOf(id, field)));
    const [realMs, nowMs] = [Math.min(given, EXPIRES_AT_MS_MAX), Math.ceil(this.#nowMs())];
    const storedMs = realMs <= nowMs + NEAR_MS + SECOND_MS ? nowMs + HOLD_MS : realMs;
    const dueSecond = Math.max(this.#second, Math.floor((storedMs - NEAR_MS) / SECOND_MS));
    const deadline = { id, field, realMs, storedMs, dueSecond };
    this.#all.set(nameOf(id, field), deadline);
    if (field !== undefined) this.#hashes.set(id, true);
    this.#bySecond.set(dueSecond, (this.#bySecond.get(dueSecond) ?? new Set()).add(deadline));
    return storedMs;
  }

  /** Notes that a key was deleted, or replaced. */
  delete(id: string): void {
    this.#remove(this.#all.get(id));
    this.#hashes.delete(id);
  }

  /** Notes that MemDB has no such expiry. */
  forget({ id, field }: Deadline): void {
    this.#remove(this.#all.get(nameOf(id, field)));
  }

  /** Whether the key has expired at the source. */
  hasPassed(id: string): boolean {
    return (this.#all.get(id)?.realMs ?? Number.POSITIVE_INFINITY) <= this.#nowMs() + SKEW_MS;
  }

  hasExpiringFields(id: string): boolean {
    return this.#hashes.get(id) !== undefined;
  }

  /** Notes that a key has got the expiry of another one, and returns the one to store. */
  copy(from: string, to: string): number | undefined {
    const deadline = this.#all.get(from);
    this.delete(to);
    return deadline && this.set(to, undefined, deadline.realMs);
  }

  #remove(deadline: Deadline | undefined): void {
    if (deadline === undefined) return;
    this.#all.delete(nameOf(deadline.id, deadline.field));
    const due = this.#bySecond.get(deadline.dueSecond);
    if (due?.delete(deadline) && due.size === 0) this.#bySecond.delete(deadline.dueSecond);
    this.#replaced.push(deadline);
  }

  /** The expiries that have come near. The caller must `set` each again. */
  takeNear(): Deadline[] {
    const near: Deadline[] = [];
    for (const last = this.#nowMs() / SECOND_MS; this.#second <= last; this.#second++)
      for (const deadline of this.#bySecond.get(this.#second) ?? []) near.push(deadline);
    return near;
  }

  /** The keys that may have expired in MemDB before their expiry was replaced. All writes must be done. */
  takeMissed(): string[] {
    const limitMs = this.#nowMs() + SKEW_MS;
    return this.#replaced.splice(0).flatMap(({ id, storedMs }) => (storedMs <= limitMs ? [id] : []));
  }

  /** Those for which MemDB does not have the real time. */
  held(): Deadline[] {
    const lastSecond = (this.#nowMs() + HOLD_MS) / SECOND_MS;
    const soon = [...this.#bySecond].flatMap(([second, due]) => (second <= lastSecond ? [...due] : []));
    return soon.filter(({ realMs, storedMs }) => realMs !== storedMs);
  }
}
