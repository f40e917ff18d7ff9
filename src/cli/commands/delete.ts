import { checkDeletedParts, deleteKey, deleteKeys } from '@memdb/client/tools';
import { byteText } from '@memdb/protocol';
import type { Command } from 'commander';
import { withRetries } from '../../migrate/target/attempt.js';
import { pagesOfDatabase } from '../../migrate/target/scan-database.js';
import { addDataOptions, callOptions, withClient } from '../cluster/connection.js';
import { noteKeyElsewhere, noteKeysElsewhere } from '../cluster/other-places.js';
import { Place, type PlaceOptions } from '../cluster/place.js';
import { type CliContext, confirm, makeProgressPrinter } from '../context/cli-context.js';
import { addKeyspaceOptions } from './database-option.js';

interface DeleteOptions extends PlaceOptions {
  readonly prefix?: string;
  readonly dryRun?: boolean;
  readonly yes?: boolean;
}

const TIMEOUT_MS = 2000;

/** `memdb delete KEY` and `memdb delete --prefix TEXT`. An absent key is not an error. */
export function registerDelete(program: Command, context: CliContext): void {
  const command: Command = program
    .command('delete')
    .description('delete a key, or all keys with a prefix after a count and a confirmation')
    .argument('[key]')
    .option('--prefix <text>', 'all keys that begin so, and all such spaces')
    .option('--dry-run', 'with --prefix: only count the keys')
    .option('--yes', 'with --prefix: do not ask');
  addDataOptions(addKeyspaceOptions(command), { consistency: 'quorum' }).action(
    async (key: string | undefined, options: DeleteOptions) => {
      const { prefix, database } = options;
      if ((key === undefined) === (prefix === undefined)) command.error('error: delete takes either KEY or --prefix');
      if (prefix === '')
        command.error('error: the prefix is empty; to delete all keys, run memdb redis FLUSHDB, or memdb space drop');
      if (key !== undefined && options.dryRun === true) command.error('error: --dry-run needs --prefix');
      await withClient(context, options, async (client) => {
        const place = await Place.of(client, database, options.space);
        if (key === undefined) return deletePrefix(place, prefix as string, options, context);
        context.mayWrite = true;
        await deleteKey(
          client,
          { database: place.database, space: place.space, name: Buffer.from(key) },
          callOptions(options),
        );
        const elsewhere = await noteKeyElsewhere(context, place, key, { isWrite: true });
        context.report.result({ key, deleted: true, ...elsewhere }, 'deleted\n');
      });
    },
  );
}

async function deletePrefix(place: Place, prefix: string, options: DeleteOptions, context: CliContext): Promise<void> {
  const { database = 0, timeout = TIMEOUT_MS, dryRun = false, yes = false } = options;
  const { client } = place;
  const pages = (): AsyncIterable<readonly Uint8Array[]> => pagesOfDatabase(client, place, prefix, timeout);
  const progress = makeProgressPrinter(context);
  const keysText = (count: number): string =>
    `${count} ${count === 1 ? 'key' : 'keys'} with the prefix ${JSON.stringify(prefix)} in ${place.text}`;
  const checkKey = checkDeletedParts({ prefix: byteText(Buffer.from(prefix)), ends: [] });
  let counted = 0;
  for await (const names of pages()) {
    for (const name of names) checkKey?.(byteText(name));
    counted += names.length;
    progress(`counted ${counted} keys so far`);
  }
  const elsewhere = (counted === 0 || place.isMainStore) && (await noteKeysElsewhere(context, place, prefix));
  if (dryRun || counted === 0) {
    context.report.result(
      { prefix, database, counted, deleted: 0, ...elsewhere },
      `${keysText(counted)}; nothing was deleted\n`,
    );
    return;
  }
  await confirm(`Delete ${keysText(counted)}?`, yes, context);
  context.mayWrite = true;
  context.partlyDone = 'Some of the keys may be deleted; run the command again for the others.';
  let [listed, deleted] = [0, 0];
  for await (const names of pages()) {
    deleted += await withRetries(() => deleteKeys(client, place, names, callOptions(options)));
    listed += names.length;
    progress(`deleted ${deleted} of ${counted} keys`);
  }
  const locks = listed === deleted ? '' : `; held locks stay: ${listed - deleted}`;
  context.report.result({ prefix, database, counted, deleted, ...elsewhere }, `deleted ${keysText(deleted)}${locks}\n`);
}
