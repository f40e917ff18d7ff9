export { formatDurationMs, parseBytes, parseDurationMs } from '@memdb/protocol';

/** Bytes in the largest binary unit that divides them: 16777216 → "16MiB". */
export function formatBytes(bytes: number): string {
  for (const [at, unit] of ['TiB', 'GiB', 'MiB', 'KiB'].entries()) {
    const factor = 1024 ** (4 - at);
    if (bytes >= factor && bytes % factor === 0) return `${bytes / factor}${unit}`;
  }
  return `${bytes}B`;
}
