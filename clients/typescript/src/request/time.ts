import { isDate } from 'node:util/types';
import type { Duration, Instant } from '../options.js';

// `Temporal` values are known by their tags, since a runtime may lack the global, and a program may use a polyfill.

/** As in `[object Date]`. Hot path. */
export function tagOf(given: unknown): string {
  return Object.prototype.toString.call(given);
}

export function isInstant(given: unknown): given is Instant {
  return tagOf(given) === '[object Temporal.Instant]';
}

/** The Unix milliseconds of a `Date` or a `Temporal.Instant`; NaN for anything else. */
export function epochMsOf(given: unknown): number {
  if (isDate(given)) return given.getTime();
  return isInstant(given) ? given.epochMilliseconds : Number.NaN;
}

/** The milliseconds of a `Temporal.Duration`, rounded up. NaN for anything else, and for weeks, months or years, whose length varies. */
export function lengthMsOf(given: unknown): number {
  if (tagOf(given) !== '[object Temporal.Duration]') return Number.NaN;
  const duration = given as Duration;
  return duration.years || duration.months || duration.weeks ? Number.NaN : Math.ceil(duration.total('milliseconds'));
}
