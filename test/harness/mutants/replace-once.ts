/**
 * Replaces the only occurrence of `find` in `source`; throws unless there is exactly one. Whitespace in `find` matches
 * any whitespace, since the compiler reformats code.
 */
export function replaceOnce(source: string, find: string, replace: string): string {
  const words = find
    .trim()
    .split(/\s+/)
    .map((word) => word.replace(/[.*+?^${}()|[\]\\]/g, '\\$&'));
  const matches = [...source.matchAll(new RegExp(words.join('\\s+'), 'g'))];
  if (matches.length !== 1) throw new Error(`the text stands there ${matches.length} times, not once: ${find}`);
  const [match] = matches;
  return source.slice(0, match.index) + replace + source.slice(match.index + match[0].length);
}
