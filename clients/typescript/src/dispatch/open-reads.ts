import type { BatchPart } from '../request/batch.js';
import type { Operation } from '../request/operation.js';

/** A key of a `getMany`, by its frame and its index in the batch. */
export interface OpenRead {
  readonly frame: Operation;
  readonly index: number;
}

/**
 * The unanswered frames of `getMany`. A node refuses the keys that do not fit into its reply, and a second request would see what
 * the client has written meanwhile. So before such a write, its key is taken out of the frame and read alone.
 */
export class OpenReads {
  /** The frames that are not in `#byHash`. They are indexed only when a write comes. */
  readonly #unindexed: Set<Operation> = new Set();
  readonly #byHash: Map<number, Map<Operation, number[]>> = new Map();

  /** Hot path. */
  get isEmpty(): boolean {
    return this.#unindexed.size === 0 && this.#byHash.size === 0;
  }

  add(frame: Operation): void {
    this.#unindexed.add(frame);
  }

  /** Takes the keys with this hash out of their frames, whose answers for them will not count. */
  take(hash: number): OpenRead[] {
    for (const frame of this.#unindexed) this.#index(frame, frame.part as BatchPart);
    this.#unindexed.clear();
    const frames = [...(this.#byHash.get(hash) ?? [])];
    this.#byHash.delete(hash);
    return frames.flatMap(([frame, indexes]) =>
      indexes.map((index) => {
        frame.part?.takeOut(index);
        return { frame, index };
      }),
    );
  }

  /** Call it when a frame leaves its connection. Its part then has only the keys that were not taken. */
  remove(frame: Operation, part: BatchPart): void {
    if (this.#unindexed.delete(frame)) return;
    for (const index of part.indexes) {
      const hash = part.batch.hashes[index] as number;
      const frames = this.#byHash.get(hash);
      if (frames?.delete(frame) === true && frames.size === 0) this.#byHash.delete(hash);
    }
    part.indexes = part.indexes.filter((index) => !part.isTakenOut(index));
  }

  #index(frame: Operation, { batch, indexes }: BatchPart): void {
    for (const index of indexes) {
      const hash = batch.hashes[index] as number;
      const frames = this.#byHash.get(hash) ?? new Map<Operation, number[]>();
      this.#byHash.set(hash, frames);
      if (frames.has(frame)) frames.get(frame)?.push(index);
      else frames.set(frame, [index]);
    }
  }
}
