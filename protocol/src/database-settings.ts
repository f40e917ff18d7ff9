import { DATABASES, PARTITIONED_DATABASES } from './database-prefix.js';
import { SETTING_BYTES_MAX, SETTINGS_MAX } from './limits.js';

export interface WireSetting {
  readonly name: string;
  readonly value: string;
}

/** What an atomic database may evict, in Redis's words. */
export const EVICTION_POLICIES = ['noeviction', 'volatile-lru', 'allkeys-lru'] as const;
export type EvictionPolicy = (typeof EVICTION_POLICIES)[number];

/** The texts that `database.N.max_memory` may have. They are so short that those of all databases fit into a topology. */
export const DATABASE_LIMIT_TEXT: RegExp = /^[\w. ]{1,12}$/;

/** Takes the name of a cluster setting apart; undefined unless it is one of an atomic database. */
export function parseDatabaseSetting(name: string): { database: number; field: 'eviction' | 'max_memory' } | undefined {
  const [, number, field] = /^database\.([1-9]\d+)\.(eviction|max_memory)$/.exec(name) ?? [];
  const database = Number(number);
  const isAtomic = database >= PARTITIONED_DATABASES && database < DATABASES;
  return isAtomic ? { database, field: field as 'eviction' | 'max_memory' } : undefined;
}

const PACKED_PREFIX = 'databases.';
/** The character that ends a database in the packed text: for no eviction setting, and for each policy. */
const ENDS = ';:~*';

const byName = (one: WireSetting, other: WireSetting): number => (one.name < other.name ? -1 : 1);

/**
 * The settings as a topology stores them (PROTOCOL.md, "Topology"). Released clients refuse more than `SETTINGS_MAX`, so beyond
 * that those of the atomic databases become one text, which is cut into settings of its own.
 */
export function packSettings(settings: readonly WireSetting[]): readonly WireSetting[] {
  if (settings.length <= SETTINGS_MAX) return settings;
  const entries = Array.from({ length: DATABASES - PARTITIONED_DATABASES }, () => ({ limit: '', end: ENDS[0] }));
  const packed: WireSetting[] = [];
  for (const setting of settings) {
    const { database = 0, field } = parseDatabaseSetting(setting.name) ?? {};
    const entry = entries[database - PARTITIONED_DATABASES];
    const policy = EVICTION_POLICIES.indexOf(setting.value as EvictionPolicy);
    if (field === 'eviction' && policy !== -1) entry.end = ENDS[1 + policy];
    else if (field === 'max_memory' && DATABASE_LIMIT_TEXT.test(setting.value)) entry.limit = setting.value;
    else packed.push(setting);
  }
  const text = entries.map(({ limit, end }) => limit + end).join('');
  for (let at = 0; at < text.length; at += SETTING_BYTES_MAX) {
    const name = PACKED_PREFIX + String(at / SETTING_BYTES_MAX).padStart(2, '0');
    packed.push({ name, value: text.slice(at, at + SETTING_BYTES_MAX) });
  }
  return packed.sort(byName);
}

/** Undoes `packSettings`. */
export function unpackSettings(stored: readonly WireSetting[]): readonly WireSetting[] {
  const settings = stored.filter(({ name }) => !name.startsWith(PACKED_PREFIX));
  if (settings.length === stored.length) return stored;
  const text = stored.flatMap(({ name, value }) => (name.startsWith(PACKED_PREFIX) ? value : [])).join('');
  for (const [at, [, limit, end]] of [...text.matchAll(/([^;:~*]*)([;:~*])/g)].entries()) {
    const prefix = `database.${PARTITIONED_DATABASES + at}.`;
    if (end !== ENDS[0]) settings.push({ name: `${prefix}eviction`, value: EVICTION_POLICIES[ENDS.indexOf(end) - 1] });
    if (limit !== '') settings.push({ name: `${prefix}max_memory`, value: limit });
  }
  return settings.sort(byName);
}
