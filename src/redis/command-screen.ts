import { type CommandWords, encodeCommands, OutgoingBuffer } from '@memdb/protocol';
import { databaseAt, isAtomicDatabase } from '../model/database-prefix.js';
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
    const access = isAtomic ? undefined : accessOfOnlyCommand(encoded);
    const missing = isAtomic
      ? granted.missingDatabase(database)
      : granted.missingKey(access ?? 'read', key.bytes, key.start, key.length);
    if (missing !== undefined || access !== undefined) return missing;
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
 * The right that the commands need to their key, if they are a single one that uses nothing else, such as HSET. That is
 * the usual case, and it is recognized without an allocation. Hot path.
 */
function accessOfOnlyCommand({ bytes, view, start, length }: Span): 'read' | 'write' | undefined {
  const end = start + length;
  const name = start + 9;
  if (name > end) return undefined;
  const words = view.getUint32(start + 1, true);
  let [at, left] = [start + 5, words];
  for (; left > 0 && at + 4 <= end; left--) at += 4 + view.getUint32(at, true);
  if (words === 0 || left !== 0 || at !== end) return undefined;
  const command = findCommand(bytes, name, view.getUint32(start + 5, true));
  if (command?.kind !== 'keys' || command.isSentWhole !== true) return undefined;
  return command.flags.includes('write') ? 'write' : 'read';
}
