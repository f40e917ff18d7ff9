import { type CommandWords, encodeCommands, OutgoingBuffer } from '@memdb/protocol';
import { databaseAt, isAtomicDatabase } from '../model/database-prefix.js';
import { LONG_COMMANDS } from '../model/long-commands.js';
import type { Rights } from '../model/rights.js';
import type { Span } from '../model/span.js';
import type { CommandsScreen } from '../server/request-rights.js';
import { fitsArity } from './commands/command.js';
import { CommandRights, LISTING_COMMANDS } from './commands/command-rights.js';
import { equalsByteRange } from './commands/recent-words.js';
import type { RootSeals } from './commands/root-seals.js';
import { UNCHANGED } from './commands/transaction.js';
import { ADOPT, decodeCommands, findAtomicCommand, findCommand, ROOT, rightsCommand } from './sent-commands.js';

const NO_BYTES = new Uint8Array(0);

/**
 * Checks the commands that a restricted key sends to a proposer, at the node that receives them. One missing right
 * refuses them all. What only the proposer can check, it checks with the rights that are sent along.
 */
export class CommandScreen implements CommandsScreen {
  readonly #seals: RootSeals;
  readonly #out: OutgoingBuffer = new OutgoingBuffer();
  /** The `memdb.rights` command of each key, encoded. */
  readonly #encodedRights: WeakMap<Rights, Uint8Array> = new WeakMap();

  constructor(seals: RootSeals) {
    this.#seals = seals;
  }

  /** Hot path. */
  admit(granted: Rights, key: Span, encoded: Span): string | undefined {
    const database = databaseAt(key.view, key.start, key.length);
    const isAtomic = isAtomicDatabase(database);
    const missing = isAtomic
      ? granted.missingDatabase(database)
      : granted.missingKey('read', key.bytes, key.start, key.length);
    if (missing !== undefined || isOneAllowedCommand(granted, isAtomic ? undefined : key, encoded)) return missing;
    const rights = new CommandRights(granted, database, isAtomic ? undefined : key.subarray());
    let isCheckedAtProposer = false;
    for (const words of decodeCommands(encoded)) {
      if (words.length === 0) continue;
      const command = (isAtomic ? findAtomicCommand : findCommand)(words[0]);
      // The proposer answers a command that it does not know, or whose arity is wrong, with an error.
      if (command !== undefined && !fitsArity(command.arity, words.length)) continue;
      const lacking =
        command === undefined
          ? this.#missingForInternalCommand(rights, words)
          : rights.missing(command, words.slice(1));
      if (lacking !== undefined) return lacking;
      isCheckedAtProposer ||=
        command === undefined
          ? equalsByteRange(ROOT, words[0])
          : command.kind === 'script' || LISTING_COMMANDS.has(command.name);
    }
    if (isCheckedAtProposer) this.#prependRights(granted, encoded);
    return undefined;
  }

  #missingForInternalCommand(rights: CommandRights, [name, ...given]: CommandWords): string | undefined {
    if (equalsByteRange(UNCHANGED, name))
      return rights.missingKeys(
        'read',
        given.filter((_word, at) => at % 2 === 0),
      );
    if (equalsByteRange(LONG_COMMANDS, name))
      return rights.granted.missingAll('write', undefined, 'an element above limits.max_value');
    if (!equalsByteRange(ADOPT, name)) return undefined;
    const [key = NO_BYTES, root = NO_BYTES, , , , seal = NO_BYTES] = given;
    if (this.#seals.isSealed(root, seal)) return rights.missingKeys('write', [key]);
    return rights.granted.missingAll('write', undefined, 'memdb.adopt without the seal of memdb.root');
  }

  #prependRights(rights: Rights, encoded: Span): void {
    const { bytes, view, start, length } = encoded;
    const head = this.#encodedRights.get(rights) ?? encodeCommands([rightsCommand(rights)], 0);
    this.#encodedRights.set(rights, head);
    const out = this.#out;
    out.clearAndShrink();
    out.append(head);
    // The first byte is the RESP version.
    out.bytes[0] = bytes[start];
    out.appendRange(bytes, view, start + 1, length - 1);
    encoded.point(out.bytes, out.view, 0, out.end);
  }
}

/**
 * Recognizes the usual case without an allocation: a single command whose only key is its first argument, such as HSET,
 * with the right to that key. `key` is undefined in an atomic database, where the argument names the key. Hot path.
 */
function isOneAllowedCommand(rights: Rights, key: Span | undefined, { bytes, view, start, length }: Span): boolean {
  const end = start + length;
  if (length < 5) return false;
  const words = view.getUint32(start + 1, true);
  let at = start + 5;
  let left = words;
  for (; left > 0 && at + 4 <= end; left--) at += 4 + view.getUint32(at, true);
  if (words < 2 || left !== 0 || at !== end) return false;
  const nameLength = view.getUint32(start + 5, true);
  const command = findCommand(bytes, start + 9, nameLength);
  if (command?.kind !== 'keys' || command.usedKeys !== undefined) return false;
  if (command.keys[0] !== 1 || command.keys[1] !== 1) return false;
  const access = command.flags.includes('write') ? 'write' : 'read';
  if (key !== undefined) return access === 'read' || rights.allowsKey(access, key.bytes, key.start, key.length);
  const first = start + 9 + nameLength;
  return rights.allowsName(access, bytes, first + 4, view.getUint32(first, true));
}
