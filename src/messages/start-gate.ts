import { type Message, ownCopy } from '@memdb/protocol';
import type { Timer, Timers } from '../ports/timers.js';
import type { Turn } from '../ports/turn.js';

/** The longest wait for a node that may be dead. Less than the default timeout of a request. */
const WAIT_MS_MAX = 1500;
const HELD_BYTES_MAX: number = 32 * 1024 * 1024;

/**
 * Holds the messages of a node that has just started, until it knows who listens at the other nodes. Opening early
 * breaks no promise, but costs the subscribers at the remaining nodes their connections.
 */
export class StartGate {
  readonly #timers: Timers;
  readonly #turn: Turn;
  /** Undefined while the gate is open. */
  #isReady: (() => boolean) | undefined;
  #timer: Timer | undefined;
  #held: (() => void)[] = [];
  #heldBytes = 0;

  constructor(timers: Timers, turn: Turn) {
    this.#timers = timers;
    this.#turn = turn;
  }

  get isOpen(): boolean {
    return this.#isReady === undefined;
  }

  closeUntil(isReady: () => boolean): void {
    this.#isReady = isReady;
    this.#timer = this.#timers.start(WAIT_MS_MAX, () => this.open());
    this.openIfReady();
  }

  /** Calls `publish` with a copy of the message once the gate opens, in the order of the calls. */
  hold({ channel, payload, isSharded }: Message, publish: (message: Message) => void): void {
    const copy = {
      channel: ownCopy(channel, 0, channel.length),
      payload: ownCopy(payload, 0, payload.length),
      isSharded,
    };
    this.#held.push(() => publish(copy));
    this.#heldBytes += channel.length + payload.length;
    if (this.#heldBytes > HELD_BYTES_MAX) this.open();
  }

  openIfReady(): void {
    if (this.#isReady?.() === true) this.open();
  }

  open(): void {
    if (this.#timer === undefined) return;
    this.#timers.stop(this.#timer);
    this.#timer = this.#isReady = undefined;
    for (const publish of this.#held.splice(0)) publish();
    this.#turn.wake();
  }
}
