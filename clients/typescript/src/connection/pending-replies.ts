import type { Attempt } from '../request/call.js';

const INITIAL_SLOT_COUNT = 64;
/**
 * Size limit of the table of unanswered requests, whose index is 16 bits of the correlation id. In-flight and abandoned
 * requests may each fill half of it.
 */
const SLOTS_MAX = 65536;
/** A connection is closed when this many abandoned requests are still unanswered. */
export const ABANDONED_MAX: number = SLOTS_MAX / 2;
/** The most requests one connection may have waiting for replies. */
export const IN_FLIGHT_MAX: number = SLOTS_MAX / 2;

const Slot = { free: 0, inFlight: 1, abandoned: 2 } as const;

/**
 * The requests of one connection that wait for replies. A correlation id is `slot | generation << 16`. A slot is reused
 * only after its reply, so a late reply never reaches another request, and the generation exposes a duplicate reply.
 * Slots are reused last in, first out, to touch few cache lines. Hot path: `bench -- client` watches it.
 */
export class PendingReplies {
  #attempts: (Attempt | undefined)[] = [];
  #generations: Uint16Array = new Uint16Array(INITIAL_SLOT_COUNT);
  #states: Uint8Array = new Uint8Array(INITIAL_SLOT_COUNT);
  /** For each unanswered request, the bytes that it occupies in the connection's send window. */
  #costs: Float64Array = new Float64Array(INITIAL_SLOT_COUNT);
  #free: Uint16Array = new Uint16Array(INITIAL_SLOT_COUNT);
  #freeCount = 0;
  #used = 0;
  /** Number of requests whose callers wait for the reply. */
  inFlight = 0;
  /** Number of requests whose callers gave up (deadline, abort, fail-over) and whose replies are still owed. */
  abandoned = 0;
  /** Send-window bytes of the request whose reply was last passed to `match`, even if it was abandoned. */
  cost = 0;

  /** Registers an attempt as awaiting a reply. Returns its correlation id, never 0, which the handshake uses. */
  registerRequest(attempt: Attempt): number {
    let slot: number;
    if (this.#freeCount > 0) slot = this.#free[--this.#freeCount] as number;
    else {
      if (this.#used === this.#generations.length) this.#grow();
      slot = this.#used++;
      this.#generations[slot] = 1;
      this.#attempts.push(undefined);
    }
    this.#attempts[slot] = attempt;
    this.#states[slot] = Slot.inFlight;
    this.inFlight++;
    return (slot | ((this.#generations[slot] as number) << 16)) >>> 0;
  }

  /** Records how many bytes of the send window a request occupies until its reply arrives. */
  recordWindowCost(correlation: number, cost: number): void {
    this.#costs[correlation & 0xffff] = cost;
  }

  /** Whether the node owes the reply with this correlation id. */
  has(correlation: number): boolean {
    const slot = correlation & 0xffff;
    return slot < this.#used && this.#generations[slot] === correlation >>> 16 && this.#states[slot] !== Slot.free;
  }

  /** Frees the slot of a reply that is owed. Returns its attempt, unless nobody listens to that. */
  match(correlation: number): Attempt | undefined {
    const slot = correlation & 0xffff;
    const attempt = this.#attempts[slot];
    this.cost = this.#costs[slot] as number;
    if (this.#states[slot] === Slot.abandoned) this.abandoned--;
    else this.inFlight--;
    this.#attempts[slot] = undefined;
    this.#states[slot] = Slot.free;
    const generation = ((this.#generations[slot] as number) + 1) & 0xffff;
    this.#generations[slot] = generation === 0 ? 1 : generation;
    this.#free[this.#freeCount++] = slot;
    return attempt;
  }

  /** Marks a request that no call waits for here. Its slot stays taken until the reply arrives. Returns whether it was in flight. */
  abandon(attempt: Attempt, listens: boolean): boolean {
    const slot = attempt.correlation & 0xffff;
    if (this.#attempts[slot] !== attempt || this.#states[slot] !== Slot.inFlight) return false;
    if (!listens) this.#attempts[slot] = undefined;
    this.#states[slot] = Slot.abandoned;
    this.inFlight--;
    this.abandoned++;
    return true;
  }

  /** Whether any call waits for a reply. */
  get isAwaited(): boolean {
    return this.inFlight > 0 || this.#attempts.some((attempt) => attempt?.isAwaited);
  }

  /** The attempts in flight, in the order of their slots. */
  get current(): Attempt[] {
    return this.#attempts.filter((_, slot) => this.#states[slot] === Slot.inFlight) as Attempt[];
  }

  /** Returns the attempts to which anybody listens, after the connection is lost. */
  drain(): Attempt[] {
    const attempts = this.#attempts.filter((attempt) => attempt !== undefined);
    this.#attempts = [];
    this.#used = this.#freeCount = this.inFlight = this.abandoned = 0;
    return attempts;
  }

  #grow(): void {
    const length = this.#generations.length * 2;
    if (length > SLOTS_MAX) throw new Error('invariant: more requests than slots on one connection');
    const generations = new Uint16Array(length);
    generations.set(this.#generations);
    this.#generations = generations;
    const states = new Uint8Array(length);
    states.set(this.#states);
    this.#states = states;
    const costs = new Float64Array(length);
    costs.set(this.#costs);
    this.#costs = costs;
    const free = new Uint16Array(length);
    free.set(this.#free);
    this.#free = free;
  }
}
