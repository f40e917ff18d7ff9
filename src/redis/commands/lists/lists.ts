import { CollectionType } from '@memdb/protocol';
import type { Tree } from '../../../collections/tree.js';
import { commandsOn, type RunOnTree } from '../collections/collection-command.js';
import { bulk, ReplyList } from '../collections/reply-list.js';
import { NOT_POSITIVE, negatableNumberOf, numberAtLeast, ranksOf } from '../collections/words.js';
import type { Words } from '../core/arguments.js';
import { numberOf, syntaxError, wrongArity } from '../core/arguments.js';
import { type Command, described } from '../core/command.js';
import { NULL_ARRAY, OK, RedisError } from '../core/reply.js';

const { read, write } = commandsOn('list', CollectionType.list);

const ZERO_RANK_ERROR =
  "ERR RANK can't be zero: use 1 to start from the first match, 2 from the second ... or use negative to start from the end of the list";

/** Returns the new length. */
export function pushElements(tree: Tree, elements: Words, isLeft: boolean): number {
  for (const element of elements) tree.insertAt(isLeft ? 0 : tree.count, element);
  return tree.count;
}

/** Removes up to `wanted` elements from one end, and returns them, the outermost first. */
export function popElements(tree: Tree, wanted: number, isLeft: boolean): ReplyList {
  const count = Math.min(wanted, tree.count);
  const from = isLeft ? 0 : tree.count - count;
  const list = new ReplyList('pop fewer elements').expectEntries(tree, from, from + count);
  tree.each(from, from + count, (_key, element) => list.addText(element), !isLeft);
  tree.cut(from, from + count);
  return list;
}

function parsePop(name: string, words: Words, isLeft: boolean): RunOnTree {
  if (words.length > 1) throw wrongArity(name);
  if (words.length === 0) return (tree) => popElements(tree, 1, isLeft).items[0] ?? null;
  const wanted = numberAtLeast(0, words[0], NOT_POSITIVE);
  return (tree) => (tree.count === 0 ? NULL_ARRAY : popElements(tree, wanted, isLeft).items);
}

/** The rank of an index; -1 if the list has no such element. */
function rankOfIndex({ count }: Tree, word: string): number {
  const index = numberOf(word);
  const rank = index < 0 ? index + count : index;
  return rank >= 0 && rank < count ? rank : -1;
}

/** The ranks of up to `most` elements that equal `element`, among the first or last `length` ones. */
function findRanks(
  tree: Tree,
  element: string,
  most: number,
  isReversed: boolean,
  length: number = tree.count,
): number[] {
  const ranks: number[] = [];
  const from = isReversed ? Math.max(0, tree.count - length) : 0;
  tree.each(from, from + length, (_key, value, rank) => value !== element || ranks.push(rank) < most, isReversed);
  return ranks;
}

function parseRemove([count, element]: Words): RunOnTree {
  const wanted = numberOf(count);
  return (tree) => {
    const ranks = findRanks(tree, element, Math.abs(wanted) || tree.count, wanted < 0);
    if (wanted >= 0) ranks.reverse();
    // From the back, so that the other ranks stay valid, and neighbours in one cut.
    for (let [at, first] = [0, 0]; at < ranks.length; at++) {
      if (ranks[at + 1] === ranks[at] - 1) continue;
      tree.cut(ranks[at], ranks[first] + 1);
      first = at + 1;
    }
    return ranks.length;
  };
}

function parseInsert([where, pivot, element]: Words): RunOnTree {
  const offset = ['BEFORE', 'AFTER'].indexOf(where.toUpperCase());
  if (offset === -1) syntaxError();
  return (tree) => {
    if (tree.count === 0) return 0;
    const [rank] = findRanks(tree, pivot, 1, false);
    if (rank === undefined) return -1;
    tree.insertAt(rank + offset, element);
    return tree.count;
  };
}

function parsePositions([element, ...options]: Words): RunOnTree {
  let [rank, length] = [1, 0];
  let wanted: number | undefined;
  for (let at = 0; at < options.length; at += 2) {
    const [option, value] = [options[at].toUpperCase(), options[at + 1] ?? syntaxError()];
    if (option === 'RANK') rank = negatableNumberOf(value);
    else if (option === 'COUNT') wanted = numberAtLeast(0, value, "ERR COUNT can't be negative");
    else if (option === 'MAXLEN') length = numberAtLeast(0, value, "ERR MAXLEN can't be negative");
    else syntaxError();
    if (rank === 0) throw new RedisError(ZERO_RANK_ERROR);
  }
  return (tree) => {
    const skipped = Math.abs(rank) - 1;
    const most = skipped + (wanted === 0 ? tree.count : (wanted ?? 1));
    const ranks = findRanks(tree, element, most, rank < 0, Math.min(length || tree.count, tree.count)).slice(skipped);
    new ReplyList('give LPOS a COUNT').expect(ranks.length);
    return wanted === undefined ? (ranks[0] ?? null) : ranks;
  };
}

const USAGE = `
lpush rpush; key element ...; Puts elements at one end of a list.
lpushx rpushx; key element ...; Puts elements at one end of a list that exists.
lpop rpop; key [count]; Takes elements from one end of a list.
lset; key index element; Replaces an element.
linsert; key BEFORE|AFTER pivot element; Puts an element beside another.
lrem; key count element; Deletes equal elements.
ltrim; key start stop; Keeps only a part of a list.
llen; key; Counts the elements.
lindex; key index; Reads an element.
lrange; key start stop; Reads a part of a list.
lpos; key element [RANK rank] [COUNT count] [MAXLEN length]; Where an element stands.
`;

export const LIST_COMMANDS: readonly Command[] = described(USAGE, [
  write('lpush', -3, (elements) => (tree) => pushElements(tree, elements, true)),
  write('rpush', -3, (elements) => (tree) => pushElements(tree, elements, false)),
  write('lpushx', -3, (elements) => (tree) => tree.count && pushElements(tree, elements, true), { event: 'lpush' }),
  write('rpushx', -3, (elements) => (tree) => tree.count && pushElements(tree, elements, false), { event: 'rpush' }),
  write('lpop', -2, (words) => parsePop('lpop', words, true)),
  write('rpop', -2, (words) => parsePop('rpop', words, false)),
  write('lset', 4, ([index, element]) => (tree) => {
    if (tree.count === 0) throw new RedisError('ERR no such key');
    const rank = rankOfIndex(tree, index);
    if (rank === -1) throw new RedisError('ERR index out of range');
    tree.replaceAt(rank, element);
    return OK;
  }),
  write('ltrim', 4, (words) => {
    const [first, last] = words.map((word) => numberOf(word));
    return (tree, keys, name) => {
      if (tree.count !== 0) keys.notify('ltrim', name);
      const [from, to] = ranksOf(first, last, tree.count);
      tree.cut(to, tree.count);
      tree.cut(0, from);
      return OK;
    };
  }),
  write('lrem', 4, parseRemove),
  write('linsert', 5, parseInsert),
  read('llen', 2, () => (tree) => tree.count),
  read('lindex', 3, ([index]) => (tree) => {
    const rank = tree.count === 0 ? -1 : rankOfIndex(tree, index);
    return rank === -1 ? null : bulk(tree.entryAt(rank)[1]);
  }),
  read('lrange', 4, (words) => {
    const [first, last] = words.map((word) => numberOf(word));
    return (tree) => {
      const [from, to] = ranksOf(first, last, tree.count);
      const list = new ReplyList('use LRANGE with a shorter range').expectEntries(tree, from, to);
      tree.each(from, to, (_key, element) => list.addText(element));
      return list.items;
    };
  }),
  read('lpos', -3, parsePositions),
]);
