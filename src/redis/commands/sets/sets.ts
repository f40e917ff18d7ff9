import { CollectionType } from '@memdb/protocol';
import { memberKey } from '../../../collections/member-key.js';
import type { Tree } from '../../../collections/tree.js';
import { commandsOn, type RunOnTree } from '../collections/collection-command.js';
import {
  countMembers,
  eachMember,
  mapMembers,
  memberOfKey,
  parseRandomCount,
  parseScan,
  randomRanks,
} from '../collections/members.js';
import { bulk, ReplyList } from '../collections/reply-list.js';
import { NOT_POSITIVE, numberAtLeast } from '../collections/words.js';
import type { Words } from '../core/arguments.js';
import { syntaxError } from '../core/arguments.js';
import { type Command, described } from '../core/command.js';
import type { KeySpace } from '../core/key-space.js';

const { read, write } = commandsOn('set', CollectionType.set);

export function addMember(tree: Tree, member: string): boolean {
  const key = memberKey(member);
  return !tree.has(key) && tree.put(key, '');
}

export function hasMember(tree: Tree, member: string): number {
  return Number(tree.has(memberKey(member)));
}

function drawMembers(tree: Tree, wanted: number, scope: KeySpace, removes: boolean): ReplyList {
  const list = new ReplyList('ask for fewer members');
  const keys = randomRanks(tree.count, wanted, list, scope).map((rank) => tree.entryAt(rank)[0]);
  for (const key of keys) list.addText(memberOfKey(key));
  if (removes && keys.length === tree.count) tree.cut(0, tree.count);
  else if (removes) for (const key of keys) tree.delete(key);
  return list;
}

function parsePop(words: Words): RunOnTree {
  if (words.length > 1) syntaxError();
  if (words.length === 0) return (tree, scope) => drawMembers(tree, 1, scope, true).items[0] ?? null;
  const wanted = numberAtLeast(0, words[0], NOT_POSITIVE);
  return (tree, scope) => drawMembers(tree, wanted, scope, true).as('set');
}

function parseRandomMembers(words: Words): RunOnTree {
  if (words.length > 1) syntaxError();
  if (words.length === 0) return (tree, scope) => drawMembers(tree, 1, scope, false).items[0] ?? bulk(undefined);
  const [wanted] = parseRandomCount(words, undefined);
  return (tree, scope) => drawMembers(tree, wanted, scope, false).items;
}

const USAGE = `
sadd; key member ...; Puts members into a set.
srem; key member ...; Deletes members.
spop; key [count]; Draws members, and takes them away.
srandmember; key [count]; Draws members.
scard; key; Counts the members.
sismember; key member; Whether a set has this member.
smismember; key member ...; Whether a set has each of these members.
smembers; key; Reads a whole set.
sscan; key cursor [MATCH pattern] [COUNT count]; Lists members, some at a time.
`;

export const SET_COMMANDS: readonly Command[] = described(USAGE, [
  write('sadd', -3, (members) => (tree) => countMembers(tree, members, (member) => addMember(tree, member))),
  write('srem', -3, (members) => (tree) => countMembers(tree, members, (member) => tree.delete(memberKey(member)))),
  write('spop', -2, parsePop),
  read('scard', 2, () => (tree) => tree.count),
  read(
    'sismember',
    3,
    ([member]) =>
      (tree) =>
        hasMember(tree, member),
  ),
  read('smismember', -3, (members) => (tree) => mapMembers(tree, members, (member) => hasMember(tree, member))),
  read('smembers', 2, () => (tree) => {
    const list = new ReplyList('use SSCAN').expectEntries(tree, 0, tree.count);
    eachMember(tree, (member) => list.addText(member));
    return list.as('set');
  }),
  read('srandmember', -2, parseRandomMembers),
  read('sscan', -3, (words) =>
    parseScan(words, (tree) => ({
      count: tree.count,
      prefix: '',
      eachInOrder: (visit) => eachMember(tree, visit),
      shown: undefined,
    })),
  ),
]);
