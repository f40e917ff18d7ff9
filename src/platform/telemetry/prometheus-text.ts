import { Counter, Gauge, Histogram, type HistogramConfiguration, Registry } from 'prom-client';
import { HISTOGRAM_BOUNDS, type HistogramCell, type LabelledCell, type MetricFamily } from './metric-registry.js';

const PREFIX = 'memdb_';

/** The current metrics in Prometheus text format 0.0.4, each name prefixed with `memdb_`. */
export async function prometheusText(families: Iterable<MetricFamily>): Promise<string> {
  const registry = new Registry();
  for (const family of families) registerFamily(registry, family);
  return await registry.metrics();
}

function registerFamily(registry: Registry, family: MetricFamily): void {
  const options = {
    name: PREFIX + family.name,
    help: family.help,
    labelNames: [...family.labelNames],
    registers: [registry],
  };
  switch (family.kind) {
    case 'counter': {
      const counter = new Counter(options);
      for (const { labels, cell } of family.cells.values()) {
        counter.inc(labels, typeof cell === 'function' ? cell() : cell.value);
      }
      break;
    }
    case 'gauge': {
      const series = [...family.cells.values()].flatMap(({ labels, cell }) => {
        const value = cell();
        return value === undefined ? [] : [{ labels, value }];
      });
      // Skipped, because prom-client would report 0 for a gauge without labels.
      if (series.length === 0) break;
      const gauge = new Gauge(options);
      for (const { labels, value } of series) gauge.set(labels, value);
      break;
    }
    case 'histogram':
      registry.registerMetric(new CellHistogram(options, [...family.cells.values()]));
      break;
  }
}

interface Sample {
  readonly metricName: string;
  readonly labels: Record<string, string | number>;
  readonly value: number;
}

/** A prom-client histogram that exports the counts of MemDB's own `HistogramCell`s instead of keeping its own. */
class CellHistogram extends Histogram {
  readonly #name: string;
  readonly #help: string;
  readonly #cells: readonly LabelledCell<HistogramCell>[];

  constructor(options: HistogramConfiguration<string>, cells: readonly LabelledCell<HistogramCell>[]) {
    super({ ...options, buckets: [...HISTOGRAM_BOUNDS], registers: [] });
    this.#name = options.name;
    this.#help = options.help;
    this.#cells = cells;
  }

  /** Returns the histogram's samples. Called by prom-client's registry when it renders the metrics as text. */
  async getForPromString(): Promise<{ name: string; help: string; type: string; values: Sample[] }> {
    const values = this.#cells.flatMap(({ labels, cell }) => this.#samplesOf(labels, cell));
    return { name: this.#name, help: this.#help, type: 'histogram', values };
  }

  #samplesOf(labels: LabelledCell<HistogramCell>['labels'], cell: HistogramCell): Sample[] {
    let total = 0;
    const buckets = [...cell.counts].map((count, index) => {
      total += count;
      const le = HISTOGRAM_BOUNDS[index] ?? '+Inf';
      return { metricName: `${this.#name}_bucket`, labels: { le, ...labels }, value: total };
    });
    return [
      ...buckets,
      { metricName: `${this.#name}_sum`, labels: { ...labels }, value: cell.sumSeconds },
      { metricName: `${this.#name}_count`, labels: { ...labels }, value: total },
    ];
  }
}
