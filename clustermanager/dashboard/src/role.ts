import { createContext } from 'preact';
import { useContext } from 'preact/hooks';

/** Whether the user has logged in with a key of role `viewer`. The manager enforces the role; the page only follows it. */
export const IsViewer = createContext(false);

/** False for a viewer, who gets no values and no buttons that change anything. */
export function useIsAdmin(): boolean {
  return !useContext(IsViewer);
}
