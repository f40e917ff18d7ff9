import { decodeScanCursor, encodeScanCursor } from '@memdb/client/tools';
import { KEY_LISTING_TIME_MS_MAX, LIST_KEYS_MIN } from '../limits.js';
import { type DataContext, getDataClient } from './data-context.js';
import { type RangeCaller, readRange } from './read-range.js';

/** Lists one page of the keys with a prefix. An empty cursor asks for the first page; the last page has no cursor. */
export async function listKeys(
  context: DataContext,
  caller: RangeCaller,
  prefix: Uint8Array | string,
  cursor: string,
): Promise<{ readonly keys: readonly Uint8Array[]; readonly cursor: string | undefined }> {
  const [{ world }, { principal, space }] = [context, caller];
  if (space !== undefined) {
    const page = await readRange(context, caller, { prefix, cursor, values: false });
    return { keys: page.rows.map(({ key }) => key), cursor: page.cursor };
  }
  let place = cursor === '' ? undefined : decodeScanCursor(cursor);
  const keys: Uint8Array[] = [];
  // Several pages of the cluster are merged, since one may have few matching keys, or none.
  const endMs = world.monotonicMs() + KEY_LISTING_TIME_MS_MAX;
  do {
    const page = await (await getDataClient(context, principal)).keysPage(place, { prefix });
    keys.push(...page.keys);
    place = page.next;
  } while (place !== undefined && keys.length < LIST_KEYS_MIN && world.monotonicMs() < endMs);
  return { keys, cursor: place && encodeScanCursor(place) };
}
