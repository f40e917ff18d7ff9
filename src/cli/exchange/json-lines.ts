import type { JsonObject } from '../context/report.js';
import { bytesField } from '../context/value-text.js';
import { type Entry, entryOf, fieldName, type Imported } from './entry.js';

/** The longest value, 64 MiB, with every byte written as an escape of six characters. */
const LINE_LENGTH_MAX: number = 400 * 1024 * 1024;

/** One line of an export, as `readJsonLines` takes it back. */
export function jsonOf(entry: Entry): JsonObject {
  if (entry.kind === 'counter') return { ...bytesField('counter', entry.name), value: `${entry.value}` };
  const { key, value, expiresAtMs } = entry;
  const expiresAt = expiresAtMs === undefined ? undefined : new Date(expiresAtMs).toISOString();
  return { ...bytesField('key', key), ...bytesField('value', value), ...(expiresAt && { expiresAt }) };
}

/** The entries of a text with one JSON object a line. */
export async function* readJsonLines(
  text: AsyncIterable<string>,
  nowMs: () => number,
): AsyncGenerator<Imported, void, undefined> {
  let number = 0;
  for await (const line of linesOf(text)) {
    number++;
    if (line.trim() === '') continue;
    const place = `line ${number}`;
    const fields = fieldsOf(line);
    const entry = typeof fields === 'string' ? fields : entryOf(fields, nowMs());
    yield typeof entry === 'string' ? { place, reason: entry } : { place, entry };
  }
}

async function* linesOf(text: AsyncIterable<string>): AsyncGenerator<string, void, undefined> {
  let open: string[] = [];
  let length = 0;
  for await (const piece of text) {
    let start = 0;
    for (let end = piece.indexOf('\n'); end !== -1; end = piece.indexOf('\n', start)) {
      yield open.join('') + piece.slice(start, end);
      open = [];
      length = 0;
      start = end + 1;
    }
    open.push(piece.slice(start));
    length += piece.length - start;
    if (length > LINE_LENGTH_MAX)
      throw new Error('a line is longer than any value can be: is it one JSON object a line?');
  }
  yield open.join('');
}

/** The members of the JSON object in a line, as text. Returns an error message if the line is no object. */
function fieldsOf(line: string): ReadonlyMap<string, string> | string {
  let parsed: unknown;
  try {
    parsed = JSON.parse(line);
  } catch (error) {
    return `it is not JSON: ${(error as Error).message}`;
  }
  if (typeof parsed !== 'object' || parsed === null || Array.isArray(parsed)) {
    return 'it is not a JSON object such as {"key":"a","value":"1"}';
  }
  const fields = new Map<string, string>();
  for (const [name, value] of Object.entries(parsed)) {
    if (value === null && name !== 'value') continue;
    if (value === null) return 'its value is null: leave the line out, or write "" for an empty value';
    fields.set(fieldName(name), typeof value === 'string' ? value : sourceOf(line, name));
  }
  return fields;
}

/**
 * The source text of a member that is not a string. Parsing would round a number such as 12345678901234567890. `line`
 * must be a valid JSON object with that member.
 */
function sourceOf(line: string, name: string): string {
  let depth = 0;
  let found = '';
  let previous = '';
  let start: number | undefined;
  for (const { 0: token, index } of line.matchAll(/"[^"\\]*(?:\\.[^"\\]*)*"|[{}[\]:,]/g)) {
    if (depth === 1 && token === ':') start = JSON.parse(previous) === name ? index + 1 : undefined;
    // Of members with the same name the last one counts, as in JSON.parse.
    if (depth === 1 && start !== undefined && (token === ',' || token === '}')) found = line.slice(start, index).trim();
    if (token === '{' || token === '[') depth++;
    else if (token === '}' || token === ']') depth--;
    previous = token;
  }
  return found;
}
