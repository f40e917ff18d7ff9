import { byteText } from '@memdb/protocol';
import { RedisError } from './reply.js';

/** The arguments of a command, without its name. */
export type Arguments = readonly Uint8Array[];

const SYNTAX_ERROR = 'ERR syntax error';
export const NOT_AN_INTEGER = 'ERR value is not an integer or out of range';
export const NOT_A_FLOAT = 'ERR value is not a valid float';

const INTEGER_PATTERN = /^(?:0|-?[1-9][0-9]{0,18})$/;
export const INTEGER_MIN: bigint = -(2n ** 63n);
export const INTEGER_MAX: bigint = 2n ** 63n - 1n;

/** Returns a command argument as upper-case text, so that option names match case-insensitively. */
export function optionOf(argument: Uint8Array): string {
  return byteText(argument).toUpperCase();
}

const PRINTED_BYTES_MAX = 128;

/** An argument as an error message quotes it: shortened, and on one line. */
export function printableArgument(argument: Uint8Array): string {
  const text = Buffer.from(argument.subarray(0, PRINTED_BYTES_MAX)).toString('utf8');
  return text.replaceAll(/\p{Cc}/gu, ' ');
}

/** Parses a signed 64-bit integer. Throws RedisError with the text `problem`. */
export function integerOf(argument: Uint8Array | undefined, problem: string = NOT_AN_INTEGER): bigint {
  const text = argument === undefined ? '' : byteText(argument);
  const number = INTEGER_PATTERN.test(text) ? BigInt(text) : undefined;
  if (number === undefined || number < INTEGER_MIN || number > INTEGER_MAX) throw new RedisError(problem);
  return number;
}

export function syntaxError(): never {
  throw new RedisError(SYNTAX_ERROR);
}

/** A cursor over a Redis command's arguments, for parsing its options and their values in order. */
export class OptionReader {
  readonly #arguments: Arguments;
  #at: number;

  constructor(given: Arguments, at: number) {
    this.#arguments = given;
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
  value(): Uint8Array {
    return this.#arguments[this.#at++] ?? syntaxError();
  }
}

export function wrongArity(name: string): RedisError {
  return new RedisError(`ERR wrong number of arguments for '${name}' command`);
}
