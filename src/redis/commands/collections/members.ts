import { EXPIRIES_PREFIX } from '../../../collections/hash.js';
import { hashText, memberHash, memberKey } from '../../../collections/member-key.js';
import type { Tree } from '../../../collections/tree.js';
import { WORK_COSTS } from '../../../collections/work.js';
import type { Words } from '../core/arguments.js';
import { numberOf, OptionReader, syntaxError } from '../core/arguments.js';
import { checkedPattern, matchesGlob } from '../core/glob.js';
import type { KeySpace } from '../core/key-space.js';
import { RedisError, type Reply } from '../core/reply.js';
import { ReplyList } from './reply-list.js';
import { negatableNumberOf } from './words.js';

/**
 * What hashes, sets and sorted sets share. A member's key in the tree is its hash and then its name
 * (docs/design/log-format.md#collections). So the hash is a cursor for scans that no insertion or deletion can shift.
 */

const HASH_BYTES = 4;
/** Up to this size a collection is listed in order, and one scan returns all of it. Programs expect both of Redis. */
const SMALL_COUNT_MAX = 128;
/** One scan returns a small collection whole only if no member or value is longer, as in Redis. */
const SMALL_ENTRY_BYTES_MAX = 64;
const ORDERED_COUNT_MIN = 4096;
const SCAN_DEFAULT_COUNT = 10;
/** A scan visits at most this many members, and stops after this many bytes, whatever its COUNT. */
const [SCAN_COUNT_MAX, SCAN_BYTES] = [100_000, 4 * 1024 * 1024];
const INTEGER_PATTERN = /^(?:0|-?[1-9][0-9]{0,18})$/;

/** Returning `false` ends the visits. */
export type VisitMember = (member: string, value: string) => unknown;

/**
 * Like `map`, for the members that stand at every `step`-th word. `visit` may read and edit the entries of its member, but not read
 * what it has edited. Very many members are visited in the order of the tree, where each finds its path in the processor's cache,
 * and their edits are one batch. Equal members keep their order. Hot path.
 */
export function mapMembers<Result>(
  tree: Tree,
  words: Words,
  visit: (member: string, at: number) => Result,
  step = 1,
): Result[] {
  const count = words.length / step;
  const results = new Array<Result>(count);
  if (count < ORDERED_COUNT_MIN && !tree.batches(count))
    for (let index = 0; index < count; index++) results[index] = visit(words[index * step], index * step);
  else
    visitInBatch(
      tree,
      count,
      (index) => memberHash(words[index * step]),
      (index) => {
        results[index] = visit(words[index * step], index * step);
      },
    );
  return results;
}

function visitInBatch(
  tree: Tree,
  count: number,
  hashOf: (index: number) => number,
  visit: (index: number) => void,
): void {
  // Little-endian: an index, and above it the hash of its member.
  const words = new Uint32Array(2 * count).map((_, at) => (at % 2 === 0 ? at / 2 : hashOf(at >>> 1)));
  new BigUint64Array(words.buffer).sort();
  // Each of these may be a member that the batch has edited already.
  const repeats: number[] = [];
  tree.inBatch(count, () => {
    for (let at = 0; at < words.length; at += 2)
      if (at !== 0 && words[at + 1] === words[at - 1]) repeats.push(words[at]);
      else visit(words[at]);
  });
  for (const index of repeats) visit(index);
}

/** Like `mapMembers`, but returns how often `visit` has returned true. Hot path. */
export function countMembers(
  tree: Tree,
  words: Words,
  visit: (member: string, at: number) => boolean,
  step = 1,
): number {
  return mapMembers(tree, words, visit, step).reduce((sum, isCounted) => sum + Number(isCounted), 0);
}

/** The key of a hash's field. Throws RedisError for the one name in 2^64 whose key would lie among the expiries. Hot path. */
export function fieldKey(field: string): string {
  const key = memberKey(field);
  if (field.charCodeAt(0) !== 255 || !key.startsWith(EXPIRIES_PREFIX)) return key;
  throw new RedisError('ERR this name of a field is reserved; choose one that does not begin with four bytes 0xff');
}

export function memberOfKey(key: string): string {
  return key.slice(HASH_BYTES);
}

/** Visits all members of a hash or set. Those of a small one come sorted, as numbers if all are integers. */
export function eachMember(tree: Tree, visit: VisitMember, count: number = tree.count): void {
  if (count > SMALL_COUNT_MAX) {
    tree.each(0, count, (key, value) => visit(memberOfKey(key), value));
    return;
  }
  const entries: [string, string][] = [];
  tree.each(0, count, (key, value) => entries.push([memberOfKey(key), value]));
  const areIntegers = entries.every(([member]) => INTEGER_PATTERN.test(member));
  entries.sort(([one], [other]) => ((areIntegers ? BigInt(one) < BigInt(other) : one < other) ? -1 : 1));
  for (const [member, value] of entries) if (visit(member, value) === false) return;
}

/** How one type shows itself to a scan. */
export interface ScannedMembers {
  /** Its members have the ranks `[0, count)`, and their keys begin with `prefix`. */
  readonly count: number;
  readonly prefix: string;
  readonly eachInOrder: (visit: VisitMember) => void;
  /** What the reply has after a member's name; undefined for nothing. */
  readonly shown: ((value: string) => string) | undefined;
  /** The option that leaves that out. */
  readonly hiddenBy?: 'NOVALUES' | 'NOSCORES';
}

/** Parses the cursor and options of HSCAN, SSCAN or ZSCAN. */
export function parseScan(
  [cursor, ...options]: Words,
  membersOf: (tree: Tree) => ScannedMembers,
): (tree: Tree) => Reply {
  if (!/^\d{1,20}$/.test(cursor)) throw new RedisError('ERR invalid cursor');
  return (tree) => {
    if (tree.count === 0) return ['0', []];
    const { count, prefix, eachInOrder, shown, hiddenBy } = membersOf(tree);
    const { pattern, wanted, isHidden } = parseScanOptions(options, hiddenBy);
    const found = new ReplyList('ask for single members');
    let bytes = 0;
    const visit: VisitMember = (member, value) => {
      bytes += member.length + value.length;
      if (pattern !== undefined && !matchesGlob(pattern, member)) return;
      found.addText(member);
      if (shown !== undefined && !isHidden) found.addText(shown(value));
    };
    if (
      count <= SMALL_COUNT_MAX &&
      tree.bytes <= SCAN_BYTES &&
      cursor === '0' &&
      (count <= wanted || areAllShort(eachInOrder))
    ) {
      eachInOrder(visit);
      return ['0', found.items];
    }
    const from = Number(cursor) >= 2 ** 32 ? count : tree.rankOf(prefix + hashText(Number(cursor)));
    tree.spendOnListing(Math.min(wanted, count - from));
    let [next, lastHash] = [0, ''];
    tree.each(from, count, (key, value, rank) => {
      const hash = key.slice(prefix.length, prefix.length + HASH_BYTES);
      // Members with the same hash stay together, since the cursor cannot point between them.
      if (hash !== lastHash && (rank - from >= wanted || bytes > SCAN_BYTES))
        next = Buffer.from(hash, 'latin1').readUInt32BE();
      else visit(key.slice(prefix.length + HASH_BYTES), value);
      lastHash = hash;
      return next === 0;
    });
    return [`${next}`, found.items];
  };
}

function areAllShort(each: ScannedMembers['eachInOrder']): boolean {
  let longest = 0;
  each((member, value) => {
    longest = Math.max(longest, member.length, value.length);
  });
  return longest <= SMALL_ENTRY_BYTES_MAX;
}

function parseScanOptions(words: Words, hiddenBy: string | undefined) {
  let pattern: string | undefined;
  let [wanted, isHidden] = [SCAN_DEFAULT_COUNT, false];
  for (const options = new OptionReader(words, 0); !options.isExhausted;) {
    const option = options.option();
    if (option === 'MATCH') pattern = checkedPattern(options.value());
    else if (option === 'COUNT') wanted = numberOf(options.value());
    else if (option === hiddenBy) isHidden = true;
    else if (option === 'NOVALUES') throw new RedisError('ERR NOVALUES option can only be used in HSCAN');
    else if (option === 'NOSCORES') throw new RedisError('ERR NOSCORES option can only be used in ZSCAN');
    else syntaxError();
    if (wanted < 1) syntaxError();
  }
  return { pattern, wanted: Math.min(wanted, SCAN_COUNT_MAX), isHidden };
}

/** The count of HRANDFIELD, SRANDMEMBER or ZRANDMEMBER, and whether `option` follows it. */
export function parseRandomCount(
  [count, word, ...more]: Words,
  option: string | undefined,
): readonly [number, boolean] {
  const wanted = negatableNumberOf(count);
  if (word !== undefined && (word.toUpperCase() !== option || more.length !== 0)) syntaxError();
  if (word !== undefined && Math.abs(wanted) >= 2 ** 62) throw new RedisError('ERR value is out of range');
  return [wanted, word !== undefined];
}

/** Draws `wanted` distinct ranks below `count`, or all there are. With a negative `wanted` they may repeat. */
export function randomRanks(count: number, wanted: number, reply: ReplyList, keys: KeySpace): number[] {
  const { randomBelow } = keys;
  const length = count === 0 ? 0 : wanted < 0 ? -wanted : Math.min(wanted, count);
  reply.expect(length);
  keys.spend(length * WORK_COSTS.lookup);
  if (wanted < 0) return Array.from({ length }, () => randomBelow(count));
  // Floyd's sampling.
  const ranks = new Set<number>();
  for (let last = count - length; last < count; last++) {
    const rank = randomBelow(last + 1);
    ranks.add(ranks.has(rank) ? last : rank);
  }
  return [...ranks];
}
