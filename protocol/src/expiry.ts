import { TTL_MS_MAX } from './limits.js';

/** Expiry times: parsing them from text, and choosing between a time to live and an absolute time. */

/** The latest expiry in Unix milliseconds: the maximum of an ECMAScript Date, in the year 275760. */
export const EXPIRES_AT_MS_MAX = 8.64e15;

/** When a value expires, as options of the client's `set` and `cas`. */
export type Lifetime = { readonly ttlMs: number } | { readonly expiresAt: Date };

/**
 * Turns a time to live into the expiry option of a write. Up to `TTL_MS_MAX` it stays relative; a longer one becomes an
 * absolute time, capped at `EXPIRES_AT_MS_MAX`.
 */
export function lifetimeFor(ttlMs: number, nowMs: number): Lifetime {
  if (ttlMs <= TTL_MS_MAX) return { ttlMs };
  return { expiresAt: new Date(Math.min(EXPIRES_AT_MS_MAX, Math.ceil(nowMs + ttlMs))) };
}

/**
 * Turns a Unix expiry time into the expiry option of a write. If the user gave an absolute time (`isAbsolute`), or it
 * is too far off, it stays absolute. Otherwise it becomes a time to live, so that clock skew does not matter.
 */
export function lifetimeUntil(expiresAtMs: number, isAbsolute: boolean, nowMs: number): Lifetime {
  const ttlMs = Math.max(1, Math.ceil(expiresAtMs - nowMs));
  // A client refuses such a time as a slip, but Redis takes it for one that has passed.
  const ms = isUnixSeconds(expiresAtMs) ? 1 : Math.ceil(expiresAtMs);
  return isAbsolute || ttlMs > TTL_MS_MAX ? { expiresAt: new Date(ms) } : { ttlMs };
}

/** Whether a time in Unix milliseconds, in early 1970, would be a likely one as seconds: from 2001 to 2286. */
export function isUnixSeconds(ms: number): boolean {
  return ms >= 1e9 && ms < 1e10;
}

const MONTHS = 'january february march april may june july august september october november december'.split(' ');
const WEEKDAY_PATTERN = '(?:(?:mon|tue|wed|thu|fri|sat|sun)[a-z]*,? )?';
const TIME_OF_DAY_PATTERN = String.raw`(?<hour>\d\d?):(?<minute>\d\d)(?::(?<second>\d\d)(?:[.,](?<fraction>\d+))?)?(?: ?(?<half>[ap])m)?`;
/** Pattern of a UTC offset. A zone name may follow it, as in "+0100 CET", "+0100 (CET)" or "+01:00[Europe/Berlin]". */
const UTC_OFFSET_PATTERN = String.raw`(?<sign>[+-])(?<hours>\d\d?)(?::?(?<minutes>\d\d))?(?: [a-z]{3,5}| \(.*\)|\[.*\])?`;
const TIME_ZONE_PATTERN = String.raw`(?: ?(?<zone>(?:z|utc|gmt)(?:\[.*\])?|(?:utc|gmt)?${UTC_OFFSET_PATTERN}))?`;
const MONTH_NAME_PATTERN = '(?<month>[a-z]{3,9})';

const DATE_FORMATS: readonly RegExp[] = [
  // ISO 8601 and RFC 3339, and the variants that databases print
  String.raw`(?<year>\d{4}|\+\d{6})(?<mark>[-/])(?<month>\d\d?)\k<mark>(?<day>\d\d?)(?:[t ]${TIME_OF_DAY_PATTERN}${TIME_ZONE_PATTERN})?`,
  String.raw`(?<year>\d{4})(?<month>\d\d)(?<day>\d\d)t(?<hour>\d\d)(?<minute>\d\d)(?<second>\d\d)?${TIME_ZONE_PATTERN}`,
  // HTTP and mail
  String.raw`${WEEKDAY_PATTERN}(?<day>\d\d?)[ -]${MONTH_NAME_PATTERN}[ -](?<year>\d{4})(?:,? ${TIME_OF_DAY_PATTERN}${TIME_ZONE_PATTERN})?`,
  // JavaScript, and American English
  String.raw`${WEEKDAY_PATTERN}${MONTH_NAME_PATTERN} (?<day>\d\d?),? (?<year>\d{4})(?:,? ${TIME_OF_DAY_PATTERN}${TIME_ZONE_PATTERN})?`,
  // date(1)
  String.raw`${WEEKDAY_PATTERN}${MONTH_NAME_PATTERN} (?<day>\d\d?) ${TIME_OF_DAY_PATTERN}${TIME_ZONE_PATTERN} (?<year>\d{4})`,
].map((form) => new RegExp(`^${form}$`));

/** Longest text that is parsed as a time. The limit bounds the work of the regular expressions. */
const TIMESTAMP_TEXT_LENGTH_MAX = 128;
const EXAMPLE_TIMESTAMP = '2027-01-31T12:00:00Z';

/**
 * Parses a timestamp into Unix milliseconds, or returns the end of an error message ("is not in the calendar"). The
 * time needs a zone, or it would mean a different moment on each machine. A Unix time has 10 digits as seconds and
 * 13 as milliseconds. A fraction of a millisecond is rounded up, so that no value expires early.
 */
export function parseExpiresAtMs(text: string): number | string {
  const spaced = text.length > TIMESTAMP_TEXT_LENGTH_MAX ? '' : text.trim().replaceAll(/\s+/g, ' ').toLowerCase();
  const unix = /^(\d{10})(?:(\d{3})|\.(\d+))?$/.exec(spaced);
  if (unix !== null) return Number(unix[1]) * 1000 + fractionToMs(unix[2] ?? unix[3]);
  const parts: DateParts | undefined = DATE_FORMATS.map((form) => form.exec(spaced)?.groups).find(Boolean);
  if (parts === undefined) return `is no time with its zone, such as ${EXAMPLE_TIMESTAMP}`;
  if (parts.zone === undefined)
    return `needs a time of day with its zone, such as ${EXAMPLE_TIMESTAMP} or 2027-01-31 13:00+01`;
  const ms = startOfDayMs(parts) + msSinceMidnight(parts) - utcOffsetMs(parts);
  return ms <= EXPIRES_AT_MS_MAX ? ms : 'is not in the calendar';
}

type DateParts = Readonly<Record<string, string | undefined>>;

/** Unix milliseconds at the start of a date (UTC); NaN for an invalid date, which `Date.parse` would roll over. */
function startOfDayMs({ year, month = '', day }: DateParts): number {
  const index = /^\d/.test(month) ? Number(month) - 1 : MONTHS.findIndex((name) => name.startsWith(month));
  const date = new Date(0);
  date.setUTCFullYear(Number(year), index, Number(day));
  return date.getUTCMonth() === index && date.getUTCDate() === Number(day) ? date.getTime() : Number.NaN;
}

/** Milliseconds since midnight; NaN for an invalid time. 24:00 is the end of the day. */
function msSinceMidnight({ hour, minute, second = '0', fraction, half }: DateParts): number {
  if (half !== undefined && !(Number(hour) >= 1 && Number(hour) <= 12)) return Number.NaN;
  const hours = half === undefined ? Number(hour) : (Number(hour) % 12) + (half === 'p' ? 12 : 0);
  const ms = ((hours * 60 + Number(minute)) * 60 + Number(second)) * 1000 + fractionToMs(fraction);
  return Number(minute) < 60 && Number(second) < 60 && ms <= 86_400e3 ? ms : Number.NaN;
}

function utcOffsetMs({ sign, hours = '0', minutes = '0' }: DateParts): number {
  if (Number(hours) > 23 || Number(minutes) > 59) return Number.NaN;
  return (sign === '-' ? -1 : 1) * (Number(hours) * 60 + Number(minutes)) * 60e3;
}

/** Converts the fractional digits of a second to milliseconds, rounding up. */
function fractionToMs(fraction = ''): number {
  return Number(fraction.slice(0, 3).padEnd(3, '0')) + (/[1-9]/.test(fraction.slice(3)) ? 1 : 0);
}
