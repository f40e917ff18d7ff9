import { randomFillSync } from 'node:crypto';
import type { Random } from '../../ports/random.js';

/** How many random 32-bit words to fetch from the system at once. A call's overhead equals thousands of words. */
const PREFETCHED_WORDS = 1024;

/** The operating system's cryptographic generator. */
export class SystemRandom implements Random {
  readonly #words: Uint32Array<ArrayBuffer> = new Uint32Array(PREFETCHED_WORDS);
  #next: number = PREFETCHED_WORDS;

  uint32(): number {
    if (this.#next === PREFETCHED_WORDS) {
      randomFillSync(this.#words);
      this.#next = 0;
    }
    return this.#words[this.#next++];
  }

  fill(bytes: Uint8Array): void {
    randomFillSync(bytes);
  }
}
