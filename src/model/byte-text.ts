/** Formats a byte count with three significant digits and a unit, as in the configuration file: `12.3MiB`. */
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

/** Formats a byte count for use in a sentence: `12.3 MiB`, `80 bytes`. */
export function showBytes(bytes: number): string {
  return formatBytesCompact(bytes).replace(/[A-Z]/, ' $&').replace(/ B$/, ' bytes');
}
