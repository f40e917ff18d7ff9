import { textBytes } from '@memdb/protocol';
import type { Span } from './span.js';

/** As the last command of an `execute`, it makes the string that the others write count as the value of a plain write. */
export const PLAIN_WRITE_MARK = 'memdb.plain';

const ENCODED = Uint8Array.of(1, 0, 0, 0, PLAIN_WRITE_MARK.length, 0, 0, 0, ...textBytes(PLAIN_WRITE_MARK));

/** Whether encoded commands (PROTOCOL.md, "Commands") end with `PLAIN_WRITE_MARK`. Hot path. */
export function endsWithPlainWriteMark({ bytes, start, length }: Span): boolean {
  if (length <= ENCODED.length) return false;
  const from = start + length - ENCODED.length;
  for (let at = 0; at < ENCODED.length; at++) if (bytes[from + at] !== ENCODED[at]) return false;
  return true;
}
