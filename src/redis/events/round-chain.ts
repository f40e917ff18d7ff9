import type { WireStamp } from '@memdb/protocol';
import { bytesOfEvent, EVENT_BYTES_MAX, type KeyEvent, type RoundEvents } from '../../model/key-events.js';

/** A decided state of a root key. The counter is 0 if the key has no record: it was never written, or is purged. */
export interface RootState {
  readonly stamp: WireStamp;
  readonly isEmpty: boolean;
}

export interface ChainReceiver {
  onEvents(events: readonly KeyEvent[]): void;
  /** Events have been missed. Later ones follow. */
  onGap(): void;
}

/** No more rounds, or bytes of events, wait for a missing round. */
const [WAITING_ROUNDS_MAX, WAITING_BYTES_MAX] = [1024, 2 * EVENT_BYTES_MAX];
const NO_RECORD: RootState = { stamp: { counter: 0, node: 0 }, isEmpty: true };

const bytesOf = (events: readonly KeyEvent[] = []): number => events.reduce((sum, one) => sum + bytesOfEvent(one), 0);
const idOf = ({ counter, node }: WireStamp): string => `${counter}.${node}`;

/**
 * Puts the rounds of one atomic database into their order, from whichever proposers they come.
 *
 * Invariant: a round is passed on only if a decided state descends from it, and it descends from the last one passed on.
 */
export class RoundChain {
  readonly #receiver: ChainReceiver;
  /** By the stamp that they lead to. */
  readonly #waiting: Map<string, RoundEvents> = new Map();
  #waitingBytes = 0;
  /** Undefined until `begin`. It may lie within a round, as the stamp of a read does. */
  #passed: RootState | undefined;
  #latest: RootState = NO_RECORD;

  constructor(receiver: ChainReceiver) {
    this.#receiver = receiver;
  }

  get hasBegun(): boolean {
    return this.#passed !== undefined;
  }

  /** The counter of the stamp up to which all events have been passed on. */
  get position(): number {
    return this.#passed?.stamp.counter ?? 0;
  }

  /** Whether a round has been decided that has not come. */
  get isBehind(): boolean {
    return this.hasBegun && this.#latest.stamp.counter > this.position;
  }

  begin(state: RootState = NO_RECORD): void {
    this.#passed = state;
    this.#onDecided(state);
  }

  onRound(round: RoundEvents, isDecided: boolean): void {
    const { from, to, isEmpty, events } = round;
    if (to.counter > Math.max(from.counter, this.position) && !this.#waiting.has(idOf(to))) {
      this.#waiting.set(idOf(to), round);
      this.#waitingBytes += bytesOf(events);
    }
    this.#onDecided(isDecided ? { stamp: to, isEmpty } : this.#latest);
    if (this.#waiting.size > WAITING_ROUNDS_MAX || this.#waitingBytes > WAITING_BYTES_MAX) {
      this.#forgetUpTo(Number.POSITIVE_INFINITY);
      if (this.isBehind) this.skip();
    }
  }

  /** Takes the result of a read that began at `position`. */
  onRead(state: RootState, position: number): void {
    const passed = this.#passed;
    if (passed === undefined) this.begin(state);
    else if (state.stamp.counter !== 0) this.#onDecided(state);
    else if (position === this.position && !passed.isEmpty) {
      this.#passed = { ...passed, isEmpty: true };
      this.#receiver.onGap();
    }
  }

  /** Gives up the rounds that are missing. */
  skip(): void {
    this.#passed = this.#latest;
    this.#forgetUpTo(this.position);
    this.#receiver.onGap();
  }

  #onDecided(state: RootState): void {
    if (state.stamp.counter > this.#latest.stamp.counter) this.#latest = state;
    else this.#passOnUpTo(state.stamp);
    this.#passOnUpTo(this.#latest.stamp);
  }

  #passOnUpTo(decided: WireStamp): void {
    const passed = this.#passed;
    if (passed === undefined) return;
    const rounds: RoundEvents[] = [];
    for (let at = decided; at.counter > passed.stamp.counter && !(at.node === 0 && passed.isEmpty);) {
      const round = this.#waiting.get(idOf(at));
      if (round === undefined) return;
      rounds.push(round);
      at = round.from;
    }
    for (const { to, isEmpty, events } of rounds.reverse()) {
      this.#passed = { stamp: to, isEmpty };
      if (events === undefined) this.#receiver.onGap();
      else if (events.length !== 0) this.#receiver.onEvents(events);
    }
    this.#forgetUpTo(this.position);
  }

  #forgetUpTo(counter: number): void {
    for (const [id, { to, events }] of this.#waiting) {
      if (to.counter > counter) continue;
      this.#waiting.delete(id);
      this.#waitingBytes -= bytesOf(events);
    }
  }
}
