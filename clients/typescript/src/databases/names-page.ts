import { byteText, textBytes } from '@memdb/protocol';
import type { StepReply } from '../calls/commands.js';
import { arrayOf, checkedReply, readBytes, readText } from '../collections/replies.js';
import type { Words } from './root-key.js';

export const FIRST_CURSOR = '0';
const NAMES_PER_PAGE = 1000;
/** A node limits the length of a pattern, so only the start of a prefix is sent. */
const PATTERN_PREFIX_BYTES = 1024;

export type QueryNames = (command: Words) => Promise<StepReply>;

/** Reads one page of the keys of an atomic database. */
export async function namesPage(
  query: QueryNames,
  prefix: Uint8Array,
  cursor: string,
): Promise<{ readonly items: Uint8Array[]; readonly next: string | undefined }> {
  const pattern = textBytes(`${byteText(prefix.subarray(0, PATTERN_PREFIX_BYTES)).replace(/[\\*?[\]]/g, '\\$&')}*`);
  const { replies } = await query(['scan', cursor, 'match', pattern, 'count', `${NAMES_PER_PAGE}`]);
  const [place = null, names = null] = arrayOf((part) => part)(checkedReply(replies[0]));
  const next = readText(place);
  const items = arrayOf(readBytes)(names).filter((name) => prefix.every((byte, at) => name[at] === byte));
  return { items, next: next === FIRST_CURSOR ? undefined : next };
}
