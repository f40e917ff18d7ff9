import type { MemDbConfig } from '../config/config.js';
import { changedSettingNames } from '../config/print-config.js';
import type { Telemetry } from '../ports/telemetry.js';
import { messageOf } from '../terminal/cli-error.js';

/** What a reload changes: the configuration in force afterwards, and the settings that wait for a restart. */
export interface ReloadPlan {
  readonly config: MemDbConfig;
  readonly applied: readonly string[];
  readonly needRestart: readonly string[];
}

const reloadableSettingsPattern = /^(limits\..+|log\.level|auth\.keys_file)$/;

/**
 * Compares the current configuration with a newly read one, and sorts the changed settings into those that apply at
 * once and those that need a restart.
 */
export function planReload(current: MemDbConfig, wanted: MemDbConfig): ReloadPlan {
  const changed = changedSettingNames(current, wanted);
  // The new limit was checked against the new values of these, and may not suit the ones in force.
  const takesMemory = !changed.some((name) => name === 'storage.eviction' || name === 'storage.segment_size');
  const isReloadable = (name: string): boolean =>
    name === 'storage.max_memory' ? takesMemory : reloadableSettingsPattern.test(name);
  const { memoryBytesMax, isMemoryDerived } = (takesMemory ? wanted : current).storage;
  return {
    config: {
      ...current,
      auth: wanted.auth,
      storage: { ...current.storage, memoryBytesMax, isMemoryDerived },
      limits: wanted.limits,
      log: { ...current.log, level: wanted.log.level },
    },
    applied: changed.filter(isReloadable),
    needRestart: changed.filter((name) => !isReloadable(name)),
  };
}

const managerReloadableSettingsPattern = /^(log\.level|auth\.keys_file|manager\.(data_)?token_file)$/;
/** Matches the settings that a manager uses. It often shares its file with a node, whose other settings it ignores. */
const managerSettingsPattern = /^(manager\..+|log\..+|auth\..+|tls\..+|cluster\.(name|seeds)|limits\.max_value)$/;

/** Sorts a manager's changed settings into those that apply at once and those that need a restart. */
export function planManagerReload(current: MemDbConfig, wanted: MemDbConfig): ReloadPlan {
  const changed = changedSettingNames(current, wanted).filter((name) => managerSettingsPattern.test(name));
  const { tokenFile, dataTokenFile } = wanted.manager;
  return {
    config: {
      ...current,
      auth: wanted.auth,
      manager: { ...current.manager, tokenFile, dataTokenFile },
      log: { ...current.log, level: wanted.log.level },
    },
    applied: changed.filter((name) => managerReloadableSettingsPattern.test(name)),
    needRestart: changed.filter((name) => !managerReloadableSettingsPattern.test(name)),
  };
}

/** What the last reload has left undone. */
export interface ReloadOutcome {
  /** Why the files were refused. */
  readonly refusal?: string | undefined;
  /** The changed settings that wait for a restart. */
  readonly needRestart: readonly string[];
}

/** Runs `reload` and logs the settings that need a restart. An error is logged, and the server goes on as it was. */
export function tryReload(telemetry: Telemetry, cause: string, reload: () => ReloadPlan): ReloadOutcome {
  try {
    const { needRestart } = reload();
    const settings = needRestart.join(', ');
    const message = `changed, but only a restart applies it: ${settings}`;
    if (settings !== '') telemetry.log('warn', 'reload-needs-restart', { message, settings });
    return { needRestart };
  } catch (error) {
    telemetry.log('error', 'reload-failed', { cause, message: `nothing was changed: ${messageOf(error)}` });
    return { refusal: messageOf(error), needRestart: [] };
  }
}
