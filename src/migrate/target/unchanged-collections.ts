import { createHash, type Hash } from 'node:crypto';
import { byteText } from '@memdb/protocol';
import { TYPE_CODECS } from '../codecs/type-codecs.js';
import type { CollectionPart } from '../collection-part.js';
import { type KeyEntry, type StoreEntry, typeOfEntry, typeOfPart } from '../entry.js';
import { idOf, type KeyAddress } from '../key-address.js';
import { type Extra, idOfExtra, storedStateOf } from '../space-extras.js';
import { CollectionError } from './key-commands.js';
import { readKey } from './read-key.js';
import type { ReadOptions } from './read-options.js';

/** Sums up a collection or a space part by part, so that two of any size can be compared. */
class Digest {
  readonly #ordered: Hash = createHash('sha256');
  #unordered = 0n;
  #parts = 0;
  #expiresAtMs: number | undefined;
  /** Stands for the current key of a space. */
  #name = '';
  #isWhole = false;
  /** False once an entry has come that is not its next part. */
  #isSound = true;
  readonly #isOfSource: boolean;

  constructor(side: 'source' | 'cluster') {
    this.#isOfSource = side === 'source';
  }

  add(entry: StoreEntry): void {
    this.#isSound &&= entry.kind !== 'key' && !this.#isWhole && entry.number === ++this.#parts;
    if (entry.kind === 'key') return;
    this.#isWhole = !entry.hasMore;
    if (entry.kind === 'space') for (const inner of entry.entries) this.#addKey(inner);
    else this.#addElements(entry);
    if (entry.kind === 'space') for (const extra of entry.extras) this.#addUnordered(this.#textOf(extra));
    if (entry.number === 1) this.#expiresAtMs = entry.expiresAtMs;
    if (entry.hasMore) return;
    const expiresAtMs = entry.kind === 'space' ? entry.expiresAtMs : this.#expiresAtMs;
    this.#ordered.update(`${typeOfPart(entry)} ${expiresAtMs}`);
  }

  /** Both sides of a space that is exported or backed up have its keys in order. */
  #addKey(entry: KeyEntry): void {
    if (entry.kind === 'key' || entry.number === 1) {
      this.#name = JSON.stringify([byteText(entry.key), typeOfEntry(entry), entry.expiresAtMs]);
      this.#ordered.update(this.#name);
    }
    if (entry.kind === 'key') this.#ordered.update(`${entry.value.length} `).update(entry.value);
    else this.#addElements(entry);
  }

  #addElements(part: CollectionPart): void {
    for (const element of part.elements) {
      const text = JSON.stringify(element);
      if (TYPE_CODECS[part.type].isOrdered) this.#ordered.update(text);
      else this.#addUnordered(this.#name + text);
    }
    if (!part.hasMore) this.#ordered.update(streamStateText(part));
  }

  #addUnordered(text: string): void {
    this.#unordered += BigInt(`0x${createHash('sha256').update(text).digest('hex')}`);
  }

  #textOf(extra: Extra): string {
    if (extra.kind !== 'job') return idOfExtra(extra) + (extra.kind === 'receipt' ? extra.result : '');
    const { id, queue, key, attempts, firstDueMs, data, error } = extra;
    const state = this.#isOfSource ? storedStateOf(extra) : extra.state;
    return JSON.stringify([id, queue, state, key, attempts, firstDueMs, data, error]);
  }

  equals(other: Digest): boolean {
    const [one, another] = [this, other].map((digest) =>
      digest.#isWhole && digest.#isSound ? `${digest.#ordered.digest('hex')} ${digest.#unordered}` : undefined,
    );
    return one !== undefined && one === another;
  }
}

/** Leaves out when an entry was delivered, which a reader learns only to some milliseconds. */
function streamStateText({ lastId, entriesAdded, maxDeletedId, groups = [] }: CollectionPart): string {
  const groupTexts = groups.map(({ name, lastId, entriesRead, consumers, pending }) => {
    const deliveries = pending.map(({ id, consumer, deliveries }) => [id, consumer, deliveries]);
    return JSON.stringify([name, lastId, `${entriesRead}`, [...consumers].sort(), deliveries]);
  });
  // An export has the counts of a stream only beside its groups.
  return groups.length === 0 ? `${lastId}` : `${lastId} ${entriesAdded} ${maxDeletedId} ${groupTexts.sort()}`;
}

/** The ids of those `candidates` that the cluster has just as `entries` would store them. */
export async function findUnchanged(
  candidates: readonly KeyAddress[],
  entries: AsyncIterable<StoreEntry> | Iterable<StoreEntry>,
  options: ReadOptions,
): Promise<Set<string>> {
  const digests = new Map(candidates.map((address) => [idOf(address), new Digest('source')]));
  for await (const entry of entries) digests.get(idOf(entry))?.add(entry);
  const unchanged = new Set<string>();
  for (const address of candidates) {
    const stored = new Digest('cluster');
    try {
      const found = await readKey(options, address);
      if (found?.kind === 'opened') for await (const part of found.parts) stored.add(part);
    } catch (error) {
      if (!(error instanceof CollectionError)) throw error;
    }
    if (digests.get(idOf(address))?.equals(stored)) unchanged.add(idOf(address));
  }
  return unchanged;
}
