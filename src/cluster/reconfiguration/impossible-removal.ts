import type { WireTopology } from '@memdb/protocol';
import { survivorsOf } from '@memdb/protocol';
import { formatNodeList, lostMajorityText } from '../../model/away-text.js';
import { preferenceListOf } from '../epochs/epoch-roles.js';
import { lossOf } from './promotion.js';

/**
 * Why a dead node cannot be removed or replaced unless some node comes back; undefined if it can. Other dead nodes that
 * can be removed along with it are no reason.
 */
export function impossibleRemovalText(
  topology: WireTopology,
  node: number,
  reachable: (node: number) => boolean,
): string | undefined {
  const lost = lostMajorityText(survivorsOf(topology), (other) => !reachable(other));
  // Nothing is copied for a node that is no replica any more.
  if (lost !== undefined || !topology.owners.includes(node)) return lost;
  const unreachable = topology.nodes.filter(({ number }) => !reachable(number));
  const numbers = unreachable.map(({ number }) => number);
  const { stranded } = lossOf(topology, numbers);
  if (stranded.length === 0) return undefined;
  const { owners, replicas, partitions } = topology;
  const away = unreachable.filter(({ number }) =>
    stranded.some((partition) => preferenceListOf(owners, replicas, partition).includes(number)),
  );
  const them = away.length === 1 ? 'it back, with its data directory' : 'them back, with their data directories';
  return `${formatNodeList(away)} cannot be reached, and ${stranded.length} of ${partitions} partitions have too few other replicas to be rebuilt from: bring ${them}; a node that runs can then go with memdb leave. If that is impossible: memdb remove ${numbers.join(' ')} --accept-loss goes on with what is left`;
}
