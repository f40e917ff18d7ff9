import type { MemDbConfig } from '../../config/config.js';
import { changedKeys } from '../../config/print-config.js';
import type { Telemetry } from '../../ports/telemetry.js';

/** What a reload changes: the configuration in force afterwards, and the settings that wait for a restart. */
export interface ReloadPlan {
  readonly config: MemDbConfig;
  readonly applied: readonly string[];
  readonly needRestart: readonly string[];
}

const reloadable = /^(limits\..+|log\.level|auth\.keys_file)$/;

/** Splits the difference between the configuration in force and a newly read one. */
export function planReload(current: MemDbConfig, wanted: MemDbConfig): ReloadPlan {
  const changed = changedKeys(current, wanted);
  return {
    config: {
      ...current,
      auth: wanted.auth,
      limits: wanted.limits,
      log: { ...current.log, level: wanted.log.level },
    },
    applied: changed.filter((name) => reloadable.test(name)),
    needRestart: changed.filter((name) => !reloadable.test(name)),
  };
}

export function logNeedsRestart(telemetry: Telemetry, names: readonly string[]): void {
  if (names.length === 0) return;
  const message = `changed, but only a restart applies it: ${names.join(', ')}`;
  telemetry.log('warn', 'reload-needs-restart', { message, settings: names.join(', ') });
}

export function logReloadFailure(telemetry: Telemetry, cause: string, error: unknown): void {
  const message = error instanceof Error ? error.message : String(error);
  telemetry.log('error', 'reload-failed', { cause, message: `nothing was changed: ${message}` });
}
