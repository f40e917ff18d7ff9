import type { Client } from '@memdb/client';
import type { SizeLimits } from '../../model/long-commands.js';
import { showValue } from '../../terminal/value-text.js';
import { TYPE_CODECS } from '../codecs/type-codecs.js';
import { bytesOfElement, type CollectionPart, type Element } from '../collection-part.js';
import type { KeyEntry, StoreEntry } from '../entry.js';
import { withRetries } from './attempt.js';

/** The limits of some node of the cluster. */
export async function readSizeLimits(client: Client, timeoutMs: number): Promise<SizeLimits> {
  const { sizeLimits } = await withRetries(() => client.admin.status(undefined, { timeoutMs }));
  return sizeLimits as SizeLimits;
}

/** Says which setting keeps a cluster from storing the entry; undefined if none does. */
export function exceededLimit(entry: StoreEntry, limits: SizeLimits): string | undefined {
  const [{ key, database }, { keyBytes }] = [entry, limits];
  if (database === undefined && key.length === 0)
    return 'its name is empty, which database 0 does not take; an atomic database does';
  // To the cluster, the name of a key in an atomic database is an element.
  if (database === undefined && key.length > keyBytes)
    return `its name has ${key.length} bytes, and limits.max_key is ${keyBytes}`;
  if (entry.kind !== 'space') return exceededByContent(entry, limits);
  for (const inner of entry.entries) {
    const problem = exceededByContent(inner, limits);
    if (problem !== undefined) return `of its key ${showValue(inner.key)}, ${problem}`;
  }
  return undefined;
}

function exceededByContent(entry: KeyEntry, { valueBytes, elementBytes }: SizeLimits): string | undefined {
  if (entry.kind === 'key' && entry.value.length > valueBytes)
    return `its value has ${entry.value.length} bytes, and limits.max_value is ${valueBytes}`;
  const longest = Math.max(entry.key.length, entry.kind === 'key' ? 0 : longestStoredElement(entry));
  if (longest <= elementBytes) return undefined;
  return `one of its elements takes ${longest} bytes, and storage.segment_size leaves room for ${elementBytes}`;
}

function longestStoredElement({ type, elements }: CollectionPart): number {
  const longer = (most: number, element: Element): number => Math.max(most, bytesOfElement(element));
  return TYPE_CODECS[type].copies * elements.reduce(longer, 0);
}
