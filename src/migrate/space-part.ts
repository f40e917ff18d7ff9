import { PART_BYTES, PART_ELEMENTS } from './collection-part.js';
import { bytesOfEntry, type KeyEntry, type SpaceHead, type SpacePart } from './entry.js';

/** Collects the keys of one space into parts. */
export class SpaceBuilder {
  head: SpaceHead;
  #entries: KeyEntry[] = [];
  #elements = 0;
  #bytes = 0;
  #number = 0;

  constructor(head: SpaceHead) {
    this.head = head;
  }

  /** Returns the part before the entry, if that is full. */
  add(entry: KeyEntry): SpacePart | undefined {
    const [elements, bytes] = [entry.kind === 'key' ? 1 : 1 + entry.elements.length, bytesOfEntry(entry)];
    const isFull = this.#elements + elements > PART_ELEMENTS || this.#bytes + bytes > PART_BYTES;
    const full = isFull && this.#entries.length > 0 ? this.#takePart(true) : undefined;
    this.#entries.push(entry);
    this.#elements += elements;
    this.#bytes += bytes;
    return full;
  }

  /** Returns the last part. */
  finish(): SpacePart {
    return this.#takePart(false);
  }

  #takePart(hasMore: boolean): SpacePart {
    const entries = this.#entries;
    this.#entries = [];
    this.#elements = 0;
    this.#bytes = 0;
    return { ...this.head, kind: 'space', entries, number: ++this.#number, hasMore };
  }
}

/** Yields nothing for a space that has neither keys nor an expiry. */
export function* partsOfSpace(head: SpaceHead, entries: Iterable<KeyEntry>): Generator<SpacePart, void> {
  const builder = new SpaceBuilder(head);
  for (const entry of entries) {
    const full = builder.add(entry);
    if (full !== undefined) yield full;
  }
  const last = builder.finish();
  if (last.entries.length > 0 || last.expiresAtMs !== undefined) yield last;
}
