import { createHash, type Hash } from 'node:crypto';
import { TYPE_CODECS } from '../codecs/type-codecs.js';
import type { CollectionPart } from '../collection-part.js';
import type { KeyEntry } from '../entry.js';
import { idOf, type KeyAddress } from '../key-address.js';
import { CollectionError } from './key-commands.js';
import { type ReadOptions, readKey } from './read-key.js';

/** Sums up a collection part by part, so that two of any size can be compared. */
class Digest {
  readonly #ordered: Hash = createHash('sha256');
  #unordered = 0n;
  #parts = 0;
  #isWhole = false;
  /** False once an entry has come that is not its next part. */
  #isSound = true;

  add(entry: KeyEntry): void {
    this.#isSound &&= entry.kind === 'collection' && !this.#isWhole && entry.number === ++this.#parts;
    if (entry.kind !== 'collection') return;
    const { type, elements, number, hasMore, expiresAtMs } = entry;
    if (number === 1) this.#ordered.update(`${type} ${expiresAtMs}`);
    for (const element of elements) {
      const text = JSON.stringify(element);
      if (TYPE_CODECS[type].isOrdered) this.#ordered.update(text);
      else this.#unordered += BigInt(`0x${createHash('sha256').update(text).digest('hex')}`);
    }
    this.#isWhole = !hasMore;
    if (this.#isWhole) this.#ordered.update(streamStateText(entry));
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
  entries: AsyncIterable<KeyEntry> | Iterable<KeyEntry>,
  options: ReadOptions,
): Promise<Set<string>> {
  const digests = new Map(candidates.map((address) => [idOf(address), new Digest()]));
  for await (const entry of entries) digests.get(idOf(entry))?.add(entry);
  const unchanged = new Set<string>();
  for (const address of candidates) {
    const stored = new Digest();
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
