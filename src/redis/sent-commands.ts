import { createHash } from 'node:crypto';
import { type CommandWords, ownCopy, textBytes } from '@memdb/protocol';
import { LONG_COMMANDS } from '../model/long-commands.js';
import { Rights } from '../model/rights.js';
import type { Span } from '../model/span.js';
import type { Arguments } from './commands/arguments.js';
import { PROPOSER_COMMANDS } from './commands/atomic/table.js';
import { MEMBERS_COMMAND } from './commands/collections/combinations.js';
import { POP_COMMAND } from './commands/collections/pops.js';
import { READ_STREAM_COMMAND } from './commands/collections/stream-reads.js';
import { type Command, commandFinder, type FindCommand } from './commands/command.js';
import { ByteStringCache, equalsByteRange } from './commands/recent-words.js';
import { COMMANDS } from './commands/table.js';

/**
 * The commands of a `query` or `execute` (PROTOCOL.md, "Commands"). The node that checks a sender's rights and the
 * proposer that runs the commands both read them with this code, so they cannot understand them differently.
 */

function finderWithInternalCommands(commands: ReadonlyMap<string, Command>): FindCommand {
  const all = new Map(commands);
  for (const command of [MEMBERS_COMMAND, POP_COMMAND, READ_STREAM_COMMAND]) all.set(command.name, command);
  return commandFinder(() => all);
}

export const findCommand: FindCommand = finderWithInternalCommands(COMMANDS);
export const findAtomicCommand: FindCommand = finderWithInternalCommands(PROPOSER_COMMANDS);
export const ROOT: Uint8Array = textBytes('memdb.root');
export const ADOPT: Uint8Array = textBytes('memdb.adopt');
const RIGHTS = textBytes('memdb.rights');
/** The rights that have arrived lately, by their encoding. */
const decodedRights: ByteStringCache<Rights> = new ByteStringCache();

/** Malformed commands come as one command without a name. Hot path. */
export function decodeCommands({ bytes, view, start, length }: Span): Arguments[] {
  const commands: Uint8Array[][] = [];
  const end = start + length;
  for (let at = start + 1; at < end; ) {
    const words: Uint8Array[] = [];
    let left = at + 4 <= end ? view.getUint32(at, true) : -1;
    for (at += 4; left > 0 && at + 4 <= end; left--) {
      const from = at + 4;
      at = from + view.getUint32(at, true);
      words.push(bytes.subarray(from, at));
    }
    if (left !== 0 || at > end) return [[]];
    commands.push(words);
  }
  return commands;
}

/** `memdb.rights json`: as the first command, it restricts the scripts and listings of the others. It has no reply. */
export function rightsCommand({ keyId, grants }: Rights): CommandWords {
  const json = JSON.stringify([keyId, grants]);
  // The proposer's cache hashes the last bytes, which would be alike for most keys.
  const digest = createHash('sha256').update(json).digest('base64url').slice(0, 8);
  return [RIGHTS, Buffer.from(JSON.stringify([keyId, grants, digest]))];
}

/** Removes a leading `memdb.long` from the commands, and returns whether there was one. Hot path. */
export function takeLong(commands: Arguments[]): boolean {
  const isLong = commands[0]?.length === 1 && equalsByteRange(LONG_COMMANDS, commands[0][0]);
  if (isLong) commands.shift();
  return isLong;
}

/** Removes a leading `memdb.rights` from the commands, and returns its rights. Hot path. */
export function takeRights(commands: Arguments[]): Rights | undefined {
  const [first] = commands;
  if (first?.length !== 2 || !equalsByteRange(RIGHTS, first[0])) return undefined;
  commands.shift();
  let rights = decodedRights.get(first[1]);
  if (rights !== undefined) return rights;
  try {
    const [keyId, grants] = JSON.parse(Buffer.from(first[1]).toString());
    rights = new Rights(`${keyId}`, grants);
  } catch {
    // Only a client can have written this. Its commands become one malformed command.
    commands.splice(0, commands.length, []);
    return undefined;
  }
  decodedRights.set(ownCopy(first[1], 0, first[1].length), rights);
  return rights;
}
