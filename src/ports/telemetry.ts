export type LogLevel = 'debug' | 'info' | 'warn' | 'error';
export type LogFields = Readonly<Record<string, string | number | boolean | undefined>>;

export type GaugeSeries = readonly [labels: Readonly<Record<string, string>>, value: number];

/** Logs and metrics. Calls never throw and never block. */
export interface Telemetry {
  /** Writes a log line. `event` is a stable kebab-case name; readable text goes into `fields.message`. */
  log(level: LogLevel, event: string, fields?: LogFields): void;
  /** False if debug lines are discarded, so that callers need not build them. */
  readonly isVerbose?: boolean;
  /** Registers a counter (Prometheus: only grows). `name` carries the unit and ends in `_total`. */
  counter(name: string, help: string, labels?: LogFields): Counter;
  /** Registers a gauge that is read when metrics are collected. If `read` returns undefined, the series is omitted. */
  gauge(name: string, help: string, read: () => number | undefined, labels?: LogFields): void;
  /** Registers a gauge whose series come and go. `read` returns them all when metrics are collected, and must bound their number. */
  gauges(name: string, help: string, labelNames: readonly string[], read: () => readonly GaugeSeries[]): void;
  /** Registers a histogram of seconds. */
  histogram(name: string, help: string, labels?: LogFields): Histogram;
}

export interface Counter {
  /** The counter's total. Callers increment it directly; it is read when metrics are collected. */
  value: number;
}

export interface Histogram {
  observe(seconds: number): void;
}
