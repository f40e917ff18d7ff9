import { byteText, textBytes } from '@memdb/protocol';
import type { ListNames } from './entries.js';
import { FIRST_CURSOR, namesPage, type QueryNames } from './names-page.js';

/** A database's cursors in this range ascend. Those of a database that is still a tree lie outside it. */
const [ASCENDING_FROM, ASCENDING_TO] = [2 ** 48, 2 ** 49];
/** A page that has grown to more than this many is listed anew. */
const REREAD_PAGES_MAX = 16;
const LAST_CURSOR = '';

interface Names {
  readonly names: string[];
  readonly next: string;
}

/**
 * Lists the names of an atomic database for `entries`. A node has a cursor only for the end of a page. So each page is sorted, and a
 * place within it has the cursors before and after the page, and the last name.
 */
export function listAtomicNames(query: QueryNames, prefix: Uint8Array): ListNames {
  const pageAt = async (cursor: string): Promise<Names> => {
    const { items, next = LAST_CURSOR } = await namesPage(query, prefix, cursor);
    return { names: items.map(byteText), next };
  };
  return async (place) => {
    const [, cursor = FIRST_CURSOR, end, last = ''] = /^(\d+)(?: (\d*) (.*))?$/s.exec(byteText(place)) ?? [];
    const first = await pageAt(cursor);
    const begun = end === undefined ? undefined : await pageUpTo(end, first, pageAt);
    const { names, next } = begun ?? first;
    const items = (begun === undefined ? names : names.filter((name) => name > last)).sort().map((name) => ({
      name: textBytes(name),
      place: () => textBytes(`${cursor} ${next} ${name}`),
    }));
    return { items, next: next === LAST_CURSOR ? undefined : textBytes(next) };
  };
}

/** The names from the start of `first` up to the cursor `end`. Each new or deleted key has moved the end of `first`. */
async function pageUpTo(
  end: string,
  first: Names,
  pageAt: (cursor: string) => Promise<Names>,
): Promise<Names | undefined> {
  let { names, next } = first;
  for (let pages = 1; next !== end; pages++) {
    if (!ascends(end) || !ascends(next) || pages > REREAD_PAGES_MAX) return undefined;
    if (positionOf(next) > positionOf(end)) {
      const beyond = new Set((await pageAt(end)).names);
      return { names: names.filter((name) => !beyond.has(name)), next: end };
    }
    const more = await pageAt(next);
    [names, next] = [names.concat(more.names), more.next];
  }
  return { names, next };
}

function ascends(cursor: string): boolean {
  return cursor === LAST_CURSOR || (Number(cursor) >= ASCENDING_FROM && Number(cursor) < ASCENDING_TO);
}

function positionOf(cursor: string): number {
  return cursor === LAST_CURSOR ? Number.POSITIVE_INFINITY : Number(cursor);
}
