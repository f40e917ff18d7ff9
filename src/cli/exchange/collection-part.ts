import { CollectionType, type CollectionTypeName } from '@memdb/protocol';
import type { KeyAddress } from './key-address.js';

/** The types that a key with elements can have. An atomic database travels as its keys. */
export type PartType = Exclude<CollectionTypeName, 'database'>;

export function isPartType(type: string): type is PartType {
  return type !== 'database' && Object.hasOwn(CollectionType, type);
}

/**
 * An element of a set or list, a field of a hash with its value, a member of a sorted set with its score as text, or the
 * id of a stream's entry with its fields and values. Each string has one character for each byte.
 */
export type Element = readonly string[];

/** What all parts of a collection have in common. */
export interface CollectionHead extends KeyAddress {
  readonly type: PartType;
  /** The highest id that a stream has ever had. That of its last part counts; undefined means its last entry's. */
  readonly lastId?: string | undefined;
  /** Expiry time in Unix milliseconds; undefined for a collection that does not expire. */
  readonly expiresAtMs: number | undefined;
  /** The source gave a time to live, so `expiresAtMs` was counted from the clock of this process. */
  readonly isRelative?: true;
}

/**
 * Some elements of a collection: at least one, except in an empty stream. A collection travels as consecutive parts, so it
 * may have any size.
 */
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

export function bytesOfElement(element: Element): number {
  return element.reduce((sum, word) => sum + word.length, 0);
}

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
      const bytes = bytesOfElement(element);
      const { length } = this.#elements;
      if (length === PART_ELEMENTS || (length !== 0 && this.#bytes + bytes > PART_BYTES)) yield this.#takePart(true);
      this.#elements.push(element);
      this.#bytes += bytes;
    }
  }

  /** Yields the last part, unless there was no element at all. Only a stream exists without one. */
  *finish(): Generator<CollectionPart, void> {
    if (this.#elements.length !== 0 || this.#head.type === 'stream') yield this.#takePart(false);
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
