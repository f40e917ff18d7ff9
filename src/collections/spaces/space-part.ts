import { ABOVE_ALL_NAMES, type NameInterval, type RangeRequest, restOfInterval } from '@memdb/protocol';
import { type IndexDefinition, parseDefinition } from './index-definition.js';
import { rowNameOf } from './space-indexes.js';
import type { SpaceKeys } from './space-keys.js';

/**
 * A stretch of a space that a command has read: names of keys, or positions in an index (docs/design/changes.md#guards-of-ranges).
 *
 * Invariant: **a part is unchanged exactly if it has as many living entries as before, and the same highest version.** A put raises
 * that version, and a deletion or an expiry lowers the number.
 */
export interface SpacePart extends NameInterval {
  readonly definition?: IndexDefinition | undefined;
  /** Whether the rows behind the entries of an index were read too. */
  readonly hasRows?: boolean;
}

/** What a page has covered. `rest` is undefined after the last page. */
export interface PageParts {
  readonly rows: number;
  readonly read: SpacePart;
  readonly rest: SpacePart | undefined;
}

/** Where a page has ended. `next` is undefined at the end of the range. */
interface PageEnd {
  readonly rows: number;
  readonly next: string | undefined;
  readonly afterLastRow: string;
}

/** Divides what a page was asked for. One that has reached its limit has read nothing behind its last row. */
export function pagePartsOf(asked: SpacePart, { isReverse, limit }: RangeRequest, end: PageEnd): PageParts {
  const { rows, next } = end;
  const readTo = rows === limit ? end.afterLastRow : next;
  const read = readTo === undefined ? asked : { ...asked, ...restOfInterval(asked, readTo, !isReverse) };
  // The rest of an index is too long to be walked for the versions of its rows.
  const rest = next === undefined ? undefined : (asked.definition?.table ?? restOfInterval(asked, next, isReverse));
  return { rows, read, rest };
}

/** A summary begins with it, and the version of a key does not. */
export const SUMMARY_MARK = 'r';

/** The number of a part's living entries, and its highest version. Undefined if its index is not complete. */
export function summaryOf(
  keys: SpaceKeys,
  nowMs: number,
  part: SpacePart,
): [count: number, version: number] | undefined {
  const { indexes } = keys;
  const { definition, from, to } = part;
  const expired = keys.dueMs > nowMs ? [] : [...keys.expiredNames(nowMs, Number.POSITIVE_INFINITY)];
  const isInside = (position: string): boolean => position >= from && position < to;
  if (definition === undefined) {
    const [first, end] = keys.ranksOf(part);
    return [end - first - expired.filter(isInside).length, first === end ? 0 : keys.highestVersion(first, end)];
  }
  const index = indexes?.find(definition);
  if (indexes === undefined || index?.next !== '') return undefined;
  const [first, end] = indexes.ranksOf(index, part);
  const gone = expired
    .flatMap((name) => indexes.entriesOf(name, keys.peek(name), [index]))
    .filter(({ key }) => isInside(key.slice(index.start.length)));
  let version = first === end ? 0 : keys.highestVersion(first, end);
  // An entry does not change with the other fields of its row.
  if (part.hasRows === true)
    keys.tree.eachKey(first, end, (key) => {
      version = Math.max(version, keys.versionOfKey(rowNameOf(index, key)));
    });
  return [end - first - gone.length, version];
}

/** The two words that stand for a part in `memdb.unchanged`. Without its index, a query depends on the whole table. */
export function guardOf(keys: SpaceKeys, nowMs: number, part: SpacePart): [part: string, summary: string] {
  const { definition, from, to, hasRows = false } = part;
  const summary = summaryOf(keys, nowMs, part);
  if (summary === undefined) return guardOf(keys, nowMs, (definition as IndexDefinition).table);
  const words = [from, to === ABOVE_ALL_NAMES ? null : to, ...(definition ? [definition.text, hasRows] : [])];
  return [JSON.stringify(words), SUMMARY_MARK + summary.join('.')];
}

export function holdsGuard(keys: SpaceKeys, nowMs: number, partWord: string, summary: string): boolean {
  const part = partOf(partWord);
  return part !== undefined && SUMMARY_MARK + summaryOf(keys, nowMs, part)?.join('.') === summary;
}

/** Undefined for a word that no node has made. */
function partOf(word: string): SpacePart | undefined {
  try {
    const [from, to, text, hasRows] = JSON.parse(word) as unknown[];
    const definition = text === undefined ? undefined : parseDefinition(`${text}`);
    if (typeof definition === 'string') return undefined;
    return { from: `${from}`, to: `${to ?? ABOVE_ALL_NAMES}`, definition, hasRows: hasRows === true };
  } catch {
    return undefined;
  }
}
