import { byteText, type CommandWords } from '@memdb/protocol';
import type { KeyContent } from '../../model/apply-change.js';
import type { Arguments } from './arguments.js';
import { planAtProposer } from './collections/collection-command.js';
import type { CollectionScope, CommandContext } from './command.js';
import { onlyKeyOf } from './key-view.js';
import type { NextContent } from './plan.js';
import { firstReply, type Reply } from './reply.js';
import type { ParsedCommand } from './transaction.js';

/** The keys that a command may use within one step. Their names are text with one character for each byte. */
export interface Keys {
  get(name: string): KeyContent;
  set(name: string, next: NextContent): void;
}

/**
 * Parses a command that uses several keys in one step. Outside an atomic database `keys` must all be the same key.
 * `run` gets their names, and must not fail after its first write.
 */
export function onSeveralKeys(
  context: CommandContext,
  words: CommandWords,
  keys: Arguments,
  run: (keys: Keys, names: readonly string[], scope: CollectionScope) => Reply,
): ParsedCommand {
  const { atomic, scope } = context;
  const names = keys.map((key) => byteText(key));
  if (atomic !== undefined && scope !== undefined) return { plans: [], join: () => run(atomic, names, scope) };
  const key = onlyKeyOf(keys);
  const plan = planAtProposer(context, words, true, (content, scope) => {
    let next: NextContent | undefined;
    const onlyKey: Keys = {
      get: () => (next === undefined ? content : { ...next, stamp: content.stamp }),
      set: (_name, written) => {
        if (written.value !== undefined || content.value !== undefined) next = written;
      },
    };
    const reply = run(onlyKey, names, scope);
    return next === undefined ? { reply } : { reply, next };
  });
  return { plans: [{ key, plan }], join: firstReply };
}
