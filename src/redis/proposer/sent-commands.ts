import { byteText, KEY_BYTES_HARD_MAX, type OutgoingBuffer } from '@memdb/protocol';
import type { Work } from '../../collections/work.js';
import { LONG_COMMANDS } from '../../model/long-commands.js';
import { latin1Of } from '../../model/page.js';
import { Rights } from '../../model/rights.js';
import type { Span } from '../../model/span.js';
import { TwoGenerations } from '../../model/two-generations.js';
import type { Words } from '../commands/core/arguments.js';
import { textReply } from '../commands/core/reply.js';
import { appendLatin1 } from '../commands/core/resp-writer.js';
import { wordAt } from '../commands/core/word-at.js';

/**
 * The commands of a `query` or `execute` (PROTOCOL.md, "Commands"). The node that checks a sender's rights and the
 * proposer that runs the commands both read them with this code, so they cannot understand them differently.
 */

/**
 * `memdb.unchanged counter node isPresent`: the commands after it run only if the key still has that version. In an
 * atomic database its arguments are keys and their versions in turn.
 */
export const UNCHANGED = 'memdb.unchanged';
export const ROOT = 'memdb.root';
export const ADOPT = 'memdb.adopt';
export const LONG: string = byteText(LONG_COMMANDS);
const RIGHTS = 'memdb.rights';

/** The rights that have arrived lately, by their encoding. */
const decodedRights: TwoGenerations<string, { readonly rights: Rights; readonly bytes: number }> = new TwoGenerations(
  2 * 1024 * 1024,
  ({ bytes }) => 1024 + bytes,
);
const HEAD_WORDS = 1024;
const WORD_COST = 25;

/** A command as it was sent. Malformed commands come as one without a name. */
export interface SentCommand {
  readonly name: string;
  readonly args: string[];
}

const MALFORMED: readonly SentCommand[] = [{ name: '', args: [] }];

/** The commands in `[start, end)`, which begins with the RESP version. Throws `TOO_LONG` if `work` says so. Hot path. */
export function readCommands({ bytes, view }: Span, start: number, end: number, work?: Work): SentCommand[] {
  let commands: SentCommand[] | undefined;
  work?.spend((end - start) / 8);
  for (let at = start + 1; at < end;) {
    const count = at + 4 <= end ? view.getUint32(at, true) : 0;
    if (count === 0 || 4 * count > end - at) return [...MALFORMED];
    work?.spend(count * WORD_COST);
    const args = new Array<string>(count - 1);
    let name = '';
    at += 4;
    for (let word = 0; word < count; word++) {
      const from = at + 4;
      at = from > end ? from : from + view.getUint32(at, true);
      if (at > end) return [...MALFORMED];
      if (word === 0) name = wordAt(bytes, from, at);
      else args[word - 1] = wordAt(bytes, from, at);
    }
    // Most transactions are one command, and a list that has grown has room for seventeen.
    if (commands === undefined) commands = [{ name, args }];
    else commands.push({ name, args });
  }
  return commands ?? [];
}

export function decodeCommands(encoded: Span, work?: Work): SentCommand[] {
  return readCommands(encoded, encoded.start, encoded.start + encoded.length, work);
}

/** The commands, each with only its first arguments. A command takes little time, however long it is. */
export function* commandHeads({ bytes, view, start, length }: Span): Generator<SentCommand, void> {
  const end = start + length;
  for (let at = start + 1; at + 8 <= end;) {
    const words: string[] = [];
    let left = view.getUint32(at, true);
    for (at += 4; left > 0 && words.length < HEAD_WORDS; left--) {
      if (at + 4 > end) return;
      const from = at + 4;
      at = from + view.getUint32(at, true);
      words.push(latin1Of(bytes, from, Math.min(at, end, from + KEY_BYTES_HARD_MAX)));
    }
    if (at > end || words.length === 0) return;
    yield { name: words[0], args: words.slice(1) };
    for (; left > 0 && at + 4 <= end; left--) at += 4 + view.getUint32(at, true);
  }
}

/** How many replies encoded commands get, at most. It decodes none of their arguments. */
export function countReplies({ bytes, view, start, length }: Span): number {
  const end = start + length;
  let count = 0;
  for (let at = start + 1; at + 8 <= end;) {
    const name = latin1Of(bytes, at + 8, Math.min(end, at + 8 + Math.min(view.getUint32(at + 4, true), 16)));
    if (name !== RIGHTS && name !== LONG && name !== UNCHANGED) count++;
    let left = view.getUint32(at, true);
    for (at += 4; left > 0 && at + 4 <= end; left--) at += 4 + view.getUint32(at, true);
  }
  return Math.max(1, count);
}

/** Hot path. */
export function appendCommand(out: OutgoingBuffer, words: Words): void {
  appendLength(out, words.length);
  for (const word of words) {
    appendLength(out, word.length);
    appendLatin1(out, word);
  }
}

export function appendCommands(out: OutgoingBuffer, commands: readonly Words[], version: number): void {
  const at = out.reserve(1);
  out.bytes[at] = version;
  for (const words of commands) appendCommand(out, words);
}

/** Hot path. */
export function appendLength(out: OutgoingBuffer, length: number): void {
  const at = out.reserve(4);
  out.view.setUint32(at, length, true);
}

/** `memdb.rights json`: as the first command, it restricts the scripts and listings of the others. It has no reply. */
export function rightsCommand({ keyId, grants }: Rights): Words {
  return [RIGHTS, textReply(JSON.stringify([keyId, grants]))];
}

/** Removes a leading `memdb.rights` from the commands, and returns its rights. Hot path. */
export function takeRights(commands: SentCommand[]): Rights | undefined {
  const first = commands[0];
  if (first?.name !== RIGHTS || first.args.length !== 1) return undefined;
  const [encoded] = first.args;
  commands.shift();
  let rights = decodedRights.get(encoded)?.rights;
  if (rights !== undefined) return rights;
  try {
    const [keyId, grants] = JSON.parse(Buffer.from(encoded, 'latin1').toString());
    rights = new Rights(`${keyId}`, grants);
  } catch {
    // Only a client can have written this.
    commands.splice(0, commands.length, ...MALFORMED);
    return undefined;
  }
  decodedRights.set(encoded, { rights, bytes: encoded.length });
  return rights;
}
