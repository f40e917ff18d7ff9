import { damaged } from './values.js';

/** Three bytes of a reference stand for at most 264. */
const EXPANSION_MAX = 88;

/** Expands a string that Redis has compressed with LZF. Throws RdbError unless it has exactly `length` bytes. */
export function expandLzf(packed: Uint8Array, length: number): Buffer {
  const wrong = (): never => damaged(`a compressed string does not have the ${length} bytes that it claims`);
  if (length > packed.length * EXPANSION_MAX) wrong();
  const out = Buffer.allocUnsafe(length);
  let to = 0;
  for (let at = 0; at < packed.length;) {
    const control = packed[at++];
    if (control < 32) {
      const end = at + control + 1;
      if (end > packed.length || to + control >= length) wrong();
      while (at < end) out[to++] = packed[at++];
      continue;
    }
    const count = 2 + (control >> 5) + (control >> 5 === 7 ? packed[at++] : 0);
    let from = to - 1 - ((control & 31) << 8) - packed[at++];
    if (at > packed.length || from < 0 || to + count > length) wrong();
    // The ranges may overlap, which repeats the bytes.
    for (const end = to + count; to < end;) out[to++] = out[from++];
  }
  return to === length ? out : wrong();
}
