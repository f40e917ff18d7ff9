import { RedisError } from './reply.js';

const [STAR, QUESTION, OPEN, CLOSE, CARET, DASH, BACKSLASH] = Buffer.from('*?[]^-\\');

/** The part of a pattern before its first special character. Every matching key begins with it. */
export function literalPrefix(pattern: string): string {
  const end = pattern.search(/[*?[\\]/);
  return end === -1 ? pattern : pattern.slice(0, end);
}

/** Maximum length of a glob pattern from its first wildcard on. Matching time grows with this times the key length. */
const WILDCARD_PART_BYTES_MAX = 4096;

/** Returns the glob pattern unchanged. Throws RedisError if it is so long that matching could block the node. */
export function checkedPattern(pattern: string): string {
  if (pattern.length - literalPrefix(pattern).length <= WILDCARD_PART_BYTES_MAX) return pattern;
  throw new RedisError(
    `ERR a pattern has at most ${WILDCARD_PART_BYTES_MAX} bytes from its first special character on`,
  );
}

/** Returns a case-insensitive matcher for lower-case names, such as those of commands and settings. */
export function nameMatcher(pattern: string): (name: string) => boolean {
  const lowerCase = checkedPattern(pattern).toLowerCase();
  return (name) => matchesGlob(lowerCase, name);
}

/** Whether a Redis pattern matches a whole key: `*`, `?`, `[ab]`, `[^a]`, `[a-z]`, and `\` as the escape. */
export function matchesGlob(pattern: string, key: string): boolean {
  let at = 0;
  let from = 0;
  /** For backtracking: the position of the last star in the pattern, and where in the key its match ends so far. */
  let star = -1;
  let starAt = 0;
  while (at < key.length) {
    const next =
      from < pattern.length && pattern.charCodeAt(from) !== STAR
        ? matchPatternElement(pattern, from, key.charCodeAt(at))
        : -1;
    if (next !== -1) {
      from = next;
      at++;
    } else if (pattern.charCodeAt(from) === STAR) {
      star = from++;
      starAt = at;
      if (from === pattern.length) return true;
    } else if (star !== -1) {
      from = star + 1;
      at = ++starAt;
    } else return false;
  }
  while (pattern.charCodeAt(from) === STAR) from++;
  return from >= pattern.length;
}

/** The position after the pattern element at `from` if that element matches `byte`; otherwise -1. */
function matchPatternElement(pattern: string, from: number, byte: number): number {
  switch (pattern.charCodeAt(from)) {
    case QUESTION:
      return from + 1;
    case OPEN:
      return matchCharacterClass(pattern, from + 1, byte);
    case BACKSLASH: {
      const at = from + 1 < pattern.length ? from + 1 : from;
      return pattern.charCodeAt(at) === byte ? at + 1 : -1;
    }
    default:
      return pattern.charCodeAt(from) === byte ? from + 1 : -1;
  }
}

function matchCharacterClass(pattern: string, start: number, byte: number): number {
  const isNegated = pattern.charCodeAt(start) === CARET;
  let at = isNegated ? start + 1 : start;
  let isIn = false;
  while (at < pattern.length && pattern.charCodeAt(at) !== CLOSE) {
    if (pattern.charCodeAt(at) === BACKSLASH && at + 1 < pattern.length) at++;
    const first = pattern.charCodeAt(at);
    const isRange =
      pattern.charCodeAt(at + 1) === DASH && at + 2 < pattern.length && pattern.charCodeAt(at + 2) !== CLOSE;
    const last = isRange ? pattern.charCodeAt(at + 2) : first;
    if (byte >= Math.min(first, last) && byte <= Math.max(first, last)) isIn = true;
    at += isRange ? 3 : 1;
  }
  return isIn === isNegated ? -1 : at + 1;
}
