import type { CollectionTypeName } from '@memdb/protocol';

/**
 * An element of a set or list, a field of a hash with its value, or a member of a sorted set with its score as text.
 * Each string has one character for each byte.
 */
export type Element = readonly string[];

/** What all parts of a collection have in common. */
export interface CollectionHead {
  readonly key: Uint8Array;
  readonly type: CollectionTypeName;
  /** Expiry time in Unix milliseconds; undefined for a collection that does not expire. */
  readonly expiresAtMs: number | undefined;
  /** The source gave a time to live, so `expiresAtMs` was counted from the clock of this process. */
  readonly isRelative?: true;
}

/** Some elements of a collection, at least one. A collection travels as consecutive parts, so it may have any size. */
export interface CollectionPart extends CollectionHead {
  readonly kind: 'collection';
  readonly elements: readonly Element[];
  /** Counted from 1. */
  readonly number: number;
  readonly hasMore: boolean;
}

/** A part ends at one of these limits. A node adds that many elements in some tens of milliseconds. */
const PART_ELEMENTS = 2000;
const PART_BYTES: number = 512 * 1024;

/** Collects the elements of one collection into parts. */
export class PartBuilder {
  readonly #head: CollectionHead;
  #elements: Element[] = [];
  #bytes = 0;
  #number = 0;

  constructor(head: CollectionHead) {
    this.#head = head;
  }

  /** Adds elements, and yields the parts that they fill. */
  *add(elements: Iterable<Element>): Generator<CollectionPart, void> {
    for (const element of elements) {
      const bytes = element[0].length + (element[1]?.length ?? 0);
      const { length } = this.#elements;
      if (length === PART_ELEMENTS || (length !== 0 && this.#bytes + bytes > PART_BYTES)) yield this.#takePart(true);
      this.#elements.push(element);
      this.#bytes += bytes;
    }
  }

  /** Yields the last part, unless there was no element at all. */
  *finish(): Generator<CollectionPart, void> {
    if (this.#elements.length !== 0) yield this.#takePart(false);
  }

  #takePart(hasMore: boolean): CollectionPart {
    const elements = this.#elements;
    this.#elements = [];
    this.#bytes = 0;
    return { ...this.#head, kind: 'collection', elements, number: ++this.#number, hasMore };
  }
}

export function* partsOf(head: CollectionHead, elements: Iterable<Element>): Generator<CollectionPart, void> {
  const builder = new PartBuilder(head);
  yield* builder.add(elements);
  yield* builder.finish();
}
