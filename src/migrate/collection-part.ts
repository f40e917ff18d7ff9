import { type ElementsTypeName, TYPE_DESCRIPTORS } from '@memdb/protocol';
import { type Element, idText, type StreamState } from '../rdb/values.js';
import type { KeyAddress } from './key-address.js';

/** The types that a key with elements can have. An atomic database travels as its keys. */
export type PartType = ElementsTypeName;

export function isPartType(type: string): type is PartType {
  return Object.hasOwn(TYPE_DESCRIPTORS, type);
}

export type { Element };

/**
 * What all parts of a collection have in common. Of a stream's state, that of its last part counts. Without `lastId`, it
 * is the id of the last entry.
 */
export interface CollectionHead extends KeyAddress, Omit<StreamState, 'lastId'> {
  readonly type: PartType;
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
export const PART_ELEMENTS = 2000;
export const PART_BYTES: number = 512 * 1024;

export function bytesOfElement(element: Element): number {
  return element.reduce((sum, word) => sum + word.length, 0);
}

/** The id of a stream's entry, from its 128 bits. */
export function streamIdOfNumber(id: bigint): string {
  return idText(id >> 64n, id);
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
  *finish(stream?: StreamState): Generator<CollectionPart, void> {
    if (this.#elements.length !== 0 || TYPE_DESCRIPTORS[this.#head.type].mayBeEmpty)
      yield { ...this.#takePart(false), ...stream };
  }

  #takePart(hasMore: boolean): CollectionPart {
    const elements = this.#elements;
    this.#elements = [];
    this.#bytes = 0;
    return {
      ...this.#head,
      kind: 'collection',
      elements,
      number: ++this.#number,
      hasMore,
      ...(hasMore && { groups: undefined }),
    };
  }
}

export function* partsOf(head: CollectionHead, elements: Iterable<Element>): Generator<CollectionPart, void> {
  const builder = new PartBuilder(head);
  yield* builder.add(elements);
  yield* builder.finish();
}
