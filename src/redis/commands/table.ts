import type { ElementsTypeName } from '@memdb/protocol';
import { COMBINATION_COMMANDS } from './collections/combinations.js';
import { POP_COMMANDS } from './collections/pops.js';
import { SORT_COMMANDS } from './collections/sort.js';
import { type Command, command } from './core/command.js';
import { ALL_PORTS, type Port } from './core/command-facts.js';
import { FUNCTION_COMMANDS } from './functions/function-calls.js';
import { PLACE_COMMANDS } from './geo/places.js';
import { GEO_SEARCH_COMMANDS } from './geo/searches.js';
import { FIELD_EXPIRY_COMMANDS } from './hashes/field-expiry.js';
import { HASH_COMMANDS } from './hashes/hashes.js';
import { HYPERLOGLOG_COMMANDS } from './hyperloglog/hyperloglogs.js';
import { ALL_KEYS_COMMANDS } from './keys/all-keys.js';
import { CHANGE } from './keys/change.js';
import { commitCommands } from './keys/commit.js';
import { DUMP_COMMANDS } from './keys/dump.js';
import { EXPIRY_COMMANDS } from './keys/expiry.js';
import { INDEX_COMMANDS } from './keys/indexes.js';
import { JOB_COMMANDS } from './keys/jobs.js';
import { KEY_COMMANDS } from './keys/keys.js';
import { OBJECT_COMMAND } from './keys/object.js';
import { RANGE } from './keys/range.js';
import { RENAME_COMMANDS } from './keys/rename.js';
import { SPACE_COMMANDS } from './keys/space.js';
import { SPACE_READS } from './keys/space-reads.js';
import { LIST_COMMANDS } from './lists/lists.js';
import { describeCommands } from './server/command-info.js';
import { CONNECTION_COMMANDS } from './server/connection-commands.js';
import { SCRIPT_COMMANDS } from './server/script-commands.js';
import { SERVER_COMMANDS } from './server/server-commands.js';
import { SET_COMMANDS } from './sets/sets.js';
import { SORTED_SET_COMMANDS } from './sorted-sets/sorted-sets.js';
import { PENDING_COMMANDS } from './streams/groups/pending.js';
import { XGROUP } from './streams/groups/xgroup.js';
import { XINFO } from './streams/groups/xinfo.js';
import { GROUP_READ_COMMANDS } from './streams/groups/xreadgroup.js';
import { STREAM_READ_COMMANDS } from './streams/stream-reads.js';
import { STREAM_COMMANDS } from './streams/streams.js';
import { BIT_FIELD_COMMANDS } from './strings/bit-fields.js';
import { BITMAP_COMMANDS } from './strings/bitmaps.js';
import { NUMBER_COMMANDS } from './strings/numbers.js';
import { STRING_COMMANDS } from './strings/strings.js';

const COMMANDS_OF_TYPES: Readonly<Record<ElementsTypeName, readonly Command[]>> = {
  hash: [...HASH_COMMANDS, ...FIELD_EXPIRY_COMMANDS],
  set: SET_COMMANDS,
  zset: [...SORTED_SET_COMMANDS, ...PLACE_COMMANDS, ...GEO_SEARCH_COMMANDS, ...COMBINATION_COMMANDS],
  list: [...LIST_COMMANDS, ...POP_COMMANDS, ...SORT_COMMANDS],
  stream: [...STREAM_COMMANDS, ...STREAM_READ_COMMANDS, ...GROUP_READ_COMMANDS, ...PENDING_COMMANDS, XGROUP, XINFO],
};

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
  RANGE,
  CHANGE,
  ...SPACE_COMMANDS,
  ...SPACE_READS,
  ...INDEX_COMMANDS,
  ...JOB_COMMANDS,
  ...commitCommands(findSentCommand),
  ...Object.values(COMMANDS_OF_TYPES).flat(),
  ...SCRIPT_COMMANDS,
  ...FUNCTION_COMMANDS,
  ...SERVER_COMMANDS,
  ...CONNECTION_COMMANDS,
  command({
    name: 'command',
    arity: -1,
    flags: ['fast'],
    group: 'connection',
    ports: ALL_PORTS,
    serve: (args) => describeCommands(args, COMMANDS),
  }),
];

/** The commands that clients may send to a port for data. */
export const COMMANDS: readonly Command[] = ROWS.filter(isForData);

export function commandsAt(port: Port): readonly Command[] {
  return ROWS.filter(({ ports }) => ports.includes(port));
}

function isForData({ ports }: Command): boolean {
  return ports.includes('plain') || ports.includes('cluster');
}

const BY_NAME: ReadonlyMap<string, Command> = new Map(
  ROWS.flatMap((row) => [row.name, row.name.toUpperCase()].map((name) => [name, row] as const)),
);
const NAME_LENGTH_MAX = 32;

/** Finds a command by its name in any case, also one that only proposers take. Hot path. */
export function findSentCommand(name: string): Command | undefined {
  return name.length > NAME_LENGTH_MAX ? undefined : (BY_NAME.get(name) ?? BY_NAME.get(name.toLowerCase()));
}

/** Finds one of `COMMANDS`. Hot path. */
export function findCommand(name: string): Command | undefined {
  const found = findSentCommand(name);
  return found !== undefined && isForData(found) ? found : undefined;
}

/** Finds a command that this port serves. Hot path. */
export function findCommandAt(port: Port, name: string): Command | undefined {
  const found = findSentCommand(name);
  return found?.ports.includes(port) === true ? found : undefined;
}

/** Whether the command with this name only reads keys. */
export function isReadOnlyCommand(name: string): boolean {
  return findCommand(name)?.flags.includes('readonly') === true;
}
