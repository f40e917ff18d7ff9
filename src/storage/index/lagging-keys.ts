import { type Holding, isNewer } from '../../model/acceptor-rules.js';
import { SERIAL_LAGGING_KEYS_MAX } from '../../model/limits.js';
import { viewOf } from '../../model/view-of.js';
import type { SerialStates } from './serial-states.js';

/** A serial key, or the register of a counter, of which another replica holds what a promise kept out here. */
export interface LaggingKey {
  /** A `Namespace`. */
  readonly namespace: number;
  readonly key: Uint8Array;
  readonly hash: number;
  /** What was kept out. */
  readonly refused: Holding;
}

/**
 * Keys of which a copy came that is newer than what is held here, and that the promise of this acceptor kept out (`relay`).
 * While its proposer lives that is a matter of milliseconds; when it has died, no copy can bring this replica up to date,
 * and only a round above the promise does (docs/design/serial-keys.md#owners-that-lag). In memory only: the next comparison finds them again.
 */
export class LaggingKeys {
  readonly #states: SerialStates;
  /** By namespace and the bytes of the key as Latin-1. */
  readonly #keys: Map<string, LaggingKey> = new Map();

  constructor(states: SerialStates) {
    this.#states = states;
  }

  /** Looked at in every tick. */
  get size(): number {
    return this.#keys.size;
  }

  /** A copy that is newer was kept out. Over the bound nothing is noted: the next comparison does. */
  note(namespace: number, key: Uint8Array, hash: number, { accepted, stamp, content }: Holding): void {
    const lagging = { namespace, key: key.slice(), hash, refused: { accepted, stamp, content } };
    const name = nameOf(lagging);
    if (!this.#keys.has(name) && this.#keys.size < SERIAL_LAGGING_KEYS_MAX) this.#keys.set(name, lagging);
  }

  /** What was noted; some of it may have caught up meanwhile. */
  all(): Iterable<LaggingKey> {
    return this.#keys.values();
  }

  /** Forgets a key; whether it lags still. */
  take(key: LaggingKey): boolean {
    this.#keys.delete(nameOf(key));
    const held = this.#states.read(key.namespace, key.hash, viewOf(key.key), 0, key.key.length);
    return isNewer(key.refused, held);
  }
}

function nameOf({ namespace, key }: LaggingKey): string {
  return `${namespace}${Buffer.from(key.buffer, key.byteOffset, key.length).toString('latin1')}`;
}
