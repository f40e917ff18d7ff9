import type { Timer } from '../../ports/timers.js';
import { WaitedKey } from './waited-key.js';

/** How long a consumer lets earlier ones at other nodes read first. */
const HEAD_START_MS = 50;
/** A consumer that got entries does not learn how many are left. So a batch reaches twice as many with each round. */
const WOKEN_BY_SUCCESS = 2;

/** The consumers of one group that wait for a stream. A write wakes one of them, in the order of the whole cluster. */
export class WaitedGroup extends WaitedKey {
  /** How many more consumers are to be woken. */
  #owed = 0;
  #timer: Timer | undefined;

  protected override get isConsumed(): boolean {
    return true;
  }

  override handOn(): void {
    this.wake(WOKEN_BY_SUCCESS);
  }

  override wake(count: number): void {
    const { timers, reserved } = this.context;
    this.#owed = Math.max(this.#owed, count);
    this.onLineMoved();
    if (this.#owed === 0 || this.#timer !== undefined) return;
    reserved.set(this.line, this);
    this.#timer = timers.start(HEAD_START_MS, () => {
      this.#timer = undefined;
      reserved.delete(this.line);
      super.wake(this.#owed);
      this.#owed = 0;
    });
  }

  override onLineMoved(): void {
    for (const client of this.clients) {
      if (this.#owed === 0 || this.context.peers.countAhead(this.line, client.ticket, 1) !== 0) return;
      if (client.wake(this) && client.sleepsOn(this)) this.#owed--;
    }
    this.#owed = 0;
  }
}
