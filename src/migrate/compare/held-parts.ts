import { deserialize, serialize } from 'node:v8';
import { bytesOfEntry, type SpacePart } from '../entry.js';
import type { PageSpool } from '../target/root-copies.js';

const MEMORY_BYTES_MAX: number = 16 * 1024 * 1024;

export interface PlacedPart {
  readonly place: string;
  readonly entry: SpacePart;
}

/** Parts of spaces that wait for the end of their source. What exceeds 16 MiB waits in the spool, if there is one. */
export class HeldParts {
  readonly #spool: PageSpool | undefined;
  readonly #parts: (() => PlacedPart)[] = [];
  #bytes = 0;

  constructor(spool: PageSpool | undefined) {
    this.#spool = spool;
  }

  add(part: PlacedPart): void {
    this.#bytes += bytesOfEntry(part.entry);
    const bytes = serialize(part);
    const spool = this.#bytes > MEMORY_BYTES_MAX ? this.#spool : undefined;
    this.#parts.push(spool === undefined ? inMemory(bytes) : inSpool(spool, spool.append(bytes), bytes.length));
  }

  *[Symbol.iterator](): Generator<PlacedPart, void> {
    for (const read of this.#parts) yield read();
  }
}

const inMemory = (bytes: Uint8Array) => (): PlacedPart => deserialize(bytes);
const inSpool = (spool: PageSpool, position: number, length: number) => (): PlacedPart =>
  deserialize(spool.read(position, length));
