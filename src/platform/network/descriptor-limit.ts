import type { Socket } from 'node:net';
import { readTextFileOrEmpty } from '../disk/file-calls.js';

/** Descriptors reserved for files; at most a quarter of the limit. */
const FILE_DESCRIPTOR_RESERVE_MAX = 64;
/** File descriptors set aside for the runtime, other nodes and administrators; at most half of the limit. */
const NON_CLIENT_DESCRIPTORS_MAX = 64;

/** How many files and connections this process may have open at once; Node.js has raised it as far as it may. */
export const descriptorsMax: number = readOpenFilesLimit();
const reserve: number = Math.min(FILE_DESCRIPTOR_RESERVE_MAX, Math.floor(descriptorsMax / 4));

/** Number of clients that can connect without the node running out of descriptors. */
export const clientConnectionsMax: number =
  descriptorsMax - reserve - Math.min(NON_CLIENT_DESCRIPTORS_MAX, Math.floor(descriptorsMax / 2));

/**
 * Whether enough file descriptors remain free after accepting this connection. The system assigns the lowest free
 * number, so the socket's number shows how many are in use. A health `probe` may use half of those reserved for files.
 */
export function leavesEnoughDescriptors(accepted: Socket, probe: boolean = false): boolean {
  const { _handle: handle } = accepted as unknown as { readonly _handle?: { readonly fd?: number } | null };
  return (handle?.fd ?? 0) < descriptorsMax - (probe ? reserve / 2 : reserve);
}

function readOpenFilesLimit(): number {
  // Only Linux has that file.
  const [, soft] = /^Max open files +(\d+)/m.exec(readTextFileOrEmpty('/proc/self/limits')) ?? [];
  return soft === undefined ? Number.POSITIVE_INFINITY : Number(soft);
}
