import { memberKey } from '../../../collections/member-key.js';
import type { Tree } from '../../../collections/tree.js';
import { mapMembers } from '../collections/members.js';
import { decodeScore, encodeScore, SCORE_BYTES } from './scores.js';

/** The first characters of the two ranges of keys. The range by member comes first. */
export const BY_MEMBER = 'm';
const BY_SCORE = 's';

/** A sorted set in a tree. Each member has two entries: one by its name, with its score, and one by score and name. */
export class SortedSet {
  readonly tree: Tree;

  constructor(tree: Tree) {
    this.tree = tree;
  }

  get count(): number {
    return this.tree.count / 2;
  }

  scoreOf(member: string): number | undefined {
    const encoded = this.tree.get(BY_MEMBER + memberKey(member));
    return encoded === undefined ? undefined : decodeScore(encoded);
  }

  /** `before` is the member's present score. */
  set(member: string, score: number, before: number | undefined): void {
    const encoded = encodeScore(score);
    if (before !== undefined) this.tree.write(BY_SCORE + encodeScore(before) + member, undefined);
    this.tree.write(BY_MEMBER + memberKey(member), encoded);
    this.tree.write(BY_SCORE + encoded + member, '');
  }

  /** Returns whether the member was there. */
  delete(member: string): boolean {
    const key = BY_MEMBER + memberKey(member);
    const encoded = this.tree.get(key);
    if (encoded === undefined) return false;
    this.tree.write(key, undefined);
    this.tree.write(BY_SCORE + encoded + member, undefined);
    return true;
  }

  /** The number of members that come before a member with this score and name. */
  rankOf(score: number, member: string): number {
    return this.tree.rankOf(BY_SCORE + encodeScore(score) + member) - this.count;
  }

  /** The number of members whose score is at most this one. */
  rankAbove(score: number): number {
    const encoded = encodeScore(score);
    let last = SCORE_BYTES - 1;
    while (encoded.charCodeAt(last) === 255) last--;
    const above = encoded.slice(0, last) + String.fromCharCode(encoded.charCodeAt(last) + 1);
    return this.tree.rankOf(BY_SCORE + above) - this.count;
  }

  /** The member and score at a rank below `count`. */
  entryAt(rank: number): readonly [member: string, score: number] {
    const [key] = this.tree.entryAt(this.count + rank);
    return [key.slice(1 + SCORE_BYTES), decodeScore(key, 1)];
  }

  /** Visits the ranks `[from, to)`, upwards or, with `isReversed`, downwards. */
  each(from: number, to: number, visit: (member: string, score: number) => void, isReversed = false): void {
    const { count } = this;
    this.tree.spendOnListing(to - from);
    const visitKey = (key: string): void => void visit(key.slice(1 + SCORE_BYTES), decodeScore(key, 1));
    this.tree.each(count + from, count + to, visitKey, isReversed);
  }

  /** Visits the ranks `[from, to)` upwards, until `visit` returns false. */
  eachWhile(from: number, to: number, visit: (member: string, score: number) => boolean): void {
    const { count } = this;
    this.tree.eachKey(count + from, count + to, (key) => visit(key.slice(1 + SCORE_BYTES), decodeScore(key, 1)));
  }

  /** Removes the ranks `[from, to)`. */
  cut(from: number, to: number): void {
    const { count } = this;
    // Putting a member back costs about four times as much as removing one.
    if (to - from >= 0.8 * count) {
      const kept: [member: string, score: number][] = [];
      this.each(0, from, (...entry) => kept.push(entry));
      this.each(to, count, (...entry) => kept.push(entry));
      this.tree.cut(0, 2 * count);
      this.tree.inBatch(kept.length, () => {
        for (const [member, score] of kept) this.set(member, score, undefined);
      });
      return;
    }
    const members: string[] = [];
    this.each(from, to, (member) => members.push(member));
    this.tree.cut(count + from, count + to);
    mapMembers(this.tree, members, (member) => this.tree.delete(BY_MEMBER + memberKey(member)));
  }
}
