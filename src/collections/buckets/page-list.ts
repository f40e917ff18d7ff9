import { latin1Of, PAGE_NAME_BYTES, wordOf } from '../../model/page.js';

export const WORDS_PER_NAME: number = PAGE_NAME_BYTES / 4;
const NO_WORDS = new Int32Array(0);

/** The names of pages as words, in which `PageReader.locate` takes them. They are never addresses, since compaction moves pages. */
export class PageList {
  words: Int32Array = NO_WORDS;
  length = 0;

  /** Returns the index of the page. */
  add(name: string): number {
    const at = WORDS_PER_NAME * this.length;
    if (at === this.words.length) {
      const words = new Int32Array(2 * at + 4 * WORDS_PER_NAME);
      words.set(this.words);
      this.words = words;
    }
    for (let word = 0; word < WORDS_PER_NAME; word++) this.words[at + word] = wordOf(name, 4 * word);
    return this.length++;
  }

  get joined(): string {
    return latin1Of(new Uint8Array(this.words.buffer), 0, PAGE_NAME_BYTES * this.length);
  }
}
