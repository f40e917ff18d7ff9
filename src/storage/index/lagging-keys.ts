import { viewOf } from '@memdb/protocol';
import { isNewer, type VersionIdentity } from '../../model/acceptor-rules.js';
import { SERIAL_LAGGING_KEYS_MAX } from '../../model/limits.js';
import type { SerialStates } from './serial-states.js';

/** A serial key or counter register for which a newer relayed state was refused because of this node's promise. */
export interface LaggingKey {
  /** A `Namespace`. */
  readonly namespace: number;
  readonly key: Uint8Array;
  readonly hash: number;
  /** The refused state. For a bare promise (nothing accepted), a placeholder for the Accept that never arrived. */
  readonly refused: VersionIdentity;
}

/**
 * Keys for which this acceptor's promise made it refuse a newer state (`relay`). While the proposer lives, that lasts
 * milliseconds. If it died, only a round above the promise can update this replica
 * (docs/design/serial-keys.md#replicas-that-lag). Kept in memory only, since anti-entropy finds them again.
 */
export class LaggingKeys {
  readonly #states: SerialStates;
  /** By namespace and the bytes of the key as Latin-1. */
  readonly #keys: Map<string, LaggingKey> = new Map();

  constructor(states: SerialStates) {
    this.#states = states;
  }

  /** Read on every tick. */
  get size(): number {
    return this.#keys.size;
  }

  /** Notes that a newer state was refused. Ignored when the list is full; anti-entropy notes it again. */
  note(namespace: number, key: Uint8Array, hash: number, { accepted, stamp, content }: VersionIdentity): void {
    const lagging = { namespace, key: key.slice(), hash, refused: { accepted, stamp, content } };
    const name = nameOf(lagging);
    if (!this.#keys.has(name) && this.#keys.size < SERIAL_LAGGING_KEYS_MAX) this.#keys.set(name, lagging);
  }

  /** All noted keys. Some may have caught up since. */
  all(): Iterable<LaggingKey> {
    return this.#keys.values();
  }

  /** Removes a key, and returns whether it still lags. */
  removeAndCheck(key: LaggingKey): boolean {
    this.#keys.delete(nameOf(key));
    const held = this.#states.read(key.namespace, key.hash, viewOf(key.key), 0, key.key.length);
    return isNewer(key.refused, held);
  }
}

function nameOf({ namespace, key }: LaggingKey): string {
  return `${namespace}${Buffer.from(key.buffer, key.byteOffset, key.length).toString('latin1')}`;
}
