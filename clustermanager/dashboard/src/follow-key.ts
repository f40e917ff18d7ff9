import { storedToken } from './api.js';

/** What the page of a key hears of it. */
export interface KeyListener {
  /** The key may have changed. No further call comes before the promise has settled. */
  onChange(): Promise<void>;
  /** Why the key is not followed now; empty while it is. */
  onProblem(why: string): void;
}

const RETRY_MS = 2000;
/** A key that changes all the time is shown so often. */
const SHOWN_EVERY_MS = 300;

/** Follows one key by `/v1/watch` while the page is visible: a browser has six connections to a server for all its tabs. */
export function followKey(name: string, isBase64url: boolean, listener: KeyListener): () => void {
  const query = new URLSearchParams({ key: name, from: 'now', ...(isBase64url ? { encoding: 'base64url' } : {}) });
  let stopper = new AbortController();
  const follow = async ({ signal }: AbortController): Promise<void> => {
    while (!signal.aborted) {
      const why = await read(`v1/watch?${query}`, signal, listener).catch(() => 'The manager does not answer.');
      if (!signal.aborted) listener.onProblem(why);
      await pause(RETRY_MS);
    }
  };
  const onVisibility = (): void => {
    stopper.abort();
    stopper = new AbortController();
    if (!document.hidden) void follow(stopper);
  };
  document.addEventListener('visibilitychange', onVisibility);
  onVisibility();
  return () => {
    document.removeEventListener('visibilitychange', onVisibility);
    stopper.abort();
  };
}

/** Resolves with why the events have ended. An EventSource would need the token of the administrator in its address. */
async function read(url: string, signal: AbortSignal, listener: KeyListener): Promise<string> {
  const response = await fetch(url, { headers: { Authorization: `Bearer ${storedToken()}` }, signal });
  if (!response.ok || response.body === null) return String((await response.json()).detail);
  listener.onProblem('');
  const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
  let isDue = false;
  let isShowing = false;
  const show = async (): Promise<void> => {
    isShowing = true;
    while (isDue && !signal.aborted) {
      isDue = false;
      await listener.onChange();
      await pause(SHOWN_EVERY_MS);
    }
    isShowing = false;
  };
  let before = '';
  for (let next = await reader.read(); !next.done; next = await reader.read()) {
    const text = before + next.value;
    // The key may have changed before `synced` too. The end of a piece may be the beginning of a line.
    isDue ||= /\nevent: (put|delete|synced)\n/.test(text);
    before = text.slice(-'\nevent: delete'.length);
    if (isDue && !isShowing) void show();
  }
  return 'The manager has ended the connection.';
}

function pause(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}
