import type { Clock } from '../../../../src/ports/clock.js';
import type {
  Counter,
  GaugeSeries,
  Histogram,
  LogFields,
  LogLevel,
  Telemetry,
} from '../../../../src/ports/telemetry.js';

/** Log lines kept, the oldest are dropped. */
const LINES_MAX = 2000;

export interface RecordedLine {
  readonly atMs: number;
  readonly level: LogLevel;
  readonly event: string;
  readonly fields: LogFields;
}

export interface MetricDescription {
  readonly name: string;
  readonly kind: string;
  readonly help: string;
  readonly labelNames: readonly string[];
}

/** Telemetry that records log lines and metrics for tests to inspect. */
export class RecordingTelemetry implements Telemetry {
  readonly lines: RecordedLine[] = [];
  readonly descriptions: Map<string, MetricDescription> = new Map();
  /** Reads the gauges whose series come and go. */
  readonly series: Map<string, () => readonly GaugeSeries[]> = new Map();
  /** Called for every line, for instance to print it. */
  onLine: ((line: RecordedLine) => void) | undefined;
  readonly #clock: Clock;
  readonly #counters: Map<string, Counter> = new Map();
  readonly #gauges: Map<string, () => number | undefined> = new Map();
  readonly #histograms: Map<string, RecordedHistogram> = new Map();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  log(level: LogLevel, event: string, fields: LogFields = {}): void {
    const line = { atMs: this.#clock.monotonicMs(), level, event, fields };
    if (this.lines.length === LINES_MAX) this.lines.shift();
    this.lines.push(line);
    this.onLine?.(line);
  }

  counter(name: string, help: string, labels?: LogFields): Counter {
    this.#describe('counter', name, help, labels);
    return getOrMake(this.#counters, keyOf(name, labels), () => ({ value: 0 }));
  }

  gauge(name: string, help: string, read: () => number | undefined, labels?: LogFields): void {
    this.#describe('gauge', name, help, labels);
    this.#gauges.set(keyOf(name, labels), read);
  }

  gauges(name: string, help: string, labelNames: readonly string[], read: () => readonly GaugeSeries[]): void {
    this.descriptions.set(name, { name, kind: 'gauge', help, labelNames });
    this.series.set(name, read);
  }

  histogram(name: string, help: string, labels?: LogFields): Histogram {
    this.#describe('histogram', name, help, labels);
    return getOrMake(this.#histograms, keyOf(name, labels), () => new RecordedHistogram());
  }

  /** The value of a counter or gauge, or the count of a histogram. Undefined if unregistered or without a value. */
  metric(name: string, labels?: LogFields): number | undefined {
    const key = keyOf(name, labels);
    return this.#counters.get(key)?.value ?? this.#gauges.get(key)?.() ?? this.#histograms.get(key)?.count;
  }

  /** How often an event was logged, among the lines kept. */
  logged(event: string): number {
    return this.lines.filter((line) => line.event === event).length;
  }

  #describe(kind: string, name: string, help: string, labels: LogFields = {}): void {
    getOrMake(this.descriptions, name, () => ({ name, kind, help, labelNames: Object.keys(labels).sort() }));
  }
}

class RecordedHistogram implements Histogram {
  count = 0;

  observe(): void {
    this.count++;
  }
}

function keyOf(name: string, labels: LogFields = {}): string {
  const pairs = Object.keys(labels).sort();
  return [name, ...pairs.map((label) => `${label}=${labels[label]}`)].join(' ');
}

function getOrMake<T>(map: Map<string, T>, key: string, make: () => T): T {
  const known = map.get(key);
  if (known !== undefined) return known;
  const made = make();
  map.set(key, made);
  return made;
}
