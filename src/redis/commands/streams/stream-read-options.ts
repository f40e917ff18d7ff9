import { type Arguments, numberOf, OptionReader, syntaxError } from '../core/arguments.js';
import { RedisError } from '../core/reply.js';

/** The arguments of XREAD and XREADGROUP. */
export interface ReadOptions {
  readonly keys: Arguments;
  readonly ids: Arguments;
  /** The most entries of each stream. */
  readonly count: number;
  /** Milliseconds, or 0 for ever; undefined if the command does not wait. */
  readonly timeoutMs: number | undefined;
  readonly group: string;
  readonly consumer: string;
  readonly needsAck: boolean;
}

export const ANY_COUNT: number = 2 ** 48;

function parseTimeoutMs(word: string): number {
  const ms = numberOf(word, 'ERR timeout is not an integer or out of range');
  if (ms < 0) throw new RedisError('ERR timeout is negative');
  return ms;
}

/** Throws RedisError. */
export function parseReadOptions(args: Arguments, name: 'xread' | 'xreadgroup'): ReadOptions {
  const options = new OptionReader(args, 0);
  let count = ANY_COUNT;
  let consumer = '';
  let needsAck = true;
  let timeoutMs: number | undefined;
  let group: string | undefined;
  for (let option = options.option(); option !== 'STREAMS'; option = options.option()) {
    if (option === 'COUNT') count = Math.min(Math.max(0, numberOf(options.value())) || ANY_COUNT, ANY_COUNT);
    else if (option === 'BLOCK') timeoutMs = parseTimeoutMs(options.value());
    else if (name === 'xread') syntaxError();
    else if (option === 'GROUP') [group, consumer] = [options.value(), options.value()];
    else needsAck = option === 'NOACK' ? false : syntaxError();
  }
  const streams = options.remaining / 2 || syntaxError();
  if (!Number.isInteger(streams))
    throw new RedisError(
      `ERR Unbalanced '${name}' list of streams: for each stream key an ID or '${name === 'xread' ? '$' : '>'}' must be specified.`,
    );
  if (name === 'xreadgroup' && group === undefined) throw new RedisError('ERR Missing GROUP option for XREADGROUP');
  const keys = args.slice(-2 * streams, -streams);
  return { keys, ids: args.slice(-streams), count, timeoutMs, group: group ?? '', consumer, needsAck };
}
