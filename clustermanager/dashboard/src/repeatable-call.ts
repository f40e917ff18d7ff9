import { useRef } from 'preact/hooks';
import { ApiFailure, call, randomId } from './api.js';

/** Gives a POST that is applied once, even if its outcome stays unknown and the user sends it again. */
export function useRepeatablePost(): <Answer>(path: string, body?: object) => Promise<Answer> {
  const unanswered = useRef<{ readonly request: string; readonly key: string }>(undefined);
  return async <Answer>(path: string, body?: object) => {
    const request = JSON.stringify([path, body]);
    const key = unanswered.current?.request === request ? unanswered.current.key : randomId();
    unanswered.current = undefined;
    try {
      return await call<Answer>('POST', path, body, key);
    } catch (error) {
      if (error instanceof ApiFailure && error.outcome === 'unknown') unanswered.current = { request, key };
      throw error;
    }
  };
}
