/** Up to this length, copying words through a DataView is faster than `set(subarray())`. */
const WORD_COPY_BYTES_MAX = 224;

/**
 * Copies `source[start, start + length)` to `target` at `offset`; each view covers the same memory as its bytes.
 * The two ranges must not overlap. Hot: `bench -- node` watches it.
 */
export function copyBytes(
  target: Uint8Array,
  targetView: DataView,
  offset: number,
  source: Uint8Array,
  sourceView: DataView,
  start: number,
  length: number,
): void {
  if (length > WORD_COPY_BYTES_MAX) {
    target.set(source.subarray(start, start + length), offset);
    return;
  }
  let from = start;
  let to = offset;
  // V8 checks both views again after each write, so four words are read before any is written: 116 bytes take 28 ns
  // instead of 44.
  for (const stripesEnd = start + (length & ~15); from < stripesEnd; from += 16, to += 16) {
    const a = sourceView.getInt32(from, true);
    const b = sourceView.getInt32(from + 4, true);
    const c = sourceView.getInt32(from + 8, true);
    const d = sourceView.getInt32(from + 12, true);
    targetView.setInt32(to, a, true);
    targetView.setInt32(to + 4, b, true);
    targetView.setInt32(to + 8, c, true);
    targetView.setInt32(to + 12, d, true);
  }
  const wordsEnd = start + (length & ~3);
  for (; from < wordsEnd; from += 4, to += 4) targetView.setInt32(to, sourceView.getInt32(from, true), true);
  const end = start + length;
  for (; from < end; from++, to++) target[to] = source[from];
}
