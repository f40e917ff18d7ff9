import { type Command, Option } from 'commander';
import { Selection } from '../../migrate/selection.js';
import { parseRedisUrl } from '../../migrate/source/redis-address.js';
import type { RedisSourceOptions } from '../../migrate/source/redis-source.js';
import { dialSocket } from '../../platform/network/dial-socket.js';
import { SystemTimers } from '../../platform/process/system-time.js';
import { CliError, ExitCode } from '../../terminal/cli-error.js';
import type { DataOptions } from '../cluster/connection.js';
import type { CliContext } from '../context/cli-context.js';
import { addPlaceOptions, databaseOption, spaceOption } from './database-option.js';

/** The options by which `import` and `compare` choose keys of a source, and their place in MemDB. */
export interface SourceOptions extends DataOptions {
  readonly database?: number;
  readonly allDatabases?: true;
  readonly fromDatabase?: number;
  readonly atomic?: true;
  readonly prefix?: string;
  readonly space?: string;
  readonly skipOtherTypes?: true;
}

/** Request timeout of these commands. It is longer than the client's default, because their requests queue. */
export const TIMEOUT_MS = 10_000;
export const URL_OF_SOURCE = 'redis://HOST:6379; its password may be given in REDISCLI_AUTH';

export function addSourceOptions(command: Command): Command {
  return addPlaceOptions(command, {
    app: 'this application: its Redis store, and its main store for counters and for lines with "store":"main"',
    database:
      "MemDB's database, or with --app that of its Redis store; 16 to 255 are atomic (default: that of the source)",
  })
    .option('--all-databases', 'read all databases of the server, and not only that of its URL')
    .addOption(
      databaseOption('read only this database of the server or file', '--from-database').conflicts('allDatabases'),
    )
    .addOption(new Option('--atomic', 'take atomic databases: add 16 to each number').conflicts('database'))
    .option('--prefix <text>', 'only keys that begin so')
    .addOption(spaceOption('only this space of a file').conflicts(['prefix', 'fromDatabase', 'atomic', 'from', 'with']))
    .option('--skip-other-types', 'do not fail because of the types of Redis modules');
}

/** The error for a missing file would repeat the URL with its password. */
export function refuseUrlAsFile(file: string | undefined, option: string): void {
  if (/^\w{2,}[\w+-]*:\/\//.test(file ?? ''))
    throw new CliError('usage', ExitCode.usage, `a URL is no file: name a running Redis with ${option} redis://HOST`);
}

export function redisSourceOptions(
  url: string,
  options: SourceOptions,
  { io, report }: CliContext,
): RedisSourceOptions {
  const onNote = (text: string): void => report.note(`memdb: ${text}`);
  const address = parseRedisUrl(url, {
    onNote,
    password: io.environment.REDISCLI_AUTH,
    timeoutMs: options.timeout ?? TIMEOUT_MS,
    readFile: (path) => io.readFile(path),
  });
  if (options.allDatabases && options.database !== undefined)
    throw new CliError(
      'usage',
      ExitCode.usage,
      '--database takes the keys of one database, so it excludes --all-databases',
    );
  const source = options.allDatabases ? undefined : (options.fromDatabase ?? address.db);
  if (address.db !== 0 && source !== address.db)
    onNote(
      `database ${address.db} in the URL has no effect beside ${options.allDatabases ? '--all-databases' : '--from-database'}`,
    );
  return {
    address,
    selection: new Selection({ ...options, source }),
    dial: dialSocket,
    timers: new SystemTimers(),
    nowMs: () => io.nowMs(),
    onNote,
  };
}
