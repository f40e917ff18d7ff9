import { boundAbovePrefix, fitsRangePage, positionAfter } from '@memdb/protocol';
import { type Entry, STRING_TYPE } from '../entry.js';
import type { ChangesToken } from './changes-token.js';
import type { SpaceKeys } from './space-keys.js';
import { eachMarked } from './tree-marks.js';

export interface ChangesRequest {
  readonly prefix: string;
  readonly token: ChangesToken;
  /** The most puts and cleared ranges of a page. */
  readonly limit: number;
  readonly wantsValues: boolean;
}

/** One page of a pass through what is newer than a token (docs/design/changes.md#changes). */
export interface ChangesPage {
  /** The names between which the reader is to delete all keys, before it stores the puts. Undefined is an edge of the prefix. */
  readonly cleared: readonly (readonly [after: string | undefined, before: string | undefined])[];
  readonly puts: readonly (readonly [name: string, entry: Entry])[];
  readonly token: ChangesToken;
  /** Whether the reader's copy then is the state that the space has. */
  readonly isWhole: boolean;
  /** Whether the space has no key with the prefix. */
  readonly isEmpty: boolean;
}

/** A reader may have stored puts without their token, so an absent space clears its copy each time. */
const OF_ABSENT_SPACE: ChangesPage = {
  cleared: [[undefined, undefined]],
  puts: [],
  token: { since: 0 },
  isWhole: true,
  isEmpty: true,
};

export function changesOf(keys: SpaceKeys, { prefix, token, limit, wantsValues }: ChangesRequest): ChangesPage {
  if (keys.count === 0) return OF_ABSENT_SPACE;
  const { stampCounter } = keys;
  const { since, pass } = (token.pass?.version ?? token.since) > stampCounter ? OF_ABSENT_SPACE.token : token;
  const [low, high] = keys.ranksOf({ from: prefix, to: boundAbovePrefix(prefix) });
  const from = pass === undefined ? low : Math.max(low, keys.rankOf(positionAfter(pass.after, false, false)));
  const sinceMark = keys.markOf(since);
  /** The ranks of the keys on both sides of each cleared range. */
  const cleared: [after: number, before: number][] = [];
  const puts: [string, Entry][] = [];
  /** All keys from the last cleared range up to this rank are among the puts, so that range may grow over them. */
  let sentTo = -1;
  let [bytes, last] = [0, ''];
  const clearBefore = (rank: number): void => {
    if (sentTo === rank) cleared[cleared.length - 1][1] = rank;
    else cleared.push([rank - 1, rank]);
    sentTo = rank;
  };
  const isLast = eachMarked(
    keys.pages,
    keys.topWithMarksAbove(sinceMark),
    { from, to: high, since: sinceMark },
    (key, rank, version, gap) => {
      const name = key.slice(1);
      const entry = version > sinceMark ? keys.peek(name) : undefined;
      const rowBytes = 2 * key.length + (wantsValues && entry?.type === STRING_TYPE ? entry.bytes : 0);
      if (puts.length + cleared.length >= limit || !fitsRangePage(bytes, rowBytes)) return false;
      bytes += rowBytes;
      last = name;
      if (gap > sinceMark) clearBefore(rank);
      if (entry === undefined) return true;
      if (sentTo === rank) sentTo++;
      puts.push([name, entry]);
      return true;
    },
  );
  if (isLast && keys.highestGapMark(high) > sinceMark) clearBefore(high);
  const version = pass?.version ?? stampCounter;
  const nameAt = (rank: number): string | undefined => (rank < low || rank >= high ? undefined : keys.nameAt(rank));
  return {
    cleared: cleared.map(([after, before]) => [nameAt(after), nameAt(before)]),
    puts,
    token: isLast ? { since: version } : { since, pass: { version, after: last } },
    // The stamp does not tell: this very page may have removed a key that an earlier one has sent, and that has expired since.
    isWhole: isLast && (pass === undefined || !hasChangedSince(keys, low, high, version)),
    isEmpty: low === high,
  };
}

function hasChangedSince(keys: SpaceKeys, low: number, high: number, version: number): boolean {
  return Math.max(keys.highestVersion(low, high), keys.versionOf(keys.highestGapMark(low, high))) > version;
}
