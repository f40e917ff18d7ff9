/** An exact decimal number: `digits` / 10 ** `places`. */
export interface Decimal {
  readonly digits: bigint;
  readonly places: number;
}

const DECIMAL_PATTERN = /^([+-]?)(\d*)(?:\.(\d*))?(?:[eE]([+-]?\d{1,4}))?$/;
/** Maximum number of digits on either side of the point. Computing with more would block the node. */
const DIGITS_MAX = 400;

/** Parses a number; undefined if the text is not a number or has too many digits. */
export function decimalOf(text: string): Decimal | undefined {
  const [, sign, whole = '', fraction = '', exponent = '0'] = DECIMAL_PATTERN.exec(text) ?? [];
  if (sign === undefined || whole.length + fraction.length === 0) return undefined;
  const shift = Number(exponent);
  const places = fraction.length - shift;
  if (whole.length + Math.max(0, shift) > DIGITS_MAX || places > DIGITS_MAX) return undefined;
  const digits = BigInt(`${whole}${fraction}`) * (sign === '-' ? -1n : 1n);
  return places >= 0 ? { digits, places } : { digits: digits * 10n ** BigInt(-places), places: 0 };
}

export function add(one: Decimal, other: Decimal): Decimal {
  const places = Math.max(one.places, other.places);
  return { digits: digitsScaledTo(one, places) + digitsScaledTo(other, places), places };
}

export function subtract(one: Decimal, other: Decimal): Decimal {
  return add(one, { digits: -other.digits, places: other.places });
}

export function isLess(one: Decimal, other: Decimal): boolean {
  return subtract(one, other).digits < 0n;
}

function digitsScaledTo({ digits, places }: Decimal, to: number): bigint {
  return digits * 10n ** BigInt(to - places);
}

/** Formats a number without an exponent or trailing zeros. */
export function decimalText({ digits, places }: Decimal): string {
  const text = `${digits < 0n ? -digits : digits}`.padStart(places + 1, '0');
  const whole = text.slice(0, text.length - places);
  const fraction = text.slice(text.length - places).replace(/(?<!0)0+$/, '');
  return `${digits < 0n ? '-' : ''}${whole}${fraction === '' ? '' : `.${fraction}`}`;
}
