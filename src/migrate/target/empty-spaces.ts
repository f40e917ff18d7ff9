import { capabilitiesOf } from '@memdb/protocol';
import { hasExpired, type StoreEntry } from '../entry.js';
import type { ReadOptions } from './read-options.js';

/** Whether a space with an expiry exists in the cluster even without keys. */
export function hasEmptySpaces({ client }: Pick<ReadOptions, 'client'>): boolean {
  return capabilitiesOf(client.topology?.format ?? 0).emptySpaces;
}

/** Whether an entry of a source has expired, or is a space that would have ended with its last key in this cluster. */
export function hasEnded(entry: StoreEntry, options: ReadOptions): boolean {
  if (hasExpired(entry, options.nowMs())) return true;
  if (entry.kind !== 'space' || entry.entries.length > 0) return false;
  return entry.expiresAtMs === undefined || (Boolean(entry.expiredKeys) && !hasEmptySpaces(options));
}
