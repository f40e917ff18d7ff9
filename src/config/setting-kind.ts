import { type Address, formatAddress, parseAddress } from './address.js';
import { formatBytes, formatDurationMs, parseBytes, parseDurationMs } from './units.js';

/**
 * The type of a setting: how its value is parsed from TOML or from text (environment, flags), and how it is printed.
 */
export interface SettingKind<T> {
  /** Describes the valid values, worded to complete an error message that ends in "… must be". */
  readonly allowed: string;
  /** A sentence that follows `allowed` in the refusal of a value. */
  readonly advice?: string;
  /** Parses a value from TOML or text. Returns undefined if `raw` is invalid. */
  parse(raw: unknown): T | undefined;
  /** The highest value that a node supports. Older releases accepted more, so a higher value is lowered to this. */
  readonly supportedMax?: T;
  /** The value that switches the setting off. In `MemDbConfig` it is represented as undefined. */
  readonly none?: T;
  /** The value as a TOML literal that `parse` reads back. */
  format(value: T): string;
}

export function text(allowed: string, pattern: RegExp): SettingKind<string> {
  return {
    allowed,
    parse: (raw) => (typeof raw === 'string' && pattern.test(raw) ? raw : undefined),
    format: (value) => JSON.stringify(value),
  };
}

export function oneOf<const T extends string>(...choices: readonly T[]): SettingKind<T> {
  return {
    allowed: `one of ${choices.map((choice) => `"${choice}"`).join(', ')}`,
    parse: (raw) => choices.find((choice) => choice === normalizeKeyword(raw)),
    format: (value) => JSON.stringify(value),
  };
}

export const flag: SettingKind<boolean> = {
  allowed: 'true or false',
  parse: (raw) => {
    const word = normalizeKeyword(raw);
    return word === 'on' || word === 'off' ? word === 'on' : undefined;
  },
  format: String,
};

export function integer(minimum: number, maximum: number): SettingKind<number> {
  return {
    allowed: `a whole number from ${minimum} to ${maximum}`,
    parse: (raw) => numberIfInRange(asNumber(raw), minimum, maximum, Number.isSafeInteger),
    format: String,
  };
}

/** A number of that kind, or "auto". */
export function orAuto(number: SettingKind<number>): SettingKind<number | 'auto'> {
  return {
    ...number,
    allowed: `${number.allowed}, or "auto"`,
    parse: (raw) => (normalizeKeyword(raw) === 'auto' ? 'auto' : number.parse(raw)),
    format: (value) => (value === 'auto' ? '"auto"' : number.format(value)),
  };
}

/** A number above 0, or "off", which is 0. */
export function orOff(number: SettingKind<number>): SettingKind<number> {
  return {
    allowed: `"off", or ${number.allowed.replace(/, such as .*/, '')}`,
    parse: (raw) => (raw === false || `${raw}`.trim().toLowerCase() === 'off' ? 0 : number.parse(raw)),
    format: (value) => (value === 0 ? '"off"' : number.format(value)),
  };
}

export function powerOfTwo(minimum: number, maximum: number): SettingKind<number> {
  return {
    allowed: `a power of two from ${minimum} to ${maximum}`,
    parse: (raw) => numberIfInRange(asNumber(raw), minimum, maximum, isPowerOfTwo),
    format: String,
  };
}

export function decimal(minimum: number, maximum: number): SettingKind<number> {
  return {
    allowed: `a number from ${minimum} to ${maximum}`,
    parse: (raw) => numberIfInRange(asNumber(raw), minimum, maximum, Number.isFinite),
    format: (value) => (Number.isInteger(value) ? `${value}.0` : String(value)),
  };
}

/**
 * A size in bytes. With `zeroMeans`, 0 is allowed too and has that meaning. Values above `maximum`, up to `accepted`,
 * are parsed and later lowered to `maximum`.
 */
export function bytes(
  minimum: number,
  maximum: number,
  zeroMeans?: string,
  accepted: number = maximum,
): SettingKind<number> {
  const range = `a size from "${formatBytes(minimum)}" to "${formatBytes(maximum)}"`;
  return {
    allowed: zeroMeans === undefined ? range : `${range}, or 0 (${zeroMeans})`,
    parse: (raw) => {
      const value = typeof raw === 'string' ? parseBytes(raw) : asNumber(raw);
      if (value === 0 && zeroMeans !== undefined) return 0;
      return numberIfInRange(value, minimum, accepted, Number.isSafeInteger);
    },
    supportedMax: maximum,
    format: (value) => (value === 0 ? '0' : JSON.stringify(formatBytes(value))),
  };
}

/** A size in bytes that is a power of two. */
export function powerOfTwoBytes(minimum: number, maximum: number): SettingKind<number> {
  const size = bytes(minimum, maximum);
  return {
    allowed: `a power of two from "${formatBytes(minimum)}" to "${formatBytes(maximum)}"`,
    parse: (raw) => {
      const value = size.parse(raw);
      return value !== undefined && isPowerOfTwo(value) ? value : undefined;
    },
    format: size.format,
  };
}

/** A time in milliseconds; a bare number is refused because its unit would be a guess. */
export function durationMs(minimum: number, maximum: number): SettingKind<number> {
  const example = `a time with its unit from "${formatDurationMs(minimum)}" to "${formatDurationMs(maximum)}"`;
  return {
    allowed: `${example}, such as "100ms" or "2s"`,
    parse: (raw) =>
      numberIfInRange(
        typeof raw === 'string' ? parseDurationMs(raw) : undefined,
        minimum,
        maximum,
        Number.isSafeInteger,
      ),
    format: (value) => JSON.stringify(formatDurationMs(value)),
  };
}

export const address: SettingKind<Address> = {
  allowed: '"host:port" with a port from 1 to 65535 (an IPv6 host in brackets)',
  parse: (raw) => (typeof raw === 'string' ? parseAddress(raw) : undefined),
  format: (value) => JSON.stringify(formatAddress(value)),
};

/** The type of a setting that is either an address or the keyword `word` (such as "off"), which parses as null. */
export function addressOr(word: string): SettingKind<Address | null> {
  return {
    allowed: `${address.allowed}, or "${word}"`,
    parse: (raw) => (normalizeKeyword(raw) === word ? null : address.parse(raw)),
    none: null,
    format: (value) => (value === null ? JSON.stringify(word) : address.format(value)),
  };
}

export function addressList(lengthMax: number): SettingKind<readonly Address[]> {
  return {
    allowed: `at most ${lengthMax} different addresses: ["host:port", ...] in the file, host:port,host:port elsewhere`,
    parse: (raw) => {
      const items = typeof raw === 'string' ? raw.split(/[\s,;]+/).filter((item) => item !== '') : raw;
      if (!Array.isArray(items) || items.length > lengthMax) return undefined;
      const addresses = items.map((item) => address.parse(item)).filter((item) => item !== undefined);
      const distinct = new Set(addresses.map(formatAddress));
      return distinct.size === items.length ? addresses : undefined;
    },
    format: (value) => `[${value.map(address.format).join(', ')}]`,
  };
}

/** Origins of web pages, such as "https://admin.example.org". */
export function origins(lengthMax: number): SettingKind<readonly string[]> {
  return {
    allowed: `at most ${lengthMax} origins such as "https://admin.example.org": a list in the file, comma-separated elsewhere`,
    parse: (raw) => {
      const items: unknown = typeof raw === 'string' ? raw.split(',').map((item) => item.trim()) : raw;
      if (!Array.isArray(items)) return undefined;
      const given = items.filter((item) => item !== '');
      const areValid = given.every((item) => typeof item === 'string' && /^https?:\/\/[^\s/?#]+$/.test(item));
      return areValid && given.length <= lengthMax ? (given as string[]) : undefined;
    },
    format: (value) => `[${value.map((origin) => JSON.stringify(origin)).join(', ')}]`,
  };
}

/** Normalizes a word: "Sync " becomes "sync", true and "yes" become "on", false and "no" become "off". */
function normalizeKeyword(raw: unknown): unknown {
  const word = typeof raw === 'string' ? raw.trim().toLowerCase() : raw;
  if (word === true || word === 'true' || word === 'yes') return 'on';
  return word === false || word === 'false' || word === 'no' ? 'off' : word;
}

function isPowerOfTwo(value: number): boolean {
  return Number.isInteger(Math.log2(value));
}

function asNumber(raw: unknown): number | undefined {
  if (typeof raw === 'number') return raw;
  if (typeof raw === 'bigint') return Number(raw);
  return typeof raw === 'string' && /^\s*\d+(\.\d+)?\s*$/.test(raw) ? Number(raw) : undefined;
}

function numberIfInRange(
  value: number | undefined,
  minimum: number,
  maximum: number,
  accepts: (value: number) => boolean,
): number | undefined {
  return value !== undefined && value >= minimum && value <= maximum && accepts(value) ? value : undefined;
}
