import type { PurgeBlock } from '@memdb/protocol';
import type { Telemetry } from '../ports/telemetry.js';
import type { ResourceLimitUsage } from './limit-readings.js';

/** Purging is reported as blocked only after this many checks, since every restart and transfer blocks it briefly. */
const BLOCKED_CHECKS_BEFORE_REPORT = 5;
/** Memory growth is measured over at most this many checks. */
const GROWTH_WINDOW_CHECKS = 60;
const MEMORY_LIMIT_NAMES: readonly string[] = ['max_memory', 'log', 'container', 'machine'];

/** Estimates how long the memory lasts while deleted and expired keys cannot be purged. */
export class BlockedPurgeForecast {
  /** The forecast of when memory will be full; undefined unless the purging of tombstones is blocked. */
  block: PurgeBlock | undefined;
  /** The memory readings of the last checks since purging became blocked, oldest first. */
  #memoryReadingHistory: (readonly ResourceLimitUsage[])[] = [];

  constructor(telemetry: Telemetry) {
    const help = 'While purges are blocked: when memory is full at the present rate. Otherwise -1.';
    telemetry.gauge('purge_blocked_full_in_seconds', help, () => this.block?.fullInSeconds ?? -1);
  }

  /** Updates the forecast of when memory will be full, from the current usage. Called once a second. */
  check(isBlocked: boolean, readings: readonly ResourceLimitUsage[]): void {
    const now = readings.filter(({ name }) => MEMORY_LIMIT_NAMES.includes(name));
    this.#memoryReadingHistory = isBlocked ? [...this.#memoryReadingHistory, now].slice(-GROWTH_WINDOW_CHECKS) : [];
    this.block = this.#memoryReadingHistory.length < BLOCKED_CHECKS_BEFORE_REPORT ? undefined : {};
    if (this.block === undefined) return;
    for (const { name, subject, used, max } of now) {
      const before = this.#memoryReadingHistory[0].find((reading) => reading.name === name)?.used ?? used;
      if (used <= before) continue;
      const fullInSeconds = Math.round(
        (Math.max(0, max - used) * (this.#memoryReadingHistory.length - 1)) / (used - before),
      );
      if (fullInSeconds < (this.block.fullInSeconds ?? Number.POSITIVE_INFINITY)) {
        this.block = { fullInSeconds, limit: subject };
      }
    }
  }
}
