import { useCallback, useEffect, useState } from 'preact/hooks';
import { call, messageOf } from './api.js';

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

/** Gets a document of the REST API and, with `everyMs`, gets it again after each answer while the page is visible. */
export function useReport<Answer>(path: string, everyMs?: number): Report<Answer> {
  const [loaded, setLoaded] = useState<Loaded<Answer>>();
  const [round, setRound] = useState(0);
  useEffect(() => {
    let isOver = false;
    let timer: ReturnType<typeof setTimeout> | undefined;
    const load = async (): Promise<void> => {
      try {
        const answer = await call<Answer>('GET', path);
        if (!isOver) setLoaded({ path, round, answer, problem: '' });
      } catch (error) {
        const problem = messageOf(error);
        if (!isOver)
          setLoaded((last) => ({ path, round, answer: last?.path === path ? last.answer : undefined, problem }));
      }
      repeat();
    };
    const repeat = (): void => {
      if (!isOver && everyMs !== undefined) timer = setTimeout(() => (document.hidden ? repeat() : load()), everyMs);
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
