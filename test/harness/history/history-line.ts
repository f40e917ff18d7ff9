const OPERATIONS = [
  'get',
  'set',
  'delete',
  'cas',
  'counter.get',
  'counter.add',
  'counter.tryAdd',
  'counter.delete',
] as const;

/** One operation of a history: one line of the history file (docs/design/testing.md). */
export interface HistoryLine {
  /** A client. It awaits each operation or burst, and runs no further one after an unknown outcome. */
  readonly process: number;
  readonly operation: (typeof OPERATIONS)[number];
  readonly key: string;
  readonly arguments: {
    readonly value?: string;
    readonly expected?: string | null;
    readonly next?: string | null;
    readonly amount?: number;
    readonly max?: number;
  };
  /** Null if there is no result or it is unknown. In its fields, null means that the key has no value. */
  readonly result: {
    readonly value?: string | null;
    readonly sum?: number;
    readonly applied?: boolean;
    readonly actual?: string | null;
  } | null;
  readonly outcome: 'ok' | 'not-applied' | 'unknown';
  /** Nanoseconds since the history began; `end` is null if the outcome is unknown. */
  readonly start: number;
  readonly end: number | null;
  /** The `start` of an operation of its burst that must take effect before it. */
  readonly after?: number;
}

/** For each line, the indexes of those that must take effect before it, as `checkLinearizable` takes them. */
export function ordersOf(lines: readonly HistoryLine[]): number[][] {
  return lines.map(({ process, after }) =>
    lines.flatMap((earlier, at) => (earlier.process === process && earlier.start === after ? at : [])),
  );
}

/** Encodes a history as JSON lines, in the order in which the operations began. */
export function encodeHistory(lines: readonly HistoryLine[]): string {
  const sorted = [...lines].sort((one, other) => one.start - other.start);
  return sorted.map((line) => `${JSON.stringify(line)}\n`).join('');
}

/** Parses a history file. Throws an Error with the line number if a line is invalid. */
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
    OPERATIONS.some((operation) => operation === line.operation) &&
    typeof line.key === 'string' &&
    typeof line.arguments === 'object' &&
    ['ok', 'not-applied', 'unknown'].includes(String(line.outcome)) &&
    typeof line.start === 'number' &&
    (line.end === null || (typeof line.end === 'number' && line.end >= line.start))
  );
}
