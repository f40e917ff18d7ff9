import { byteText, elementsOfItems, type RespValue, TYPE_DESCRIPTORS } from '@memdb/protocol';
import { idNumber } from '../rdb/values.js';
import {
  bytesOfElement,
  type CollectionHead,
  type CollectionPart,
  type Element,
  PartBuilder,
  type PartType,
  streamIdOfNumber,
} from './collection-part.js';
import type { SpacePart } from './entry.js';
import { readStreamState } from './read-groups.js';
import { listOf, textOf } from './replies.js';
import { CollectionError, KeyChangedError, type KeyCommand } from './target/key-commands.js';

/** Reads a collection of any size from MemDB or Redis, with one command after the other. */

export interface CollectionReader {
  /** Runs commands on the key. Throws `CollectionError` for an error that concerns only this key. */
  read(commands: readonly KeyCommand[]): Promise<readonly RespValue[]>;
  /** False if the server is known to lack the command. Otherwise `read` replies null for such a command. */
  has(name: 'xinfo' | 'hpexpiretime'): boolean;
}

/** `Part` is what the key can hold. */
export interface OpenedCollection<Part = CollectionPart | SpacePart> {
  readonly kind: 'opened';
  readonly key: Uint8Array;
  /** The bytes of the elements that were read so far. */
  readonly bytes: number;
  /** Whether those are all. */
  readonly isWhole: boolean;
  /** Nothing if the key has gone. Throws `CollectionError` before the last part if the rest cannot be read. */
  readonly parts: AsyncIterable<Part>;
}

interface Batch {
  readonly elements: readonly Element[];
  readonly isLast: boolean;
}

/** The first command asks for this many elements. Later ones aim at `BATCH_BYTES`. */
const FIRST_BATCH_ELEMENTS = 1000;
const BATCH_ELEMENTS_MAX = 10_000;
const BATCH_BYTES: number = 4 * 1024 * 1024;
const REPLY_TOO_LONG = /^ERR the reply would exceed/;

/** Reads the first elements now, so that many small collections can be read concurrently. Undefined if the key has gone. */
export async function openCollection(
  given: CollectionHead,
  server: CollectionReader,
  nowMs: () => number,
): Promise<OpenedCollection<CollectionPart> | undefined> {
  let head = given;
  if (head.type === 'stream' && head.lastId === undefined) {
    const state = await readStreamState((commands) => server.read(commands), nowMs);
    if (!server.has('xinfo'))
      throw new CollectionError(
        'the server lacks XINFO, which tells the last id of a stream; from MemDB, use memdb export',
      );
    if (state === undefined) return undefined;
    head = { ...head, ...state };
  }
  const reader = new BatchReader(head, server);
  const first = await reader.next();
  async function* parts(): AsyncGenerator<CollectionPart, void, undefined> {
    const builder = new PartBuilder(head);
    for (let batch = first; ; batch = await reader.next()) {
      yield* builder.add(batch.elements);
      if (batch.isLast) break;
    }
    yield* builder.finish();
  }
  return { kind: 'opened', key: head.key, bytes: bytesOf(first.elements), isWhole: first.isLast, parts: parts() };
}

class BatchReader {
  readonly #type: PartType;
  /** A stream is read up to this id, so that one that keeps growing has an end. */
  readonly #lastId: string;
  readonly #server: CollectionReader;
  #count = FIRST_BATCH_ELEMENTS;
  /** The cursor of a scan, the index in a list, or an id in a stream. '0' before the first batch. */
  #cursor = '0';
  /** The element of a list that was read last. */
  #last: string | undefined;

  constructor({ type, lastId = '+' }: CollectionHead, server: CollectionReader) {
    this.#lastId = lastId;
    this.#type = type;
    this.#server = server;
  }

  async next(): Promise<Batch> {
    for (;;) {
      try {
        const batch = await this.#nextOfType();
        const fitting = Math.ceil((BATCH_BYTES * batch.elements.length) / (1 + bytesOf(batch.elements)));
        if (fitting !== 0) this.#count = Math.min(BATCH_ELEMENTS_MAX, fitting);
        return batch;
      } catch (error) {
        if (this.#count === 1 || !(error instanceof CollectionError && REPLY_TOO_LONG.test(error.message))) throw error;
        this.#count = Math.ceil(this.#count / 8);
      }
    }
  }

  #nextOfType(): Promise<Batch> {
    const { scan, paging } = TYPE_DESCRIPTORS[this.#type];
    if (paging === 'id') return this.#nextStreamEntries();
    return scan === undefined ? this.#nextRange() : this.#nextScan(scan);
  }

  async #nextStreamEntries(): Promise<Batch> {
    const range: KeyCommand = ['xrange', this.#cursor, this.#lastId, 'count', this.#count];
    const elements = this.#elementsOf(await this.#run(range));
    const id = elements.at(-1)?.[0];
    if (id !== undefined) this.#cursor = streamIdOfNumber(idNumber(id) + 1n);
    return { elements, isLast: elements.length < this.#count || id === this.#lastId };
  }

  async #nextScan(name: string): Promise<Batch> {
    const [cursor, found] = (await this.#run([name, this.#cursor, 'count', this.#count])) as [Uint8Array, Uint8Array[]];
    const isLast = byteText(cursor) === '0';
    const elements = this.#elementsOf(found);
    const whole = this.#type === 'hash' ? await this.#withExpiries(elements) : elements;
    this.#cursor = byteText(cursor);
    return { elements: whole, isLast };
  }

  /** Adds to each field its expiry, and leaves out those that have gone meanwhile. */
  async #withExpiries(fields: readonly Element[]): Promise<readonly Element[]> {
    if (fields.length === 0 || !this.#server.has('hpexpiretime')) return fields;
    const [reply] = await this.#server.read([
      ['hpexpiretime', 'fields', fields.length, ...fields.map(([name]) => name)],
    ]);
    const times = listOf(reply).map((time) => Number(time));
    return fields.flatMap((field, at) =>
      times[at] === -2 ? [] : [times[at] > 0 ? [...field, `${times[at]}`] : field],
    );
  }

  /** Each range begins with the last element of the one before, to notice that the indexes have shifted. */
  async #nextRange(): Promise<Batch> {
    const from = Number(this.#cursor);
    const start = Math.max(0, from - 1);
    const found = this.#elementsOf(
      await this.#run(TYPE_DESCRIPTORS[this.#type].page(from + this.#count - start, `${start}`)),
    );
    if (from !== 0 && found.shift()?.[0] !== this.#last)
      throw new KeyChangedError('its elements moved while it was read; try again when no program pops or inserts');
    this.#cursor = `${from + found.length}`;
    this.#last = found.at(-1)?.[0];
    return { elements: found, isLast: found.length < this.#count };
  }

  #elementsOf(items: unknown): Element[] {
    return elementsOfItems(this.#type, items as RespValue[]).map((words) => words.map(byteText));
  }

  async #run(command: KeyCommand): Promise<unknown> {
    const [reply, type] = await this.#server.read([command, ['type']]);
    // A stream that has gone must not pass for an empty one.
    const mayHaveGone = this.#cursor === '0' && !TYPE_DESCRIPTORS[this.#type].mayBeEmpty;
    if (!mayHaveGone && textOf(type) !== this.#type) throw new KeyChangedError('it was deleted while it was read');
    return reply;
  }
}

function bytesOf(elements: readonly Element[]): number {
  return elements.reduce((sum, element) => sum + bytesOfElement(element), 0);
}
