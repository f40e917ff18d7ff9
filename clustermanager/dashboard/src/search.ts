import { useRef } from 'preact/hooks';
import { spellingsOf } from './key-names.js';
import { type Report, useReport } from './report.js';

export interface SearchReport<Answer> extends Report<Answer> {
  /** The path that has found something, or else those of all spellings. */
  readonly paths: readonly string[];
}

/** A report on the names with a prefix. Each load tries the spellings of the search until one finds something, and begins with the one that did so last. */
export function useSearchReport<Answer>(
  search: string,
  pathOf: (prefix: string) => string,
  isEmpty: (answer: Answer) => boolean,
  everyMs?: number,
): SearchReport<Answer> {
  const paths = spellingsOf(search).map(pathOf);
  const first = paths[0] as string;
  const last = useRef<{ readonly first: string; readonly found: string } | undefined>(undefined);
  const found = (): string[] => (last.current?.first === first ? [last.current.found] : []);
  const report = useReport<Answer>(first, everyMs, async (get) => {
    let empty: Answer | undefined;
    for (const path of new Set([...found(), ...paths])) {
      const answer = await get(path);
      last.current = isEmpty(answer) ? undefined : { first, found: path };
      if (last.current !== undefined) return answer;
      empty ??= answer;
    }
    return empty as Answer;
  });
  return { ...report, paths: found().length > 0 ? found() : paths };
}
