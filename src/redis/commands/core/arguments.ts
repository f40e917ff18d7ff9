import { RedisError } from './reply.js';

/** The arguments of a command, without its name. Like keys and values, they have one character for each byte. */
export type Arguments = readonly string[];
/** A command's name and arguments. */
export type Words = readonly string[];

const SYNTAX_ERROR = 'ERR syntax error';
export const NOT_AN_INTEGER = 'ERR value is not an integer or out of range';
export const NOT_A_FLOAT = 'ERR value is not a valid float';

const INTEGER_PATTERN = /^(?:0|-?[1-9][0-9]{0,18})$/;
const SHORT_DIGITS_MAX = 15;
const [MINUS, ZERO] = Buffer.from('-0');
export const INTEGER_MIN: bigint = -(2n ** 63n);
export const INTEGER_MAX: bigint = 2n ** 63n - 1n;

/** Returns a command argument as upper-case text, so that option names match case-insensitively. */
export function optionOf(argument: string): string {
  return argument.toUpperCase();
}

const PRINTED_BYTES_MAX = 128;

/** An argument as an error message quotes it: shortened, and on one line. */
export function printableArgument(argument: string): string {
  const text = Buffer.from(argument.slice(0, PRINTED_BYTES_MAX), 'latin1').toString('utf8');
  return text.replaceAll(/\p{Cc}/gu, ' ');
}

/** Parses a signed 64-bit integer. Throws RedisError with the text `problem`. */
export function integerOf(argument: string | undefined, problem: string = NOT_AN_INTEGER): bigint {
  const number = argument !== undefined && INTEGER_PATTERN.test(argument) ? BigInt(argument) : undefined;
  if (number === undefined || number < INTEGER_MIN || number > INTEGER_MAX) throw new RedisError(problem);
  return number;
}

/** The value of a canonical integer of up to 15 digits; NaN for any other text. Hot path. */
export function shortIntegerOf(text: string): number {
  const first = text.charCodeAt(0) === MINUS ? 1 : 0;
  const digits = text.length - first;
  if (digits === 0 || digits > SHORT_DIGITS_MAX || (text.charCodeAt(first) === ZERO && text.length > 1))
    return Number.NaN;
  let number = 0;
  for (let at = first; at < text.length; at++) {
    const digit = text.charCodeAt(at) - ZERO;
    if (digit < 0 || digit > 9) return Number.NaN;
    number = 10 * number + digit;
  }
  return first === 0 ? number : -number;
}

/** A signed 64-bit integer. Beyond 2^53 it is rounded, which no rank or count notices. Throws RedisError. */
export function numberOf(word: string, problem: string = NOT_AN_INTEGER): number {
  const number = shortIntegerOf(word);
  return Number.isNaN(number) ? Number(integerOf(word, problem)) : number;
}

export function syntaxError(): never {
  throw new RedisError(SYNTAX_ERROR);
}

/** A cursor over a Redis command's arguments, for parsing its options and their values in order. */
export class OptionReader {
  readonly #arguments: Arguments;
  #at: number;

  constructor(args: Arguments, at: number) {
    this.#arguments = args;
    this.#at = at;
  }

  get isExhausted(): boolean {
    return this.remaining === 0;
  }

  /** The number of unread arguments. */
  get remaining(): number {
    return this.#arguments.length - this.#at;
  }

  option(): string {
    return optionOf(this.value());
  }

  /** The next argument, usually the value of the last option. Throws RedisError if it is missing. */
  value(): string {
    return this.#arguments[this.#at++] ?? syntaxError();
  }
}

export function wrongArity(name: string): RedisError {
  return new RedisError(`ERR wrong number of arguments for '${name}' command`);
}
