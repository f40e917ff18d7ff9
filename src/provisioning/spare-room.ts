import type { ApplicationsReport } from '@memdb/protocol';
import { showBytes } from '../model/byte-text.js';
import { DATA_PER_LIMIT_BYTE } from '../model/planned-shares.js';

/** How much more fits a cluster, once its applications have grown to their limits. The two figures are alternatives. */
export type SpareRoom = { readonly limitBytes: number; readonly plainBytes: number };

/** Undefined unless each of these nodes has a memory limit, evicts nothing, and says what it has to spare. */
export function spareRoomOf(
  reports: readonly (Pick<ApplicationsReport, 'spareBytes'> | undefined)[],
  { nodes, replicas }: { readonly nodes: readonly unknown[]; readonly replicas: number },
): SpareRoom | undefined {
  const spare = reports.flatMap((report) => report?.spareBytes ?? []);
  if (spare.length === 0 || spare.length < reports.length) return undefined;
  const copysets = nodes.length / replicas;
  // Plain keys spread evenly, while a new application goes to the nodes with most room.
  const [least, mean] = [Math.min(...spare), spare.reduce((sum, bytes) => sum + bytes) / spare.length];
  return {
    limitBytes: Math.floor(((copysets > 1 ? mean : least) * copysets) / DATA_PER_LIMIT_BYTE),
    plainBytes: Math.floor(least * copysets),
  };
}

export function spareRoomText({ limitBytes, plainBytes }: SpareRoom): string {
  if (limitBytes === 0) return 'nothing more fits; raise storage.max_memory, or add nodes';
  return `about ${showBytes(limitBytes)} more fits in the limits of applications, or ${showBytes(plainBytes)} of keys outside them`;
}
