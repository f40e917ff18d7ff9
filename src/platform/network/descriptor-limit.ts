import type { Socket } from 'node:net';
import { textOrEmpty } from '../disk/file-calls.js';

/** Descriptors that connections leave to files, of few at most a quarter. */
const RESERVE_MAX = 64;
/** And those for what a node has open at rest, members and administrators, of few at most half. */
const OTHERS_MAX = 64;

/** How many files and connections this process may have open at once; Node.js has raised it as far as it may. */
export const descriptorsMax: number = readLimit();
const reserve: number = Math.min(RESERVE_MAX, Math.floor(descriptorsMax / 4));

/** So many clients can be connected without a node running out of descriptors. */
export const clientsPossible: number = descriptorsMax - reserve - Math.min(OTHERS_MAX, Math.floor(descriptorsMax / 2));

/**
 * Whether an accepted connection leaves enough descriptors. The system gives out the lowest that is free: a high number says
 * that those below are in use. `probe`: a health probe is let in when other connections no longer are.
 */
export function leavesDescriptors(accepted: Socket, probe: boolean = false): boolean {
  const { _handle: handle } = accepted as unknown as { readonly _handle?: { readonly fd?: number } | null };
  return (handle?.fd ?? 0) < descriptorsMax - (probe ? reserve / 2 : reserve);
}

function readLimit(): number {
  // Only Linux has that file.
  const [, soft] = /^Max open files +(\d+)/m.exec(textOrEmpty('/proc/self/limits')) ?? [];
  return soft === undefined ? Number.POSITIVE_INFINITY : Number(soft);
}
