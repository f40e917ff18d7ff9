import { ALL_KEYS_COMMANDS } from './all-keys.js';
import { BIT_FIELD_COMMANDS } from './bit-fields.js';
import { BITMAP_COMMANDS } from './bitmaps.js';
import { COMBINATION_COMMANDS } from './collections/combinations.js';
import { FIELD_EXPIRY_COMMANDS } from './collections/field-expiry.js';
import { HASH_COMMANDS } from './collections/hashes.js';
import { LIST_COMMANDS } from './collections/lists.js';
import { POP_COMMANDS } from './collections/pops.js';
import { SET_COMMANDS } from './collections/sets.js';
import { SORT_COMMANDS } from './collections/sort.js';
import { SORTED_SET_COMMANDS } from './collections/sorted-sets.js';
import { STREAM_READ_COMMANDS } from './collections/stream-reads.js';
import { STREAM_COMMANDS } from './collections/streams.js';
import { type Command, command } from './command.js';
import { describeCommands } from './command-info.js';
import { CONNECTION_COMMANDS } from './connection-commands.js';
import { DUMP_COMMANDS } from './dump.js';
import { EXPIRY_COMMANDS } from './expiry.js';
import { FUNCTION_COMMANDS } from './functions/function-calls.js';
import { PLACE_COMMANDS } from './geo/places.js';
import { GEO_SEARCH_COMMANDS } from './geo/searches.js';
import { PENDING_COMMANDS } from './groups/pending.js';
import { XGROUP } from './groups/xgroup.js';
import { XINFO } from './groups/xinfo.js';
import { GROUP_READ_COMMANDS } from './groups/xreadgroup.js';
import { HYPERLOGLOG_COMMANDS } from './hyperloglog/hyperloglogs.js';
import { KEY_COMMANDS } from './keys.js';
import { NUMBER_COMMANDS } from './numbers.js';
import { OBJECT_COMMAND } from './object.js';
import { RENAME_COMMANDS } from './rename.js';
import { SCRIPT_COMMANDS } from './script-commands.js';
import { SERVER_COMMANDS } from './server-commands.js';
import { STRING_COMMANDS } from './strings.js';

const ROWS: readonly Command[] = [
  ...STRING_COMMANDS,
  ...NUMBER_COMMANDS,
  ...BITMAP_COMMANDS,
  ...BIT_FIELD_COMMANDS,
  ...HYPERLOGLOG_COMMANDS,
  ...KEY_COMMANDS,
  OBJECT_COMMAND,
  ...EXPIRY_COMMANDS,
  ...DUMP_COMMANDS,
  ...RENAME_COMMANDS,
  ...ALL_KEYS_COMMANDS,
  ...HASH_COMMANDS,
  ...FIELD_EXPIRY_COMMANDS,
  ...SET_COMMANDS,
  ...SORTED_SET_COMMANDS,
  ...PLACE_COMMANDS,
  ...GEO_SEARCH_COMMANDS,
  ...COMBINATION_COMMANDS,
  ...LIST_COMMANDS,
  ...POP_COMMANDS,
  ...SORT_COMMANDS,
  ...STREAM_COMMANDS,
  ...STREAM_READ_COMMANDS,
  ...GROUP_READ_COMMANDS,
  ...PENDING_COMMANDS,
  XGROUP,
  XINFO,
  ...SCRIPT_COMMANDS,
  ...FUNCTION_COMMANDS,
  ...SERVER_COMMANDS,
  ...CONNECTION_COMMANDS,
  command({
    name: 'command',
    arity: -1,
    flags: ['fast'],
    group: 'connection',
    serve: (given) => describeCommands(given, COMMANDS),
  }),
];

/** The commands that clients may send. */
export const COMMANDS: readonly Command[] = ROWS.filter(({ group }) => group !== 'internal');

const BY_NAME: ReadonlyMap<string, Command> = new Map(
  ROWS.flatMap((row) => [row.name, row.name.toUpperCase()].map((name) => [name, row] as const)),
);
const NAME_LENGTH_MAX = 32;

/** Finds a command by its name in any case, also one that only proposers take. Hot path. */
export function findSentCommand(name: string): Command | undefined {
  return name.length > NAME_LENGTH_MAX ? undefined : (BY_NAME.get(name) ?? BY_NAME.get(name.toLowerCase()));
}

/** Finds a command that clients may send. Hot path. */
export function findCommand(name: string): Command | undefined {
  const found = findSentCommand(name);
  return found?.group === 'internal' ? undefined : found;
}

/** Whether the command with this name only reads keys. */
export function isReadOnlyCommand(name: string): boolean {
  return findCommand(name)?.flags.includes('readonly') === true;
}
