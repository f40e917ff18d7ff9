import { NOT_A_FLOAT } from '../core/arguments.js';
import { DoubleReply, RedisError } from '../core/reply.js';

/** The scores of sorted sets: as arguments, as replies, and as parts of keys. */

export const SCORE_BYTES = 8;

const DECIMAL_PATTERN = /^[+-]?(?:\d+(?:\.\d*)?|\.\d+)(?:e[+-]?\d+)?$/i;
const INFINITY_PATTERN = /^[+-]?inf(?:inity)?$/i;
const HEXADECIMAL_PATTERN = /^[+-]?0x[\da-f]+$/i;
/** Redis writes whole scores up to this size without an exponent. */
const PLAIN_INTEGER_MAX: number = 2 ** 62;

const BYTES = new Uint8Array(SCORE_BYTES);
const VIEW = new DataView(BYTES.buffer);

/** The number that C's `strtod` reads from a whole word; NaN if there is none. */
export function doubleOf(word: string): number {
  if (DECIMAL_PATTERN.test(word)) return Number(word);
  const sign = word.startsWith('-') ? -1 : 1;
  if (INFINITY_PATTERN.test(word)) return sign * Number.POSITIVE_INFINITY;
  return HEXADECIMAL_PATTERN.test(word) ? sign * Number(word.replace(/^[+-]/, '')) : Number.NaN;
}

/** Parses a score. Throws RedisError if it is no number, or too large or too small for a double. */
export function scoreOf(word: string, problem: string = NOT_A_FLOAT): number {
  const score = doubleOf(word);
  const isOutOfRange =
    score === 0 ? /^[^ex]*[1-9]/i.test(word) : !Number.isFinite(score) && !INFINITY_PATTERN.test(word);
  if (isOutOfRange) throw new RedisError(problem);
  return score;
}

/** A score as eight characters that compare as the scores do. Minus zero is zero. Hot path. */
export function encodeScore(score: number): string {
  VIEW.setFloat64(0, score + 0);
  const mask = score < 0 ? -1 : 0;
  VIEW.setInt32(0, VIEW.getInt32(0) ^ (mask | 0x80000000));
  VIEW.setInt32(4, VIEW.getInt32(4) ^ mask);
  return String.fromCharCode(BYTES[0], BYTES[1], BYTES[2], BYTES[3], BYTES[4], BYTES[5], BYTES[6], BYTES[7]);
}

/** Reads the encoded score at `start`. Hot path. */
export function decodeScore(text: string, start = 0): number {
  const isNegative = text.charCodeAt(start) < 128;
  for (let at = 0; at < SCORE_BYTES; at++) BYTES[at] = text.charCodeAt(start + at) ^ (isNegative ? 255 : 0);
  if (!isNegative) BYTES[0] ^= 128;
  return VIEW.getFloat64(0);
}

/** The shortest text that reads back as this score, laid out as Redis 7.2 does. */
export function scoreText(score: number): string {
  if (Number.isSafeInteger(score)) return `${score}`;
  if (!Number.isFinite(score)) return score < 0 ? '-inf' : 'inf';
  if (Number.isInteger(score) && Math.abs(score) <= PLAIN_INTEGER_MAX) return `${BigInt(score)}`;
  const scientific = score.toExponential();
  const [mantissa, exponent] = scientific.split('e');
  const digits = mantissa.replace(/[-.]/g, '');
  const zeros = Number(exponent) - digits.length + 1;
  if (zeros >= 0) return zeros < 8 ? `${score < 0 ? '-' : ''}${digits}${'0'.repeat(zeros)}` : scientific;
  return zeros > -7 || Math.abs(Number(exponent)) < 4 ? `${score}` : scientific;
}

export function scoreReply(score: number | undefined): DoubleReply | null {
  return score === undefined ? null : new DoubleReply(scoreText(score));
}
