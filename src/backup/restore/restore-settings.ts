import { type Client, MemDbError } from '@memdb/client';
import { isTakenUp, type WireSetting } from '@memdb/protocol';
import { clusterSettingError } from '../../config/cluster-settings.js';
import { withRetries } from '../../migrate/target/attempt.js';
import { isPassing } from '../../migrate/target/settled-relay.js';
import { shellWord } from '../../terminal/text-table.js';
import type { BackupLogs } from '../contents/backup-logs.js';

const POLL_MS = 50;

interface SettingsOptions {
  readonly client: Client;
  readonly timeoutMs: number;
  readonly nowMs: () => number;
  readonly pause: (milliseconds: number) => Promise<void>;
}

/** The settings that an operator had given the cluster. Those that the nodes keep for themselves, such as `format`, are left out. */
export function settingsOf({ topology }: BackupLogs): WireSetting[] {
  return (topology?.settings ?? []).filter(({ name, value }) => clusterSettingError(name, value) === undefined);
}

/** The commands that set them, each on a line of its own. */
export function settingCommands(settings: readonly WireSetting[]): string {
  return settings.map(({ name, value }) => `\n  memdb setting ${name} ${shellWord(value)}`).join('');
}

/** Sets one after the other. Returns those that are not set, and the first reason. */
export async function applySettings(
  settings: readonly WireSetting[],
  options: SettingsOptions,
): Promise<{ readonly left: readonly WireSetting[]; readonly error: MemDbError | undefined }> {
  const left: WireSetting[] = [];
  let first: MemDbError | undefined;
  for (const [at, setting] of settings.entries()) {
    try {
      await applySetting(setting, options);
    } catch (error) {
      if (!(error instanceof MemDbError)) throw error;
      first ??= error;
      if (error.code === 'timeout') return { left: [...left, ...settings.slice(at)], error: first };
      left.push(setting);
    }
  }
  return { left, error: first };
}

async function applySetting(setting: WireSetting, { client, timeoutMs, nowMs, pause }: SettingsOptions): Promise<void> {
  const request = { kind: 'set', ...setting } as const;
  const untilMs = nowMs() + timeoutMs;
  while (!isTakenUp(await withRetries(() => client.admin.topology(undefined, { timeoutMs })), request)) {
    if (nowMs() > untilMs) throw new MemDbError('timeout', 'The nodes have not agreed on it in time.');
    await client.admin
      .change(request, { timeoutMs })
      .catch((error: unknown) => isPassing(error) || Promise.reject(error));
    await pause(POLL_MS);
  }
}
