import { JobCommand, OutgoingBuffer, textBytes } from '@memdb/protocol';
import { CLAIM } from '../../model/claim-words.js';
import { databaseAt, isAtomicDatabase } from '../../model/database-prefix.js';
import { latin1Of } from '../../model/page.js';
import type { Rights } from '../../model/rights.js';
import type { Span } from '../../model/span.js';
import { isFrame } from '../../model/transaction-frames.js';
import type { CommandsScreen } from '../../server/request-rights.js';
import type { Words } from '../commands/core/arguments.js';
import { fitsArity } from '../commands/core/command-facts.js';
import { CommandRights } from '../commands/core/command-rights.js';
import type { RootSeals } from '../commands/keys/root-seals.js';
import { findSentCommand } from '../commands/table.js';
import {
  ADOPT,
  appendCommand,
  decodeCommands,
  LONG,
  ROOT,
  rightsCommand,
  type SentCommand,
  UNCHANGED,
} from './sent-commands.js';

/**
 * Checks the commands that a restricted key sends to a proposer, at the node that receives them. One missing right
 * refuses them all. What only the proposer can check, it checks with the rights that are sent along.
 */
export class CommandScreen implements CommandsScreen {
  readonly #seals: RootSeals;
  readonly #out: OutgoingBuffer = new OutgoingBuffer();
  /** The `memdb.rights` command of each key. */
  readonly #rightsCommands: WeakMap<Rights, Words> = new WeakMap();

  constructor(seals: RootSeals) {
    this.#seals = seals;
  }

  /** Hot path. */
  admit(granted: Rights, key: Span, encoded: Span): string | undefined {
    if (isFrame(encoded)) return 'only a node sends a frame of transactions';
    const database = databaseAt(key.view, key.start, key.length);
    const isAtomic = isAtomicDatabase(database);
    const missing = isAtomic
      ? granted.missingDatabase(database)
      : granted.missingKey('read', key.bytes, key.start, key.length);
    if (missing !== undefined || isOneAllowedCommand(granted, isAtomic ? undefined : key, encoded)) return missing;
    const rights = new CommandRights(granted, database, isAtomic ? undefined : key.subarray());
    let isCheckedAtProposer = false;
    for (const sent of decodeCommands(encoded)) {
      const command = findSentCommand(sent.name);
      // The proposer answers a command that it does not know, or whose arity is wrong, with an error.
      if (command !== undefined && !fitsArity(command.arity, sent.args.length + 1)) continue;
      const lacking =
        command === undefined
          ? this.#missingForOtherCommand(rights, sent, isAtomic)
          : rights.missing(command, sent.args);
      if (lacking !== undefined) return lacking;
      isCheckedAtProposer ||=
        command === undefined ? sent.name === ROOT : command.script !== undefined || command.isListing;
    }
    if (isCheckedAtProposer) this.#prependRights(granted, encoded);
    return undefined;
  }

  /** The sender has the right to the space's key, and so to all names inside. Hot path. */
  admitInSpace(granted: Rights, encoded: Span): string | undefined {
    let isCheckedAtProposer = false;
    for (const sent of decodeCommands(encoded)) {
      const { name } = sent;
      const command = findSentCommand(name);
      const lacking =
        name === LONG || name === ADOPT
          ? this.#missingToStore(granted, sent)
          : missingQueue(granted, command?.name, sent.args);
      if (lacking !== undefined) return lacking;
      isCheckedAtProposer ||= name === ROOT || command?.script !== undefined;
    }
    if (isCheckedAtProposer) this.#prependRights(granted, encoded);
    return undefined;
  }

  /** What `memdb.long` and `memdb.adopt` need beyond the right to their key. */
  #missingToStore(granted: Rights, { name, args }: SentCommand): string | undefined {
    if (name === LONG) return granted.missingAll('write', undefined, 'an element above limits.max_value');
    const [, root = '', , , , seal = ''] = args;
    if (this.#seals.isSealed(textBytes(root), textBytes(seal))) return undefined;
    return granted.missingAll('write', undefined, 'memdb.adopt without the seal of memdb.root');
  }

  #missingForOtherCommand(rights: CommandRights, sent: SentCommand, isAtomic: boolean): string | undefined {
    const { name, args } = sent;
    if (name === UNCHANGED && isAtomic)
      return rights.missingKeys(
        'read',
        args.filter((_word, at) => at % 2 === 0),
      );
    if (name === LONG) return this.#missingToStore(rights.granted, sent);
    if (name === CLAIM) return rights.missingKeys('write', [args[0] ?? '']);
    if (name !== ADOPT) return undefined;
    return this.#missingToStore(rights.granted, sent) ?? rights.missingKeys('write', [args[0] ?? '']);
  }

  #prependRights(rights: Rights, encoded: Span): void {
    const { bytes, view, start, length } = encoded;
    const words = this.#rightsCommands.get(rights) ?? rightsCommand(rights);
    this.#rightsCommands.set(rights, words);
    const out = this.#out;
    out.clearAndShrink();
    // The first byte is the RESP version.
    out.appendRange(bytes, view, start, 1);
    appendCommand(out, words);
    out.appendRange(bytes, view, start + 1, length - 1);
    encoded.point(out.bytes, out.view, 0, out.end);
  }
}

/** Whoever adds a job needs the right to write the name of its queue. Hot path. */
function missingQueue(
  granted: Rights,
  command: string | undefined,
  args: readonly string[],
  at = 0,
): string | undefined {
  if (command === JobCommand.enqueue || command === JobCommand.load)
    return granted.missingKey('write', textBytes(args[at] ?? ''));
  if (command !== 'memdb.commit' || at !== 0) return undefined;
  // The proposer refuses a commit with any other count.
  for (let write = 0; Number(args[write]) >= 1; write += 1 + Number(args[write])) {
    const missing = missingQueue(granted, args[write + 1], args, write + 2);
    if (missing !== undefined) return missing;
  }
  return undefined;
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
  const command = findSentCommand(latin1Of(bytes, start + 9, start + 9 + Math.min(nameLength, 33)));
  if (command?.hasOneKey !== true) return false;
  const access = command.isWrite ? 'write' : 'read';
  if (key !== undefined) return access === 'read' || rights.allowsKey(access, key.bytes, key.start, key.length);
  const first = start + 9 + nameLength;
  return rights.allowsName(access, bytes, first + 4, view.getUint32(first, true));
}
