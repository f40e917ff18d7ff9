import type { LimitReport } from '@memdb/protocol';
import { showBytes } from '../model/byte-text.js';
import { LIMIT_STATES, NEAR_LIMIT_WARNING_FRACTION, WARNING_CLEARED_FRACTION } from '../model/limit-states.js';
import type { Telemetry } from '../ports/telemetry.js';
import type { FailureCounts } from '../requests/failure-counts.js';
import { type ComponentsWithLimits, type ResourceLimitUsage, readResourceLimitUsage } from './limit-readings.js';

type LimitState = LimitReport['state'];

/**
 * After a refused write a limit stays `reached` for this many checks (one per second), so that its state does not flap.
 */
const REFUSED_WRITE_WINDOW_CHECKS = 10;
const LOG_LEVEL_BY_STATE = { ok: 'info', near: 'warn', reached: 'error' } as const;

/** Reports which limits of a node are near or reached: in its status, its log and its metrics. */
export class ResourceLimitMonitor {
  readonly #node: ComponentsWithLimits;
  readonly #failures: FailureCounts;
  readonly #telemetry: Telemetry;
  /** Each limit's report from the last periodic check, by the limit's name. */
  readonly #lastReportByLimit: Map<string, LimitReport> = new Map();
  /** By error code: how many writes had been refused at each of the last checks, oldest first. */
  readonly #refusedWriteTotalsByCode = { 'memory-full': [0], 'storage-full': [0] };
  #lsnAtLastCheck = 0;
  /** Whether nothing was appended to the log between the last two periodic checks. */
  #isLogIdle = false;

  constructor(node: ComponentsWithLimits, failures: FailureCounts, telemetry: Telemetry) {
    this.#node = node;
    this.#failures = failures;
    this.#telemetry = telemetry;
  }

  report(): LimitReport[] {
    return readResourceLimitUsage(this.#node).map((reading) => {
      const { name, unit, used, max, evicts } = reading;
      const state = this.#computeLimitState(reading);
      return {
        name,
        unit,
        used,
        max,
        state,
        evicts,
        message: state === 'ok' ? '' : limitWarningMessage(reading, state),
      };
    });
  }

  /** Logs the limits whose state has changed. Called once a second. */
  check(): void {
    const { lastLsn } = this.#node.store;
    this.#isLogIdle = lastLsn === this.#lsnAtLastCheck;
    this.#lsnAtLastCheck = lastLsn;
    for (const [code, counts] of Object.entries(this.#refusedWriteTotalsByCode)) {
      if (counts.push(this.#failures.total(code)) > REFUSED_WRITE_WINDOW_CHECKS) counts.shift();
    }
    for (const limit of this.report()) {
      const { name, state, used, max } = limit;
      const before = this.#lastReportByLimit.get(name);
      this.#lastReportByLimit.set(name, limit);
      if (before === undefined) this.#registerLimitGauges(name);
      if (state === (before?.state ?? 'ok')) continue;
      const message = limit.message || 'usage is below the limit again';
      this.#telemetry.log(LOG_LEVEL_BY_STATE[state], `limit-${state}`, { limit: name, used, max, message });
    }
  }

  #computeLimitState({
    name,
    used,
    max,
    evicts,
    isFull,
    refusal,
    leftMin = 0,
    nearShare = NEAR_LIMIT_WARNING_FRACTION,
  }: ResourceLimitUsage): LimitState {
    const before = this.#lastReportByLimit.get(name)?.state ?? 'ok';
    if (refusal !== undefined && this.#failures.total(refusal) > this.#refusedWriteTotalsByCode[refusal][0])
      return 'reached';
    // A cache is full whenever writes are ahead of eviction. It is stuck only if the log gets no evictions.
    if (evicts) return isFull && (this.#isLogIdle || before === 'reached') ? 'reached' : 'ok';
    if (isFull) return 'reached';
    const fraction = before === 'ok' ? NEAR_LIMIT_WARNING_FRACTION : WARNING_CLEARED_FRACTION;
    const share = fraction + (nearShare - NEAR_LIMIT_WARNING_FRACTION);
    return used >= max * share || max - used < (leftMin * NEAR_LIMIT_WARNING_FRACTION) / fraction ? 'near' : 'ok';
  }

  #registerLimitGauges(name: string): void {
    const checked = (): LimitReport => this.#lastReportByLimit.get(name) as LimitReport;
    const labels = { limit: name };
    const help =
      '0: far from the limit; 1: the limit is near; 2: the node refuses writes or connections because of it.';
    this.#telemetry.gauge('limit_state', help, () => LIMIT_STATES.indexOf(checked().state), labels);
    const ratio = (): number => checked().used / Math.max(1, checked().max);
    this.#telemetry.gauge('limit_used_ratio', 'The part of a limit that is used.', ratio, labels);
  }
}

function limitWarningMessage({ subject, remedy, unit, used, max }: ResourceLimitUsage, state: LimitState): string {
  if (state === 'reached') {
    const refused = { bytes: 'writes', keys: 'writes of new keys', connections: 'new clients' }[unit];
    return `${subject} is reached, and ${refused} are refused: ${remedy}`;
  }
  const left = Math.max(0, max - used);
  return `${subject} is nearly reached, with ${unit === 'bytes' ? showBytes(left) : left} left: ${remedy}`;
}
