import { byteText, type ChangeExpiry } from '@memdb/protocol';
import {
  type Arguments,
  INTEGER_MAX,
  INTEGER_MIN,
  integerOf,
  NOT_A_FLOAT,
  OptionReader,
  syntaxError,
} from './arguments.js';
import { add, type Decimal, decimalOf, decimalText, isLess, subtract } from './decimal.js';
import { ExpiryOption } from './expiry.js';
import { type ModifyResult, type Plan, planChange } from './plan.js';
import { DoubleReply, RedisError } from './reply.js';
import { stringOf } from './strings.js';

/** Maximum length of a float's text, as in Redis. Longer values are refused unparsed, which bounds parsing time. */
const FLOAT_BYTES_MAX: number = 5 * 1024;

export const OVERFLOW_ERROR = 'ERR increment or decrement would overflow';

/** Builds the atomic 64-bit addition for INCR, DECR and INCRBY. */
export function planAdd(amount: bigint): Plan {
  const effect = { kind: 'add', amount, least: INTEGER_MIN, most: INTEGER_MAX, saturates: false } as const;
  return planChange({ effect, tells: 'after' }, ({ applied, value }) => {
    if (!applied) throw new RedisError(OVERFLOW_ERROR);
    return parseStoredInteger(value);
  });
}

/** Builds the operation for DECRBY. Refuses the smallest 64-bit integer, which cannot be negated. */
export function planSubtract(amount: bigint): Plan {
  if (amount === INTEGER_MIN) throw new RedisError('ERR decrement would overflow');
  return planAdd(-amount);
}

function parseStoredInteger(value: Uint8Array | undefined): bigint {
  return value === undefined ? 0n : BigInt(byteText(value));
}

/** Builds the read-modify-write for INCRBYFLOAT, using exact decimal arithmetic. */
export function planAddFloat([, amount]: Arguments): Plan {
  const by = parseFloatArgument(amount);
  return {
    kind: 'modify',
    modify: (content): ModifyResult => {
      const sum = decimalText(add(parseStoredDecimal(stringOf(content)), by));
      return { reply: sum, next: { value: Buffer.from(sum), expiresAtMs: content.expiresAtMs } };
    },
  };
}

/** Parses a decimal number. Throws RedisError. */
export function parseFloatArgument(argument: Uint8Array, problem: string = NOT_A_FLOAT): Decimal {
  const number = argument.length > FLOAT_BYTES_MAX ? undefined : decimalOf(byteText(argument));
  if (number === undefined) throw new RedisError(problem);
  return number;
}

function parseStoredDecimal(value: Uint8Array | undefined): Decimal {
  return value === undefined ? { digits: 0n, places: 0 } : parseFloatArgument(value);
}

/** The options of INCREX. Numbers stay unparsed, since a later BYFLOAT decides their type. */
interface IncrexOptions {
  readonly isFloat: boolean;
  readonly amount: Uint8Array | undefined;
  readonly least: Uint8Array | undefined;
  readonly most: Uint8Array | undefined;
  readonly saturates: boolean;
  readonly lifetime: ExpiryOption;
  readonly unlessSet: boolean;
}

const INVERTED_BOUNDS_ERROR = "ERR LBOUND can't be greater than UBOUND";

/** INCREX: adds within bounds and sets the expiry atomically, as rate limiters need. */
export function planBoundedAdd(given: Arguments, nowMs: number): Plan {
  const request = parseIncrexOptions(given);
  return request.isFloat ? planBoundedFloat(request, nowMs) : planBoundedInteger(request, nowMs);
}

function parseIncrexOptions(given: Arguments): IncrexOptions {
  const options = new OptionReader(given, 1);
  const lifetime = new ExpiryOption('increx', 'PERSIST');
  const values = new Map<string, Uint8Array>();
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

function expiryOf({ lifetime, unlessSet }: IncrexOptions, nowMs: number): ChangeExpiry {
  const expiry = lifetime.expiry(nowMs) ?? { kind: 'keep' };
  if (expiry.kind === 'at') return { ...expiry, unlessSet };
  if (unlessSet) throw new RedisError('ERR ENX flag requires an expiration');
  return expiry;
}

function planBoundedInteger(request: IncrexOptions, nowMs: number): Plan {
  const numberOf = (argument: Uint8Array | undefined, name: string, other: bigint): bigint =>
    argument === undefined ? other : integerOf(argument, `ERR ${name} is not an integer or out of range`);
  const amount = numberOf(request.amount, 'Increment', 1n);
  const least = numberOf(request.least, 'LBOUND', INTEGER_MIN);
  const most = numberOf(request.most, 'UBOUND', INTEGER_MAX);
  if (least > most) throw new RedisError(INVERTED_BOUNDS_ERROR);
  const effect = { kind: 'add', amount, least, most, saturates: request.saturates } as const;
  return planChange({ effect, expiry: expiryOf(request, nowMs), tells: 'before' }, ({ applied, value }) => {
    const before = parseStoredInteger(value);
    const sum = before + amount;
    const after = !applied ? before : sum < least ? least : sum > most ? most : sum;
    return [after, after - before];
  });
}

function planBoundedFloat(request: IncrexOptions, nowMs: number): Plan {
  const numberOf = (argument: Uint8Array | undefined, name: string): Decimal | undefined =>
    argument === undefined ? undefined : parseFloatArgument(argument, `ERR ${name} is not a valid float`);
  const by = numberOf(request.amount, 'Increment') ?? { digits: 1n, places: 0 };
  const least = numberOf(request.least, 'LBOUND');
  const most = numberOf(request.most, 'UBOUND');
  if (least !== undefined && most !== undefined && isLess(most, least)) throw new RedisError(INVERTED_BOUNDS_ERROR);
  const expiry = expiryOf(request, nowMs);
  return {
    kind: 'modify',
    modify: (content): ModifyResult => {
      const { expiresAtMs } = content;
      const before = parseStoredDecimal(stringOf(content));
      const sum = add(before, by);
      const isBelow = least !== undefined && isLess(sum, least);
      const isAbove = most !== undefined && isLess(most, sum);
      const isRefused = (isBelow || isAbove) && !request.saturates;
      const after = isRefused ? before : isBelow ? least : isAbove ? most : sum;
      const reply = [after, subtract(after, before)].map((number) => new DoubleReply(decimalText(number)));
      if (isRefused) return { reply };
      const currentExpiryMs = expiry.kind === 'never' ? 0 : expiresAtMs;
      const atMs = expiry.kind === 'at' && !(expiry.unlessSet && currentExpiryMs !== 0) ? expiry.ms : currentExpiryMs;
      const isAbsolute = expiry.kind === 'at' && expiry.isAbsolute;
      return { reply, next: { value: Buffer.from(decimalText(after)), expiresAtMs: atMs, isAbsolute } };
    },
  };
}
