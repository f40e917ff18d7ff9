import { read } from './repository-files.js';

export type Store = 'db' | 'space';

/** What a cell of the guarantees says about one call, and the letter of its test. */
export interface Cell {
  readonly call: string;
  readonly store: Store;
  readonly question: 'moment' | 'atomic' | 'repeat';
  readonly answer: string;
  readonly letter: string | undefined;
}

const PAGE = read('docs/reference/guarantees.md');
const NO_SUCH_CALL = '–';

function section(heading: string): string {
  return PAGE.split(`\n## ${heading}\n`)[1].split('\n## ')[0];
}

export function codeIn(text: string): string[] {
  return [...text.matchAll(/`([^`]+)`/g)].map(([, code]) => code);
}

/** The rows of the table under a heading, without its head. */
export function rowsOf(heading: string): string[][] {
  const lines = section(heading)
    .split('\n')
    .filter((line) => line.startsWith('|'));
  return lines.slice(2).map((line) => line.slice(2, -2).split(' | '));
}

/** Each question has two columns: one for `db`, and one for a space. */
function cellsOf(heading: string, questions: readonly Cell['question'][]): Cell[] {
  return rowsOf(heading).flatMap(([calls, ...texts]) =>
    texts.flatMap((text, column) => {
      if (text === NO_SUCH_CALL) return [];
      const [, answer = text, letter] = /^(.*) \((\w)\)$/.exec(text) ?? [];
      const [store, question] = [column % 2 === 0 ? 'db' : 'space', questions[column >> 1]] as const;
      return codeIn(calls).map((call) => ({ call, store, question, answer, letter }));
    }),
  );
}

export const CELLS: readonly Cell[] = [...cellsOf('Reads', ['moment']), ...cellsOf('Writes', ['atomic', 'repeat'])];
