import { viewOf } from '@memdb/protocol';
import { isNewer, type VersionIdentity } from '../../model/acceptor-rules.js';
import type { SerialStates } from './serial-states.js';

/**
 * The most Paxos-managed keys that a replica tracks as needing catch-up: usually 200 bytes each, and 4 MiB in all with
 * keys of 4 KiB.
 */
const SERIAL_LAGGING_KEYS_MAX = 1024;

/**
 * A key or counter that is out of date here, because this node's Paxos promise made it refuse a newer state from
 * another replica.
 */
export interface LaggingKey {
  /** Whether `key` names an ordinary key or a counter; a `Namespace` value. */
  readonly namespace: number;
  readonly key: Uint8Array;
  readonly hash: number;
  /**
   * Identifies the newer state that was refused. If the key has only a Paxos promise, or a state that the other
   * replicas have purged, a placeholder for the Accept that would end that.
   */
  readonly refused: VersionIdentity;
}

/**
 * Keys that are out of date here because a Paxos promise made this node refuse a newer state. Normally the proposer's
 * Accept ends that in milliseconds. If the proposer died, only a round with a higher ballot can update this replica
 * (docs/design/serial-keys.md#replicas-that-lag). Kept in memory only, since anti-entropy or a purge survey finds them again.
 */
export class LaggingKeys {
  readonly #states: SerialStates;
  /** The lagging keys, indexed by their namespace followed by their bytes as a Latin-1 string. */
  readonly #keys: Map<string, LaggingKey> = new Map();

  constructor(states: SerialStates) {
    this.#states = states;
  }

  /** Number of keys noted as lagging. Must be cheap, since it is read on every timer tick. */
  get size(): number {
    return this.#keys.size;
  }

  /**
   * Marks a key as out of date here, because a peer's newer state was refused. Does nothing if the list is full;
   * anti-entropy or a purge survey finds the key again.
   */
  markLagging(namespace: number, key: Uint8Array, hash: number, { accepted, stamp, content }: VersionIdentity): void {
    const lagging = { namespace, key: key.slice(), hash, refused: { accepted, stamp, content } };
    const name = mapKeyOf(lagging);
    if (!this.#keys.has(name) && this.#keys.size < SERIAL_LAGGING_KEYS_MAX) this.#keys.set(name, lagging);
  }

  /** All keys that were marked as out of date on this replica. Some may have caught up since. */
  all(): Iterable<LaggingKey> {
    return this.#keys.values();
  }

  /** Removes a key from the list, and returns whether this replica is still behind on it. */
  removeAndCheckIfStillLagging(key: LaggingKey): boolean {
    this.#keys.delete(mapKeyOf(key));
    const held = this.#states.read(key.namespace, key.hash, viewOf(key.key), 0, key.key.length);
    return isNewer(key.refused, held);
  }
}

function mapKeyOf({ namespace, key }: LaggingKey): string {
  return `${namespace}${Buffer.from(key.buffer, key.byteOffset, key.length).toString('latin1')}`;
}
