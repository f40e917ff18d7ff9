/** A size with three digits and a unit, written as in the configuration: `12.3MiB`. */
export function formatBytesCompact(bytes: number): string {
  const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB'];
  let value = bytes;
  let unit = 0;
  while (value >= 999.5 && unit < units.length - 1) {
    value /= 1024;
    unit++;
  }
  return `${unit === 0 ? value : value.toPrecision(3)}${units[unit]}`;
}

/** As `formatBytesCompact`, for a sentence: `12.3 MiB`, `80 bytes`. */
export function showBytes(bytes: number): string {
  return formatBytesCompact(bytes).replace(/[A-Z]/, ' $&').replace(/ B$/, ' bytes');
}
