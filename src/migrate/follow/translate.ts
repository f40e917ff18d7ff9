import { isAtomicDatabase } from '../../model/database-prefix.js';
import { findCommand } from '../../redis/commands/table.js';
import { idOf } from '../key-address.js';
import type { CommandKeys } from '../known-commands.js';
import { isKnownCommand } from '../known-commands.js';
import { textOf } from '../replies.js';
import type { Selection } from '../selection.js';
import type { TargetWrite } from './command-writer.js';
import type { Deadlines } from './deadlines.js';
import { withHeldExpiries } from './expiry-commands.js';
import type { SourceCommand } from './feed.js';
import { asScript } from './rewrites.js';

/** Turns the commands of a source into writes for MemDB. What cannot be repeated there makes its keys stale. */

export interface Translation {
  readonly selection: Selection;
  readonly deadlines: Deadlines;
  /** Whether the source has the key, as far as the follower knows. It may have ended with its last element. */
  readonly isKnown: (id: string) => boolean;
  readonly setKnown: (id: string, isKnown: boolean) => void;
  readonly onWrite: (write: Omit<TargetWrite, 'isJoined'>) => void;
  /** The key must be copied anew. */
  readonly onStale: (id: string) => void;
  /** Only its expiry must be. */
  readonly onStaleExpiry: (id: string) => void;
  readonly hasStaleExpiry: (id: string) => boolean;
  /** When the source ran the command; undefined if that was too long ago to tell. */
  readonly ranAtMs: () => number | undefined;
  readonly nowMs: () => number;
}

/** The id of a key of the source in MemDB; undefined if it is not selected. */
export function idIn({ selection }: Translation, database: number, key: Uint8Array): string | undefined {
  const address = selection.addressOf(database, key);
  return typeof address === 'object' ? idOf(address) : undefined;
}

/** The keys that `MOVE` and `COPY … DB` write; undefined for other commands. */
export function keysInTwoDatabases({
  database,
  name,
  args,
}: SourceCommand): [database: number, key: Uint8Array][] | undefined {
  if (name === 'move')
    return [
      [database, args[0]],
      [Number(textOf(args[1])), args[0]],
    ];
  const at = name === 'copy' ? args.findIndex((word, index) => index > 1 && textOf(word).toLowerCase() === 'db') : -1;
  return at === -1 ? undefined : [[Number(textOf(args[at + 1])), args[1]]];
}

export function markStale(context: Translation, keys: readonly (readonly [database: number, key: Uint8Array])[]): void {
  for (const [database, key] of keys) {
    const id = idIn(context, database, key);
    if (id !== undefined) context.onStale(id);
  }
}

export function translate(command: SourceCommand, keys: CommandKeys, context: Translation): void {
  const { database, name, args } = command;
  const [written, read] = [keys.written, keys.read].map((some) =>
    some.flatMap((key) => idIn(context, database, key) ?? []),
  );
  if (written.length === 0) return;
  const all = [...written, ...read];
  const isSelected = all.length === keys.written.length + keys.read.length;
  const isOneTransaction = isAtomicDatabase(all[0].charCodeAt(0)) || all.every((id) => id === all[0]);
  // A key that the source lacks may be in MemDB from before.
  let isExact = read.every(context.isKnown);
  const [id] = written;
  const row = findCommand(name);
  const startMs = (): number => {
    const ranAtMs = context.ranAtMs();
    // Only the expiry of a whole key can be fetched without its value.
    if (ranAtMs === undefined && row?.group === 'hash') isExact = false;
    else if (ranAtMs === undefined) context.onStaleExpiry(id);
    return ranAtMs ?? context.nowMs();
  };
  const expiry = {
    hold: (field: string | undefined, atMs: number): number => context.deadlines.set(id, field, atMs),
    onReplaced: (): void => context.deadlines.delete(id),
    startMs,
  };
  const script = asScript(command);
  const mayRun =
    isSelected && isOneTransaction && row?.replay !== 'never' && (script !== undefined || isKnownCommand(name));
  const commands = mayRun ? (withHeldExpiries(name, args, expiry) ?? [script ?? [name, ...args]]) : [];
  if (row?.replay === 'rounded' || (row?.replay === 'summed' && read.length > 2)) isExact = false;
  if (name === 'del') context.deadlines.delete(id);
  for (const one of commands.length === 0 ? [] : written) {
    const replaces = name === 'del' || (commands[0][0] === 'set' && commands[0][3] !== 'keepttl');
    if (!replaces && !context.isKnown(one)) context.onWrite({ words: ['del', one.slice(1)], written: [one] });
    context.setKnown(one, name !== 'del');
  }
  for (const words of commands) context.onWrite({ words, written, read });
  if (mayRun && row?.replay === 'with-expiry')
    isExact = carryExpiry(read[0] ?? id, written[written.length - 1], context) && isExact;
  if (commands.length === 0 || !isExact) for (const one of written) context.onStale(one);
}

/** Holds the expiry that a key has got from another one. Returns false if fields have expiries too. */
function carryExpiry(from: string, to: string, context: Translation): boolean {
  const { deadlines } = context;
  if (deadlines.hasExpiringFields(from)) return false;
  const atMs = deadlines.copy(from, to);
  // The first key may have lost its expiry meanwhile. The second is stale if the first has expired in MemDB.
  if (atMs !== undefined)
    context.onWrite({ words: ['pexpireat', to.slice(1), atMs, 'xx'], written: [to], read: [from] });
  if (context.hasStaleExpiry(from)) context.onStaleExpiry(to);
  return true;
}
