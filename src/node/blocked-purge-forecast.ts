import type { PurgeBlock } from '@memdb/protocol';
import type { ApplicationLimits } from '../applications/application-limits.js';
import { showBytes } from '../model/byte-text.js';
import type { Telemetry } from '../ports/telemetry.js';
import type { ResourceLimitUsage } from './limit-readings.js';

/** Purging is reported as blocked only after this many checks, since every restart and transfer blocks it briefly. */
const BLOCKED_CHECKS_BEFORE_REPORT = 5;
/** Memory growth is measured over at most this many checks. */
const GROWTH_WINDOW_CHECKS = 60;
const MEMORY_LIMIT_NAMES: readonly string[] = ['max_memory', 'log', 'container', 'machine'];

type Reading = Pick<ResourceLimitUsage, 'name' | 'subject' | 'used' | 'max'>;
type Forecast = NonNullable<PurgeBlock['later']>[number];

/** Estimates how long the memory of the node, and the limit of each application, last while deleted and expired keys cannot be purged. */
export class BlockedPurgeForecast {
  /** The forecast of when memory will be full; undefined unless the purging of tombstones is blocked. */
  block: PurgeBlock | undefined;
  /** What was used, by limit, at the last checks since purging became blocked, oldest first. */
  #memoryReadingHistory: ReadonlyMap<string, number>[] = [];

  constructor(telemetry: Telemetry) {
    const help = 'While purges are blocked: when memory or an application is full at the present rate. Otherwise -1.';
    telemetry.gauge('purge_blocked_full_in_seconds', help, () => this.block?.fullInSeconds ?? -1);
  }

  /** Updates the forecast of when memory will be full, from the current usage. Called once a second. */
  check(isBlocked: boolean, ofNode: readonly ResourceLimitUsage[], applications: ApplicationLimits['fills']): void {
    const memory = ofNode.filter(({ name }) => MEMORY_LIMIT_NAMES.includes(name));
    const limits = applications.map(({ name, used, max }) => ({
      name: `application ${name}`,
      subject: `the limit of application ${name} (${showBytes(max)})`,
      used,
      max,
    }));
    const now = new Map([...memory, ...limits].map(({ name, used }) => [name, used]));
    const history = isBlocked ? [...this.#memoryReadingHistory, now].slice(-GROWTH_WINDOW_CHECKS) : [];
    this.#memoryReadingHistory = history;
    this.block = undefined;
    if (history.length < BLOCKED_CHECKS_BEFORE_REPORT) return;
    const forecastOf = ({ name, subject, used, max }: Reading): Forecast[] => {
      const first = history.findIndex((earlier) => earlier.has(name));
      const growth = used - (history[first].get(name) ?? used);
      if (growth <= 0) return [];
      return [
        {
          limit: subject,
          fullInSeconds: Math.round((Math.max(0, max - used) * (history.length - 1 - first)) / growth),
        },
      ];
    };
    const [first, ...later] = [
      ...memory.flatMap(forecastOf).sort(bySoonest).slice(0, 1),
      // A full application has a warning of its own.
      ...limits.filter(({ used, max }) => used < max).flatMap(forecastOf),
    ].sort(bySoonest);
    this.block = { ...first, ...(later.length !== 0 && { later }) };
  }
}

function bySoonest(one: Forecast, other: Forecast): number {
  return one.fullInSeconds - other.fullInSeconds;
}
