import { PART_BYTES, PART_ELEMENTS } from './collection-part.js';
import { bytesOfEntry, type KeyEntry, type SpaceHead, type SpacePart } from './entry.js';
import { bytesOfExtra, type Extra } from './space-extras.js';

export type SpaceItem = KeyEntry | Extra;

/** Collects the keys and extras of one space into parts. */
export class SpaceBuilder {
  head: SpaceHead;
  #entries: KeyEntry[] = [];
  #extras: Extra[] = [];
  /** By their definitions. They wait for the last part. */
  readonly #indexes: Map<string, Extra> = new Map();
  #elements = 0;
  #bytes = 0;
  #number = 0;

  constructor(head: SpaceHead) {
    this.head = head;
  }

  /** Returns the part before the item, if that is full. */
  add(item: SpaceItem): SpacePart | undefined {
    if (item.kind === 'index') return void this.#indexes.set(item.definition, item);
    const isKey = item.kind === 'key' || item.kind === 'collection';
    const elements = item.kind === 'collection' ? 1 + item.elements.length : 1;
    const bytes = isKey ? bytesOfEntry(item) : bytesOfExtra(item);
    const isFull = this.#elements + elements > PART_ELEMENTS || this.#bytes + bytes > PART_BYTES;
    const full = isFull && this.#elements > 0 ? this.#takePart(true) : undefined;
    if (isKey) this.#entries.push(item);
    else this.#extras.push(item);
    this.#elements += elements;
    this.#bytes += bytes;
    return full;
  }

  /** Returns the last part. */
  finish(): SpacePart {
    this.#extras = [...this.#extras, ...this.#indexes.values()];
    return this.#takePart(false);
  }

  #takePart(hasMore: boolean): SpacePart {
    const [entries, extras] = [this.#entries, this.#extras];
    this.#entries = [];
    this.#extras = [];
    this.#elements = 0;
    this.#bytes = 0;
    return { ...this.head, kind: 'space', entries, extras, number: ++this.#number, hasMore };
  }
}

/** Whether a space has nothing that keeps it alive, apart from an expiry. It then has only this part. */
export function isEmptyPart({ entries, extras }: SpacePart): boolean {
  return entries.length === 0 && extras.every(({ kind }) => kind === 'index');
}

/** Yields nothing for a space that is empty and has no expiry. */
export function* partsOfSpace(head: SpaceHead, ...lists: Iterable<SpaceItem>[]): Generator<SpacePart, void> {
  const builder = new SpaceBuilder(head);
  for (const items of lists)
    for (const item of items) {
      const full = builder.add(item);
      if (full !== undefined) yield full;
    }
  const last = builder.finish();
  if (!isEmptyPart(last) || last.expiresAtMs !== undefined) yield last;
}
