import { CollectionType } from '@memdb/protocol';
import type { Tree } from '../../../collections/tree.js';
import { commandsOn, type RunOnTree } from '../collections/collection-command.js';
import { countMembers, parseRandomCount, parseScan, randomRanks, type ScannedMembers } from '../collections/members.js';
import { bulk, ReplyList } from '../collections/reply-list.js';
import { NOT_POSITIVE, numberAtLeast } from '../collections/words.js';
import type { Words } from '../core/arguments.js';
import { syntaxError, wrongArity } from '../core/arguments.js';
import { type Command, described } from '../core/command.js';
import type { KeySpace } from '../core/key-space.js';
import { NULL_ARRAY, RedisError, type Reply } from '../core/reply.js';
import { type FixedRange, parseRange, parseRangeQuery, type RangeKind } from './score-ranges.js';
import { decodeScore, encodeScore, scoreOf, scoreReply, scoreText } from './scores.js';
import { BY_MEMBER, SortedSet } from './sorted-set.js';

const { read, write } = commandsOn('sortedset', CollectionType.zset);

const ADD_OPTION_PATTERN = /^(?:NX|XX|GT|LT|CH|INCR)$/i;

function onSet(run: (set: SortedSet, keys: KeySpace) => Reply): RunOnTree {
  return (tree, keys) => run(new SortedSet(tree), keys);
}

function parseAddOptions(words: Words): { readonly options: readonly string[]; readonly pairs: Words } {
  const options: string[] = [];
  while (ADD_OPTION_PATTERN.test(words[options.length] ?? '')) options.push(words[options.length].toUpperCase());
  const pairs = options.length === 0 ? words : words.slice(options.length);
  if (pairs.length === 0 || pairs.length % 2 !== 0) syntaxError();
  if (options.length === 0) return { options, pairs };
  if (options.includes('NX') && options.includes('XX'))
    throw new RedisError('ERR XX and NX options at the same time are not compatible');
  if (['NX', 'GT', 'LT'].filter((option) => options.includes(option)).length > 1)
    throw new RedisError('ERR GT, LT, and/or NX options at the same time are not compatible');
  if (options.includes('INCR') && pairs.length > 2)
    throw new RedisError('ERR INCR option supports a single increment-element pair');
  return { options, pairs };
}

/** The score that ZADD gives a member; undefined if its options leave the member alone. */
function scoreAfterAdd(options: readonly string[], args: number, before: number | undefined): number | undefined {
  if (before === undefined) return options.includes('XX') ? undefined : args;
  if (options.includes('NX')) return undefined;
  const score = options.includes('INCR') ? before + args : args;
  if (Number.isNaN(score)) throw new RedisError('ERR resulting score is not a number (NaN)');
  return (options.includes('GT') && score <= before) || (options.includes('LT') && score >= before) ? undefined : score;
}

/** What ZADD does with these options. */
export function addScores(
  set: SortedSet,
  options: readonly string[],
  members: Words,
  scores: readonly number[],
): Reply {
  let score: number | undefined;
  const counted = countMembers(set.tree, members, (member, at) => {
    const before = set.scoreOf(member);
    score = scoreAfterAdd(options, scores[at], before);
    if (score === undefined || score === before) return false;
    set.set(member, score, before);
    return before === undefined || options.includes('CH');
  });
  return options.includes('INCR') ? scoreReply(score) : counted;
}

function parseAdd(words: Words): RunOnTree {
  const { options, pairs } = parseAddOptions(words);
  const members: string[] = [];
  const scores: number[] = [];
  for (let at = 0; at < pairs.length; at += 2) {
    scores.push(scoreOf(pairs[at]));
    members.push(pairs[at + 1]);
  }
  return (tree, keys, name) => {
    const set = new SortedSet(tree);
    const notifies = keys.atomic?.events !== undefined && options.includes('INCR');
    const before = notifies ? set.scoreOf(members[0]) : undefined;
    const reply = addScores(set, options, members, scores);
    if (notifies && set.scoreOf(members[0]) !== before) keys.notify('zincr', name);
    return reply;
  };
}

function listRange(set: SortedSet, from: number, to: number, isReversed: boolean, withScores: boolean): ReplyList {
  const list = new ReplyList('use ZSCAN, or a shorter range').expect(to - from);
  const add = (member: string, score: number): void => {
    list.addText(member);
    if (withScores) list.add(scoreReply(score));
  };
  set.each(from, to, add, isReversed);
  return list;
}

/** Removes up to `wanted` members from one end, and returns them with their scores, the outermost first. */
export function popMembers(set: SortedSet, wanted: number, isLowest: boolean): ReplyList {
  const count = Math.min(wanted, set.count);
  const from = isLowest ? 0 : set.count - count;
  const list = listRange(set, from, from + count, !isLowest, true);
  set.cut(from, from + count);
  return list;
}

function parsePop(words: Words, isLowest: boolean): RunOnTree {
  if (words.length > 1) syntaxError();
  if (words.length === 0) return onSet((set) => popMembers(set, 1, isLowest).items);
  const wanted = numberAtLeast(0, words[0], NOT_POSITIVE);
  return onSet((set) => popMembers(set, wanted, isLowest).as('pairs'));
}

function rangeCommand(name: string, fixed?: FixedRange): Command {
  return read(name, -4, (words) => {
    const { range, isReversed, withScores } = parseRangeQuery(words, fixed);
    return onSet((set) => {
      const list = listRange(set, ...range(set), isReversed, withScores);
      return withScores ? list.as('pairs') : list.items;
    });
  });
}

function countCommand(name: string, kind: RangeKind, removes: boolean): Command {
  return (removes ? write : read)(name, 4, ([least, most]) => {
    const range = parseRange(kind, least, most);
    return onSet((set) => {
      const [from, to] = range(set);
      if (removes) set.cut(from, to);
      return to - from;
    });
  });
}

function rankCommand(name: string, isReversed: boolean): Command {
  return read(name, -3, ([member, option, ...more]) => {
    if (more.length !== 0) throw wrongArity(name);
    if (option !== undefined && option.toUpperCase() !== 'WITHSCORE') syntaxError();
    return onSet((set) => {
      const score = set.scoreOf(member);
      if (score === undefined) return option === undefined ? null : NULL_ARRAY;
      const below = set.rankOf(score, member);
      const rank = isReversed ? set.count - 1 - below : below;
      return option === undefined ? rank : [rank, scoreReply(score)];
    });
  });
}

function parseRandomMembers(words: Words): RunOnTree {
  if (words.length === 0)
    return onSet((set, keys) => (set.count === 0 ? null : bulk(set.entryAt(keys.randomBelow(set.count))[0])));
  const [wanted, withScores] = parseRandomCount(words, 'WITHSCORES');
  return onSet((set, keys) => {
    const list = new ReplyList('ask for fewer members');
    for (const rank of randomRanks(set.count, wanted, list, keys)) {
      const [member, score] = set.entryAt(rank);
      list.addText(member);
      if (withScores) list.add(scoreReply(score));
    }
    return withScores ? list.as('pairs') : list.items;
  });
}

function scannedMembers(tree: Tree): ScannedMembers {
  const set = new SortedSet(tree);
  return {
    count: set.count,
    prefix: BY_MEMBER,
    eachInOrder: (visit) => set.each(0, set.count, (member, score) => visit(member, encodeScore(score))),
    shown: (encoded) => scoreText(decodeScore(encoded)),
    hiddenBy: 'NOSCORES',
  };
}

const USAGE = `
zrem; key member ...; Deletes members.
zcard; key; Counts the members.
zscan; key cursor [MATCH pattern] [COUNT count]; Lists members, some at a time.
zadd; key [NX|XX] [GT|LT] [CH] [INCR] (score member) ...; Writes members with their scores.
zincrby; key amount member; Raises a score.
zscore; key member; Reads a score.
zmscore; key member ...; Reads several scores.
zrank; key member [WITHSCORE]; A member's place, from the lowest.
zrevrank; key member [WITHSCORE]; A member's place, from the highest.
zcount zlexcount; key min max; Counts the members between two bounds.
zrange; key start stop [BYSCORE|BYLEX] [REV] [LIMIT offset count] [WITHSCORES]; Reads members by place, score or name.
zrevrange; key start stop [WITHSCORES]; Reads members by place, downwards.
zrangebyscore; key min max [WITHSCORES] [LIMIT offset count]; Reads members by score.
zrevrangebyscore; key max min [WITHSCORES] [LIMIT offset count]; Reads members by score, downwards.
zrangebylex; key min max [LIMIT offset count]; Reads members by name.
zrevrangebylex; key max min [LIMIT offset count]; Reads members by name, downwards.
zremrangebyrank; key start stop; Deletes the members between two places.
zremrangebyscore zremrangebylex; key min max; Deletes the members between two bounds.
zrandmember; key [count [WITHSCORES]]; Draws members.
zpopmin zpopmax; key [count]; Takes members from one end of a sorted set.
`;

export const SORTED_SET_COMMANDS: readonly Command[] = described(USAGE, [
  write('zadd', -4, parseAdd),
  write('zincrby', 4, (words) => parseAdd(['INCR', ...words]), { event: 'zincr' }),
  write('zrem', -3, (members) => onSet((set) => countMembers(set.tree, members, (member) => set.delete(member)))),
  write('zpopmin', -2, (words) => parsePop(words, true)),
  write('zpopmax', -2, (words) => parsePop(words, false)),
  countCommand('zremrangebyrank', 'rank', true),
  countCommand('zremrangebyscore', 'score', true),
  countCommand('zremrangebylex', 'lex', true),
  countCommand('zcount', 'score', false),
  countCommand('zlexcount', 'lex', false),
  rangeCommand('zrange'),
  rangeCommand('zrevrange', { kind: 'rank', isReversed: true }),
  rangeCommand('zrangebyscore', { kind: 'score', isReversed: false }),
  rangeCommand('zrevrangebyscore', { kind: 'score', isReversed: true }),
  rangeCommand('zrangebylex', { kind: 'lex', isReversed: false }),
  rangeCommand('zrevrangebylex', { kind: 'lex', isReversed: true }),
  rankCommand('zrank', false),
  rankCommand('zrevrank', true),
  read('zcard', 2, () => onSet((set) => set.count)),
  read('zscore', 3, ([member]) => onSet((set) => scoreReply(set.scoreOf(member)))),
  read('zmscore', -3, (members) => onSet((set) => members.map((member) => scoreReply(set.scoreOf(member))))),
  read('zrandmember', -2, parseRandomMembers),
  read('zscan', -3, (words) => parseScan(words, scannedMembers)),
]);
