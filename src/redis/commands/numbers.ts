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
import { type Modified, type Plan, planChange } from './plan.js';
import { Fraction, RedisError } from './reply.js';

/** As in Redis. A longer value is refused without parsing, since a transaction may parse it thousands of times. */
const FRACTION_BYTES_MAX: number = 5 * 1024;

export const WOULD_OVERFLOW = 'ERR increment or decrement would overflow';

/** INCR, DECR and INCRBY. */
export function planAdd(amount: bigint): Plan {
  const effect = { kind: 'add', amount, least: INTEGER_MIN, most: INTEGER_MAX, saturates: false } as const;
  return planChange({ effect, tells: 'after' }, ({ applied, value }) => {
    if (!applied) throw new RedisError(WOULD_OVERFLOW);
    return numberIn(value);
  });
}

/** DECRBY. The smallest integer cannot be negated in 64 bits. */
export function planSubtract(amount: bigint): Plan {
  if (amount === INTEGER_MIN) throw new RedisError('ERR decrement would overflow');
  return planAdd(-amount);
}

function numberIn(value: Uint8Array | undefined): bigint {
  return value === undefined ? 0n : BigInt(byteText(value));
}

/** INCRBYFLOAT. */
export function planAddFraction([, amount]: Arguments): Plan {
  const by = fractionOf(amount);
  return {
    kind: 'modify',
    modify: ({ value, expiresAtMs }): Modified => {
      const sum = decimalText(add(fractionIn(value), by));
      return { reply: sum, next: { value: Buffer.from(sum), expiresAtMs } };
    },
  };
}

/** Parses a decimal number. Throws RedisError. */
function fractionOf(argument: Uint8Array, problem: string = NOT_A_FLOAT): Decimal {
  const number = argument.length > FRACTION_BYTES_MAX ? undefined : decimalOf(byteText(argument));
  if (number === undefined) throw new RedisError(problem);
  return number;
}

function fractionIn(value: Uint8Array | undefined): Decimal {
  return value === undefined ? { digits: 0n, places: 0 } : fractionOf(value);
}

/** The options of INCREX. Numbers stay unparsed, since a later BYFLOAT decides their type. */
interface BoundedAdd {
  readonly isFraction: boolean;
  readonly amount: Uint8Array | undefined;
  readonly least: Uint8Array | undefined;
  readonly most: Uint8Array | undefined;
  readonly saturates: boolean;
  readonly lifetime: ExpiryOption;
  readonly unlessSet: boolean;
}

const LEAST_ABOVE_MOST = "ERR LBOUND can't be greater than UBOUND";

/** INCREX: adds within bounds and sets the expiry atomically, as rate limiters need. */
export function planBoundedAdd(given: Arguments, nowMs: number): Plan {
  const asked = boundedAdd(given);
  return asked.isFraction ? planBoundedFraction(asked, nowMs) : planBoundedInteger(asked, nowMs);
}

function boundedAdd(given: Arguments): BoundedAdd {
  const options = new OptionReader(given, 1);
  const lifetime = new ExpiryOption('increx', 'PERSIST');
  const values = new Map<string, Uint8Array>();
  const flags = new Set<string>();
  while (!options.isOver) {
    const option = options.option();
    if (['BYINT', 'BYFLOAT', 'LBOUND', 'UBOUND'].includes(option)) {
      if (values.has(option)) syntaxError();
      values.set(option, options.value());
    } else if (option === 'SATURATE' || option === 'ENX') {
      if (flags.has(option)) syntaxError();
      flags.add(option);
    } else if (!lifetime.take(option, options)) syntaxError();
  }
  const isFraction = values.has('BYFLOAT');
  if (isFraction && values.has('BYINT')) syntaxError();
  return {
    isFraction,
    amount: values.get('BYINT') ?? values.get('BYFLOAT'),
    least: values.get('LBOUND'),
    most: values.get('UBOUND'),
    saturates: flags.has('SATURATE'),
    lifetime,
    unlessSet: flags.has('ENX'),
  };
}

function expiryOf({ lifetime, unlessSet }: BoundedAdd, nowMs: number): ChangeExpiry {
  const expiry = lifetime.expiry(nowMs) ?? { kind: 'keep' };
  if (expiry.kind === 'at') return { ...expiry, unlessSet };
  if (unlessSet) throw new RedisError('ERR ENX flag requires an expiration');
  return expiry;
}

function planBoundedInteger(asked: BoundedAdd, nowMs: number): Plan {
  const numberOf = (argument: Uint8Array | undefined, name: string, other: bigint): bigint =>
    argument === undefined ? other : integerOf(argument, `ERR ${name} is not an integer or out of range`);
  const amount = numberOf(asked.amount, 'Increment', 1n);
  const least = numberOf(asked.least, 'LBOUND', INTEGER_MIN);
  const most = numberOf(asked.most, 'UBOUND', INTEGER_MAX);
  if (least > most) throw new RedisError(LEAST_ABOVE_MOST);
  const effect = { kind: 'add', amount, least, most, saturates: asked.saturates } as const;
  return planChange({ effect, expiry: expiryOf(asked, nowMs), tells: 'before' }, ({ applied, value }) => {
    const before = numberIn(value);
    const sum = before + amount;
    const after = !applied ? before : sum < least ? least : sum > most ? most : sum;
    return [after, after - before];
  });
}

function planBoundedFraction(asked: BoundedAdd, nowMs: number): Plan {
  const numberOf = (argument: Uint8Array | undefined, name: string): Decimal | undefined =>
    argument === undefined ? undefined : fractionOf(argument, `ERR ${name} is not a valid float`);
  const by = numberOf(asked.amount, 'Increment') ?? { digits: 1n, places: 0 };
  const least = numberOf(asked.least, 'LBOUND');
  const most = numberOf(asked.most, 'UBOUND');
  if (least !== undefined && most !== undefined && isLess(most, least)) throw new RedisError(LEAST_ABOVE_MOST);
  const expiry = expiryOf(asked, nowMs);
  return {
    kind: 'modify',
    modify: ({ value, expiresAtMs }): Modified => {
      const before = fractionIn(value);
      const sum = add(before, by);
      const isBelow = least !== undefined && isLess(sum, least);
      const isAbove = most !== undefined && isLess(most, sum);
      const isRefused = (isBelow || isAbove) && !asked.saturates;
      const after = isRefused ? before : isBelow ? least : isAbove ? most : sum;
      const reply = [after, subtract(after, before)].map((number) => new Fraction(decimalText(number)));
      if (isRefused) return { reply };
      const heldMs = expiry.kind === 'never' ? 0 : expiresAtMs;
      const atMs = expiry.kind === 'at' && !(expiry.unlessSet && heldMs !== 0) ? expiry.ms : heldMs;
      const isAbsolute = expiry.kind === 'at' && expiry.isAbsolute;
      return { reply, next: { value: Buffer.from(decimalText(after)), expiresAtMs: atMs, isAbsolute } };
    },
  };
}
