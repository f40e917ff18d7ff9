import { SAMPLES_MAX } from '../limits.js';
import type { NodeMetrics } from './node-report.js';

/** Latencies are computed over this many seconds, since nodes time only a sample of their operations. */
const LATENCY_WINDOW_SECONDS = 10;
const FAILURE_WINDOW_SECONDS = 10;
const OPERATION_METRIC_PATTERN = /^operations_total\{.*operation="(\w+)".*\}$/;
const FAILURE_METRIC_PATTERN = /^operations_failed_total\{.*code="([\w-]+)".*\}$/;
const LATENCY_METRIC_PATTERN = /^operation_seconds\{.*operation="(\w+)".*\}$/;

/** One data point of the dashboard's charts: the cluster's throughput, failures and latency at one time. */
export interface Sample {
  readonly atMs: number;
  /** Operations per second of all nodes together, by kind. */
  readonly operations: Readonly<Record<string, number>>;
  /** Failed operations per second, by error code. Codes that did not occur are left out. */
  readonly failures: Readonly<Record<string, number>>;
  /** Latency percentiles in seconds, by kind of operation. Kinds without recent measurements are left out. */
  readonly latency: Readonly<Record<string, { readonly p50: number; readonly p99: number }>>;
  /** Operations per second and memory of each node, by node number. */
  readonly nodes: Readonly<Record<number, NodeSample>>;
}

interface NodeMemory {
  readonly accountedBytes?: number | undefined;
  readonly residentBytes?: number | undefined;
}

interface NodeSample extends NodeMemory {
  readonly operations: number;
}

interface MetricsSnapshot {
  readonly atMs: number;
  readonly metrics: NodeMetrics;
}

/** Turns the cumulative counters of nodes into rates per second and latency percentiles. */
export class Rates {
  readonly #samples: Sample[] = [];
  readonly #last: Map<number, MetricsSnapshot> = new Map();
  /** One entry for each recent second: its latency histograms, by kind of operation. */
  readonly #recent: ReadonlyMap<string, number[]>[] = [];
  #bounds: readonly number[] = [];

  get samples(): readonly Sample[] {
    return this.#samples;
  }

  get latest(): Sample | undefined {
    return this.#samples.at(-1);
  }

  /** Failed operations per second by error code, averaged over 10 seconds so that a single failure stays visible. */
  get failures(): Record<string, number> {
    const recent = this.#samples.slice(-FAILURE_WINDOW_SECONDS);
    const mean: Record<string, number> = {};
    for (const [code, rate] of recent.flatMap(({ failures }) => Object.entries(failures))) {
      mean[code] = (mean[code] ?? 0) + rate / recent.length;
    }
    return mean;
  }

  /** Adds a sample from the metrics of the nodes that answered, keyed by node number. */
  add(atMs: number, readings: ReadonlyMap<number, NodeMetrics>, memory?: ReadonlyMap<number, NodeMemory>): void {
    const operations: Record<string, number> = {};
    const failures: Record<string, number> = {};
    const nodes: Record<number, NodeSample> = {};
    const counted = new Map<string, number[]>();
    for (const [number, metrics] of readings) {
      const last = this.#last.get(number);
      this.#last.set(number, { atMs, metrics });
      // A rate needs two readings.
      if (last === undefined) continue;
      const seconds = Math.max(0.001, (atMs - last.atMs) / 1000);
      let total = 0;
      for (const [name, value] of Object.entries(metrics.counters)) {
        const before = last.metrics.counters[name] ?? 0;
        const rate = (value < before ? value : value - before) / seconds;
        const code = FAILURE_METRIC_PATTERN.exec(name)?.[1];
        if (code !== undefined && rate > 0) failures[code] = (failures[code] ?? 0) + rate;
        const kind = OPERATION_METRIC_PATTERN.exec(name)?.[1];
        if (kind === undefined) continue;
        operations[kind] = (operations[kind] ?? 0) + rate;
        total += rate;
      }
      nodes[number] = { operations: total, ...memory?.get(number) };
      this.#bounds = metrics.bounds;
      for (const [name, counts] of Object.entries(metrics.histograms)) {
        const kind = LATENCY_METRIC_PATTERN.exec(name)?.[1];
        if (kind === undefined) continue;
        addHistogramCounts(counted, kind, histogramDelta(counts, last.metrics.histograms[name]));
      }
    }
    this.#recent.push(counted);
    if (this.#recent.length > LATENCY_WINDOW_SECONDS) this.#recent.shift();
    this.#samples.push({ atMs, operations, failures, latency: this.#latency(), nodes });
    if (this.#samples.length > SAMPLES_MAX) this.#samples.shift();
  }

  #latency(): Sample['latency'] {
    const sums = new Map<string, number[]>();
    for (const counted of this.#recent) for (const [kind, counts] of counted) addHistogramCounts(sums, kind, counts);
    const latency: Record<string, { p50: number; p99: number }> = {};
    for (const [kind, counts] of sums) {
      const p50 = quantile(counts, this.#bounds, 0.5);
      const p99 = quantile(counts, this.#bounds, 0.99);
      if (p50 !== undefined && p99 !== undefined) latency[kind] = { p50, p99 };
    }
    return latency;
  }
}

function addHistogramCounts(sums: Map<string, number[]>, kind: string, counts: readonly number[]): void {
  const sum = sums.get(kind) ?? counts.map(() => 0);
  sums.set(
    kind,
    sum.map((value, index) => value + (counts[index] ?? 0)),
  );
}

/**
 * A quantile of a histogram in seconds (`share` 0.99 gives the p99), interpolated linearly within its bucket; undefined
 * for an empty histogram. Values above all bounds count as the last bound.
 */
export function quantile(counts: readonly number[], bounds: readonly number[], share: number): number | undefined {
  const total = counts.reduce((sum, count) => sum + count, 0);
  if (total <= 0) return undefined;
  const wanted = total * share;
  let below = 0;
  for (const [index, count] of counts.entries()) {
    if (count > 0 && below + count >= wanted) {
      const low = bounds[index - 1] ?? 0;
      const high = bounds[index] ?? low;
      return low + (high - low) * ((wanted - below) / count);
    }
    below += count;
  }
  return bounds.at(-1);
}

/** Subtracts two readings of a histogram, bucket by bucket. Returns `later` if the node's counters were reset. */
export function histogramDelta(later: readonly number[], earlier: readonly number[] | undefined): number[] {
  const wasReset = earlier === undefined || later.some((count, index) => count < (earlier[index] ?? 0));
  return later.map((count, index) => (wasReset ? count : count - (earlier[index] ?? 0)));
}
