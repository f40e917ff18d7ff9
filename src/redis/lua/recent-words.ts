import { latin1Of } from '../../model/page.js';
import { STRING_BYTES, STRING_HASH, STRING_LENGTH } from './lua-layout.js';
import type { LuaProgram, Pointer } from './lua-program.js';

export const RECENT_WORD_BYTES_MAX = 64;
const SLOTS = 1024;

/** Names of commands, keys and fields recur, and a string that is reused has its hash already. */
const texts: string[] = new Array(SLOTS).fill('');
const lengths: Int8Array = new Int8Array(SLOTS);
/** The bytes of each text, to compare four at a time. */
const copies: Int32Array = new Int32Array((SLOTS * RECENT_WORD_BYTES_MAX) / 4);

/** The text of a short Lua string. Hot path. */
export function recentWord({ bytes, words }: LuaProgram, string: Pointer): string {
  const header = string >> 2;
  const length = words[header + STRING_LENGTH];
  const slot = words[header + STRING_HASH] & (SLOTS - 1);
  let difference = lengths[slot] ^ length;
  let from = header + STRING_BYTES;
  let to = slot * (RECENT_WORD_BYTES_MAX >> 2);
  for (let left = length; left > 0; left -= 4) {
    const four = left < 4 ? words[from] << (32 - 8 * left) : words[from++];
    difference |= copies[to] ^ four;
    copies[to++] = four;
  }
  if (difference === 0) return texts[slot];
  const start = string + 4 * STRING_BYTES;
  // The call may overflow the stack, and the old text must not stay with the new bytes.
  lengths[slot] = -1;
  texts[slot] = latin1Of(bytes, start, start + length);
  lengths[slot] = length;
  return texts[slot];
}
