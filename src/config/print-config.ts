import type { MemDbConfig } from './config.js';
import { type LoadedConfig, nameOf } from './load-config.js';
import { settings, valuesOf } from './schema.js';

/**
 * The configuration in force as TOML that can be fed back, each line with its origin. Secrets are not in it: they
 * live in the keys file.
 */
export function printConfig(loaded: LoadedConfig): string {
  const values = valuesOf(loaded.config);
  const lines: string[] = [];
  let section = '';
  for (const setting of settings) {
    if (setting.section !== section) {
      section = setting.section;
      lines.push(lines.length === 0 ? `[${section}]` : `\n[${section}]`);
    }
    const name = nameOf(setting);
    const assignment = `${setting.key} = ${setting.kind.format(values.get(setting))}`;
    lines.push(`${assignment.padEnd(44)} # ${loaded.origins.get(name) ?? 'default'}: ${setting.help}`);
  }
  return `${lines.join('\n')}\n`;
}

/** The names (`section.key`) of the settings whose values differ between two configurations. */
export function changedSettingNames(before: MemDbConfig, after: MemDbConfig): string[] {
  const old = valuesOf(before);
  const now = valuesOf(after);
  return settings.filter((each) => JSON.stringify(old.get(each)) !== JSON.stringify(now.get(each))).map(nameOf);
}
