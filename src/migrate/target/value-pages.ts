import { type ScannedKey, ScannedKind, type ScanPlace } from '@memdb/protocol';
import { withRetries } from './attempt.js';
import type { ReadOptions } from './read-options.js';

const NO_BYTES = new Uint8Array(0);

/** Lists the stored keys with a prefix, a page at a time. With `wantsValues`, most have theirs. */
export async function* pagesOfValues(
  { client, timeoutMs }: ReadOptions,
  prefix: Uint8Array,
  wantsValues: boolean,
): AsyncGenerator<readonly ScannedKey[], void, undefined> {
  const options = { prefix, timeoutMs };
  const readPage = async (place: ScanPlace | undefined) => {
    if (wantsValues) return client.admin.valuePage(place, options);
    const { keys, next } = await client.keysPage(place, options);
    return { keys: keys.map((key) => ({ key, kind: ScannedKind.unread, value: NO_BYTES, expiresAtMs: 0 })), next };
  };
  let place: ScanPlace | undefined;
  do {
    const page = await withRetries(() => readPage(place));
    yield page.keys;
    place = page.next;
  } while (place !== undefined);
}
