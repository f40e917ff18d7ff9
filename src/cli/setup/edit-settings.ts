import { isDeepStrictEqual } from 'node:util';
import { parse } from 'smol-toml';
import { CliError, ExitCode } from '../../terminal/cli-error.js';

/** Edits the text of a `memdb.toml`, and keeps its comments and its order. */

type Value = string | number | boolean | readonly string[];
/** By names such as `cluster.seeds`. */
export type Settings = ReadonlyMap<string, Value>;

/** A list, which may span lines, or any other value up to a comment or the end of its line. */
const VALUE = /\[(?:"[^"]*"|'[^']*'|#.*|[^\]"'#])*\]|"[^"]*"|'[^']*'|[^\s#]+/.source;

/** The settings that a valid configuration names. */
export function settingsIn(text: string): Settings {
  return new Map(
    Object.entries(parse(text)).flatMap(([section, table]) =>
      Object.entries(table).map(([key, value]) => [`${section}.${key}`, value as Value] as const),
    ),
  );
}

/** Changes or adds settings. Throws CliError if `file` writes one of them in a form that this cannot edit, such as an inline table. */
export function withSettings(file: string, text: string, changes: Settings): string {
  const before = settingsIn(text);
  const needed = [...changes].filter(([name, value]) => !isDeepStrictEqual(before.get(name), value));
  const edited = needed.reduce((last, [name, value]) => withSetting(last, name, value, before.has(name)), text);
  if (hasExactly(edited, new Map([...before, ...changes]))) return edited;
  const lines = needed.map(([name, value]) => `${name} = ${valueText(value)}`).join(', ');
  const message = `${file} cannot be edited, so nothing was changed. Write each setting on its own line below its [section], or set ${lines} yourself`;
  throw new CliError('not-edited', ExitCode.failed, message);
}

function withSetting(text: string, name: string, value: Value, isPresent: boolean): string {
  const [section, key] = name.split('.');
  const header = `^[ \\t]*\\[[ \\t]*${section}[ \\t]*\\].*`;
  if (isPresent) {
    const line = new RegExp(`(${header}[^]*?^[ \\t]*${key}[ \\t]*=[ \\t]*)(?:${VALUE})`, 'm');
    return text.replace(line, (_, start: string) => start + valueText(value));
  }
  const withSection = new RegExp(header, 'm').test(text) ? text : `${text}\n[${section}]\n`;
  return withSection.replace(new RegExp(header, 'm'), (start) => `${start}\n${key} = ${valueText(value)}`);
}

function valueText(value: Value): string {
  return Array.isArray(value) ? `[${value.map(valueText).join(', ')}]` : JSON.stringify(value);
}

function hasExactly(text: string, settings: Settings): boolean {
  try {
    return isDeepStrictEqual(settingsIn(text), settings);
  } catch {
    return false;
  }
}
