import { useEffect, useState } from 'preact/hooks';
import { ApiFailure, messageOf, randomId } from './api.js';

/** An action whose request has left. It outlasts the dialog or editor that has sent it, and a reload. */
export interface Attempt {
  readonly id: string;
  /** Such as "Remove shop". */
  readonly label: string;
  readonly state: 'sent' | 'done' | 'not-applied' | 'unknown';
  readonly detail: string;
  /** Whether what has sent it is still there to show it. */
  readonly isShownInPlace: boolean;
}

/** Sends the requests of an action, and says what has happened. It returns undefined if it has had nothing to send. */
export type Work = () => Promise<string | undefined>;

export interface Action {
  readonly attempt: Attempt | undefined;
  readonly isBusy: boolean;
  /** Whether a request has left that has taken effect, or still can. */
  readonly mayHaveRun: boolean;
  /** Resolves to whether it is done. */
  run(label: string, work: Work): Promise<boolean>;
}

const STORED = 'memdb-attempts';
const DONE_SHOWN_MS = 8000;
const listeners = new Set<() => void>();

let attempts: readonly Attempt[] = JSON.parse(sessionStorage.getItem(STORED) ?? '[]').map((one: Attempt) => ({
  ...one,
  ...(one.state === 'sent' && { state: 'unknown', detail: 'The page was reloaded before the answer came.' }),
  isShownInPlace: false,
}));

function replace(next: readonly Attempt[]): void {
  attempts = next;
  sessionStorage.setItem(STORED, JSON.stringify(next.filter(({ state }) => state === 'sent' || state === 'unknown')));
  for (const listener of listeners) listener();
}

function change(id: string, fields: Partial<Attempt>): void {
  replace(attempts.map((one) => (one.id === id ? { ...one, ...fields } : one)));
}

export function dismiss(id: string): void {
  replace(attempts.filter((one) => one.id !== id));
}

/** The next login may be somebody else's. */
export function dismissAll(): void {
  replace([]);
}

export function useAttempts(): readonly Attempt[] {
  const [, setVersion] = useState(0);
  useEffect(() => {
    const listener = (): void => setVersion((last) => last + 1);
    listeners.add(listener);
    return () => listeners.delete(listener);
  }, []);
  return attempts;
}

/**
 * Runs every action of the dashboard. The caller shows `attempt` while it is there, unless `isShownInPlace` is false. Afterwards the
 * page shows it.
 */
export function useAction(isShownInPlace = true): Action {
  const [own] = useState({ id: randomId() });
  const find = (): Attempt | undefined => attempts.find(({ id }) => id === own.id);
  useAttempts();
  useEffect(
    () => () => {
      if (find()?.state === 'not-applied' && isShownInPlace) dismiss(own.id);
      else change(own.id, { isShownInPlace: false });
    },
    [],
  );
  const run: Action['run'] = async (label, work) => {
    const earlier = find();
    if (earlier?.state === 'sent') return false;
    const { id } = own;
    replace([...attempts.filter((one) => one !== earlier), { id, label, state: 'sent', detail: '', isShownInPlace }]);
    try {
      const detail = await work();
      own.id = randomId();
      replace(attempts.filter((one) => one.state !== 'done' && (one.id !== id || detail !== undefined)));
      change(id, { state: 'done', detail: detail ?? '', isShownInPlace: false });
      setTimeout(dismiss, DONE_SHOWN_MS, id);
      return true;
    } catch (error) {
      const state = error instanceof ApiFailure ? error.outcome : 'unknown';
      if (state === 'unknown' || earlier?.state !== 'unknown') change(id, { state, detail: messageOf(error) });
      else change(id, { state: 'unknown', detail: `The retry has changed nothing. ${messageOf(error)}` });
      return false;
    }
  };
  const attempt = find();
  const isBusy = attempt?.state === 'sent';
  return { attempt, isBusy, mayHaveRun: isBusy || attempt?.state === 'unknown', run };
}
