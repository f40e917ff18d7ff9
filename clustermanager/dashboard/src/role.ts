import { createContext } from 'preact';
import { useContext } from 'preact/hooks';
import type { Login } from './api.js';

/** Who has logged in. The manager enforces the role; the page only follows it. */
export const Session = createContext<Pick<Login, 'role' | 'application'>>({ role: 'admin' });

/** Whether the user may change nodes, limits and secrets, and see the data of all applications. */
export function useIsAdmin(): boolean {
  return useContext(Session).role === 'admin';
}

/** False for a viewer, who gets no values and no buttons that change anything. */
export function useCanEdit(): boolean {
  return useContext(Session).role !== 'viewer';
}

/** The application whose secret has logged in; undefined for an administrator or a viewer. */
export function useOwnApplication(): string | undefined {
  return useContext(Session).application;
}
