import { pipeline } from 'node:stream';
import { CsvError, type Options, parse } from 'csv-parse';
import { parse as parseAtOnce } from 'csv-parse/sync';
import { CliError, ExitCode } from '../../terminal/cli-error.js';
import { type Entry, type EntryOrRejection, FIELDS_ADVICE, isCounter, normalizeFieldName } from '../entry.js';
import { PART_FIELD_NAMES } from './collection-json.js';
import { entryOfLine, isColumnName } from './line-fields.js';
import { peekText } from './read-text.js';

/** The header must be within this many characters of the start; a short title may precede it. */
const HEADER_SEARCH_CHARACTERS = 16 * 1024;
/** Maximum length of a CSV row in characters: enough for the longest value (64 MiB) in base64. */
const ROW_LENGTH_MAX: number = 100 * 1024 * 1024;
const SEPARATORS: readonly string[] = [',', ';', '\t', '|'];
/** So many rows above a further header are checked for its title. */
const TITLE_ROWS_MAX = 16;
const LINE_END = /\r\n?|\n/g;
const QUOTES_ADVICE = 'a cell that begins with a quote ends with one, and a quote within it is written twice';
const COLLECTIONS_ADVICE = 'CSV cannot hold hashes, sets, sorted sets and lists, which need JSON Lines';
const STRAY_MARK_ADVICE =
  'it begins with a byte order mark, as a further file does, but is no header. Delete the mark; or if it belongs to the cell, put that in quotes';
const EMPTY_SPACE_ADVICE =
  'its space is empty. Name the space in each row, also below merged cells. For a key outside spaces, add a column store with main or redis';

interface Header {
  /** The cells without quotes, normalized. */
  readonly names: readonly string[];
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
  /** What is wrong with the row's text. */
  readonly problem: string | undefined;
  /** Set if the row is a header, as that of a table that was appended to another. */
  readonly header: Header | undefined;
}

/** Reads the entries of a CSV file with a header, as spreadsheets save it. */
export async function* readCsv(
  text: AsyncIterable<string>,
  nowMs: () => number,
  file: string,
  onNote: (text: string) => void = () => {},
): AsyncGenerator<EntryOrRejection, void, undefined> {
  const { start, textFrom } = await peekText(text, HEADER_SEARCH_CHARACTERS);
  const header = findHeader(start);
  if (header === undefined) {
    const message = `${file} has no header, a row with the names key and value: ${FIELDS_ADVICE}. ${COLLECTIONS_ADVICE}`;
    throw new CliError('no-header', ExitCode.failed, message);
  }
  refuseRowsAbove(header, start, file, nowMs());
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
      const mark = raw.startsWith('\ufeff') ? STRAY_MARK_ADVICE : undefined;
      const problem = isWellQuoted ? mark : `it has text behind a closing quote: ${QUOTES_ADVICE}`;
      return { cells: record, line, isBlank, problem, header: headerOfRow(raw) };
    },
  };
  // The types of `parse` know only rows that are lists of cells.
  const parser = parse(options as unknown as Options);
  // An error in reading the text destroys the parser, so the loop below throws it.
  pipeline(textFrom(header.start), parser, () => {});
  let names: string[] | undefined;
  /** The last rows, if they have only a first cell: keys with empty values, or the title of a further table. */
  const titles: EntryOrRejection[] = [];
  try {
    for await (const { cells, line, isBlank, problem, header: further } of parser as AsyncIterable<Row>) {
      if (isBlank) continue;
      const place = `line ${line}`;
      if (names === undefined) names = parseColumnNames(cells, file);
      else if (further !== undefined) {
        if (further.separator !== header.separator || further.isSpaced !== header.isSpaced) {
          const message = `${file} has a further table in ${place}, with another separator. Import each table by itself`;
          throw new CliError('bad-header', ExitCode.failed, message);
        }
        names = parseColumnNames(further.names, file);
        onNote(`${place} is taken as the header of a further table`);
        for (const title of titles.splice(0))
          yield {
            place: title.place,
            reason: `it may be the title of the table in ${place}. Delete it, or import each table by itself`,
          };
      } else {
        const entry = problem ?? entryFromRow(names, cells, header.separator, nowMs());
        const found = typeof entry === 'string' ? { place, reason: entry } : { place, entry };
        const mayBeTitle = filledCells(cells) === 1 && cells[0] !== '';
        while (titles.length > (mayBeTitle ? TITLE_ROWS_MAX : 0)) yield titles.shift() as EntryOrRejection;
        if (mayBeTitle) titles.push(found);
        else yield found;
      }
    }
    yield* titles;
  } catch (error) {
    if (!(error instanceof CsvError)) throw error;
    if (error.code === 'CSV_QUOTE_NOT_CLOSED') throw unclosedQuoteError(file, nextLine);
    const message = `${file} is not valid CSV in the row of line ${nextLine}: ${error.message}. Is a quote missing there?`;
    throw new CliError('bad-csv', ExitCode.failed, message, error);
  }
}

function filledCells(cells: readonly string[]): number {
  return cells.filter((cell) => cell.trim() !== '').length;
}

/** A title above the header is skipped. A row of data must not be, as when `sort` has moved the header. */
function refuseRowsAbove({ names, separator, start }: Header, text: string, file: string, nowMs: number): void {
  for (const [at, line] of text.slice(0, start).split(LINE_END).entries()) {
    const [cells = []] = parseAtOnce(line, { delimiter: separator, relax_quotes: true, skip_records_with_error: true });
    if (
      line.startsWith('#') ||
      filledCells(cells) < 2 ||
      typeof entryFromRow(names, cells, separator, nowMs) === 'string'
    )
      continue;
    const message = `${file} has a row of data in line ${at + 1}, above its header. Move the header to the top; or if that line is a title, delete it`;
    throw new CliError('bad-header', ExitCode.failed, message);
  }
}

/** A row is a header if all its cells are names of columns. */
function headerOfRow(raw: string): Header | undefined {
  const header =
    raw.length < HEADER_SEARCH_CHARACTERS && /^[\w\s",;|-]+$/.test(raw) && /value/i.test(raw)
      ? findHeader(raw)
      : undefined;
  return header?.above === 0 && header.names.every((name) => name === '' || isColumnName(name)) ? header : undefined;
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
        return { names, separator, isSpaced, above, start, endsInCr: line.endsWith('\r') };
      }
    }
    start += line.length;
  }
  return undefined;
}

function parseColumnNames(header: readonly string[], file: string): string[] {
  const names = header.map(normalizeFieldName);
  const unknown = header.find((_, index) => names[index] !== '' && !isColumnName(names[index]));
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
): Entry | string {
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
  const hasPlace =
    isCounter(fields) || ['space', 'spacebase64', 'store', 'database'].some((name) => fields.get(name)?.trim());
  if (!hasPlace && (names.includes('space') || names.includes('spacebase64'))) return EMPTY_SPACE_ADVICE;
  return entryOfLine(fields, nowMs);
}
