import { checkedOptions, checkedPairs } from '../calls/arguments.js';
import type { OperationOptions, Value } from '../options.js';
import { Collection, type CollectionScan } from './collection.js';
import type { Command } from './collection-commands.js';
import { optional, pairsOf, type ReadReply, readBoolean, readBytes, readNumber, readScore } from './replies.js';
import { countWord, indexWord, scoreWord, type Values, valueWords } from './words.js';

export interface ScoredMember<Element = string> {
  readonly member: Element;
  readonly score: number;
}

export interface RankOptions extends OperationOptions {
  /** Counts and lists from the highest score down. */
  readonly reverse?: boolean;
}

export interface ScoreRangeOptions extends RankOptions {
  /** How many members of the range to skip. Default: none. */
  readonly offset?: number;
  /** The most members to return. Default: all. */
  readonly limit?: number;
}

/**
 * Distinct members, ordered by their scores and then by their bytes; get one with `db.sortedSet(key)`. A range includes
 * both bounds. Scores and bounds may be infinite.
 */
export class SortedSet<Element = string> extends Collection<Element> {
  protected readonly sizeCommand: string = 'zcard';

  /** The same sorted set, returning members as bytes. */
  asBytes(): SortedSet<Uint8Array> {
    return new SortedSet(this.commands, readBytes);
  }

  /** Adds a member or changes its score, and returns whether the member is new. */
  async add(member: Value, score: number, options?: OperationOptions): Promise<boolean> {
    return this.commands.execute(['zadd', scoreWord('score', score), member], readBoolean, options);
  }

  /** Adds several members in one step, and returns how many are new. Takes pairs of member and score, or a `Map`. */
  async addMany(entries: Iterable<readonly [Value, number]>, options?: OperationOptions): Promise<number> {
    const words = checkedPairs(entries).flatMap(([member, score]) => [scoreWord('score', score), member]);
    return this.executeUnlessEmpty(['zadd', ...words], options);
  }

  /** Adds to the score of a member, and returns the sum. An absent member starts at 0. */
  async increment(member: Value, amount: number, options?: OperationOptions): Promise<number> {
    return this.commands.execute(['zincrby', scoreWord('amount', amount), member], readScore, options);
  }

  /** Deletes one member or several, and returns how many existed. */
  async delete(members: Values, options?: OperationOptions): Promise<number> {
    return this.executeUnlessEmpty(['zrem', ...valueWords(members)], options);
  }

  /** Deletes the members with a score from `min` to `max`, and returns their number. */
  async deleteByScore(min: number, max: number, options?: OperationOptions): Promise<number> {
    return this.commands.execute(['zremrangebyscore', ...boundWords(min, max)], readNumber, options);
  }

  /** Returns the score of a member; undefined if it is absent. */
  score(member: Value, options?: OperationOptions): Promise<number | undefined> {
    return this.commands.query(['zscore', member], optional(readScore), options);
  }

  /** Returns the position of a member, from 0; undefined if it is absent. */
  async rank(member: Value, options: RankOptions = {}): Promise<number | undefined> {
    const { reverse, ...others } = checkedOptions(options);
    return this.commands.query([reverse ? 'zrevrank' : 'zrank', member], optional(readNumber), others);
  }

  /** Returns how many members have a score from `min` to `max`. */
  async countByScore(min: number, max: number, options?: OperationOptions): Promise<number> {
    return this.commands.query(['zcount', ...boundWords(min, max)], readNumber, options);
  }

  /** Returns the members at the positions from `first` to `last`. Negative ones count from the end, which is -1. */
  async range(first: number, last: number, options: RankOptions = {}): Promise<ScoredMember<Element>[]> {
    const { reverse, ...others } = checkedOptions(options);
    const bounds = [indexWord('first', first), indexWord('last', last)];
    return this.commands.query([reverse ? 'zrevrange' : 'zrange', ...bounds, 'withscores'], this.#readMembers, others);
  }

  /**
   * Returns the members with a score from `min` to `max`.
   *
   * @example const due = await db.sortedSet('timers').rangeByScore(-Infinity, Date.now(), { limit: 100 });
   */
  async rangeByScore(min: number, max: number, options: ScoreRangeOptions = {}): Promise<ScoredMember<Element>[]> {
    const { reverse, offset = 0, limit, ...others } = checkedOptions(options);
    const [low, high] = boundWords(min, max);
    const range: Command = reverse ? ['zrevrangebyscore', high, low] : ['zrangebyscore', low, high];
    const window = [countWord('offset', offset), limit === undefined ? '-1' : countWord('limit', limit)];
    return this.commands.query([...range, 'withscores', 'limit', ...window], this.#readMembers, others);
  }

  /** Removes the member with the lowest score and returns it; undefined if the set is empty. */
  async popMin(options?: OperationOptions): Promise<ScoredMember<Element> | undefined> {
    return (await this.commands.execute(['zpopmin'], this.#readMembers, options))[0];
  }

  /** Removes the member with the highest score and returns it; undefined if the set is empty. */
  async popMax(options?: OperationOptions): Promise<ScoredMember<Element> | undefined> {
    return (await this.commands.execute(['zpopmax'], this.#readMembers, options))[0];
  }

  /** Iterates over the members, in no particular order. A member that exists throughout is returned exactly once. */
  scan(options?: OperationOptions): CollectionScan<ScoredMember<Element>> {
    return this.scanMembers('zscan', this.#readMembers, options);
  }

  readonly #readMembers: ReadReply<ScoredMember<Element>[]> = pairsOf((member, score) => ({
    member: this.readElement(member),
    score: readScore(score),
  }));
}

function boundWords(min: number, max: number): readonly [string, string] {
  return [scoreWord('min', min), scoreWord('max', max)];
}
