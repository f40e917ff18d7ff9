import type { BrokenPromises } from './broken-promise.js';
import { orderOf, type SeenStamp, stampText, type WriteEvent } from './history.js';

interface Acknowledged {
  readonly write: WriteEvent;
  readonly stamp: SeenStamp;
}

/** Writes pipelined without waiting keep their order on one connection (docs/reference/client.md). */
export class PipelineOrder {
  readonly #byConnection: WeakMap<object, Map<string, Acknowledged[]>> = new WeakMap();

  /** Checks an acknowledged write. `connection`: the connection or client that keeps writes to one key in order. */
  acknowledged(connection: object, write: WriteEvent, stamp: SeenStamp, broken: BrokenPromises): void {
    const keys = this.#byConnection.getOrInsertComputed(connection, () => new Map<string, Acknowledged[]>());
    const others = keys.get(write.key) ?? [];
    for (const other of others.slice(-RECENT)) {
      const [first, second] = other.write.id < write.id ? [other, { write, stamp }] : [{ write, stamp }, other];
      if (orderOf(first.stamp, second.stamp) < 0) continue;
      const text = `write ${first.write.id}@${stampText(first.stamp)} was sent before write ${second.write.id}`;
      broken.add(`${text}@${stampText(second.stamp)} on one connection and has the newer stamp`, write.key);
    }
    others.push({ write, stamp });
    keys.set(write.key, others);
  }
}

/** More writes than can be in flight at once. */
const RECENT = 40;
