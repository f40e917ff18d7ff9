import type { Timer } from '../../ports/timers.js';
import { type KeyClient, WaitedKey } from './waited-key.js';

/** How long a consumer lets earlier ones at other nodes read first. */
const HEAD_START_MS = 50;

/** The consumers of one group that wait for a stream. Each write wakes them all, in the order of the whole cluster. */
export class WaitedGroup extends WaitedKey {
  readonly #deferred: Set<KeyClient> = new Set();
  #timer: Timer | undefined;

  override onMessage(): void {
    const { timers, reserved } = this.context;
    for (const client of this.clients) this.#deferred.add(client);
    this.onLineMoved();
    if (this.#deferred.size === 0 || this.#timer !== undefined) return;
    reserved.set(this.line, this);
    this.#timer = timers.start(HEAD_START_MS, () => {
      this.#timer = undefined;
      reserved.delete(this.line);
      for (const client of this.#deferred) client.wake(this);
      this.#deferred.clear();
    });
  }

  override onLineMoved(): void {
    for (const client of this.#deferred) {
      if (this.context.peers.countAhead(this.line, client.ticket, 1) !== 0) continue;
      this.#deferred.delete(client);
      client.wake(this);
    }
  }
}
