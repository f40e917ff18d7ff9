import type { KeyEntry } from '../entry.js';
import { bytesOfEntry } from '../entry.js';
import type { ReadOptions } from './read-options.js';

/** An element costs a node about as much time as this many bytes of a string. */
const ELEMENT_WEIGHT = 512;

/** What storing an entry costs, in bytes of a string. */
export function weightOf(entry: KeyEntry): number {
  return bytesOfEntry(entry) + (entry.kind === 'key' ? 0 : ELEMENT_WEIGHT * entry.elements.length);
}

/** How many writes may be in flight: fewer while they take long, so that none waits behind the others until its timeout. */
export class WriteWindow {
  readonly #most: number;
  readonly #options: Pick<ReadOptions, 'nowMs' | 'timeoutMs'>;
  size = 2;

  constructor(most: number, options: Pick<ReadOptions, 'nowMs' | 'timeoutMs'>) {
    this.#most = most;
    this.#options = options;
  }

  async measure(write: () => Promise<void>): Promise<void> {
    const { nowMs, timeoutMs } = this.#options;
    const startMs = nowMs();
    await write();
    this.size = nowMs() - startMs > timeoutMs / 10 ? Math.ceil(this.size / 2) : Math.min(this.#most, this.size + 1);
  }
}
