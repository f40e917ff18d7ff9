import type { WireTopology } from '@memdb/protocol';
import { formatNodeList, lostMajorityText } from '../../model/away-text.js';
import { preferenceListOf } from '../epochs/epoch-roles.js';

/**
 * Why a dead node cannot be removed or replaced unless some node comes back; undefined if it can. Other dead nodes that
 * can be removed along with it are no reason.
 */
export function impossibleRemovalText(
  topology: WireTopology,
  node: number,
  reachable: (node: number) => boolean,
): string | undefined {
  const lost = lostMajorityText(topology.nodes, (other) => !reachable(other));
  // Nothing is copied for a node that is no replica any more.
  if (lost !== undefined || !topology.owners.includes(node)) return lost;
  const { owners, replicas, partitions } = topology;
  // A new replica copies from at least half of the old ones (docs/design/membership.md#moving-partitions).
  const stranded = Array.from({ length: partitions }, (_, partition) =>
    preferenceListOf(owners, replicas, partition),
  ).filter((row) => row.filter((replica) => reachable(replica)).length < replicas / 2);
  if (stranded.length === 0) return undefined;
  const away = topology.nodes.filter(
    ({ number }) => !reachable(number) && stranded.some((row) => row.includes(number)),
  );
  const them = away.length === 1 ? 'it back, with its data directory' : 'them back, with their data directories';
  return `${formatNodeList(away)} cannot be reached, and ${stranded.length} of ${partitions} partitions have too few other replicas to be rebuilt from: bring ${them}; a node that runs can then go with memdb leave. If that is impossible: memdb salvage saves what is left for a new cluster`;
}
