import { pipeline } from 'node:stream';
import { CsvError, type Options, parse } from 'csv-parse';
import { CliError, ExitCode } from '../../terminal/cli-error.js';
import { type EntryOrRejection, entryFromFields, FIELDS_ADVICE, isFieldName, normalizeFieldName } from '../entry.js';
import { PART_FIELD_NAMES } from './collection-json.js';
import { peekText } from './read-text.js';

/** The header must be within this many characters of the start; a short title may precede it. */
const HEADER_SEARCH_CHARACTERS = 16 * 1024;
/** Maximum length of a CSV row in characters: enough for the longest value (64 MiB) in base64. */
const ROW_LENGTH_MAX: number = 100 * 1024 * 1024;
const SEPARATORS: readonly string[] = [',', ';', '\t', '|'];
const LINE_END = /\r\n?|\n/g;
const QUOTES_ADVICE = 'a cell that begins with a quote ends with one, and a quote within it is written twice';
const COLLECTIONS_ADVICE = 'CSV cannot hold hashes, sets, sorted sets and lists, which need JSON Lines';

interface Header {
  readonly separator: string;
  /** True if a space follows each separator in the header. Such a space is then dropped in the data rows too. */
  readonly isSpaced: boolean;
  /** The number of lines above the header. */
  readonly above: number;
  /** The offset of the header in the text. */
  readonly start: number;
  /** The header ends in CR alone, as older spreadsheets on the Mac write it. */
  readonly endsInCr: boolean;
}

/** A row from the parser: its cells, and its raw text. */
interface ParsedRow {
  readonly record: readonly string[];
  readonly raw: string;
}

interface Row {
  readonly cells: readonly string[];
  /** The line on which the row begins. */
  readonly line: number;
  /** The row has only white space, and none of it in quotes. */
  readonly isBlank: boolean;
  /** The row is quoted correctly. */
  readonly isWellQuoted: boolean;
}

/** Reads the entries of a CSV file with a header, as spreadsheets save it. */
export async function* readCsv(
  text: AsyncIterable<string>,
  nowMs: () => number,
  file: string,
): AsyncGenerator<EntryOrRejection, void, undefined> {
  const { start, textFrom } = await peekText(text, HEADER_SEARCH_CHARACTERS);
  const header = findHeader(start);
  if (header === undefined) {
    const message = `${file} has no header, a row with the names key and value: ${FIELDS_ADVICE}. ${COLLECTIONS_ADVICE}`;
    throw new CliError('no-header', ExitCode.failed, message);
  }
  /** Where the next row begins. The parser's own count treats CRLF within a cell as two lines. */
  let nextLine = header.above + 1;
  const options: Options<Row, ParsedRow> = {
    delimiter: header.isSpaced ? [`${header.separator} `, header.separator] : header.separator,
    // A file concatenated from two may have both CRLF and LF.
    record_delimiter: header.endsInCr ? ['\r\n', '\n', '\r'] : ['\r\n', '\n'],
    raw: true,
    relax_column_count: true,
    // A quote inside an unquoted cell is an ordinary character.
    relax_quotes: true,
    max_record_size: ROW_LENGTH_MAX,
    // Lines are counted here, because a parser error drops the rows that the loop below has not read yet.
    on_record: ({ record, raw }) => {
      const line = nextLine;
      const lineEnds = record.reduce((sum, cell) => sum + (cell.match(LINE_END)?.length ?? 0), 0);
      const isWellQuoted = hasValidQuotes(record, raw);
      // With broken quotes across lines, it is unclear where the next row begins.
      if (!isWellQuoted && lineEnds > 0) throw unclosedQuoteError(file, line);
      nextLine += lineEnds + 1;
      const isBlank = record.every((cell) => cell === '' || (cell.trim() === '' && !raw.includes(`"${cell}"`)));
      return { cells: record, line, isBlank, isWellQuoted };
    },
  };
  // The types of `parse` know only rows that are lists of cells.
  const parser = parse(options as unknown as Options);
  // An error in reading the text destroys the parser, so the loop below throws it.
  pipeline(textFrom(header.start), parser, () => {});
  let names: string[] | undefined;
  try {
    for await (const { cells, line, isBlank, isWellQuoted } of parser as AsyncIterable<Row>) {
      if (isBlank) continue;
      if (names === undefined) {
        names = parseColumnNames(cells, file);
        continue;
      }
      const place = `line ${line}`;
      const entry = isWellQuoted
        ? entryFromRow(names, cells, header.separator, nowMs())
        : `it has text behind a closing quote: ${QUOTES_ADVICE}`;
      yield typeof entry === 'string' ? { place, reason: entry } : { place, entry };
    }
  } catch (error) {
    if (!(error instanceof CsvError)) throw error;
    if (error.code === 'CSV_QUOTE_NOT_CLOSED') throw unclosedQuoteError(file, nextLine);
    const message = `${file} is not valid CSV in the row of line ${nextLine}: ${error.message}. Is a quote missing there?`;
    throw new CliError('bad-csv', ExitCode.failed, message, error);
  }
}

function unclosedQuoteError(file: string, line: number): CliError {
  const message = `${file} is not valid CSV: the row in line ${line} opens a quote and does not close it at the end of a cell. Mend it and import again: ${QUOTES_ADVICE}`;
  return new CliError('bad-csv', ExitCode.failed, message);
}

/** Whether each cell that begins with a quote also ends with one, and has only doubled quotes between them. */
function hasValidQuotes(cells: readonly string[], raw: string): boolean {
  let at = 0;
  for (const cell of cells) {
    const written = raw[at] === '"' ? `"${cell.replaceAll('"', '""')}"` : cell;
    if (!raw.startsWith(written, at)) return false;
    // The parser's raw text has only the first character of a separator.
    at += written.length + 1;
  }
  return true;
}

/** Finds the first line that names a key and a value column. A title or "sep=;" may precede it. */
export function findHeader(text: string): Header | undefined {
  let start = 0;
  for (const [above, line] of text.split(/(?<=\n|\r(?!\n))/).entries()) {
    for (const separator of SEPARATORS) {
      const cells = line.split(separator);
      const names = cells.map((cell) => normalizeFieldName(cell.replaceAll('"', '')));
      const has = (...wanted: readonly string[]): boolean => wanted.some((name) => names.includes(name));
      if (has('key', 'keybase64', 'counter', 'counterbase64') && has('value', 'valuebase64')) {
        const isSpaced = cells.slice(1).every((cell) => cell.startsWith(' '));
        return { separator, isSpaced, above, start, endsInCr: line.endsWith('\r') };
      }
    }
    start += line.length;
  }
  return undefined;
}

function parseColumnNames(header: readonly string[], file: string): string[] {
  const names = header.map(normalizeFieldName);
  const unknown = header.find((_, index) => names[index] !== '' && !isFieldName(names[index]));
  const twice = header.find((_, index) => names[index] !== '' && names.indexOf(names[index]) !== index);
  if (unknown === undefined && twice === undefined) return names;
  const problem = unknown === undefined ? `two columns "${twice}"` : `a column "${unknown}"`;
  const advice = PART_FIELD_NAMES.includes(normalizeFieldName(unknown ?? '')) ? COLLECTIONS_ADVICE : FIELDS_ADVICE;
  throw new CliError('bad-header', ExitCode.failed, `${file} has ${problem}: ${advice}. Delete or rename it`);
}

function entryFromRow(
  names: readonly string[],
  cells: readonly string[],
  separator: string,
  nowMs: number,
): ReturnType<typeof entryFromFields> {
  const fields = new Map<string, string>();
  for (const [index, cell] of cells.entries()) {
    const name = names[index] ?? '';
    if (name !== '') fields.set(name, cell);
    else if (cell.trim() !== '') {
      const shown = separator === '\t' ? 'a tab' : `"${separator}"`;
      return `it has more cells than the header: a value that contains ${shown} stands in double quotes`;
    }
  }
  // A table may have columns for keys and counters, text and bytes. So empty cells are ignored, except for an empty value.
  const empty = (['value', 'valuebase64'] as const).find((name) => fields.has(name));
  for (const [name, cell] of fields) if (cell === '') fields.delete(name);
  if (empty !== undefined && !fields.has('value') && !fields.has('valuebase64')) fields.set(empty, '');
  return entryFromFields(fields, nowMs);
}
