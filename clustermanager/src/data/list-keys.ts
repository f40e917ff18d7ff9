import { decodeScanCursor, encodeScanCursor } from '@memdb/client/tools';
import type { Principal } from '../auth/tokens.js';
import { KEY_LISTING_TIME_MS_MAX, LIST_KEYS_MIN } from '../limits.js';
import { type DataContext, getDataClient } from './data-context.js';

/** Lists one page of the keys with a prefix. An empty cursor asks for the first page; the last page has no cursor. */
export async function listKeys(
  context: DataContext,
  principal: Principal,
  prefix: Uint8Array | string,
  cursor: string,
): Promise<{ readonly keys: readonly Uint8Array[]; readonly cursor: string | undefined }> {
  const { world } = context;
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
