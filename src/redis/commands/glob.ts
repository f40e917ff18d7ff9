import { byteText, textBytes } from '@memdb/protocol';
import { RedisError } from './reply.js';

const [STAR, QUESTION, OPEN, CLOSE, CARET, DASH, BACKSLASH] = Buffer.from('*?[]^-\\');

/** The part of a pattern before its first special character. Every matching key begins with it. */
export function literalPrefix(pattern: Uint8Array): Uint8Array {
  const end = pattern.findIndex((byte) => byte === STAR || byte === QUESTION || byte === OPEN || byte === BACKSLASH);
  return end === -1 ? pattern : pattern.subarray(0, end);
}

/** Maximum length of a glob pattern from its first wildcard on. Matching time grows with this times the key length. */
const WILDCARD_PART_BYTES_MAX = 4096;

/** Returns the glob pattern unchanged. Throws RedisError if it is so long that matching could block the node. */
export function checkedPattern(pattern: Uint8Array): Uint8Array {
  if (pattern.length - literalPrefix(pattern).length <= WILDCARD_PART_BYTES_MAX) return pattern;
  throw new RedisError(
    `ERR a pattern has at most ${WILDCARD_PART_BYTES_MAX} bytes from its first special character on`,
  );
}

/** Returns a case-insensitive matcher for lower-case names, such as those of commands and settings. */
export function nameMatcher(pattern: Uint8Array): (name: string) => boolean {
  const lowerCase = textBytes(byteText(checkedPattern(pattern)).toLowerCase());
  return (name) => matchesGlob(lowerCase, textBytes(name));
}

/** Whether a Redis pattern matches a whole key: `*`, `?`, `[ab]`, `[^a]`, `[a-z]`, and `\` as the escape. */
export function matchesGlob(pattern: Uint8Array, key: Uint8Array): boolean {
  let at = 0;
  let from = 0;
  /** For backtracking: the position of the last star in the pattern, and where in the key its match ends so far. */
  let star = -1;
  let starAt = 0;
  while (at < key.length) {
    const next = from < pattern.length && pattern[from] !== STAR ? matchPatternElement(pattern, from, key[at]) : -1;
    if (next !== -1) {
      from = next;
      at++;
    } else if (pattern[from] === STAR) {
      star = from++;
      starAt = at;
      if (from === pattern.length) return true;
    } else if (star !== -1) {
      from = star + 1;
      at = ++starAt;
    } else return false;
  }
  while (pattern[from] === STAR) from++;
  return from >= pattern.length;
}

/** The position after the pattern element at `from` if that element matches `byte`; otherwise -1. */
function matchPatternElement(pattern: Uint8Array, from: number, byte: number): number {
  switch (pattern[from]) {
    case QUESTION:
      return from + 1;
    case OPEN:
      return matchCharacterClass(pattern, from + 1, byte);
    case BACKSLASH: {
      const at = from + 1 < pattern.length ? from + 1 : from;
      return pattern[at] === byte ? at + 1 : -1;
    }
    default:
      return pattern[from] === byte ? from + 1 : -1;
  }
}

function matchCharacterClass(pattern: Uint8Array, start: number, byte: number): number {
  const isNegated = pattern[start] === CARET;
  let at = isNegated ? start + 1 : start;
  let isIn = false;
  while (at < pattern.length && pattern[at] !== CLOSE) {
    if (pattern[at] === BACKSLASH && at + 1 < pattern.length) at++;
    const first = pattern[at];
    const isRange = pattern[at + 1] === DASH && at + 2 < pattern.length && pattern[at + 2] !== CLOSE;
    const last = isRange ? pattern[at + 2] : first;
    if (byte >= Math.min(first, last) && byte <= Math.max(first, last)) isIn = true;
    at += isRange ? 3 : 1;
  }
  return isIn === isNegated ? -1 : at + 1;
}
