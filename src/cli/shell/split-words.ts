import { CliError, ExitCode } from '../../terminal/cli-error.js';

const UNQUOTED_JSON_ADVICE = `JSON goes into single quotes, as in: set KEY '{"a":1}'`;

/**
 * Splits a line into words like a POSIX shell: at blanks, except inside single or double quotes. A backslash escapes
 * the next character; inside double quotes only `"`, `\`, `$` and `` ` ``, and inside single quotes none. Nothing is
 * expanded. A `#` at the start of a word begins a comment.
 *
 * @throws CliError (usage) for an unclosed quote, and for unquoted JSON, which would lose its own quotes.
 *
 * @example splitWords('set greeting "hello world"');   // ['set', 'greeting', 'hello world']
 */
export function splitWords(line: string): string[] {
  const words: string[] = [];
  let word: string | undefined;
  let quote = '';
  for (let at = 0; at < line.length; at++) {
    const character = line[at] as string;
    if (quote !== '') {
      if (character === quote) quote = '';
      else if (character === '\\' && quote === '"' && /["\\$`]/.test(line[at + 1] ?? '')) word += line[++at];
      else word += character;
    } else if (character === '"' || character === "'") {
      if (word !== undefined && /^[[{]/.test(word)) throw new CliError('usage', ExitCode.usage, UNQUOTED_JSON_ADVICE);
      quote = character;
      word ??= '';
    } else if (/\s/.test(character)) {
      if (word !== undefined) words.push(word);
      word = undefined;
    } else if (character === '#' && word === undefined) break;
    else word = (word ?? '') + (character === '\\' ? (line[++at] ?? '') : character);
  }
  if (quote !== '') throw new CliError('usage', ExitCode.usage, `a quote (${quote}) is not closed`);
  if (word !== undefined) words.push(word);
  return words;
}
