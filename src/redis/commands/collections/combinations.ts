import { byteText, CollectionType, textBytes } from '@memdb/protocol';
import { Tree } from '../../../collections/tree.js';
import type { KeyContent } from '../../../model/apply-change.js';
import { type Arguments, syntaxError } from '../arguments.js';
import { type CollectionScope, type CommandContext, type KeyCommand, keyCommand } from '../command.js';
import type { KeyPlan } from '../plan.js';
import { decodedReply, firstReply, RedisError, type Reply } from '../reply.js';
import { type Keys, onSeveralKeys } from '../several-keys.js';
import type { ParsedCommand } from '../transaction.js';
import { contentOf, planAtProposer, treeOf, type Words, wordsOf } from './collection-command.js';
import { eachMember, memberKey } from './members.js';
import { ReplyList } from './reply-list.js';
import { parseRangeQuery } from './score-ranges.js';
import { decodeScore, encodeScore, SCORE_BYTES, scoreOf, scoreReply } from './scores.js';
import { addMember, hasMember } from './sets.js';
import { SortedSet } from './sorted-set.js';
import { numberAtLeast, numberOf } from './words.js';

/**
 * Unions, intersections and differences of sets and sorted sets. Outside an atomic database each key is read by
 * itself, and a result can be stored only if it replaces its only source.
 */

type Operator = 'union' | 'inter' | 'diff';
type Scores = Map<string, number>;

interface Combination {
  readonly keys: Arguments;
  readonly weights: readonly number[];
  readonly aggregate: (one: number, other: number) => number;
  readonly withScores: boolean;
  /** The most that a count may be; 0 for no limit. */
  readonly limit: number;
}

const AGGREGATES: ReadonlyMap<string, Combination['aggregate']> = new Map([
  // The sum of both infinities is 0.
  ['SUM', (one: number, other: number): number => one + other || 0],
  ['MIN', Math.min],
  ['MAX', Math.max],
]);
const PLAIN: Omit<Combination, 'keys'> = { weights: [], aggregate: Math.min, withScores: false, limit: 0 };
const [MEMBERS, SET, ZSET] = ['memdb.members', 'set', 'zset'].map(textBytes);

/** The members of a set, and with `takesSorted` of a sorted set: each is its encoded score and then its name. */
function listMembers(content: KeyContent, takesSorted: boolean, scope: CollectionScope): Reply {
  const list = new ReplyList('use SSCAN or ZSCAN on each key');
  const add = (member: string, score: number): void => list.addText(encodeScore(score) + member);
  if (takesSorted && content.collection?.type === CollectionType.zset) {
    const set = new SortedSet(treeOf(content, CollectionType.zset, scope));
    set.each(0, set.count, add);
  } else eachMember(treeOf(content, CollectionType.set, scope), (member) => add(member, 1));
  return list.items;
}

function planMembers(key: Uint8Array, takesSorted: boolean, context: CommandContext): KeyPlan {
  const words = [MEMBERS, key, takesSorted ? ZSET : SET];
  const plan = planAtProposer(context, words, false, (content, scope) => ({
    reply: listMembers(content, takesSorted, scope),
  }));
  return { key, plan };
}

/** `memdb.members key set|zset`, by which a node reads one key of a combination. */
export const MEMBERS_COMMAND: KeyCommand = keyCommand('memdb.members', 3, false, [1, 1, 1], ([key, type], context) => ({
  plans: [planMembers(key, byteText(type) === 'zset', context)],
  join: firstReply,
}));

function combine(operator: Operator, replies: readonly Reply[], { weights, aggregate }: Combination): Scores {
  const [result, ...others] = replies.map((reply, at): Scores => {
    const entries = (decodedReply(reply) as readonly Uint8Array[]).map(byteText);
    return new Map(entries.map((entry) => [entry.slice(SCORE_BYTES), decodeScore(entry) * (weights[at] ?? 1) || 0]));
  });
  for (const other of others) {
    for (const [member, score] of other) {
      const before = result.get(member);
      if (operator === 'diff') result.delete(member);
      else if (before !== undefined) result.set(member, aggregate(before, score));
      else if (operator === 'union') result.set(member, score);
    }
    if (operator === 'inter') for (const member of result.keys()) if (!other.has(member)) result.delete(member);
  }
  return result;
}

/** Parses `numkeys key… option…`. `options` names those that the command takes. */
function parseCombination(name: string, given: Arguments, options: readonly string[]): Combination {
  const count = name === 'sintercard' ? parseSetCount(given) : numberOf(byteText(given[0]));
  if (count < 1) throw new RedisError(`ERR at least 1 input key is needed for '${name}' command`);
  if (count >= given.length) syntaxError();
  const words = wordsOf(given, 1 + count);
  let { weights, withScores, limit } = PLAIN;
  let aggregate = 'SUM';
  for (let at = 0; at < words.length; at++) {
    const option = words[at].toUpperCase();
    const values = option === 'WEIGHTS' ? count : option === 'WITHSCORES' ? 0 : 1;
    if (!options.includes(option) || at + values >= words.length) syntaxError();
    const taken: Words = words.slice(at + 1, at + 1 + values);
    at += values;
    if (option === 'WEIGHTS') weights = taken.map((word) => scoreOf(word, 'ERR weight value is not a float'));
    else if (option === 'AGGREGATE') aggregate = taken[0].toUpperCase();
    else if (option === 'LIMIT') limit = numberAtLeast(0, taken[0], "ERR LIMIT can't be negative");
    else withScores = true;
  }
  const keys = given.slice(1, 1 + count);
  return { keys, weights, aggregate: AGGREGATES.get(aggregate) ?? syntaxError(), withScores, limit };
}

function parseSetCount(given: Arguments): number {
  const count = numberAtLeast(1, byteText(given[0]), 'ERR numkeys should be greater than 0');
  if (count >= given.length) throw new RedisError("ERR Number of keys can't be greater than number of args");
  return count;
}

function reading(
  operator: Operator,
  takesSorted: boolean,
  combination: Combination,
  context: CommandContext,
  replyOf: (result: Scores) => Reply,
): ParsedCommand {
  const plans = combination.keys.map((key) => planMembers(key, takesSorted, context));
  return { plans, join: (replies) => replyOf(combine(operator, replies, combination)) };
}

/** Replaces the first of `keys` by the members that `resultOf` computes from the contents of the others. */
function storing(
  words: Arguments,
  keys: Arguments,
  type: number,
  context: CommandContext,
  resultOf: (sources: readonly KeyContent[], scope: CollectionScope) => Scores,
): ParsedCommand {
  return onSeveralKeys(context, words, keys, (all, [destination, ...sources], scope) => {
    const result = resultOf(
      sources.map((name) => all.get(name)),
      scope,
    );
    const tree = new Tree(scope.pages);
    for (const [member, score] of result) {
      if (type === CollectionType.set) addMember(tree, member);
      else new SortedSet(tree).set(member, score, undefined);
    }
    all.set(destination, contentOf(type, tree, 0));
    return result.size;
  });
}

function storeCommand(
  name: string,
  operator: Operator,
  type: number,
  parse: (given: Arguments) => Combination,
): KeyCommand {
  const isSorted = type === CollectionType.zset;
  const command = keyCommand(name, isSorted ? -4 : -3, true, isSorted ? [1, 1, 1] : [1, -1, 1], (given, context) => {
    const combination = parse(given.slice(1));
    return storing([textBytes(name), ...given], [given[0], ...combination.keys], type, context, (sources, scope) => {
      const members = sources.map((content) => listMembers(content, isSorted, scope));
      return combine(operator, members, combination);
    });
  });
  return { ...command, usedKeys: (given) => ({ written: [given[0]], read: parse(given.slice(1)).keys }) };
}

/** Defines a command that reads the keys after its `numkeys`. */
function countedKeysCommand(
  name: string,
  options: readonly string[],
  step: (combination: Combination, context: CommandContext) => ParsedCommand,
): KeyCommand {
  const parse = (given: Arguments): Combination => parseCombination(name, given, options);
  const command = keyCommand(name, -3, false, [0, 0, 0], (given, context) => step(parse(given), context));
  return { ...command, usedKeys: (given) => ({ read: parse(given).keys }) };
}

function setCommands(operator: Operator): KeyCommand[] {
  return [
    keyCommand(`s${operator}`, -2, false, [1, -1, 1], (keys, context) =>
      reading(operator, false, { ...PLAIN, keys }, context, (result) => {
        const list = new ReplyList('use SSCAN on each key');
        for (const member of result.keys()) list.addText(member);
        return list.as('set');
      }),
    ),
    storeCommand(`s${operator}store`, operator, CollectionType.set, (keys) => ({ ...PLAIN, keys })),
  ];
}

function sortedSetCommands(operator: Operator): KeyCommand[] {
  const [name, store] = [`z${operator}`, `z${operator}store`];
  const options = operator === 'diff' ? [] : ['WEIGHTS', 'AGGREGATE'];
  return [
    countedKeysCommand(name, [...options, 'WITHSCORES'], (combination, context) => {
      return reading(operator, true, combination, context, (result) => {
        const list = new ReplyList('use ZSCAN on each key');
        const sorted = [...result].sort(([one, low], [other, high]) =>
          low < high || (low === high && one < other) ? -1 : 1,
        );
        for (const [member, score] of sorted) {
          list.addText(member);
          if (combination.withScores) list.add(scoreReply(score));
        }
        return combination.withScores ? list.as('pairs') : list.items;
      });
    }),
    storeCommand(store, operator, CollectionType.zset, (given) => parseCombination(store, given, options)),
  ];
}

function countCommand(name: string, takesSorted: boolean): KeyCommand {
  return countedKeysCommand(name, ['LIMIT'], (combination, context) => {
    return reading('inter', takesSorted, combination, context, ({ size }) => Math.min(size, combination.limit || size));
  });
}

function moveMember(keys: Keys, from: string, to: string, member: string, scope: CollectionScope): number {
  const [source, destination] = [keys.get(from), keys.get(to)];
  if (source.value === undefined) return 0;
  const [taken, added] = [source, destination].map((content) => treeOf(content, CollectionType.set, scope));
  if (from === to) return hasMember(taken, member);
  if (!taken.delete(memberKey(member))) return 0;
  keys.set(from, contentOf(CollectionType.set, taken, source.expiresAtMs));
  if (addMember(added, member)) keys.set(to, contentOf(CollectionType.set, added, destination.expiresAtMs));
  return 1;
}

const OPERATORS: readonly Operator[] = ['union', 'inter', 'diff'];

export const SET_COMBINATIONS: readonly KeyCommand[] = [
  ...OPERATORS.flatMap(setCommands),
  countCommand('sintercard', false),
  keyCommand('smove', 4, true, [1, 2, 1], (given, context) =>
    onSeveralKeys(context, [textBytes('smove'), ...given], given.slice(0, 2), (keys, [from, to], scope) =>
      moveMember(keys, from, to, byteText(given[2]), scope),
    ),
  ),
];

export const SORTED_SET_COMBINATIONS: readonly KeyCommand[] = [
  ...OPERATORS.flatMap(sortedSetCommands),
  countCommand('zintercard', true),
  {
    ...keyCommand('zrangestore', -5, true, [1, 2, 1], (given, context) => {
      const { range } = parseRangeQuery(wordsOf(given, 2), undefined, true);
      const words = [textBytes('zrangestore'), ...given];
      return storing(words, given.slice(0, 2), CollectionType.zset, context, ([content], scope) => {
        const set = new SortedSet(treeOf(content, CollectionType.zset, scope));
        const result: Scores = new Map();
        set.each(...range(set), (member, score) => result.set(member, score));
        return result;
      });
    }),
    usedKeys: ([destination, source]) => ({ written: [destination], read: [source] }),
  },
];
