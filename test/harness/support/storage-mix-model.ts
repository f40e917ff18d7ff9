import {
  compareStamps,
  FRESH_SERIAL_STATE,
  NO_BALLOT,
  partitionOfHash,
  SerialContent,
  type SerialState,
} from '@memdb/protocol';
import { NO_WATERMARK, type Watermark } from '../../../src/storage/index/watermarks.js';

/** The expected content under one name: the state of a key or register, or the sum of a counter entry. */
export interface Held {
  readonly lsn: number;
  /** A plain version is a state without a promise; undefined: nothing is stored. */
  readonly state: SerialState | undefined;
}

interface KeptWatermark {
  readonly lsn: number;
  readonly watermark: Watermark;
}

const NOTHING: Held = { lsn: 0, state: undefined };

/**
 * A reference model of the store: for each name, every state it has had, with its LSN. A crash truncates these lists at
 * the end of the recovered log, and the store must match what is left.
 */
export class StorageMixModel {
  readonly #partitions: number;
  readonly #names: Map<string, { readonly partition: number; history: Held[] }> = new Map();
  readonly #watermarks: KeptWatermark[][];

  constructor(partitions: number) {
    this.#partitions = partitions;
    this.#watermarks = Array.from({ length: partitions }, () => []);
  }

  know(name: string, hash: number): void {
    if (!this.#names.has(name)) {
      this.#names.set(name, { partition: partitionOfHash(hash, this.#partitions), history: [] });
    }
  }

  names(): string[] {
    return [...this.#names.keys()];
  }

  partitionOf(name: string): number {
    return this.#names.get(name)?.partition ?? 0;
  }

  held(name: string): Held {
    return this.#names.get(name)?.history.at(-1) ?? NOTHING;
  }

  watermark(partition: number): Watermark {
    return this.#watermarks[partition].at(-1)?.watermark ?? NO_WATERMARK;
  }

  set(name: string, held: Held): void {
    this.#names.get(name)?.history.push(held);
  }

  /** Whether an arriving plain version is the newest. */
  takes(name: string, version: SerialState): boolean {
    const { state } = this.held(name);
    const { counter, node } = version.stamp;
    if (state === undefined) {
      const watermark = this.watermark(this.partitionOf(name));
      return compareStamps(counter, node, watermark.counter, watermark.node) > 0;
    }
    if (state.promised.counter !== 0) return false;
    const order = compareStamps(counter, node, state.stamp.counter, state.stamp.node);
    const isEviction = version.content === SerialContent.tombstone && state.content === SerialContent.value;
    return order > 0 || (order === 0 && isEviction);
  }

  /** The partition was purged up to an LSN; returns how many versions that erases. */
  purge(partition: number, watermark: Watermark, purgedLsn: number, lsn: number): number {
    let erased = 0;
    for (const name of this.in(partition)) {
      const held = this.held(name);
      if (
        !name.startsWith('k') ||
        held.state === undefined ||
        held.lsn > purgedLsn ||
        !isPurgedBy(watermark, held.state)
      )
        continue;
      this.set(name, { lsn, state: undefined });
      erased++;
    }
    this.#watermarks[partition].push({ lsn, watermark });
    return erased;
  }

  drop(partition: number, lsn: number): void {
    for (const name of this.in(partition)) this.set(name, { lsn, state: undefined });
    this.#watermarks[partition].push({ lsn, watermark: NO_WATERMARK });
  }

  in(partition: number): string[] {
    return this.names().filter((name) => this.partitionOf(name) === partition);
  }

  /** Simulates a crash: drops everything after this LSN. */
  cut(lastLsn: number): void {
    for (const entry of this.#names.values()) entry.history = entry.history.filter(({ lsn }) => lsn <= lastLsn);
    for (const [partition, watermarks] of this.#watermarks.entries()) {
      this.#watermarks[partition] = watermarks.filter(({ lsn }) => lsn <= lastLsn);
    }
  }
}

/** Whether a purge watermark covers a plain version, or a serial state that remembers no operation. */
export function isPurgedBy(watermark: Watermark, state: SerialState): boolean {
  const { stamp, promised, content, expiresAtMs } = state;
  const isBelow =
    promised.counter === 0
      ? compareStamps(stamp.counter, stamp.node, watermark.counter, watermark.node) <= 0
      : Math.max(promised.counter, stamp.counter) < (watermark.serial?.counter ?? 0);
  return isBelow && (content !== SerialContent.value || (expiresAtMs !== 0 && expiresAtMs <= watermark.cutoffMs));
}

export function plainState(
  value: Uint8Array | undefined,
  counter: number,
  node: number,
  expiresAtMs: number,
): SerialState {
  return {
    ...FRESH_SERIAL_STATE,
    accepted: NO_BALLOT,
    content: value === undefined ? SerialContent.tombstone : SerialContent.value,
    stamp: { counter, node },
    expiresAtMs: value === undefined ? 0 : expiresAtMs,
    value: value ?? FRESH_SERIAL_STATE.value,
  };
}
