import type { Counter, Telemetry } from '../../ports/telemetry.js';
import type { Turn } from '../../ports/turn.js';

const MiB: number = 1024 * 1024;
/** What each connection may keep without being counted. */
export const UNCOUNTED_BYTES: number = 64 * 1024;
/** The longest pipeline or transaction fits, with room for others. */
const LIMIT_BYTES_MIN: number = 144 * MiB;
/** A larger node allows this part of `storage.max_memory`. Without that setting, it is that part of the most that a process can store. */
const [PART_OF_STORAGE, STORAGE_BYTES_MAX] = [1 / 8, 16 * 1024 * MiB];
/** Of a limit above this, only half counts, since the formula for a machine leaves no more. */
const FULLY_COUNTED_BYTES: number = 4096 * MiB;

/** What a connection, or a table for connections, keeps of a node's `ClientMemory`. */
export class Holding {
  bytes = 0;
  /** Must free memory, and report that by `resize`. */
  readonly evict: (reason: string) => void;

  constructor(evict: (reason: string) => void) {
    this.evict = evict;
  }
}

export interface ClientMemoryOptions {
  readonly turn: Pick<Turn, 'wake' | 'addFirstStage'>;
  readonly telemetry: Telemetry;
  /** This process's `storage.max_memory`; 0 for no limit. */
  readonly storageBytesMax: () => number;
}

/**
 * Bounds what a node keeps for as long as its clients like, such as subscriptions and half-sent commands
 * (docs/design/overload.md#client-memory). Nobody can wait for that to be freed, so whoever holds most is evicted.
 */
export class ClientMemory {
  readonly #options: ClientMemoryOptions;
  readonly #holdings: Set<Holding> = new Set();
  readonly #evictions: Counter;
  #bytes = 0;

  constructor(options: ClientMemoryOptions) {
    const { telemetry, turn } = options;
    this.#options = options;
    this.#evictions = telemetry.counter(
      'client_evictions_total',
      'Connections closed, or caches invalidated, to free client memory.',
    );
    telemetry.gauge(
      'client_memory_bytes',
      'Subscriptions, watched keys and waiting input of clients.',
      () => this.#bytes,
    );
    turn.addFirstStage(() => this.#keepWithinLimit());
  }

  get bytesMax(): number {
    const limit = this.#options.storageBytesMax();
    const counted = Math.min(limit, (limit + FULLY_COUNTED_BYTES) / 2) || STORAGE_BYTES_MAX;
    return Math.max(LIMIT_BYTES_MIN, PART_OF_STORAGE * counted);
  }

  /** Whether more than half would be in use if a holding had this size. */
  isTightWith(holding: Holding, bytes: number): boolean {
    return bytes > UNCOUNTED_BYTES && 2 * (this.#bytes - holding.bytes + bytes) > this.bytesMax;
  }

  /** Evictions follow at the end of the turn. Hot path. */
  resize(holding: Holding, bytes: number): void {
    const counted = bytes > UNCOUNTED_BYTES ? bytes : 0;
    if (counted === holding.bytes) return;
    this.#bytes += counted - holding.bytes;
    holding.bytes = counted;
    if (counted === 0) this.#holdings.delete(holding);
    else this.#holdings.add(holding);
    this.#options.turn.wake();
  }

  #keepWithinLimit(): void {
    while (this.#bytes > LIMIT_BYTES_MIN && this.#bytes > this.bytesMax) {
      const largest = [...this.#holdings].reduce((most, one) => (one.bytes > most.bytes ? one : most));
      const [own, all] = [largest.bytes, this.bytesMax].map((bytes) => Math.ceil(bytes / MiB));
      this.#evictions.value++;
      this.resize(largest, 0);
      largest.evict(
        `all clients together may make this node keep ${all} MiB, and this connection had the most, ${own} MiB`,
      );
    }
  }
}
