import type { WireNode, WireTopology } from '@memdb/protocol';
import type { NodeRecord } from './bootstrap-messages.js';
import { type PlacementSettings, placeNodes } from './place-nodes.js';

/** Builds a new cluster's first topology (epoch 1), with the initial members numbered from 1 in seed order. */
export function composeFirstEpoch(
  clusterId: Uint8Array,
  initialMembers: readonly NodeRecord[],
  placing: PlacementSettings,
  hashSeed: number,
): WireTopology {
  const nodes = initialMembers.map(
    (initialMember, index): WireNode => ({ number: index + 1, standing: 'member', ...initialMember }),
  );
  return {
    epoch: 1,
    clusterId,
    hashSeed,
    partitions: placing.partitions,
    nodes,
    ...placeNodes(nodes, placing),
    pending: undefined,
    replicationFactor: placing.replicationFactor,
    highestNumber: nodes.length,
    settings: [],
    removed: [],
    former: [],
  };
}
