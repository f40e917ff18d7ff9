import { nearest, unwrapText } from '@memdb/protocol';
import { parse as parseToml, TomlError } from 'smol-toml';
import type { MemDbConfig } from './config.js';
import { ConfigError, type ConfigProblem } from './config-error.js';
import { checkCrossSettingRules, riskySettingWarnings } from './cross-check.js';
import { type AnySetting, assembleConfig, type MachineFacts, type Setting, settings } from './schema.js';

/** The sources of values, weakest first: file, environment, flags. The caller has already read them. */
export interface ConfigSources {
  readonly file?: { readonly name: string; readonly text: string };
  readonly environment?: Readonly<Record<string, string | undefined>>;
  /** Settings from the command line, in order; a later one wins. `flag` is the option as typed, for messages. */
  readonly flags?: readonly { readonly flag: string; readonly key: string; readonly value: string }[];
  readonly machine: MachineFacts;
}

export interface LoadedConfig {
  readonly config: MemDbConfig;
  /** Sentences about values that are risky, were ignored or were lowered. */
  readonly warnings: readonly string[];
  /** Maps each configured setting (`section.key`) to the source of its value. Settings at their default are absent. */
  readonly origins: ReadonlyMap<string, string>;
}

/** `MEMDB_` environment variables that are meant for client commands, and that a node therefore ignores. */
const clientOnlyVariables: ReadonlySet<string> = new Set(['MEMDB_URL']);

/** Matches the variables that Kubernetes injects into pods for a service named `memdb…`. They are not settings. */
const kubernetesServiceVariable = /_(SERVICE_HOST|SERVICE_PORT(_\w+)?|PORT(_\d+_(TCP|UDP)(_\w+)?)?)$/;

const settingByName: ReadonlyMap<string, AnySetting> = new Map(settings.map((setting) => [nameOf(setting), setting]));
const settingByVariable: ReadonlyMap<string, AnySetting> = new Map(
  settings.map((setting) => [environmentVariableOf(setting), setting]),
);

/** A setting's full name, `section.key`, as used in messages and in `--set`. */
export function nameOf(setting: Pick<AnySetting, 'section' | 'key'>): string {
  return `${setting.section}.${setting.key}`;
}

/** The name of a setting's environment variable: `MEMDB_SECTION_KEY`. */
export function environmentVariableOf(setting: Pick<AnySetting, 'section' | 'key'>): string {
  return `MEMDB_${setting.section}_${setting.key}`.toUpperCase();
}

/**
 * Merges the sources over the defaults and validates the result.
 *
 * @throws ConfigError with every problem found, each naming key, value and what is allowed.
 * @example loadConfig({ file: { name: 'memdb.toml', text }, environment: process.env, machine: { hostName } }).config
 */
export function loadConfig(sources: ConfigSources): LoadedConfig {
  const merge = new SettingsMerger();
  if (sources.file !== undefined) readFile(sources.file.name, sources.file.text, merge);
  readEnvironment(sources.environment ?? {}, merge);
  for (const { flag, key, value } of sources.flags ?? []) merge.add(flag, key, unwrapText(value));

  if (merge.problems.length > 0) throw new ConfigError(merge.problems);
  const assembled = (): MemDbConfig => assembleConfig((setting) => merge.read(setting), sources.machine);
  merge.clampToSupported(assembled().node.processes);
  const config = assembled();
  const broken = checkCrossSettingRules(config, sources.machine);
  if (broken.length > 0) {
    throw new ConfigError(
      broken.map((rule) => ({
        source: merge.origins.get(rule.key) ?? 'configuration',
        key: rule.key,
        message: rule.message,
      })),
    );
  }
  return {
    config,
    warnings: [...merge.warnings, ...riskySettingWarnings(config, sources.machine)],
    origins: merge.origins,
  };
}

/** Collects values, origins and everything that is wrong, so that all problems are reported at once. */
class SettingsMerger {
  readonly values: Map<string, unknown> = new Map();
  readonly origins: Map<string, string> = new Map();
  readonly problems: ConfigProblem[] = [];
  readonly warnings: string[] = [];

  add(source: string, name: string, raw: unknown): void {
    const setting = settingByName.get(name);
    if (setting === undefined) {
      this.problems.push({ source, key: name, message: unknownSettingMessage(name) });
      return;
    }
    const value = setting.kind.parse(raw);
    if (value === undefined) {
      this.problems.push({
        source,
        key: name,
        message: `${name} = ${formatRawValue(raw)} must be ${setting.kind.allowed}${setting.kind.advice ? `. ${setting.kind.advice}` : ''}`,
      });
      return;
    }
    this.values.set(name, value);
    this.origins.set(name, source);
  }

  /** Lowers values that older releases accepted but no node supports, with a warning, so that the node still starts. */
  clampToSupported(processes: number): void {
    for (const [name, value] of this.values) {
      const { supportedMax: ofOne, format } = settingByName.get(name)?.kind ?? {};
      if (format === undefined || typeof ofOne !== 'number') continue;
      const honoured = name === 'storage.max_memory' ? ofOne * processes : ofOne;
      if (typeof value !== 'number' || value <= honoured) continue;
      this.values.set(name, honoured);
      this.warnings.push(`${name} = ${format(value)} is more than a node can do: ${format(honoured)} is in force`);
    }
  }

  read<T>(setting: Setting<T>): T {
    const name = nameOf(setting);
    return this.values.has(name) ? (this.values.get(name) as T) : setting.fallback;
  }
}

function readFile(fileName: string, text: string, merge: SettingsMerger): void {
  let document: Record<string, unknown>;
  try {
    document = parseToml(text);
  } catch (error) {
    if (!(error instanceof TomlError)) throw error;
    const firstLine = error.message.split('\n')[0] ?? '';
    const where = `line ${error.line}, column ${error.column}`;
    merge.problems.push({ source: fileName, key: undefined, message: `${where}: not valid TOML: ${firstLine}` });
    return;
  }
  for (const [section, content] of Object.entries(document)) {
    if (typeof content !== 'object' || content === null || Array.isArray(content) || content instanceof Date) {
      const message = `${section} is outside a section: ${suggestSettingName(section)}`;
      merge.problems.push({ source: fileName, key: section, message });
      continue;
    }
    for (const [key, raw] of Object.entries(content)) merge.add(fileName, `${section}.${key}`, raw);
    const known = settings.some((setting) => setting.section === section);
    if (!known && Object.keys(content).length === 0) merge.add(fileName, section, content);
  }
}

function readEnvironment(environment: Readonly<Record<string, string | undefined>>, merge: SettingsMerger): void {
  for (const [variable, value] of Object.entries(environment)) {
    if (value === undefined || !variable.startsWith('MEMDB_') || clientOnlyVariables.has(variable)) continue;
    const setting = settingByVariable.get(variable);
    if (setting !== undefined) {
      merge.add(`environment ${variable}`, nameOf(setting), unwrapText(value));
      continue;
    }
    if (kubernetesServiceVariable.test(variable)) continue;
    const near = nearest(variable, settingByVariable.keys());
    if (near === undefined) merge.warnings.push(`environment variable ${variable} is no setting and is ignored`);
    else {
      const message = `unknown setting ${variable}; did you mean ${near}?`;
      merge.problems.push({ source: `environment ${variable}`, key: undefined, message });
    }
  }
}

function unknownSettingMessage(name: string): string {
  return `unknown key ${name}; ${suggestSettingName(name)}`;
}

function suggestSettingName(name: string): string {
  const near = nearest(name, settingByName.keys()) ?? findSameKeyInAnySection(name);
  if (near !== undefined) return `did you mean ${near}?`;
  const inSection = settings.filter((setting) => setting.section === name.split('.')[0]);
  if (inSection.length > 0) return `[${name.split('.')[0]}] has ${inSection.map((setting) => setting.key).join(', ')}`;
  return `the sections are ${[...new Set(settings.map((setting) => setting.section))].join(', ')}`;
}

/** Finds `limits.max_value` for `storage.max_value` or a bare `max_value`: the right key in the wrong place. */
function findSameKeyInAnySection(name: string): string | undefined {
  const key = name.split('.').at(-1);
  const setting = settings.find((candidate) => candidate.key === key);
  return setting === undefined ? undefined : nameOf(setting);
}

function formatRawValue(raw: unknown): string {
  if (raw instanceof Date) return raw.toISOString();
  const text = typeof raw === 'bigint' ? String(raw) : (JSON.stringify(raw) ?? String(raw));
  return text.length > 120 ? `${text.slice(0, 117)}...` : text;
}
