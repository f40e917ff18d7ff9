import type { PeerLink } from './peer-link.js';

export interface RestartCounts {
  readonly self: number;
  /** How many times a node has been started on this data directory. */
  readonly generation: number;
  /** The connection to each peer, indexed by member number. */
  readonly links: readonly (PeerLink | undefined)[];
}

/**
 * The sum of the restart counts of these members; undefined if one is disconnected. A crashed node may have sent
 * records that its own log lost, and a peer ignores those only once it knows of the restart. So no such record can
 * arrive any more if all of them have the same sum.
 */
export function restartSumOf(
  members: readonly number[],
  { self, generation, links }: RestartCounts,
): number | undefined {
  let restartSum = generation;
  for (const member of members) {
    if (member === self) continue;
    const link = links[member];
    if (link?.isUp !== true) return undefined;
    restartSum += link.generation;
  }
  return restartSum;
}
