/** First in, first out. `Array.shift` moves all items of a long array. */
export class Queue<Item> {
  readonly #items: (Item | undefined)[] = [];
  #head = 0;

  get size(): number {
    return this.#items.length - this.#head;
  }

  get first(): Item | undefined {
    return this.size === 0 ? undefined : this.#items[this.#head];
  }

  push(item: Item): void {
    this.#items.push(item);
  }

  shift(): Item | undefined {
    const { first } = this;
    if (first === undefined) return undefined;
    this.#items[this.#head++] = undefined;
    if (this.#head >= this.size) {
      this.#items.splice(0, this.#head);
      this.#head = 0;
    }
    return first;
  }
}
