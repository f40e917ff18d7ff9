import type { RespRequest } from '../endpoint/resp-reader.js';

/** Returned for a command that cannot take the fast path. */
export const NOT_PLAIN = -1;

const [G, E, T, S, ZERO] = Buffer.from('gets0');
const LOWER_CASE = 0x20;
/** Maximum digits of a number on the fast path: enough for a TTL of three years. Longer numbers take the slow path. */
const DIGITS_MAX = 8;

/**
 * Recognizes a simple GET or SET. Returns the TTL of a SET with only EX or PX, 0 for a GET or a SET without options,
 * and `NOT_PLAIN` for any other command. Hot path.
 */
export function plainTtlMs(request: RespRequest): number {
  const { bytes, count, starts, lengths } = request;
  const at = starts[0];
  if (lengths[0] !== 3 || (bytes[at + 1] | LOWER_CASE) !== E || (bytes[at + 2] | LOWER_CASE) !== T) return NOT_PLAIN;
  if ((bytes[at] | LOWER_CASE) !== (count === 2 ? G : S)) return NOT_PLAIN;
  if (count === 2 || count === 3) return 0;
  if (count !== 5) return NOT_PLAIN;
  const unitMs = expiryUnitMsAt(request, 3);
  const time = positiveIntegerAt(request, 4);
  return unitMs === NOT_PLAIN || time === NOT_PLAIN ? NOT_PLAIN : time * unitMs;
}

/** The number of arguments per key: 1 for MGET, 2 for MSET. Returns `NOT_PLAIN` for any other or malformed command. */
export function argumentsPerKey(request: RespRequest): number {
  if (request.count < 2) return NOT_PLAIN;
  if (argumentEquals(request, 0, 'mget')) return 1;
  return argumentEquals(request, 0, 'mset') && request.count % 2 === 1 ? 2 : NOT_PLAIN;
}

/** Whether the argument equals `word`, ignoring case. `word` must consist of lower-case letters. Hot path. */
export function argumentEquals({ bytes, starts, lengths }: RespRequest, index: number, word: string): boolean {
  if (lengths[index] !== word.length) return false;
  const start = starts[index];
  for (let at = 0; at < word.length; at++) if ((bytes[start + at] | LOWER_CASE) !== word.charCodeAt(at)) return false;
  return true;
}

/** The unit of the option EX or PX in milliseconds; `NOT_PLAIN` for any other argument. Hot path. */
export function expiryUnitMsAt(request: RespRequest, index: number): number {
  return argumentEquals(request, index, 'px') ? 1 : argumentEquals(request, index, 'ex') ? 1000 : NOT_PLAIN;
}

/** Parses an argument as a short positive integer without leading zeros; `NOT_PLAIN` if it is not one. Hot path. */
export function positiveIntegerAt({ bytes, starts, lengths }: RespRequest, index: number): number {
  if (lengths[index] > DIGITS_MAX) return NOT_PLAIN;
  let number = 0;
  for (let at = 0; at < lengths[index]; at++) {
    const digit = bytes[starts[index] + at] - ZERO;
    if (digit < (at === 0 ? 1 : 0) || digit > 9) return NOT_PLAIN;
    number = number * 10 + digit;
  }
  return number === 0 ? NOT_PLAIN : number;
}
