import { ranksOf } from '../collections/words.js';
import type { Words } from '../core/arguments.js';
import { numberOf, syntaxError } from '../core/arguments.js';
import { RedisError } from '../core/reply.js';
import { doubleOf } from './scores.js';
import type { SortedSet } from './sorted-set.js';

/** The ranges of a sorted set that commands name. Each parser throws RedisError. */

export type RangeKind = 'rank' | 'score' | 'lex';

/** Finds the ranks `[from, to)` of a range. */
export type Range = (set: SortedSet) => readonly [from: number, to: number];

/** Finds the rank at which a range begins or ends. */
type Bound = (set: SortedSet) => number;

function parseScoreBound(word: string, isUpper: boolean): Bound {
  const isOpen = word.startsWith('(');
  const text = word.slice(Number(isOpen)).trimStart();
  const score = text === '' ? 0 : doubleOf(text);
  if (Number.isNaN(score)) throw new RedisError('ERR min or max is not a float');
  return (set) => (isOpen === isUpper ? set.rankOf(score, '') : set.rankAbove(score));
}

/** A range of names means something only if the names ascend with the ranks, as they do if all scores are equal. */
function parseLexBound(word: string, isUpper: boolean): Bound {
  if (word === '-') return () => 0;
  if (word === '+') return (set) => set.count;
  if (!/^[([]/.test(word)) throw new RedisError('ERR min or max not valid string range item');
  const name = word.slice(1) + (word.startsWith('(') === isUpper ? '' : '\0');
  return (set) => {
    let [low, high] = [0, set.count];
    while (low < high) {
      const middle = Math.floor((low + high) / 2);
      if (set.entryAt(middle)[0] < name) low = middle + 1;
      else high = middle;
    }
    return low;
  };
}

export function parseRange(kind: RangeKind, least: string, most: string): Range {
  if (kind === 'rank') {
    const [first, last] = [numberOf(least), numberOf(most)];
    return (set) => ranksOf(first, last, set.count);
  }
  const parse = kind === 'score' ? parseScoreBound : parseLexBound;
  const [lower, upper] = [parse(least, false), parse(most, true)];
  return (set) => {
    const from = lower(set);
    return [from, Math.max(from, upper(set))];
  };
}

export interface RangeQuery {
  readonly range: Range;
  readonly isReversed: boolean;
  readonly withScores: boolean;
}

/** What the name of an older command says, and ZRANGE takes as options. */
export interface FixedRange {
  readonly kind: RangeKind;
  readonly isReversed: boolean;
}

/** Parses the bounds and options of ZRANGE and its relatives. */
export function parseRangeQuery([first, second, ...options]: Words, fixed?: FixedRange, isStored = false): RangeQuery {
  let [kind, isReversed] = [fixed?.kind, fixed?.isReversed];
  let [withScores, offset, limit] = [false, 0, -1];
  for (let at = 0; at < options.length; at++) {
    const option = options[at].toUpperCase();
    if (option === 'WITHSCORES' && !isStored) withScores = true;
    else if (option === 'LIMIT' && at + 2 < options.length)
      [offset, limit] = [numberOf(options[++at]), numberOf(options[++at])];
    else if (option === 'REV' && isReversed === undefined) isReversed = true;
    else if (option === 'BYSCORE' && kind === undefined) kind = 'score';
    else if (option === 'BYLEX' && kind === undefined) kind = 'lex';
    else syntaxError();
  }
  kind ??= 'rank';
  if (kind === 'rank' && limit !== -1)
    throw new RedisError('ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX');
  if (kind === 'lex' && withScores)
    throw new RedisError('ERR syntax error, WITHSCORES not supported in combination with BYLEX');
  if (kind === 'rank') {
    const range = parseRange(kind, first, second);
    return { range: isReversed === true ? mirrored(range) : range, isReversed: isReversed === true, withScores };
  }
  const range =
    isReversed === true
      ? mirrored(limited(mirrored(parseRange(kind, second, first)), offset, limit))
      : limited(parseRange(kind, first, second), offset, limit);
  return { range, isReversed: isReversed === true, withScores };
}

/** The same range, counted from the other end. */
function mirrored(range: Range): Range {
  return (set) => {
    const [from, to] = range(set);
    return [set.count - to, set.count - from];
  };
}

function limited(range: Range, offset: number, limit: number): Range {
  return (set) => {
    const [from, to] = range(set);
    const start = offset < 0 ? to : Math.min(to, from + offset);
    return [start, limit < 0 ? to : Math.min(to, start + limit)];
  };
}
