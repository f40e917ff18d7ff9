const SPACE = /[^!-\xff]*/y;
/**
 * Matches one argument of an inline command. It may end in a quoted part, which a space or the line's end must follow.
 */
const WORD = /([^\0- "']*)(?:"((?:[^"\\]|\\.)*)"|'((?:\\'|\\(?!')|[^'\\])*)')?(?=[\0- ]|$)/sy;
const ESCAPE = /\\(?:x([0-9a-fA-F]{2})|(.))/gs;
const CONTROL_CHARACTER_ESCAPES: Readonly<Record<string, string>> = { n: '\n', r: '\r', t: '\t', b: '\b', a: '\x07' };

/**
 * Splits an inline command (one character per byte) into words; undefined if its quotes are unbalanced. Inside double
 * quotes a backslash escapes as in C; inside single quotes it escapes only a single quote.
 */
export function inlineWords(line: string): string[] | undefined {
  const words: string[] = [];
  for (let at = 0; ; at = WORD.lastIndex) {
    SPACE.lastIndex = at;
    SPACE.exec(line);
    if (SPACE.lastIndex === line.length) return words;
    WORD.lastIndex = SPACE.lastIndex;
    const [, bare, double = '', single = ''] = WORD.exec(line) ?? [];
    if (bare === undefined) return undefined;
    words.push(bare + double.replace(ESCAPE, decodeEscape) + single.replaceAll("\\'", "'"));
  }
}

function decodeEscape(_escape: string, hex: string | undefined, character: string): string {
  return hex === undefined
    ? (CONTROL_CHARACTER_ESCAPES[character] ?? character)
    : String.fromCharCode(Number.parseInt(hex, 16));
}
