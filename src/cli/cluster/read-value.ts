import {
  type Client,
  type CollectionPreview,
  MemDbError,
  previewCollection,
  type ReadOptions,
  type Version,
} from '@memdb/client';
import { storedKeyOf } from '@memdb/client/tools';
import { shellWord } from '../../terminal/text-table.js';
import type { Place } from './place.js';

const ATTEMPTS_MAX = 10;

/** Reads a key's value, or the beginning of its collection or space. */
export async function readKey(place: Place, key: string, options: ReadOptions): Promise<Version | CollectionPreview> {
  const { client, database, space } = place;
  const stored = storedKeyOf({ database, space, name: Buffer.from(key) });
  const relay: Pick<Client, 'relayCommands'> = {
    relayCommands: (_key, commands, isWrite, given) =>
      client.relayCommands(stored, commands, isWrite, space === undefined ? given : { ...given, space: true }),
  };
  // The collection may have gone since, as a queue does with its last element. A type that has no preview stays, and fails.
  for (let attempt = 1; ; attempt++) {
    try {
      return await place.calls.getVersion(key, options);
    } catch (error) {
      if (!(error instanceof MemDbError) || error.code !== 'wrong-type' || attempt === ATTEMPTS_MAX) throw error;
      const preview = await previewCollection(relay, key, options);
      if (preview !== undefined) return preview;
    }
  }
}

/** Says how to read all of a collection. */
export function readingAdvice(place: Place, key: string, { type, readMore }: CollectionPreview): string {
  const app = place.application === undefined ? '' : ` --app ${place.application}`;
  if (type === 'space') return `List its keys: memdb keys${app} --space ${shellWord(key)}`;
  const more = readMore.replace('KEY', () => shellWord(key));
  if (place.space !== undefined)
    return `Read more of it: memdb redis${app} --space ${shellWord(`${place.space}`)} ${more}`;
  if (place.isMainStore) return `Read all of it: memdb export${app} --store main --prefix ${shellWord(key)}`;
  if (place.database === 0) return `Read it with a Redis client (memdb redis-url --database 0): ${readMore}`;
  return `Read more of it: memdb redis${app} --database ${place.number} ${more}`;
}
