/** Durations as people write them, in settings, flags, URLs and files. */

/** Milliseconds per time unit, by lower-case unit name. Months and years are left out because their length varies. */
const MS_PER_UNIT: ReadonlyMap<string, number> = new Map([
  ...unit(1, 'ms', 'msec', 'millisecond'),
  ...unit(1e3, 's', 'sec', 'second'),
  ...unit(60e3, 'm', 'min', 'minute'),
  ...unit(3_600e3, 'h', 'hr', 'hour'),
  ...unit(86_400e3, 'd', 'day'),
  ...unit(604_800e3, 'w', 'week'),
]);

const NUMBER_WITH_UNIT_PATTERN = /(\d+(?:\.\d+)?)\s*([a-z]+)\s*/giy;

/** Returns a [name, milliseconds] pair for each spelling of one time unit, plurals included. */
function unit(factor: number, ...names: readonly string[]): [string, number][] {
  return names
    .flatMap((name) => (name.length > 1 && name !== 'ms' ? [name, `${name}s`] : [name]))
    .map((name) => [name, factor]);
}

/**
 * Reads a time such as "100ms", "1.5 min", "2 Hours" or "1h30m", in whole milliseconds. Undefined for anything else:
 * a bare number other than 0 has no unit, and "1M" may mean a month.
 */
export function parseDurationMs(text: string): number | undefined {
  const trimmed = text.trim();
  if (/^0+$/.test(trimmed)) return 0;
  let total = 0;
  let length = 0;
  let previous = Number.POSITIVE_INFINITY;
  for (const [part, number, name] of trimmed.matchAll(NUMBER_WITH_UNIT_PATTERN)) {
    const factor = name === 'M' ? undefined : MS_PER_UNIT.get(name.toLowerCase());
    if (factor === undefined || factor >= previous) return undefined;
    // "1.1s" is rounded to whole milliseconds, but "0.5ms" is refused.
    total += factor === 1 ? Number(number) : Math.round(Number(number) * factor);
    length += part.length;
    previous = factor;
  }
  return length > 0 && length === trimmed.length && Number.isSafeInteger(total) ? total : undefined;
}

/** Formats a duration in the largest unit (h, m, s or ms) that gives a whole number: 2000 → "2s". */
export function formatDurationMs(milliseconds: number): string {
  for (const unit of ['h', 'm', 's']) {
    const factor = MS_PER_UNIT.get(unit) ?? 1;
    if (milliseconds >= factor && milliseconds % factor === 0) return `${milliseconds / factor}${unit}`;
  }
  return `${milliseconds}ms`;
}
