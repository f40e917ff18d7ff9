// A text field turns every line end into `\n`. These functions keep the carriage returns of a stored text out of its reach.

const LINE_END = /\r\n?|\n/g;

export function withPlainLineEnds(stored: string): string {
  return stored.replace(/\r\n?/g, '\n');
}

/** The line end that the new lines of a text get. */
export function usualLineEnd(stored: string): string {
  return stored.match(LINE_END)?.[0] === '\r\n' ? '\r\n' : '\n';
}

/** The stored text after one edit has made its field hold `typed`. The lines before and after that edit keep their ends. */
export function withEdit(stored: string, typed: string, newLineEnd: string): string {
  const shown = withPlainLineEnds(stored);
  const shorter = Math.min(shown.length, typed.length);
  let [before, after] = [0, 0];
  while (before < shorter && shown[before] === typed[before]) before++;
  while (before + after < shorter && shown.at(-1 - after) === typed.at(-1 - after)) after++;
  const ends = stored.match(LINE_END) ?? [];
  const added = typed.split('\n').length - 1 - ends.length;
  let [line, end] = [-1, ''];
  return typed.replace(/\n/g, (_, at: number) => {
    line++;
    const followsReturn = end === '\r' && typed[at - 1] === '\n';
    end = (at < before ? ends[line] : at >= typed.length - after ? ends[line - added] : undefined) ?? newLineEnd;
    // The two would make one line end.
    return followsReturn && end === '\n' ? '\r\n' : end;
  });
}
