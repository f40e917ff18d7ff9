import { Queue } from '../../model/queue.js';
import type { Turn } from '../../ports/turn.js';

/** What one connection holds of a `Budget`, and its place in the line for more. */
export class Share {
  bytes = 0;
  lane: Lane | undefined = undefined;
  /** When it began to wait; undefined while it does not. */
  waitsSinceMs: number | undefined = undefined;
  hasTurn = false;
  /** Whether its bytes will be freed only after it has been allowed to grow. */
  isParked = false;
  readonly onTurn: () => void;

  constructor(onTurn: () => void) {
    this.onTurn = onTurn;
  }
}

export interface Lane {
  readonly number: number;
  bytes: number;
  /** The part of `bytes` that parked shares hold. */
  parkedBytes: number;
  readonly line: Queue<Share>;
}

export interface BudgetOptions {
  readonly bytes: number;
  readonly turn: Pick<Turn, 'nowMs' | 'wake'>;
  /** Whether a lane must wait though it has room. */
  readonly isHeldUp?: (lane: number) => boolean;
  readonly onWaited?: (ms: number) => void;
}

/**
 * Bytes that the connections of a node share. The lanes in use have equal parts, so that one that is stuck holds up no other. In a
 * lane connections take turns. Whoever finds any room may take all that it needs, so an oversized command goes alone. Hot path.
 */
export class Budget {
  readonly #options: BudgetOptions;
  readonly #lanes: Lane[] = [];
  /** The lanes that have a line, the one that is served next first. */
  readonly #awaited: Queue<Lane> = new Queue();
  #lanesInUse = 0;

  constructor(options: BudgetOptions) {
    this.#options = options;
  }

  get isAwaited(): boolean {
    return this.#awaited.size !== 0;
  }

  isFull(lane: number): boolean {
    return this.#lane(lane).bytes * this.#lanesInUse >= this.#options.bytes;
  }

  parkedBytesOf(lane: number): number {
    return this.#lane(lane).parkedBytes;
  }

  /** If all shares of a full lane are parked, one of them must go on. */
  #hasRoom(number: number): boolean {
    const { bytes, parkedBytes } = this.#lane(number);
    return (bytes === parkedBytes || !this.isFull(number)) && this.#options.isHeldUp?.(number) !== true;
  }

  /** Whether a share may grow now. If not, it gets in line, and `onTurn` asks again. */
  enter(share: Share, number: number): boolean {
    if (share.hasTurn) return true;
    if (share.waitsSinceMs !== undefined) return false;
    const lane = this.#lane(number);
    if (lane.line.size === 0) {
      if (this.#hasRoom(number)) return true;
      this.#awaited.push(lane);
    }
    lane.line.push(share);
    share.waitsSinceMs = this.#options.turn.nowMs;
    this.#options.turn.wake();
    return false;
  }

  resize(share: Share, number: number, bytes: number, isParked = false): void {
    if (bytes === 0 && share.bytes === 0) return;
    const lane = this.#lane(number);
    if (bytes < share.bytes || lane !== share.lane || isParked !== share.isParked) this.#options.turn.wake();
    if (share.lane !== undefined) this.#add(share.lane, -share.bytes, share.isParked);
    this.#add(lane, bytes, isParked);
    share.isParked = isParked;
    share.lane = lane;
    share.bytes = bytes;
  }

  /** Gives up to `most` turns, to the lanes in rotation. Returns how many it gave. */
  serve(most: number): number {
    const awaited = this.#awaited;
    let given = 0;
    for (let passed = 0; passed < awaited.size && given < most;) {
      const lane = awaited.shift() as Lane;
      const share = this.#hasRoom(lane.number) ? lane.line.shift() : undefined;
      if (lane.line.size !== 0) awaited.push(lane);
      passed = share === undefined ? passed + 1 : 0;
      if (share === undefined) continue;
      given++;
      this.#options.onWaited?.(this.#options.turn.nowMs - (share.waitsSinceMs as number));
      share.waitsSinceMs = undefined;
      share.hasTurn = true;
      share.onTurn();
      share.hasTurn = false;
    }
    return given;
  }

  #add(lane: Lane, bytes: number, isParked: boolean): void {
    if (isParked) lane.parkedBytes += bytes;
    if (lane.bytes === 0) this.#lanesInUse++;
    lane.bytes += bytes;
    if (lane.bytes === 0) this.#lanesInUse--;
  }

  #lane(number: number): Lane {
    this.#lanes[number] ??= { number, bytes: 0, parkedBytes: 0, line: new Queue() };
    return this.#lanes[number];
  }
}
