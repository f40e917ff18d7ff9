import { checkDeletedParts, deleteKey, deleteKeys, type KeyPage } from '@memdb/client/tools';
import { byteText } from '@memdb/protocol';
import type { Command } from 'commander';
import { contentsText, ExtraCounts } from '../../migrate/space-extras.js';
import { withRetries } from '../../migrate/target/attempt.js';
import { keyPages } from '../../migrate/target/scan-database.js';
import { CliError, ExitCode } from '../../terminal/cli-error.js';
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
    .option('--dry-run', 'with --prefix: only count the keys and spaces')
    .option('--yes', 'with --prefix: do not ask');
  addDataOptions(addKeyspaceOptions(command), { consistency: 'quorum' }).action(
    async (key: string | undefined, options: DeleteOptions) => {
      const { prefix, database } = options;
      if ((key === undefined) === (prefix === undefined)) command.error('error: delete takes either KEY or --prefix');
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

/** How to delete all that a place holds, which `--prefix` refuses to do. */
function adviceToEmpty(place: Place): string {
  const app = place.application === undefined ? '' : ` --app ${place.application}`;
  if (place.space !== undefined) return `To delete ${place.text} with all its keys, use memdb space drop${app}`;
  if (place.isMainStore)
    return `Delete the keys of ${place.text} by their prefixes, which memdb usage${app} lists. memdb app remove ${place.application} deletes both its stores`;
  return `To delete all keys of ${place.text}, run memdb redis${app} --database ${place.number} FLUSHDB`;
}

/** What a deletion has found or deleted. A space is one of the `names`. */
class Tally {
  names = 0;
  spaces = 0;
  keysInSpaces = 0;
  readonly extras: ExtraCounts = new ExtraCounts();

  add(names: number, { spaceSizes = [], jobs, receipts }: KeyPage): void {
    this.extras.add({ jobs, receipts });
    this.names += names;
    this.spaces += spaceSizes.length;
    for (const size of spaceSizes) this.keysInSpaces += size;
  }

  /** Such as "2 keys and 301 spaces with 4,402 keys". */
  get text(): string {
    const say = (count: number, noun: string): string =>
      `${count.toLocaleString('en')} ${noun}${count === 1 ? '' : 's'}`;
    const keys = say(this.names - this.spaces, 'key');
    if (this.spaces === 0) return keys;
    const extras = this.extras.total === 0 ? '' : `, ${contentsText(this.extras)}`;
    const spaces = `${say(this.spaces, 'space')} with ${say(this.keysInSpaces, 'key')}${extras}`;
    return this.names === this.spaces ? spaces : `${keys} and ${spaces}`;
  }
}

async function deletePrefix(place: Place, prefix: string, options: DeleteOptions, context: CliContext): Promise<void> {
  if (prefix === '') throw new CliError('usage', ExitCode.usage, `the prefix is empty. ${adviceToEmpty(place)}`);
  const { database = 0, timeout = TIMEOUT_MS, dryRun = false, yes = false } = options;
  const { client } = place;
  const pages = () => keyPages(client, place, prefix, { timeoutMs: timeout, sizesSpaces: true });
  const progress = makeProgressPrinter(context);
  const describe = ({ text, spaces }: Tally): string =>
    `${text}${spaces === 0 ? '' : ','} with the prefix ${JSON.stringify(prefix)} in ${place.text}`;
  const checkKey = checkDeletedParts({ prefix: byteText(Buffer.from(prefix)), ends: [] });
  const [counted, deleted] = [new Tally(), new Tally()];
  for await (const page of pages()) {
    for (const name of page.names) checkKey?.(byteText(name));
    counted.add(page.names.length, page);
    progress(`counted ${counted.text} so far`);
  }
  const elsewhere = (counted.names === 0 || place.isMainStore) && (await noteKeysElsewhere(context, place, prefix));
  const report = ({ spaces, keysInSpaces, extras: { jobs, receipts } }: Tally, text: string): void =>
    context.report.result(
      {
        prefix,
        database,
        counted: counted.names,
        deleted: deleted.names,
        spaces,
        keysInSpaces,
        ...(jobs + receipts > 0 && { jobs, receipts }),
        ...elsewhere,
      },
      `${text}\n`,
    );
  if (dryRun || counted.names === 0) return report(counted, `${describe(counted)}; nothing was deleted`);
  await confirm(`Delete ${describe(counted)}?`, yes, context);
  context.mayWrite = true;
  context.partlyDone = 'Some of the keys may be deleted; run the command again for the others.';
  let listed = 0;
  for await (const page of pages()) {
    const { names } = page;
    deleted.add(await withRetries(() => deleteKeys(client, place, names, callOptions(options))), page);
    listed += names.length;
    progress(`deleted ${deleted.text}, of ${counted.text}`);
  }
  const locks = listed === deleted.names ? '' : `; held locks stay: ${listed - deleted.names}`;
  report(deleted, `deleted ${describe(deleted)}${locks}`);
}
