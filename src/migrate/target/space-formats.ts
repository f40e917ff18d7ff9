import { capabilitiesOf } from '@memdb/protocol';
import { hasExpired, type SpacePart, type StoreEntry } from '../entry.js';
import { isEmptyPart } from '../space-part.js';
import { CollectionError } from './key-commands.js';
import type { ReadOptions } from './read-options.js';

/** What the format of a cluster lets its spaces hold. */

type Cluster = Pick<ReadOptions, 'client'>;

/** Whether a space with an expiry exists in the cluster even without keys. */
export function hasEmptySpaces({ client }: Cluster): boolean {
  return capabilitiesOf(client.topology?.format ?? 0).emptySpaces;
}

export function hasExtras({ client }: Cluster): boolean {
  return capabilitiesOf(client.topology?.format ?? 0).markedSpaces;
}

/** Throws `CollectionError` if the cluster cannot store this part. A merge does not create its space. */
export function requireFormat(part: SpacePart, cluster: Cluster, isCreated: boolean): void {
  if (part.extras.length > 0 && !hasExtras(cluster))
    throw new CollectionError('it has jobs, receipts or indexes, which need cluster format 10');
  if (isCreated && isEmptyPart(part) && !hasEmptySpaces(cluster))
    throw new CollectionError('it has an expiry and no key, which needs cluster format 10');
}

/** Whether an entry of a source has expired, or is a space that would have ended with its last key in this cluster. */
export function hasEnded(entry: StoreEntry, options: ReadOptions): boolean {
  if (hasExpired(entry, options.nowMs())) return true;
  if (entry.kind !== 'space' || !isEmptyPart(entry)) return false;
  return entry.expiresAtMs === undefined || (Boolean(entry.expiredKeys) && !hasEmptySpaces(options));
}
