import type { Operation } from '../request/operation.js';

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

/** Takes the reply to a request that was abandoned. */
export interface ReplyListener {
  /** Whether a call may still depend on that reply. */
  readonly isAwaited: boolean;
  /** Throws ProtocolError. */
  onReply(bytes: Uint8Array, view: DataView, frame: number, end: number): void;
  onLost(): void;
}

/**
 * The requests of one connection that wait for replies. A correlation id is `slot | generation << 16`. A slot is reused
 * only after its reply, so a late reply never reaches another request, and the generation exposes a duplicate reply.
 * Slots are reused last in, first out, to touch few cache lines. Hot path: `bench -- client` watches it.
 */
export class PendingReplies {
  #operations: (Operation | undefined)[] = [];
  #generations: Uint16Array = new Uint16Array(INITIAL_SLOT_COUNT);
  /** For each request slot, 1 while the node still owes a reply, even if the caller has given up. */
  #owed: Uint8Array = new Uint8Array(INITIAL_SLOT_COUNT);
  /** For each unanswered request, the bytes that it occupies in the connection's send window. */
  #costs: Float64Array = new Float64Array(INITIAL_SLOT_COUNT);
  #free: Uint16Array = new Uint16Array(INITIAL_SLOT_COUNT);
  /** By correlation id. */
  readonly #listeners: Map<number, ReplyListener> = new Map();
  #freeCount = 0;
  #used = 0;
  /** Number of requests whose callers wait for the reply. */
  inFlight = 0;
  /** Number of requests whose callers gave up (deadline, abort, fail-over) and whose replies are still owed. */
  abandoned = 0;
  /** Send-window bytes of the request whose reply was last passed to `match`, even if it was abandoned. */
  cost = 0;
  /** After `match` returned undefined: true if the request was abandoned, false if it was never sent. */
  wasAbandoned = false;

  /** Registers `operation` as awaiting a reply. Returns its correlation id, never 0, which the handshake uses. */
  registerRequest(operation: Operation): number {
    let slot: number;
    if (this.#freeCount > 0) slot = this.#free[--this.#freeCount] as number;
    else {
      if (this.#used === this.#generations.length) this.#grow();
      slot = this.#used++;
      this.#generations[slot] = 1;
      this.#operations.push(undefined);
    }
    this.#operations[slot] = operation;
    this.#owed[slot] = 1;
    this.inFlight++;
    return (slot | ((this.#generations[slot] as number) << 16)) >>> 0;
  }

  /** Records how many bytes of the send window a request occupies until its reply arrives. */
  recordWindowCost(correlation: number, cost: number): void {
    this.#costs[correlation & 0xffff] = cost;
  }

  /** Removes and returns the operation that awaits this correlation id. If there is none, `wasAbandoned` says why. */
  match(correlation: number): Operation | undefined {
    const slot = correlation & 0xffff;
    if (slot >= this.#used || this.#generations[slot] !== correlation >>> 16 || this.#owed[slot] === 0) {
      this.wasAbandoned = false;
      this.cost = 0;
      return undefined;
    }
    this.cost = this.#costs[slot] as number;
    const operation = this.#operations[slot];
    this.#operations[slot] = undefined;
    this.#owed[slot] = 0;
    const generation = ((this.#generations[slot] as number) + 1) & 0xffff;
    this.#generations[slot] = generation === 0 ? 1 : generation;
    this.#free[this.#freeCount++] = slot;
    if (operation === undefined) {
      this.abandoned--;
      this.wasAbandoned = true;
    } else this.inFlight--;
    return operation;
  }

  /** Marks a request whose caller gave up. Its slot stays taken until the reply arrives. */
  abandon(correlation: number): void {
    this.#operations[correlation & 0xffff] = undefined;
    this.inFlight--;
    this.abandoned++;
  }

  /** Has `listener` take the reply to an abandoned request. */
  listen(correlation: number, listener: ReplyListener): void {
    this.#listeners.set(correlation, listener);
  }

  /** Passes the reply `bytes[frame, end)` to an abandoned request on to its listener, if it has one. */
  onLateReply(correlation: number, bytes: Uint8Array, view: DataView, frame: number, end: number): void {
    this.#listeners.get(correlation)?.onReply(bytes, view, frame, end);
    this.#listeners.delete(correlation);
  }

  /** Whether any call waits for a reply. */
  get isAwaited(): boolean {
    return this.inFlight > 0 || [...this.#listeners.values()].some(({ isAwaited }) => isAwaited);
  }

  /** By slot. */
  get operations(): readonly (Operation | undefined)[] {
    return this.#operations;
  }

  some(matches: (operation: Operation) => boolean): boolean {
    return this.#operations.some((operation) => operation !== undefined && matches(operation));
  }

  /** Passes every waiting operation to `each`, in slot order, after the connection is lost. */
  drain(each: (operation: Operation) => void): void {
    const operations = this.#operations;
    this.#operations = [];
    this.#used = 0;
    this.#freeCount = 0;
    this.inFlight = 0;
    this.abandoned = 0;
    for (const listener of this.#listeners.values()) listener.onLost();
    this.#listeners.clear();
    for (const operation of operations) if (operation !== undefined) each(operation);
  }

  #grow(): void {
    const length = this.#generations.length * 2;
    if (length > SLOTS_MAX) throw new Error('invariant: more requests than slots on one connection');
    const generations = new Uint16Array(length);
    generations.set(this.#generations);
    this.#generations = generations;
    const owed = new Uint8Array(length);
    owed.set(this.#owed);
    this.#owed = owed;
    const costs = new Float64Array(length);
    costs.set(this.#costs);
    this.#costs = costs;
    const free = new Uint16Array(length);
    free.set(this.#free);
    this.#free = free;
  }
}
