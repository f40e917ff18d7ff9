import type { OnStep } from './explore.js';
import { Layout } from './layout.js';

/** Unpacks the current state and builds its successors. One instance serves a whole exploration, for speed. */
export class Steps {
  readonly fields: number[] = [];
  readonly #layout: Layout;
  #state = 0;
  #to = 0;
  #step: OnStep = () => {};

  constructor(sizes: readonly number[]) {
    this.#layout = new Layout(sizes);
  }

  /** Packs fields, in the order of the layout, into a state number. */
  name(fields: readonly number[]): number {
    return this.#layout.pack(fields);
  }

  /** Makes `state` the current state, and unpacks it into `fields`. */
  at(state: number, step: OnStep = () => {}): void {
    this.#state = state;
    this.#to = state;
    this.#step = step;
    this.#layout.unpack(state, this.fields);
  }

  /** Sets a field in the successor that is being built. */
  set(field: number, value: number): this {
    this.#to += this.#layout.change(field, this.fields[field], value);
    return this;
  }

  /** Zeroes four consecutive fields in the successor. */
  clear(first: number): this {
    for (let field = first; field < first + 4; field++) this.set(field, 0);
    return this;
  }

  /** Emits the successor, and begins the next one. Each `%` in `what` is replaced by the next number. */
  take(what: string, first = 0, second = 0): void {
    this.#step(this.#to, what, first, second);
    this.#to = this.#state;
  }

  /** A bit mask of which of four consecutive fields equal `value`. */
  bits(first: number, value = 1): number {
    const { fields } = this;
    return (
      (fields[first] === value ? 1 : 0) |
      (fields[first + 1] === value ? 2 : 0) |
      (fields[first + 2] === value ? 4 : 0) |
      (fields[first + 3] === value ? 8 : 0)
    );
  }
}
