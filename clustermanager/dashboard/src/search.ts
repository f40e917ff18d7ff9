import { useEffect, useState } from 'preact/hooks';
import { spellingsOf } from './key-names.js';
import { type Report, useReport } from './report.js';

/** A report on the names with a prefix. It tries each spelling of the search until one finds something, and else stays with the first. */
export function useSearchReport<Answer>(
  search: string,
  pathOf: (prefix: string) => string,
  isEmpty: (answer: Answer) => boolean,
  everyMs?: number,
): Report<Answer> & { readonly path: string } {
  const paths = spellingsOf(search).map(pathOf);
  const [tried, setTried] = useState({ first: paths[0], count: 0 });
  const count = tried.first === paths[0] ? tried.count : 0;
  const path = paths[count % paths.length] as string;
  const report = useReport<Answer>(path, everyMs);
  const goesOn = paths.length > 1 && count < paths.length && report.answer !== undefined && isEmpty(report.answer);
  useEffect(() => setTried({ first: paths[0], count: count + Number(goesOn) }), [goesOn, path]);
  return goesOn ? { ...report, answer: undefined, isLoading: true, path } : { ...report, path };
}
