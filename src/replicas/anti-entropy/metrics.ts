import type { Counter, Telemetry } from '../../ports/telemetry.js';

export interface AntiEntropyMetrics {
  readonly cycles: Counter;
  readonly differingBuckets: Counter;
  readonly repaired: Counter;
}

export function antiEntropyMetrics(telemetry: Telemetry): AntiEntropyMetrics {
  return {
    cycles: telemetry.counter(
      'audit_cycles_total',
      'Anti-entropy cycles over all partitions shared with one peer. It should keep growing.',
    ),
    differingBuckets: telemetry.counter(
      'audit_differing_buckets_total',
      'Buckets that differed from a peer when checked twice; writes in flight count too.',
    ),
    repaired: telemetry.counter(
      'audit_repaired_total',
      'Versions fetched from a peer because they were missing here. A few after a crash are normal; more suggest a bad disk.',
    ),
  };
}
