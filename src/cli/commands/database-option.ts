import { type Command, InvalidArgumentError, Option } from 'commander';
import { DATABASE_ADVICE, parseDatabaseNumber } from '../../migrate/key-address.js';

const IN_DATABASE = 'in this Redis database; with --app, in that of its Redis store';
const IN_MAIN_STORE = "in this application's main store, which db.set writes, unless --database is given";

/** An option that names a Redis database. */
export function databaseOption(description: string, flag: string): Option {
  return new Option(`${flag} <number>`, description).argParser(parseDatabase);
}

/** Adds `--app` and `--database`. `--database shop/1`, as tables print it, stands for both. */
export function addPlaceOptions(
  command: Command,
  { app = IN_MAIN_STORE, database = IN_DATABASE }: { readonly app?: string; readonly database?: string } = {},
): Command {
  let owner: string | undefined;
  return command
    .option('--app <name>', app)
    .option('--database <number>', database, (text) => {
      owner = /^(.+)\//.exec(text)?.[1];
      return parseDatabase(owner === undefined ? text : text.slice(owner.length + 1));
    })
    .hook('preAction', () => {
      if (owner === undefined) return;
      if ((command.getOptionValue('app') ?? owner) !== owner)
        command.error('error: --app and --database name different applications');
      command.setOptionValue('app', owner);
    });
}

/** `--space`, which only the main store has. */
export function spaceOption(description = 'in this space'): Option {
  return new Option('--space <name>', description).conflicts('database').argParser(parseSpace);
}

/** A script with an unset variable must not reach the main store. */
export function parseSpace(name: string): string {
  if (name === '') throw new InvalidArgumentError('The name of a space is not empty.');
  return name;
}

/** Like `addPlaceOptions`, with `--space`. */
export function addKeyspaceOptions(command: Command): Command {
  return addPlaceOptions(command).addOption(spaceOption());
}

/** For a report on the whole cluster. */
export function addFilterOptions(command: Command): Command {
  return addPlaceOptions(command, {
    app: 'only this application, with its main store and its Redis store',
    database: 'only this Redis database; with --app, that of its Redis store',
  });
}

/** Adds `--app` to a command on `things` that no Redis database has. */
export function addMainStoreOptions(command: Command, things: string): Command {
  const refusal = new Option('--database <number>').hideHelp().argParser(() => {
    throw new InvalidArgumentError(
      `Leave it out: ${things} belong to no database. An application has them in its main store.`,
    );
  });
  return command.option('--app <name>', "in this application's main store").addOption(refusal);
}

function parseDatabase(text: string): number {
  const database = parseDatabaseNumber(text);
  if (database === undefined) throw new InvalidArgumentError(`Give ${DATABASE_ADVICE}.`);
  return database;
}
