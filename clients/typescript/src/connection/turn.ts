import type { Clock, Timers } from '../ports.js';

/**
 * The current turn of the event loop: its time, and the connections to flush when it ends. The requests of one turn
 * leave in one write per connection. Hot path.
 */
export class Turn {
  readonly #clock: Clock;
  readonly #timers: Timers;
  /** Counts the turns in which the client did something. */
  number = 0;
  #nowMs = -1;
  #wallMs = -1;
  #isEndPlanned = false;
  readonly #senders: { sendNow(): void }[] = [];
  readonly #unflushed: { flush(): void }[] = [];

  constructor(clock: Clock, timers: Timers) {
    this.#clock = clock;
    this.#timers = timers;
  }

  /** Monotonic milliseconds, cached for the current iteration of the event loop. */
  nowMs(): number {
    return this.#nowMs < 0 ? this.readClock() : this.#nowMs;
  }

  /** The wall clock, cached like `nowMs`. Unlike that, it runs while the program is paused. */
  wallMs(): number {
    if (this.#wallMs < 0) {
      this.#wallMs = this.#clock.wallMs?.() ?? 0;
      this.#scheduleEndOfTurn();
    }
    return this.#wallMs;
  }

  /** The time at which a call begins. The program may have computed for long since its last call of this turn. */
  readClock(): number {
    this.#nowMs = this.#clock.monotonicMs();
    this.#scheduleEndOfTurn();
    return this.#nowMs;
  }

  /** Flushes `link` at the end of the current iteration of the event loop. */
  scheduleFlush(link: { flush(): void }): void {
    this.#unflushed.push(link);
    this.#scheduleEndOfTurn();
  }

  /** Lets `sender` make requests just before that, which so cost no further write. */
  scheduleSend(sender: { sendNow(): void }): void {
    this.#senders.push(sender);
    this.#scheduleEndOfTurn();
  }

  #scheduleEndOfTurn(): void {
    if (this.#isEndPlanned) return;
    this.#isEndPlanned = true;
    this.#timers.endOfTurn(this.#flushAtEndOfTurn);
  }

  readonly #flushAtEndOfTurn = (): void => {
    for (const sender of this.#senders) sender.sendNow();
    this.#senders.length = 0;
    this.#isEndPlanned = false;
    this.number = (this.number + 1) & 0xffffff;
    this.#nowMs = this.#wallMs = -1;
    for (const link of this.#unflushed) link.flush();
    this.#unflushed.length = 0;
  };
}
