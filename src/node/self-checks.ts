import type { NodeFindings } from '@memdb/protocol';
import type { MajorityClock } from '../cluster/links/majority-clock.js';
import type { Timer, Timers } from '../ports/timers.js';
import type { FailureCounts } from '../requests/failure-counts.js';
import { AddressReachabilityCheck } from './address-watch.js';
import { applicationWarnings } from './applications.js';
import { BlockedPurgeForecast } from './blocked-purge-forecast.js';
import type { EffectiveSettings } from './effective-settings.js';
import { findingsOf } from './findings.js';
import { type ComponentsWithLimits, readResourceLimitUsage } from './limit-readings.js';
import { ResourceLimitMonitor } from './limit-watch.js';
import type { NodeOptions } from './options.js';
import type { NodeComponents } from './recovery.js';
import type { NodeState } from './status.js';

const CHECK_INTERVAL_MS = 1000;

/** Checks that a node runs on itself once a second, to warn its operator. */
export class SelfChecks {
  readonly limits: ResourceLimitMonitor;
  readonly address: AddressReachabilityCheck;
  readonly purges: BlockedPurgeForecast;
  readonly failures: FailureCounts;
  readonly #clock: MajorityClock;
  readonly #keys: NodeOptions['keys'];
  readonly #node: NodeState;
  readonly #componentsWithLimits: ComponentsWithLimits;
  readonly #settings: Pick<EffectiveSettings, 'memoryWarning'>;
  readonly #timers: Timers;
  #timer: Timer | undefined;

  constructor(
    node: NodeState,
    { timers, telemetry, disk, process, config, keys, part }: NodeOptions,
    clock: MajorityClock,
    { store, failures }: NodeComponents,
    ports: Pick<ComponentsWithLimits, 'server' | 'redis' | 'connectionsMax'>,
    settings: Pick<EffectiveSettings, 'memoryWarning'>,
  ) {
    this.#settings = settings;
    const evicts = config.storage.eviction !== 'reject';
    this.#node = node;
    this.#keys = keys;
    this.#clock = clock;
    this.failures = failures;
    this.#componentsWithLimits = { ...ports, store, evicts, disk, process, processes: part?.processes ?? 1 };
    this.limits = new ResourceLimitMonitor(this.#componentsWithLimits, failures, telemetry);
    this.purges = new BlockedPurgeForecast(telemetry);
    this.address = new AddressReachabilityCheck(node, telemetry);
    this.#timers = timers;
    this.#runChecksAndReschedule();
  }

  findings(): NodeFindings {
    const { problems, warnings } = findingsOf(this.#node.process?.files(), this.#clock.wallMs(), this.#clock.aheadMs);
    const ofIndexes = this.#node.replication?.indexRoom.warning ?? [];
    return {
      problems,
      warnings: warnings.concat(
        applicationWarnings(this.#node, this.#keys),
        ofIndexes,
        this.#settings.memoryWarning ?? [],
      ),
    };
  }

  stop(): void {
    if (this.#timer !== undefined) this.#timers.stop(this.#timer);
  }

  #runChecksAndReschedule(): void {
    this.failures.sample();
    this.limits.check();
    const { replication } = this.#node;
    if (replication?.purger.isBlocked !== true) this.purges.check(false, [], []);
    else this.purges.check(true, readResourceLimitUsage(this.#componentsWithLimits), replication.applications.fills);
    this.address.check();
    this.#timer = this.#timers.start(CHECK_INTERVAL_MS, () => this.#runChecksAndReschedule(), 'tick');
  }
}
