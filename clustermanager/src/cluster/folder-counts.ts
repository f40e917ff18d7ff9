import type { Database } from '@memdb/client';
import { byteText, textBytes } from '@memdb/protocol';
import type { World } from '../platform/world.js';

const COUNTED_KEYS_MAX = 1000;
/** No further range begins after this time. */
const COUNTING_MS_MAX = 100;

export interface FolderCount {
  /** Each space is one of them. */
  readonly keys: number;
  readonly spaces?: number;
  readonly hasMoreKeys?: true;
}

/**
 * Counts the keys in the folders of one level, up to a thousand in each. One range of names counts many small folders, or one large
 * one. Those for which no time is left get no count. The names of the folders have one character for each byte.
 */
export async function countFolders(
  store: Pick<Database, 'rangeBytes'>,
  prefix: Uint8Array,
  folders: readonly string[],
  world: Pick<World, 'monotonicMs'>,
): Promise<Map<string, FolderCount>> {
  const counts = new Map<string, FolderCount>();
  const endAtMs = world.monotonicMs() + COUNTING_MS_MAX;
  let left = folders.toSorted();
  while (left.length > 0 && (counts.size === 0 || world.monotonicMs() < endAtMs)) {
    const [first, last] = [left[0] as string, left.at(-1) as string];
    // A folder ends with its delimiter, which is text, and so its last byte is below 0xff.
    const end = last.slice(0, -1) + String.fromCharCode(last.charCodeAt(last.length - 1) + 1);
    const bounds = { prefix, start: textBytes(first), end: textBytes(end) };
    const rows: Row[] = [];
    for await (const { key, collection } of store.rangeBytes({ ...bounds, values: false, limit: COUNTED_KEYS_MAX + 1 }))
      rows.push({ name: byteText(key), isSpace: collection === 'space' });
    const stop = rows[COUNTED_KEYS_MAX]?.name;
    for (const folder of left) {
      if (stop === undefined || (folder < stop && !stop.startsWith(folder)))
        counts.set(folder, countOf(rows.filter(({ name }) => name.startsWith(folder))));
    }
    if (!counts.has(first)) counts.set(first, { ...countOf(rows.slice(0, COUNTED_KEYS_MAX)), hasMoreKeys: true });
    left = left.filter((folder) => !counts.has(folder));
  }
  return counts;
}

interface Row {
  readonly name: string;
  readonly isSpace: boolean;
}

function countOf(rows: readonly Row[]): FolderCount {
  const spaces = rows.filter(({ isSpace }) => isSpace).length;
  return { keys: rows.length, ...(spaces > 0 && { spaces }) };
}
