import { type CommandWords, textBytes } from '@memdb/protocol';
import { Collection } from '../../../collections/collection.js';
import { Tree } from '../../../collections/tree.js';
import type { KeyContent } from '../../../model/apply-change.js';
import { COLLECTION_VALUE, latin1Of } from '../../../model/page.js';
import type { Arguments } from '../arguments.js';
import { type CollectionScope, type CommandContext, type KeyCommand, keyCommand } from '../command.js';
import { DELETED_CONTENT, type ModifyResult, type NextContent, type Plan } from '../plan.js';
import { firstReply, RedisError, type Reply, WRONG_TYPE_ERROR } from '../reply.js';

/** The arguments after a command's key, with one character for each byte. */
export type Words = readonly string[];

/** What a command does to its collection. An absent key is an empty tree. If it throws, its changes are discarded. */
export type RunOnTree = (tree: Tree, scope: CollectionScope) => Reply;

type DefineCommand = (name: string, arity: number, parse: (words: Words) => RunOnTree) => KeyCommand;

const NO_PROPOSER_ERROR =
  'ERR collections need cluster format 3 (memdb nodes shows it), and a transaction or script that works on one key';

export function wordsOf(given: Arguments, from: number): string[] {
  const words = new Array<string>(given.length - from);
  for (let at = from; at < given.length; at++) words[at - from] = latin1Of(given[at], 0, given[at].length);
  return words;
}

/** A plan that is sent to the key's proposer as `words`. There the same words give the same plan, and `modify` runs. */
export function planAtProposer(
  { scope }: CommandContext,
  words: CommandWords,
  isWrite: boolean,
  modify: (content: KeyContent, scope: CollectionScope) => ModifyResult,
): Plan {
  return {
    kind: 'modify',
    remote: { words, isWrite },
    modify: (content) => {
      if (scope === undefined) throw new RedisError(NO_PROPOSER_ERROR);
      return modify(content, scope);
    },
  };
}

/** A private copy of the key's tree. Throws RedisError if the key holds another type. */
export function treeOf({ value, collection }: KeyContent, type: number, { pages }: CollectionScope): Tree {
  if (value === undefined) return new Tree(pages);
  if (!(collection instanceof Collection) || collection.type !== type) throw new RedisError(WRONG_TYPE_ERROR);
  return collection.tree.fork();
}

/** The content of a key that holds this tree. A key is deleted with its last element. */
export function contentOf(type: number, tree: Tree, expiresAtMs: number): NextContent {
  if (tree.count === 0) return DELETED_CONTENT;
  return { value: COLLECTION_VALUE, collection: new Collection(type, tree), expiresAtMs };
}

/** A plan that runs a command on a collection of one type. */
export function planOnTree(
  context: CommandContext,
  words: CommandWords,
  isWrite: boolean,
  type: number,
  run: RunOnTree,
): Plan {
  return planAtProposer(context, words, isWrite, (content, scope) => {
    const tree = treeOf(content, type, scope);
    const reply = run(tree, scope);
    return tree.isChanged ? { reply, next: contentOf(type, tree, content.expiresAtMs) } : { reply };
  });
}

/** Defines commands whose first argument is their only key, which holds a collection of this type. */
export function commandsOn(type: number): { readonly read: DefineCommand; readonly write: DefineCommand } {
  const definer =
    (isWrite: boolean): DefineCommand =>
    (name, arity, parse) => {
      const nameBytes = textBytes(name);
      const command = keyCommand(name, arity, isWrite, [1, 1, 1], (given, context) => {
        const plan = planOnTree(context, [nameBytes, ...given], isWrite, type, parse(wordsOf(given, 1)));
        return { plans: [{ key: given[0], plan }], join: firstReply };
      });
      return { ...command, isSentWhole: true };
    };
  return { read: definer(false), write: definer(true) };
}
