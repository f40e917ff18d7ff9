import { storedToken } from './api.js';

export interface KeyListener {
  /** The key may have changed. No further call comes before the promise has settled. */
  onChange(): Promise<void>;
  /** Why the key is not followed now; empty while it is. */
  onProblem(why: string): void;
}

const RETRY_MS = 2000;
const POLL_MS = 1000;
/** A watch sends something every ten seconds. A manager that hangs closes no connection. */
const SILENCE_MS = 14_000;
/** Minimum time between two updates of a key that changes constantly. */
const SHOWN_EVERY_MS = 300;

/**
 * Follows a stored key, whose name is in base64url, with `/v1/watch`. Only while the page is visible, since all tabs share six
 * connections to a server.
 */
export function followKey(key: string, listener: KeyListener): () => void {
  const query = new URLSearchParams({ key, encoding: 'base64url', from: 'now', collections: 'true' });
  let stopper = new AbortController();
  const follow = async ({ signal }: AbortController): Promise<void> => {
    while (!signal.aborted) {
      const silence = new AbortController();
      let timer: ReturnType<typeof setTimeout> | undefined;
      const onSign = (): void => {
        clearTimeout(timer);
        timer = setTimeout(() => silence.abort(), SILENCE_MS);
      };
      onSign();
      const why = await read(`v1/watch?${query}`, AbortSignal.any([signal, silence.signal]), listener, onSign).catch(
        () => 'The manager does not answer.',
      );
      clearTimeout(timer);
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

/** For a key that `/v1/watch` does not reach. */
export function pollKey(listener: KeyListener): () => void {
  let isOver = false;
  const poll = async (): Promise<void> => {
    for (await pause(POLL_MS); !isOver; await pause(POLL_MS)) if (!document.hidden) await listener.onChange();
  };
  void poll();
  return () => {
    isOver = true;
  };
}

/** Reads events and returns why they ended. Uses `fetch`, since an EventSource would put the admin token in its URL. */
async function read(url: string, signal: AbortSignal, listener: KeyListener, onSign: () => void): Promise<string> {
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
    onSign();
    const text = before + next.value;
    // `synced` counts too, since the key may have changed before it. `before` catches lines split between chunks.
    isDue ||= /\nevent: (put|delete|synced)\n/.test(text);
    before = text.slice(-'\nevent: delete'.length);
    if (isDue && !isShowing) void show();
  }
  return 'The manager has ended the connection.';
}

function pause(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}
