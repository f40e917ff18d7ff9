/** By lower-case name. Single letters are binary units, as in GNU tools. */
const bytesPerUnit: ReadonlyMap<string, number> = new Map([
  ['b', 1],
  ...['k', 'm', 'g', 't'].flatMap((letter, index): [string, number][] => [
    [`${letter}b`, 1000 ** (index + 1)],
    [letter, 1024 ** (index + 1)],
    [`${letter}i`, 1024 ** (index + 1)],
    [`${letter}ib`, 1024 ** (index + 1)],
  ]),
]);

const millisecondsPerUnit: ReadonlyMap<string, number> = new Map([
  ...unit(1, 'ms', 'msec', 'millisecond'),
  ...unit(1e3, 's', 'sec', 'second'),
  ...unit(60e3, 'm', 'min', 'minute'),
  ...unit(3_600e3, 'h', 'hr', 'hour'),
  ...unit(86_400e3, 'd', 'day'),
]);

/** A unit under each of its names; the long ones may have a plural. */
function unit(factor: number, ...names: readonly string[]): [string, number][] {
  return names.flatMap((name) => (name.length > 2 ? [name, `${name}s`] : [name])).map((name) => [name, factor]);
}

/** Reads a size such as "16MiB", "4 KiB", "1.5gb" or "512" (bytes). Undefined if the text is not a size. */
export function parseBytes(text: string): number | undefined {
  return scaled(text.toLowerCase(), bytesPerUnit, 'b');
}

/** Reads a time such as "100ms", "2s" or "1.5 min". A bare number other than 0 has no unit and is refused. */
export function parseDurationMs(text: string): number | undefined {
  if (/^\s*0+\s*$/.test(text)) return 0;
  return scaled(text, millisecondsPerUnit, undefined);
}

function scaled(text: string, units: ReadonlyMap<string, number>, unitless: string | undefined): number | undefined {
  const match = /^\s*(\d+(?:\.\d+)?)\s*([A-Za-z]*)\s*$/.exec(text);
  if (match === null) return undefined;
  const name = match[2] === '' ? unitless : match[2];
  const factor = name === undefined ? undefined : units.get(name);
  if (factor === undefined) return undefined;
  const exact = Number(match[1]) * factor;
  // "1.1GiB" is rounded to whole bytes, but "1.5" bytes is invalid.
  const value = factor === 1 ? exact : Math.round(exact);
  return Number.isSafeInteger(value) ? value : undefined;
}

/** Bytes in the largest binary unit that divides them: 16777216 → "16MiB". */
export function formatBytes(bytes: number): string {
  for (const unit of ['TiB', 'GiB', 'MiB', 'KiB']) {
    const factor = bytesPerUnit.get(unit.toLowerCase()) ?? 1;
    if (bytes >= factor && bytes % factor === 0) return `${bytes / factor}${unit}`;
  }
  return `${bytes}B`;
}

/** Milliseconds in the largest unit that divides them: 2000 → "2s". */
export function formatDurationMs(milliseconds: number): string {
  for (const unit of ['h', 'm', 's']) {
    const factor = millisecondsPerUnit.get(unit) ?? 1;
    if (milliseconds >= factor && milliseconds % factor === 0) return `${milliseconds / factor}${unit}`;
  }
  return `${milliseconds}ms`;
}
