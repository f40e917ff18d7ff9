import { strict as assert } from 'node:assert';
import type { MetricsReading } from '../../ports/host-process.js';
import type { Counter, GaugeSeries, Histogram, LogFields } from '../../ports/telemetry.js';

/** A counter: a plain field that its user adds to. */
export class CounterCell implements Counter {
  value = 0;
}

/** Upper bounds of the histogram buckets in seconds: 10 microseconds to 10 seconds, three to a decade. */
export const HISTOGRAM_BOUNDS: readonly number[] = [
  0.00001, 0.000025, 0.00005, 0.0001, 0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5,
  5, 10,
];

/** The data of one histogram: a count per bucket, where the last bucket counts values above all bounds. */
export class HistogramCell implements Histogram {
  readonly counts: Float64Array = new Float64Array(HISTOGRAM_BOUNDS.length + 1);
  sumSeconds = 0;

  /** Records a duration in its bucket. Hot path: a binary search over 19 bounds and two additions. */
  observe(seconds: number): void {
    let low = 0;
    let high = HISTOGRAM_BOUNDS.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      if (seconds <= HISTOGRAM_BOUNDS[middle]) high = middle;
      else low = middle + 1;
    }
    this.counts[low]++;
    this.sumSeconds += seconds;
  }
}

export type MetricLabels = Readonly<Record<string, string>>;

/** One time series of a metric: its labels, and the cell that holds or computes its value. */
export interface LabelledCell<Cell> {
  readonly labels: MetricLabels;
  cell: Cell;
}

interface Family<Cell> {
  readonly name: string;
  readonly help: string;
  readonly labelNames: readonly string[];
  /** The metric's time series, keyed by their serialized labels. */
  readonly cells: Map<string, LabelledCell<Cell>>;
}

/** All metrics of one name. Gauges and some counters are read when metrics are collected. */
export type MetricFamily =
  | ({ readonly kind: 'counter' } & Family<CounterCell | (() => number)>)
  | ({ readonly kind: 'gauge' } & Family<() => number | undefined>)
  | ({ readonly kind: 'histogram' } & Family<HistogramCell>);

type MetricFamilyOfKind<Kind> = Extract<MetricFamily, { readonly kind: Kind }>;

/**
 * The metrics of a process. Code counts in plain fields, which keeps prom-client's 130 ns per observation off the hot
 * paths. prom-client is loaded only when the metrics are requested as text.
 */
export class MetricRegistry {
  readonly #families: Map<string, MetricFamily> = new Map();

  /** Registers a counter, or returns the existing one with this name and these labels. */
  counter(name: string, help: string, labels: LogFields = {}): CounterCell {
    const cell = getOrCreateCell(
      this.#getOrCreateFamily('counter', name, help, labels),
      labels,
      () => new CounterCell(),
    );
    assert(typeof cell !== 'function', `the counter ${name} is one that is read`);
    return cell;
  }

  /** Registers a counter whose value comes from calling `read` at each scrape. The name must be new. */
  registerComputedCounter(name: string, help: string, read: () => number): void {
    assert(!this.#families.has(name), `the metric ${name} exists already`);
    getOrCreateCell(this.#getOrCreateFamily('counter', name, help, {}), {}, () => read);
  }

  /** Registers a gauge whose value comes from `read`. Registering the same name and labels again replaces `read`. */
  gauge(name: string, help: string, read: () => number | undefined, labels: LogFields = {}): void {
    const { cells } = this.#getOrCreateFamily('gauge', name, help, labels);
    cells.set(labelsKey(labels), { labels: toLabels(labels), cell: read });
  }

  /** Registering the same name again replaces `read`. */
  gauges(name: string, help: string, labelNames: readonly string[], read: () => readonly GaugeSeries[]): void {
    this.#families.set(name, {
      ...{ kind: 'gauge', name, help, labelNames },
      get cells() {
        return new Map(read().map(([labels, value]) => [labelsKey(labels), { labels, cell: () => value }]));
      },
    });
  }

  /** Registers a histogram, or returns the existing one with this name and these labels. */
  histogram(name: string, help: string, labels: LogFields = {}): HistogramCell {
    return getOrCreateCell(this.#getOrCreateFamily('histogram', name, help, labels), labels, () => new HistogramCell());
  }

  /** All metrics as plain numbers. */
  reading(): MetricsReading {
    const counters: Record<string, number> = {};
    const gauges: Record<string, number> = {};
    const histograms: Record<string, number[]> = {};
    for (const family of this.#families.values()) {
      switch (family.kind) {
        case 'counter':
          for (const { labels, cell } of family.cells.values()) {
            counters[seriesName(family.name, labels)] = typeof cell === 'function' ? cell() : cell.value;
          }
          break;
        case 'gauge':
          for (const { labels, cell } of family.cells.values()) {
            // JSON cannot represent NaN or infinity.
            const value = cell();
            if (value !== undefined && Number.isFinite(value)) gauges[seriesName(family.name, labels)] = value;
          }
          break;
        case 'histogram':
          for (const { labels, cell } of family.cells.values()) {
            histograms[seriesName(family.name, labels)] = [...cell.counts];
          }
          break;
      }
    }
    return { counters, gauges, histograms, bounds: HISTOGRAM_BOUNDS };
  }

  /** All metrics, in the order in which they were registered. */
  families(): Iterable<MetricFamily> {
    return this.#families.values();
  }

  #getOrCreateFamily<Kind extends MetricFamily['kind']>(
    kind: Kind,
    name: string,
    help: string,
    labels: LogFields,
  ): MetricFamilyOfKind<Kind> {
    const labelNames = Object.keys(toLabels(labels)).sort();
    let family = this.#families.get(name);
    if (family === undefined) {
      family = { kind, name, help, labelNames, cells: new Map() } as MetricFamily;
      this.#families.set(name, family);
    }
    assert(family.kind === kind, `the metric ${name} exists already, as a ${family.kind}`);
    assert.deepEqual(labelNames, family.labelNames, `the metric ${name} has other labels elsewhere`);
    return family as MetricFamilyOfKind<Kind>;
  }
}

function getOrCreateCell<Cell>(family: Family<Cell>, labels: LogFields, make: () => Cell): Cell {
  const key = labelsKey(labels);
  let entry = family.cells.get(key);
  if (entry === undefined) {
    entry = { labels: toLabels(labels), cell: make() };
    family.cells.set(key, entry);
  }
  return entry.cell;
}

function toLabels(labels: LogFields): MetricLabels {
  const kept = Object.entries(labels).filter(([, value]) => value !== undefined);
  return Object.fromEntries(kept.map(([name, value]) => [name, String(value)]));
}

/** Formats a series name with sorted labels, such as `operations_total{consistency="one",operation="get"}`. */
function seriesName(name: string, labels: MetricLabels): string {
  const pairs = Object.entries(labels).sort();
  return pairs.length === 0 ? name : `${name}{${pairs.map(([label, value]) => `${label}="${value}"`).join(',')}}`;
}

function labelsKey(labels: LogFields): string {
  return JSON.stringify(Object.entries(toLabels(labels)).sort());
}
