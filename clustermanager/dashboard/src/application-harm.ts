import { evictingRoomOf } from '@memdb/protocol/parts/evicting-room.js';
import type { Application, Databases } from './documents.js';
import { showBytes } from './format.js';

/** What a new limit or policy would at once do to the application's data or writes. `databases` are its own. */
export function harmOf(
  { name, usedBytes, limitBytes, eviction }: Application,
  databases: Databases['databases'],
  limit: number = limitBytes,
  policy: string = eviction,
): string | undefined {
  if (limit >= limitBytes && policy === eviction) return undefined;
  // A database may have a policy of its own.
  const evicting = databases.filter((one) => policy !== 'noeviction' || one.eviction !== eviction);
  const evictable = evicting.reduce((sum, { memoryBytes }) => sum + (memoryBytes ?? 0), 0);
  const kept = Math.max(0, usedBytes - evictable);
  const evicted = Math.round(evictable - evictingRoomOf(limit - kept));
  if (evicted <= 0 && kept < limit) return undefined;
  const keys = policy === 'volatile-lru' ? 'keys with an expiry' : 'keys';
  return [
    `${name} uses ${showBytes(usedBytes)} of the new limit of ${showBytes(limit)}.`,
    ...(evicted > 0 ? [`About ${showBytes(evicted)} of ${keys} in its Redis store will be evicted for good.`] : []),
    ...(kept >= limit ? [`It will refuse writes until ${showBytes(kept - limit)} is deleted.`] : []),
  ].join(' ');
}
