import { collectionTypeName } from '@memdb/protocol';
import { STRING_TYPE } from '../../../collections/entry.js';
import { recordBytes } from '../../../model/record.js';
import { numberOf, OptionReader, syntaxError } from '../core/arguments.js';
import {
  ALL_ARGUMENTS,
  type Command,
  commandsOf,
  described,
  READS_PART,
  type RowOptions,
  splitByKey,
} from '../core/command.js';
import { Status } from '../core/reply.js';
import { helpOf, subcommandOf } from '../core/subcommands.js';

/** Commands on keys of any type. */

const { read, write } = commandsOf('keyspace');

const COUNTING_KEYS: RowOptions = {
  keys: ALL_ARGUMENTS,
  plain: () => 'presence',
  split: splitByKey(1, (replies) => replies.reduce<number>((total, reply) => total + Number(reply), 0)),
};

/** A type as TYPE spells it. */
export function typeName(type: number | undefined): string {
  return type === undefined ? 'none' : (collectionTypeName(type) ?? 'string');
}

/** MEMORY USAGE: the bytes that the key's record, or its elements, take on each replica. */
const memory: Command['run'] = (keys, args) => {
  if (subcommandOf('memory', args) === 'HELP') return helpOf('memory');
  const options = new OptionReader(args, 2);
  while (!options.isExhausted) if (options.option() !== 'SAMPLES' || numberOf(options.value()) < 0) syntaxError();
  const entry = keys.get(args[1]);
  if (entry === undefined) return null;
  const { length } = args[1];
  return entry.type === STRING_TYPE ? recordBytes(length, entry.bytes) : recordBytes(length, 0) + entry.bytes;
};

const count: Command['run'] = (keys, args) => args.filter((name) => keys.has(name)).length;
const remove: Command['run'] = (keys, args) => args.filter((name) => keys.delete(name)).length;

const USAGE = `
del unlink; key ...; Deletes keys of any type.
exists touch; key ...; Counts how many of these keys exist.
type; key; What a key holds.
`;

export const KEY_COMMANDS: readonly Command[] = described(USAGE, [
  read('exists', -2, count, { ...COUNTING_KEYS, isPeek: true }),
  read('touch', -2, count, COUNTING_KEYS),
  write('del', -2, remove, COUNTING_KEYS),
  write('unlink', -2, remove, COUNTING_KEYS),
  read('type', 2, (keys, [name]) => new Status(typeName(keys.typeOf(name))), { ...READS_PART, isPeek: true }),
  read('memory', -2, memory, { flags: ['readonly'], keys: [2, 2, 1], ...READS_PART, isPeek: true }),
]);
