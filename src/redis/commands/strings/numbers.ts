import {
  type Arguments,
  INTEGER_MAX,
  INTEGER_MIN,
  integerOf,
  NOT_A_FLOAT,
  OptionReader,
  shortIntegerOf,
  syntaxError,
} from '../core/arguments.js';
import { type Command, commandsOf, described } from '../core/command.js';
import { add, type Decimal, decimalOf, decimalText, isLess, subtract } from '../core/decimal.js';
import type { KeySpace } from '../core/key-space.js';
import { DoubleReply, RedisError, type Reply } from '../core/reply.js';
import { ExpiryOption } from '../keys/expiry.js';

const { write } = commandsOf('string');

/** The fuel for each digit of a decimal number. */
const DIGIT_COST = 20;
const INTEGER_MIN_TEXT = `${INTEGER_MIN}`;
/** Maximum length of a float's text, as in Redis. Longer values are refused unparsed, which bounds parsing time. */
const FLOAT_BYTES_MAX: number = 5 * 1024;

export const OVERFLOW_ERROR = 'ERR increment or decrement would overflow';

/** Adds two signed 64-bit integers. Throws RedisError, with `problem` if `stored` is none. Hot path. */
export function sumOf(stored: string, amount: string, sign: 1 | -1, problem?: string): number | bigint {
  const short = shortIntegerOf(stored) + sign * shortIntegerOf(amount);
  if (!Number.isNaN(short)) return short;
  const sum = integerOf(stored, problem) + BigInt(sign) * BigInt(amount);
  if (sum < INTEGER_MIN || sum > INTEGER_MAX) throw new RedisError(OVERFLOW_ERROR);
  return sum;
}

/** Throws RedisError unless the text is a signed 64-bit integer. Hot path. */
export function checkInteger(text: string): void {
  if (Number.isNaN(shortIntegerOf(text))) integerOf(text);
}

function increment(keys: KeySpace, name: string, amount: string, sign: 1 | -1): Reply {
  checkInteger(amount);
  if (sign === -1 && amount === INTEGER_MIN_TEXT) throw new RedisError('ERR decrement would overflow');
  const sum = sumOf(keys.string(name) ?? '0', amount, sign);
  keys.setString(name, `${sum}`, 'keep');
  return sum;
}

/** Parses a decimal number, for exact arithmetic. Throws RedisError. */
export function parseDecimal(text: string, problem: string = NOT_A_FLOAT): Decimal {
  const number = text.length > FLOAT_BYTES_MAX ? undefined : decimalOf(text);
  if (number === undefined) throw new RedisError(problem);
  return number;
}

/** The fuel that the arithmetic for this result has taken. */
export function costOfDecimal(text: string): number {
  return DIGIT_COST * (200 + text.length);
}

function incrementByFloat(keys: KeySpace, [name, amount]: Arguments): Reply {
  const stored = parseDecimal(keys.string(name) ?? '0');
  if (/^[+-]?inf(?:inity)?$/i.test(amount)) throw new RedisError('ERR increment would produce NaN or Infinity');
  const sum = decimalText(add(stored, parseDecimal(amount)));
  keys.spend(costOfDecimal(sum));
  keys.setString(name, sum, 'keep');
  return sum;
}

/** The options of INCREX. Numbers stay unparsed, since a later BYFLOAT decides their type. */
interface IncrexOptions {
  readonly isFloat: boolean;
  readonly amount: string | undefined;
  readonly least: string | undefined;
  readonly most: string | undefined;
  readonly saturates: boolean;
  readonly lifetime: ExpiryOption;
  readonly unlessSet: boolean;
}

const INVERTED_BOUNDS_ERROR = "ERR LBOUND can't be greater than UBOUND";

/** INCREX: adds within bounds and sets the expiry atomically, as rate limiters need. */
function incrementWithinBounds(keys: KeySpace, args: Arguments): Reply {
  const [name] = args;
  const request = parseIncrexOptions(args);
  const sumWithin = request.isFloat ? parseBoundedFloat(request) : parseBoundedInteger(request);
  const expiry = request.lifetime.expiry(keys.nowMs) ?? 'keep';
  if (request.unlessSet && (expiry === 'keep' || expiry === 0))
    throw new RedisError('ERR ENX flag requires an expiration');
  const { reply, sum } = sumWithin(keys.string(name) ?? '0');
  keys.spend(costOfDecimal(sum ?? ''));
  const keepsExpiry = request.unlessSet && (keys.get(name)?.expiresAtMs ?? 0) !== 0;
  keys.isExpiryAbsolute = request.lifetime.isAbsolute;
  if (sum !== undefined) keys.setString(name, sum, keepsExpiry ? 'keep' : expiry);
  return reply;
}

/** `sum` is undefined if it would lie outside the bounds. */
type BoundedSum = (stored: string) => { readonly reply: Reply; readonly sum: string | undefined };

function parseIncrexOptions(args: Arguments): IncrexOptions {
  const options = new OptionReader(args, 1);
  const lifetime = new ExpiryOption('increx', 'PERSIST');
  const values = new Map<string, string>();
  const flags = new Set<string>();
  while (!options.isExhausted) {
    const option = options.option();
    if (['BYINT', 'BYFLOAT', 'LBOUND', 'UBOUND'].includes(option)) {
      if (values.has(option)) syntaxError();
      values.set(option, options.value());
    } else if (option === 'SATURATE' || option === 'ENX') {
      if (flags.has(option)) syntaxError();
      flags.add(option);
    } else if (!lifetime.consume(option, options)) syntaxError();
  }
  const isFloat = values.has('BYFLOAT');
  if (isFloat && values.has('BYINT')) syntaxError();
  return {
    isFloat,
    amount: values.get('BYINT') ?? values.get('BYFLOAT'),
    least: values.get('LBOUND'),
    most: values.get('UBOUND'),
    saturates: flags.has('SATURATE'),
    lifetime,
    unlessSet: flags.has('ENX'),
  };
}

function parseBoundedInteger(request: IncrexOptions): BoundedSum {
  const numberOf = (argument: string | undefined, name: string, other: bigint): bigint =>
    argument === undefined ? other : integerOf(argument, `ERR ${name} is not an integer or out of range`);
  const amount = numberOf(request.amount, 'Increment', 1n);
  const least = numberOf(request.least, 'LBOUND', INTEGER_MIN);
  const most = numberOf(request.most, 'UBOUND', INTEGER_MAX);
  if (least > most) throw new RedisError(INVERTED_BOUNDS_ERROR);
  return (stored) => {
    const before = integerOf(stored);
    const sum = before + amount;
    const isRefused = (sum < least || sum > most) && !request.saturates;
    const after = isRefused ? before : sum < least ? least : sum > most ? most : sum;
    return { reply: [after, after - before], sum: isRefused ? undefined : `${after}` };
  };
}

function parseBoundedFloat(request: IncrexOptions): BoundedSum {
  const numberOf = (argument: string | undefined, name: string): Decimal | undefined =>
    argument === undefined ? undefined : parseDecimal(argument, `ERR ${name} is not a valid float`);
  const by = numberOf(request.amount, 'Increment') ?? { digits: 1n, places: 0 };
  const least = numberOf(request.least, 'LBOUND');
  const most = numberOf(request.most, 'UBOUND');
  if (least !== undefined && most !== undefined && isLess(most, least)) throw new RedisError(INVERTED_BOUNDS_ERROR);
  return (stored) => {
    const before = parseDecimal(stored);
    const sum = add(before, by);
    const isBelow = least !== undefined && isLess(sum, least);
    const isAbove = most !== undefined && isLess(most, sum);
    const isRefused = (isBelow || isAbove) && !request.saturates;
    const after = isRefused ? before : isBelow ? least : isAbove ? most : sum;
    const reply = [after, subtract(after, before)].map((number) => new DoubleReply(decimalText(number)));
    return { reply, sum: isRefused ? undefined : decimalText(after) };
  };
}

const USAGE = `
incr; key; Counts up by one.
decr; key; Counts down by one.
incrby incrbyfloat; key amount; Counts up.
decrby; key amount; Counts down.
increx; key [option ...]; Counts, with bounds and an expiry.
`;

export const NUMBER_COMMANDS: readonly Command[] = described(USAGE, [
  write('incr', 2, (keys, args) => increment(keys, args[0], '1', 1), { event: 'incrby' }),
  write('decr', 2, (keys, args) => increment(keys, args[0], '1', -1), { event: 'incrby' }),
  write('incrby', 3, (keys, args) => increment(keys, args[0], args[1], 1)),
  write('decrby', 3, (keys, args) => increment(keys, args[0], args[1], -1), { event: 'incrby' }),
  write('incrbyfloat', 3, incrementByFloat),
  write('increx', -2, incrementWithinBounds, { replay: 'never', event: 'incrby' }),
]);
