import { storedToken } from '../api.js';

/** An edit of a string that is not stored yet. */
export interface Draft {
  readonly name: string;
  /** What the key held when the edit began. */
  readonly before: string | undefined;
  readonly text: string;
}

let kept = { token: storedToken(), drafts: new Map<string, Draft>() };

/** The drafts by the addresses of their keys. They outlast the editor, but not the login. */
export function drafts(): Map<string, Draft> {
  if (kept.token !== storedToken()) kept = { token: storedToken(), drafts: new Map() };
  return kept.drafts;
}

addEventListener('beforeunload', (event) => drafts().size > 0 && event.preventDefault());
