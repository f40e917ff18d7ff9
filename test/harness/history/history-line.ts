/** One operation of a history, as it stands in a line of its file (docs/testing.md). */
export interface HistoryLine {
  /** Does one thing after the other; one whose operation has an unknown outcome does nothing any more. */
  readonly process: number;
  readonly operation: 'get' | 'set' | 'delete' | 'cas';
  readonly key: string;
  readonly arguments: { readonly value?: string; readonly expected?: string | null; readonly next?: string | null };
  /** Null where there is none, or it is not known. Within it, null is the absence of a value. */
  readonly result: {
    readonly value?: string | null;
    readonly applied?: boolean;
    readonly actual?: string | null;
  } | null;
  readonly outcome: 'ok' | 'not-applied' | 'unknown';
  /** Nanoseconds since the history began; `end` is null while nobody knows the outcome. */
  readonly start: number;
  readonly end: number | null;
}

/** The file: a line of JSON for each operation, in the order in which they began. */
export function encodeHistory(lines: readonly HistoryLine[]): string {
  const sorted = [...lines].sort((one, other) => one.start - other.start);
  return sorted.map((line) => `${JSON.stringify(line)}\n`).join('');
}

/** Throws an Error with the number of a line that is none. */
export function decodeHistory(text: string): HistoryLine[] {
  return text
    .split('\n')
    .filter((line) => line !== '')
    .map((line, index) => {
      const parsed: unknown = JSON.parse(line);
      if (!isHistoryLine(parsed)) throw new Error(`line ${index + 1} is no operation of a history: ${line}`);
      return parsed;
    });
}

function isHistoryLine(parsed: unknown): parsed is HistoryLine {
  if (typeof parsed !== 'object' || parsed === null) return false;
  const line = parsed as Record<string, unknown>;
  return (
    typeof line.process === 'number' &&
    ['get', 'set', 'delete', 'cas'].includes(String(line.operation)) &&
    typeof line.key === 'string' &&
    typeof line.arguments === 'object' &&
    ['ok', 'not-applied', 'unknown'].includes(String(line.outcome)) &&
    typeof line.start === 'number' &&
    (line.end === null || (typeof line.end === 'number' && line.end >= line.start))
  );
}
