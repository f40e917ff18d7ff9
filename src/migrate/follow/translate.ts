import { isAtomicDatabase } from '../../model/database-prefix.js';
import { idOf } from '../key-address.js';
import type { CommandKeys } from '../known-commands.js';
import { textOf, type Words } from '../replies.js';
import type { Selection } from '../selection.js';
import type { Deadlines } from './deadlines.js';
import { withHeldExpiries } from './expiry-commands.js';
import type { SourceCommand } from './feed.js';
import type { Step } from './step-writer.js';

/** Turns the writes of a source into steps for MemDB. What cannot be repeated there makes its keys stale. */

export interface Translation {
  readonly selection: Selection;
  readonly deadlines: Deadlines;
  /** Whether the source has the key, as far as the follower knows. It may have ended with its last element. */
  readonly isKnown: (id: string) => boolean;
  readonly setKnown: (id: string, isKnown: boolean) => void;
  readonly onStep: (step: Omit<Step, 'isJoined'>) => void;
  /** The key must be copied anew. */
  readonly onStale: (id: string) => void;
  /** When the source ran the command; undefined if that was too long ago to tell. */
  readonly ranAtMs: () => number | undefined;
  readonly nowMs: () => number;
  /** Whether the cluster runs the command. */
  readonly hasCommand: (name: string) => boolean;
}

/** Their effect depends on more than their keys, or they set an expiry in a way of their own. */
const NEVER_REPEATED: ReadonlySet<string> = new Set(['sort', 'restore', 'getex', 'hgetex', 'msetex', 'increx']);
const MOVES_EXPIRY: ReadonlySet<string> = new Set(['rename', 'renamenx', 'copy']);

/** The commands on several keys that are the same as one command for each. */
export function splitByKey(command: SourceCommand): readonly SourceCommand[] {
  const { database, name, given } = command;
  if (name === 'del' || name === 'unlink') return given.map((key) => ({ database, name: 'del', given: [key] }));
  if (name !== 'mset' && name !== 'msetnx') return [command];
  return given.flatMap((key, at) => (at % 2 === 0 ? [{ database, name: 'set', given: [key, given[at + 1]] }] : []));
}

/** The id of a key of the source in MemDB; undefined if it is not selected. */
function idIn({ selection }: Translation, database: number, key: Uint8Array): string | undefined {
  const address = selection.addressOf(database, key);
  return typeof address === 'object' ? idOf(address) : undefined;
}

/** The keys that `MOVE` and `COPY … DB` write; undefined for other commands. */
export function keysInTwoDatabases({
  database,
  name,
  given,
}: SourceCommand): [database: number, key: Uint8Array][] | undefined {
  if (name === 'move')
    return [
      [database, given[0]],
      [Number(textOf(given[1])), given[0]],
    ];
  const at = name === 'copy' ? given.findIndex((word, index) => index > 1 && textOf(word).toLowerCase() === 'db') : -1;
  return at === -1 ? undefined : [[Number(textOf(given[at + 1])), given[1]]];
}

export function markStale(context: Translation, keys: readonly (readonly [database: number, key: Uint8Array])[]): void {
  for (const [database, key] of keys) {
    const id = idIn(context, database, key);
    if (id !== undefined) context.onStale(id);
  }
}

export function translate(command: SourceCommand, keys: CommandKeys, context: Translation): void {
  const { database, name, given } = command;
  const [written, read] = [keys.written, keys.read].map((some) =>
    some.flatMap((key) => idIn(context, database, key) ?? []),
  );
  if (written.length === 0) return;
  const all = [...written, ...read];
  const isSelected = all.length === keys.written.length + keys.read.length;
  const isOneStep = isAtomicDatabase(all[0].charCodeAt(0)) || all.every((id) => id === all[0]);
  // A key that the source lacks may be in MemDB from before.
  let isExact =
    read.every(context.isKnown) && !(MOVES_EXPIRY.has(name) && all.some((id) => context.deadlines.concerns(id)));
  // Redis adds up the scores of its smallest set first, and so rounds in another way.
  if (/^z(union|inter)store$/.test(name) && read.length > 2) isExact = false;
  // The last digit of a distance depends on the platform, and so does which of two equally far places a COUNT takes.
  if (/^geo(searchstore|radius)/.test(name)) isExact = false;
  const startMs = (): number => {
    const ranAtMs = context.ranAtMs();
    isExact &&= ranAtMs !== undefined;
    return ranAtMs ?? context.nowMs();
  };
  const [id] = written;
  const expiry = {
    hold: (field: string | undefined, atMs: number): number => context.deadlines.set(id, field, atMs),
    onReplaced: (): void => context.deadlines.delete(id),
    startMs,
  };
  const mayRun = isSelected && isOneStep && !NEVER_REPEATED.has(name) && context.hasCommand(name);
  const commands = mayRun ? (withHeldExpiries(name, given, expiry) ?? [withoutLimit(name, given)]) : [];
  if (name === 'del') context.deadlines.delete(id);
  for (const one of commands.length === 0 ? [] : written) {
    const replaces = name === 'del' || (commands[0][0] === 'set' && commands[0][3] !== 'keepttl');
    if (!replaces && !context.isKnown(one)) context.onStep({ words: ['del', one.slice(1)], written: [one] });
    context.setKnown(one, name !== 'del');
  }
  for (const words of commands) context.onStep({ words, written, read });
  if (commands.length === 0 || !isExact) for (const one of written) context.onStale(one);
}

/** Redis makes the trimming of a stream exact for its replicas, and leaves a `LIMIT` that only they accept. */
function withoutLimit(name: string, given: readonly Uint8Array[]): Words {
  if (name !== 'xadd' && name !== 'xtrim') return [name, ...given];
  // The options end at the id of the new entry.
  const options = given.slice(0, 7).map((word) => textOf(word).toLowerCase());
  for (let at = 1; at < options.length; at++) {
    if (options[at] === 'limit') return [name, ...given.toSpliced(at, 2)];
    if (options[at] === 'maxlen' || options[at] === 'minid') at += options[at + 1] === '=' ? 2 : 1;
    else if (/^\d/.test(options[at])) break;
  }
  return [name, ...given];
}
