import { byteText, Namespace, textBytes } from '@memdb/protocol';
import { isOutdated } from '../../collections/spaces/space-jobs.js';
import { EXPIRY_TOLERANCE_MS } from '../../migrate/codecs/differences.js';
import type { KeyEntry, SpacePart, StoreEntry } from '../../migrate/entry.js';
import type { KeyAddress } from '../../migrate/key-address.js';
import { ExtraCounts, idOfExtra } from '../../migrate/space-extras.js';
import { CollectionError } from '../../migrate/target/key-commands.js';
import type { ReadKey } from '../../migrate/target/read-key.js';
import type { ReadOptions } from '../../migrate/target/read-options.js';
import { openKeys } from '../../migrate/target/whole-keys.js';
import { nameHash } from '../../model/record.js';

/** What a cluster has of a backup's key. */
export type Finding = 'same' | 'differs' | 'missing' | 'expired';

/** What a cluster has of a backup's space, in numbers of keys and of extras. */
export interface SpaceFinding {
  /** Whether the cluster has any value under that name. */
  readonly isTaken: boolean;
  readonly missing: number;
  readonly differing: number;
  /** The keys that only the cluster's space has. */
  readonly newer: number;
  readonly missingExtras: ExtraCounts;
  readonly newerExtras: ExtraCounts;
}

/** Gets what the cluster has of each key and space. */
export interface Findings {
  onKey(address: KeyAddress, finding: Finding): void;
  onSpace(address: KeyAddress, finding: SpaceFinding): void;
}

/** A key with a hash of its type and content, so that one of any size can be compared. Expiries and consumer groups do not count. */
class Digest implements KeyAddress {
  readonly key: Uint8Array;
  readonly database: number | undefined;
  sum = 0;
  /** Of a space, the sum of each key by its name. */
  sums: Map<string, number> | undefined;
  extraIds: Set<string> | undefined;
  /** When the key expires, or its last field does. */
  endsAtMs = 0;
  /** Fields and inner keys that expire by then do not count. */
  readonly horizonMs: number;
  #elements = 0;
  /** The key of a space whose last part has not come yet. */
  #inner: Digest | undefined;

  constructor({ key, database }: KeyAddress, horizonMs: number) {
    this.key = Buffer.from(key);
    this.database = database;
    this.horizonMs = horizonMs;
  }

  add(entry: StoreEntry): void {
    if (entry.kind === 'space') this.#addKeys(entry);
    else this.#addContent(entry);
  }

  #addKeys(entry: SpacePart): void {
    this.sums ??= new Map();
    this.extraIds ??= new Set();
    if ((entry.expiresAtMs ?? Number.POSITIVE_INFINITY) > this.horizonMs)
      for (const extra of entry.extras)
        if (extra.kind !== 'receipt' || !isOutdated(extra, this.horizonMs)) this.extraIds.add(idOfExtra(extra));
    for (const inner of entry.entries) {
      this.#inner ??= new Digest(inner, this.horizonMs);
      this.#inner.add(inner);
      if (inner.kind === 'collection' && inner.hasMore) continue;
      const { sum, endsAtMs } = this.#inner;
      this.#inner = undefined;
      if (Math.min(endsAtMs, entry.expiresAtMs ?? endsAtMs) > this.horizonMs) this.sums.set(byteText(inner.key), sum);
    }
  }

  #addContent(entry: KeyEntry): void {
    const keyMs = entry.expiresAtMs ?? Number.POSITIVE_INFINITY;
    if (entry.kind === 'key' || entry.type !== 'hash') this.endsAtMs = keyMs;
    if (entry.kind === 'key') {
      this.sum = nameHash(Namespace.key, entry.value, 1);
      return;
    }
    const { type, elements } = entry;
    for (const element of elements) {
      const fieldMs = type === 'hash' && element.length > 2 ? Number(element[2]) : Number.POSITIVE_INFINITY;
      this.endsAtMs = Math.max(this.endsAtMs, Math.min(keyMs, fieldMs));
      if (fieldMs <= this.horizonMs) continue;
      const words = [type, type === 'list' ? this.#elements++ : 0, type === 'hash' ? element.slice(0, 2) : element];
      this.sum = (this.sum + nameHash(Namespace.key, textBytes(JSON.stringify(words)), 1)) >>> 0;
    }
  }
}

/** Reads the keys of a backup from the cluster, and compares them. */
export async function readBack(entries: Iterable<StoreEntry>, options: ReadOptions, findings: Findings): Promise<void> {
  // The clocks of the nodes may be a little ahead.
  const horizonMs = (): number => options.nowMs() + EXPIRY_TOLERANCE_MS;
  function* digests(): Generator<Digest, void> {
    let digest: Digest | undefined;
    for (const entry of entries) {
      digest ??= new Digest(entry, horizonMs());
      digest.add(entry);
      if (entry.kind !== 'key' && entry.hasMore) continue;
      yield digest;
      digest = undefined;
    }
  }
  for await (const [address, stored] of openKeys(options, digests())) {
    const saved = address as Digest;
    const found = stored && (await digestOf(stored, saved));
    if (saved.sums !== undefined)
      findings.onSpace(saved, { isTaken: stored !== undefined, ...differences(saved, found) });
    else if (stored === undefined) findings.onKey(saved, saved.endsAtMs <= horizonMs() ? 'expired' : 'missing');
    else findings.onKey(saved, found?.sum === saved.sum && found.sums === undefined ? 'same' : 'differs');
  }
}

function differences(one: Digest, found: Digest | undefined): Omit<SpaceFinding, 'isTaken'> {
  const [saved, stored] = [one, found].map((digest) => digest?.sums ?? new Map<string, number>());
  const [savedIds, storedIds] = [one, found].map((digest) => digest?.extraIds ?? new Set<string>());
  let [missing, differing] = [0, 0];
  for (const [name, sum] of saved) {
    if (!stored.has(name)) missing++;
    else if (stored.get(name) !== sum) differing++;
  }
  return {
    ...{ missing, differing, newer: stored.size - (saved.size - missing) },
    missingExtras: ExtraCounts.ofIds(savedIds.difference(storedIds)),
    newerExtras: ExtraCounts.ofIds(storedIds.difference(savedIds)),
  };
}

/** Undefined for a collection that a client changes while it is read. */
async function digestOf(stored: NonNullable<ReadKey> | CollectionError, saved: Digest): Promise<Digest | undefined> {
  const digest = new Digest(saved, saved.horizonMs);
  try {
    if (stored instanceof CollectionError) throw stored;
    if (stored.kind !== 'opened') digest.add(stored);
    else for await (const part of stored.parts) digest.add(part);
  } catch (error) {
    // A database that another restore has emptied must not pass for one whose keys differ.
    if (!(error instanceof CollectionError) || /^(LOADING|NOPERM)/.test(error.message)) throw error;
    return undefined;
  }
  return digest;
}
