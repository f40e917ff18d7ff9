import { formatSeed } from '@memdb/protocol';
import type { Address } from '../ports.js';

const INITIAL_TIMEOUT_MS = 3000;
const MAX_TIMEOUT_MS = 30_000;

/**
 * The handshake timeout for each address. When a node restarts, all its clients dial at once and queue up. A client
 * that times out goes to the back of that queue, so its next attempt gets twice the time.
 */
export class HandshakeTimeouts {
  /** The timeout for the next attempt, for addresses whose last handshake timed out. */
  readonly #grown: Map<string, number> = new Map();

  timeoutFor(address: Address): number {
    return this.#grown.get(formatSeed(address)) ?? INITIAL_TIMEOUT_MS;
  }

  doubleTimeout(address: Address): void {
    this.#grown.set(formatSeed(address), Math.min(MAX_TIMEOUT_MS, 2 * this.timeoutFor(address)));
  }

  /** Restores the initial timeout after a successful handshake. */
  reset(address: Address): void {
    this.#grown.delete(formatSeed(address));
  }
}
