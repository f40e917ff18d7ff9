import { useCallback, useEffect, useState } from 'preact/hooks';
import { messageOf, send } from './api.js';
import { SILENCE_MS } from './live.js';

/** A repeated request is given up after this time, since the next may reach a manager that answers. */
const REPEATED_TIMEOUT_MS = 15_000;

export interface Report<Answer> {
  /** The latest answer; undefined before the first. */
  readonly answer: Answer | undefined;
  /** Why the latest request failed; empty if it did not. */
  readonly problem: string;
  readonly isLoading: boolean;
  readonly reload: () => void;
}

interface Loaded<Answer> {
  readonly path: string;
  readonly round: number;
  readonly answer: Answer | undefined;
  readonly problem: string;
}

/**
 * Gets a document of the REST API and, with `everyMs`, gets it again after each answer while the page is visible.
 * `ask` may make several requests for one answer. The pause is then `everyMs` for each.
 */
export function useReport<Answer>(
  path: string,
  everyMs?: number,
  ask: (get: (path: string) => Promise<Answer>) => Promise<Answer> = (get) => get(path),
): Report<Answer> {
  const [loaded, setLoaded] = useState<Loaded<Answer>>();
  const [round, setRound] = useState(0);
  useEffect(() => {
    let isOver = false;
    let timer: ReturnType<typeof setTimeout> | undefined;
    const fail = (problem: string): void => {
      if (!isOver)
        setLoaded((last) => ({ path, round, answer: last?.path === path ? last.answer : undefined, problem }));
    };
    let requests = 0;
    const get = async (asked: string): Promise<Answer> => {
      requests++;
      if (everyMs !== undefined)
        timer = setTimeout(fail, SILENCE_MS, 'The answer is overdue. What is shown may be stale.');
      const request = send<Answer>('GET', asked, { timeoutMs: everyMs && REPEATED_TIMEOUT_MS });
      const answer = await request.finally(() => clearTimeout(timer));
      if (isOver) throw new Error('The page no longer shows this report.');
      return answer;
    };
    const load = async (): Promise<void> => {
      requests = 0;
      try {
        const answer = await ask(get);
        if (!isOver) setLoaded({ path, round, answer, problem: '' });
      } catch (error) {
        fail(messageOf(error));
      }
      repeat();
    };
    const repeat = (): void => {
      if (!isOver && everyMs !== undefined)
        timer = setTimeout(() => (document.hidden ? repeat() : load()), everyMs * requests);
    };
    void load();
    return () => {
      isOver = true;
      clearTimeout(timer);
    };
  }, [path, everyMs, round]);
  const reload = useCallback(() => setRound((last) => last + 1), []);
  const current = loaded?.path === path ? loaded : undefined;
  return { answer: current?.answer, problem: current?.problem ?? '', isLoading: current?.round !== round, reload };
}
