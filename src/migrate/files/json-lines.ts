import { jsonParts, storedText } from '@memdb/protocol';
import { CliError, ExitCode, messageOf } from '../../terminal/cli-error.js';
import { type EntryOrRejection, normalizeFieldName } from '../entry.js';
import { type Origin, originOfMember } from '../origin.js';
import { entryOfLine } from './line-fields.js';

/** Maximum line length: enough for the longest value (64 MiB) with every byte written as a six-character escape. */
const LINE_LENGTH_MAX: number = 400 * 1024 * 1024;

/** The first line of an export has one of these members, and the last the other. Both are null, so older imports ignore them. */
export const EXPORT_BEGINS = 'export:begins';
export const EXPORT_ENDS = 'export:ends';

interface JsonOptions {
  readonly nowMs: () => number;
  /** Awaited before the entry that names an origin. */
  readonly onOrigin?: (origin: Origin) => Promise<void>;
}

const CUT_OFF = `the export was cut off or has failed, so entries are missing. If you left out its last line on purpose, remove "${EXPORT_BEGINS}" from the first`;

/** Reads the entries of a JSON Lines text. A line that begins with `#` or `//` is a comment. */
export async function* readJsonLines(
  text: AsyncIterable<string>,
  options: JsonOptions,
): AsyncGenerator<EntryOrRejection, void, undefined> {
  let [number, unended, exports] = [0, 0, 0];
  let hasEnded = false;
  for await (const line of linesOf(text)) {
    number++;
    // Trimming also drops the byte order mark of a file that was appended to another.
    const json = line.trim();
    if (json === '' || json.startsWith('#') || json.startsWith('//')) continue;
    const place = `line ${number}`;
    const problem = syntaxProblem(json);
    if (problem !== undefined) {
      yield { place, reason: `it is not JSON: ${problem}` };
      continue;
    }
    let [begins, ends] = [false, false];
    const { found, origin } = parseJsonEntry(json, place, options.nowMs(), (name) => {
      begins ||= name === EXPORT_BEGINS;
      ends ||= name === EXPORT_ENDS;
    });
    if (begins && unended > 0) yield { place: `the export before ${place}`, reason: CUT_OFF };
    else if (begins) unended++;
    if (ends) unended--;
    if (origin !== undefined) await options.onOrigin?.(origin);
    // Sorting moves the marks of an export among its lines, so a beginning alone is no boundary.
    const isFurther = begins && exports++ > 0 && hasEnded;
    hasEnded = ends;
    if (found !== undefined) yield isFurther && 'entry' in found ? { ...found, beginsFurtherExport: true } : found;
  }
  if (unended > 0) yield { place: 'the end', reason: CUT_OFF };
}

/** The entries of one JSON document, which is held in memory: a list of objects, or what `export --json` prints. */
export async function* readJsonList(
  text: AsyncIterable<string>,
  options: JsonOptions,
  file: string,
): AsyncGenerator<EntryOrRejection, void, undefined> {
  const failure = (problem: string): CliError => new CliError('not-json-lines', ExitCode.failed, `${file} ${problem}`);
  let json = '';
  for await (const piece of text) {
    json += piece;
    if (json.length > LINE_LENGTH_MAX) throw failure('is too long for one JSON document: write an object a line');
  }
  const problem = syntaxProblem(json);
  if (problem !== undefined) throw failure(`is neither a JSON list nor an object a line: ${problem}`);
  const parts = jsonParts(json);
  const isExport = parts[0]?.name === 'entries';
  if (isExport && !parts[0].source.startsWith('[')) throw failure('has "entries" that are no list');
  for (const [index, { source }] of (isExport ? jsonParts(parts[0].source) : parts).entries()) {
    const { found, origin } = parseJsonEntry(source, `entry ${index + 1}`, options.nowMs());
    if (origin !== undefined) await options.onOrigin?.(origin);
    if (found !== undefined) yield found;
  }
  if (parts.some(({ name, source }) => name === 'complete' && source === 'false')) {
    yield { place: file, reason: 'the export that wrote it failed, so entries are missing' };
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

function syntaxProblem(json: string): string | undefined {
  try {
    JSON.parse(json);
    return undefined;
  } catch (error) {
    return messageOf(error);
  }
}

/** An object may have nothing but an origin. A member that is not a string keeps its source text. */
function parseJsonEntry(
  json: string,
  place: string,
  nowMs: number,
  onNullMember?: (name: string) => void,
): { readonly found?: EntryOrRejection; readonly origin?: Origin | undefined } {
  const rejected = (reason: string) => ({ found: { place, reason } });
  if (!json.startsWith('{')) return rejected('it is not a JSON object such as {"key":"a","value":"1"}');
  const fields = new Map<string, string>();
  let origin: Origin | undefined;
  for (const { name = '', source } of jsonParts(json)) {
    const field = normalizeFieldName(name);
    if (source === 'null') onNullMember?.(name);
    if (source !== 'null') {
      if (fields.has(field)) return rejected(`it has ${JSON.stringify(name)} twice: keep one`);
      fields.set(field, storedText(source));
    } else if (field === 'value')
      return rejected('its value is null: leave the line out, or write "" for an empty value');
    else origin ??= originOfMember(name);
  }
  if (origin !== undefined && fields.size === 0) return { origin };
  const entry = entryOfLine(fields, nowMs);
  return { found: typeof entry === 'string' ? { place, reason: entry } : { place, entry }, origin };
}
