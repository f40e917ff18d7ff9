import { read } from '../repository-files.js';

/** Text from the code, such that Markdown shows it as it is. Its spans of code stay. */
export function literal(text: string): string {
  return text.replace(/`[^`]*`|[<*]/g, (found) => (found.length === 1 ? `\\${found}` : found));
}

export function table(head: readonly string[], rows: readonly (readonly string[])[]): string {
  const line = (cells: readonly string[]): string =>
    `| ${cells.map((cell) => literal(cell).replaceAll('|', '\\|')).join(' | ')} |`;
  return [line(head), `|${'---|'.repeat(head.length)}`, ...rows.map(line)].join('\n');
}

/** A generated page of these paragraphs, without the empty ones. */
export function page(title: string, paragraphs: readonly string[]): string {
  const notice = '<!-- Generated from the code by `npm run reference`. -->';
  return `${[`# ${title}`, notice, ...paragraphs].filter(Boolean).join('\n\n')}\n`;
}

/** The page at `path` with its written beginning, and then these generated paragraphs. */
export function pageAfterItsBeginning(path: string, paragraphs: readonly string[]): string {
  const notice = '<!-- Generated from the code by `npm run reference`, from here on. -->';
  const [beginning] = read(path).split(notice);
  return `${beginning}${[notice, ...paragraphs].filter(Boolean).join('\n\n')}\n`;
}
