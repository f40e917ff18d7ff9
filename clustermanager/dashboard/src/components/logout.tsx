import { useLayoutEffect, useState } from 'preact/hooks';
import { ApiFailure, messageOf, send } from '../api.js';
import { Problem } from './problem.js';

const TIMEOUT_MS = 6000;
const RETRY_MS = 2000;

/** Ends a token at the managers, says how that goes, and tries until it has worked. */
export function Logout({ token }: { readonly token: string }) {
  const [isDone, setIsDone] = useState(false);
  const [problem, setProblem] = useState('');
  useLayoutEffect(() => {
    // It begins before the next paint, which a hidden tab never has, and goes on after the next login.
    const attempt = async (): Promise<void> => {
      try {
        await send('POST', '/logout', { token, timeoutMs: TIMEOUT_MS, keepalive: true });
      } catch (error) {
        if (!(error instanceof ApiFailure && error.status === 401)) {
          setProblem(
            `You are not logged out everywhere yet. Keep this page open, and it tries again. ${messageOf(error)}`,
          );
          setTimeout(attempt, RETRY_MS);
          return;
        }
      }
      setIsDone(true);
    };
    void attempt();
  }, [token]);
  if (!isDone && problem !== '') return <Problem text={problem} />;
  return <p role="status">{isDone ? 'You have logged out.' : 'Logging out…'}</p>;
}
