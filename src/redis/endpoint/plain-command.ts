import type { RespRequest } from './resp-reader.js';

/** Returned for a command that cannot take the fast path. */
export const NOT_PLAIN = -1;

const [M, G, E, T, S, P, X, ZERO] = Buffer.from('mgetspx0');
const LOWER_CASE = 0x20;
/** Allows three years in seconds. Longer times take the slow path, which checks their bounds. */
const TTL_DIGITS_MAX = 8;

/** 0 for GET and for SET without options; the TTL for SET with only EX or PX; otherwise `NOT_PLAIN`. Hot. */
export function plainTtlMs({ bytes, count, starts, lengths }: RespRequest): number {
  const at = starts[0];
  if (lengths[0] !== 3 || (bytes[at + 1] | LOWER_CASE) !== E || (bytes[at + 2] | LOWER_CASE) !== T) return NOT_PLAIN;
  if ((bytes[at] | LOWER_CASE) !== (count === 2 ? G : S)) return NOT_PLAIN;
  if (count === 2 || count === 3) return 0;
  if (count !== 5 || lengths[3] !== 2 || (bytes[starts[3] + 1] | LOWER_CASE) !== X) return NOT_PLAIN;
  const unit = bytes[starts[3]] | LOWER_CASE;
  if ((unit !== E && unit !== P) || lengths[4] > TTL_DIGITS_MAX) return NOT_PLAIN;
  let time = 0;
  for (let index = 0; index < lengths[4]; index++) {
    const digit = bytes[starts[4] + index] - ZERO;
    if (digit < (index === 0 ? 1 : 0) || digit > 9) return NOT_PLAIN;
    time = time * 10 + digit;
  }
  return time === 0 ? NOT_PLAIN : time * (unit === E ? 1000 : 1);
}

/** 1 for MGET, 2 for MSET, otherwise `NOT_PLAIN`. */
export function argumentsPerKey({ bytes, count, starts, lengths }: RespRequest): number {
  const letter = (index: number): number => bytes[starts[0] + index] | LOWER_CASE;
  if (lengths[0] !== 4 || count < 2 || letter(0) !== M || letter(2) !== E || letter(3) !== T) return NOT_PLAIN;
  if (letter(1) === G) return 1;
  return letter(1) === S && count % 2 === 1 ? 2 : NOT_PLAIN;
}
