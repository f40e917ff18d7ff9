import type { KeyEntry } from '../../migrate/entry.js';
import type { WriteOptions } from '../../migrate/target/write-options.js';
import { RedisError } from '../../redis/commands/core/reply.js';
import { NO_LIBRARIES } from '../../redis/commands/functions/libraries.js';
import { decodeLibraries, StoredLibraries } from '../../redis/commands/functions/stored-libraries.js';
import { ClientDatabase } from '../../remote-redis/client-database.js';

/** Adds the libraries in the parts of their stored hash to those of the cluster, in one step. */
export async function restoreLibraries(
  parts: Iterable<KeyEntry>,
  { client, nowMs, keepsExisting, onRefused }: WriteOptions & Required<Pick<WriteOptions, 'onRefused'>>,
): Promise<void> {
  const stored = new StoredLibraries(new ClientDatabase(client, { nowMs, prefix: undefined }), {
    libraries: NO_LIBRARIES,
  });
  try {
    const { all } = decodeLibraries([...parts].flatMap((part) => (part.kind === 'key' ? [] : part.elements)));
    await stored.change((before) => before.with(all.filter(({ name }) => !keepsExisting || !before.get(name))));
  } catch (error) {
    if (!(error instanceof RedisError)) throw error;
    onRefused('the libraries of functions', error.message);
  }
}
