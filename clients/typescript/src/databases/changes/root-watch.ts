import { Buffer } from 'node:buffer';
import { Namespace, WatchState } from '@memdb/protocol';
import { pollLogs, type SendPoll } from '../../calls/watch-source.js';
import type { CallContext } from '../../request/call-context.js';

/**
 * Watches the one stored key of a space, to learn when the space must be read again (docs/design/watch.md#spaces).
 *
 * Invariant: **each read begins after the poll that has caused it**, so a change that it misses causes another.
 */
export class RootWatch {
  /** The time of the node that has last answered. */
  nowMs = 0;
  readonly #key: Uint8Array;
  #state: WatchState;
  #isStale = true;
  /** The counter of the space's stamp in the last read. */
  #readCounter = 0;

  constructor(key: Uint8Array) {
    this.#key = key;
    this.#state = this.#fromNow();
  }

  /** Polls at most once for news. Returns whether the space must be read; it then says so until `onRead`. */
  async wait(waitMs: number, send: SendPoll, context: CallContext): Promise<boolean> {
    if (!this.#isStale) await this.#poll(waitMs, send, context);
    if (this.#state.token === 'now') await this.#poll(0, send, context);
    return this.#isStale;
  }

  /** Call it when all is read that the space had at this counter of its stamp, or at some time after `wait`. */
  onRead(counter = 0): void {
    this.#isStale = false;
    this.#readCounter = counter;
  }

  markStale(): void {
    this.#isStale = true;
  }

  /** After a gap it begins anew, since the listing that follows one scans all keys of the cluster. */
  async #poll(waitMs: number, send: SendPoll, context: CallContext): Promise<void> {
    const reply = await pollLogs(this.#state.request(waitMs), send, context);
    const hasNews = this.#state
      .take(reply)
      .some(
        (one) =>
          'key' in one &&
          Buffer.compare(one.key, this.#key) === 0 &&
          (one.kind === 'delete' || one.stamp.counter > this.#readCounter),
      );
    this.nowMs = reply.nowMs;
    this.#isStale ||= reply.isGap || hasNews;
    if (reply.isGap) this.#state = this.#fromNow();
  }

  #fromNow(): WatchState {
    return new WatchState(Namespace.key, this.#key, 'now', true);
  }
}
