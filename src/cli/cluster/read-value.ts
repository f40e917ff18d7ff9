import { type CollectionPreview, MemDbError, previewCollection, type ReadOptions, type Version } from '@memdb/client';
import { storedKeyOf } from '@memdb/client/tools';
import { shellWord } from '../../terminal/text-table.js';
import type { Place } from './place.js';

/** Reads a key's value, or the beginning of its collection. */
export async function readKey(place: Place, key: string, options: ReadOptions): Promise<Version | CollectionPreview> {
  try {
    return await place.calls.getVersion(key, options);
  } catch (error) {
    if (!(error instanceof MemDbError) || error.code !== 'wrong-type') throw error;
    const stored = storedKeyOf({ database: place.database, name: Buffer.from(key) });
    const preview = await previewCollection(
      { relayCommands: (_key, ...rest) => place.client.relayCommands(stored, ...rest) },
      key,
      options,
    );
    // The collection may have gone since, as a queue does with its last element.
    return preview ?? readKey(place, key, options);
  }
}

/** Says how to read all of a collection. */
export function readingAdvice(place: Place, key: string, { readMore }: CollectionPreview): string {
  const app = place.application === undefined ? '' : ` --app ${place.application}`;
  if (place.isMainStore) return `Read all of it: memdb export${app} --store main --prefix ${shellWord(key)}`;
  if (place.database === 0) return `Read it with a Redis client (memdb redis-url --database 0): ${readMore}`;
  return `Read more of it: memdb redis${app} --database ${place.number} ${readMore.replace('KEY', () => shellWord(key))}`;
}
