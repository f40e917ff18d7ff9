import { type ELDHistogram, monitorEventLoopDelay } from 'node:perf_hooks';
import { takeTimerLatenessMs } from '../process/system-time.js';
import type { MetricRegistry } from './metric-registry.js';

const MICROSECONDS_PER_SECOND = 1e6;
/** The period over which the maximum event loop delay is reported: the usual Prometheus scrape interval. */
const DELAY_REPORT_WINDOW_MS = 15_000;

/** Registers what every process has: memory, CPU time, and how long its event loop keeps events waiting. */
export function registerProcessMetrics(registry: MetricRegistry, delay: EventLoopDelay): void {
  registry.gauge(
    'event_loop_delay_max_seconds',
    'Longest time an event waited for the event loop in the last 15 s.',
    () => delay.longestDelaySeconds(DELAY_REPORT_WINDOW_MS),
  );
  registry.gauge('process_resident_bytes', 'Memory of the process that is in RAM.', () => process.memoryUsage.rss());
  registry.gauge('process_heap_used_bytes', 'JavaScript heap in use.', () => process.memoryUsage().heapUsed);
  registry.gauge(
    'process_array_buffers_bytes',
    'Memory of array buffers: segments, index tables, input and output.',
    () => process.memoryUsage().arrayBuffers,
  );
  registry.registerComputedCounter(
    'process_cpu_user_seconds_total',
    'CPU time spent in the process.',
    () => process.cpuUsage().user / MICROSECONDS_PER_SECOND,
  );
  registry.registerComputedCounter(
    'process_cpu_system_seconds_total',
    'CPU time spent in the kernel.',
    () => process.cpuUsage().system / MICROSECONDS_PER_SECOND,
  );
  registry.gauge('process_uptime_seconds', 'Time since the process started.', () => process.uptime());
}

const NANOSECONDS_PER_SECOND = 1e9;
/** How often the event loop's delay is sampled at least. Each timer is a sample too, and a busy node has one every 20 ms. */
const SAMPLE_MS = 1000;
/** How long readings of the event loop delay are kept: the longest period that any caller queries. */
const READING_RETENTION_MS = 15_000;

interface DelayReading {
  readonly atMs: number;
  /** The longest event loop delay since the previous reading. */
  readonly seconds: number;
}

/** How long the event loop keeps events waiting: one sampler for all metrics that need it. */
export class EventLoopDelay {
  readonly #sampler: ELDHistogram = monitorEventLoopDelay({ resolution: SAMPLE_MS });
  readonly #readings: DelayReading[] = [];

  constructor() {
    this.#sampler.enable();
  }

  /**
   * The longest event loop delay in the last `windowMs` (at most 15 s), or since the previous call if that is longer.
   */
  longestDelaySeconds(windowMs: number): number {
    const nowMs = performance.now();
    // The sampler reports the time between its ticks; 0 before it has ticked.
    const sinceLast = Math.max(
      takeTimerLatenessMs() / 1000,
      this.#sampler.max / NANOSECONDS_PER_SECOND - SAMPLE_MS / 1000,
    );
    this.#sampler.reset();
    this.#readings.push({ atMs: nowMs, seconds: sinceLast });
    while ((this.#readings[0]?.atMs ?? nowMs) < nowMs - READING_RETENTION_MS) this.#readings.shift();
    let longest = sinceLast;
    for (const { atMs, seconds } of this.#readings) if (atMs > nowMs - windowMs) longest = Math.max(longest, seconds);
    return longest;
  }
}
