import { encodeTopology, type WireTopology } from '@memdb/protocol';
import { ORDER_SETTING, PLACEMENT_SETTING } from '@memdb/protocol/internal';
import { withSettingValue } from '../../../src/cluster/epochs/epoch-roles.js';
import { placeNodes, placeNodesInCopysets } from '../../../src/cluster/epochs/place-nodes.js';
import type { SimCluster } from '../simulator/world/sim-cluster.js';

/** The placement of a cluster that a release before 0.6.0 has founded. */
export function scattered(first: WireTopology): WireTopology {
  const placed = { ...first, ...placeNodes(first.nodes, { ...first, hasOneOrder: false }) };
  return withSettingValue(withSettingValue(placed, PLACEMENT_SETTING, undefined), ORDER_SETTING, undefined);
}

/** The placement of a cluster that release 0.6.0 has founded: copysets, in which each partition has its own order. */
export function unordered(first: WireTopology): WireTopology {
  const placed = { ...first, ...placeNodesInCopysets(first.nodes, { ...first, hasOneOrder: false }) };
  return withSettingValue(placed, ORDER_SETTING, undefined);
}

/** Gives all running nodes a next epoch that no vote would decide. No data follows its partitions. */
export function imposeEpoch(cluster: SimCluster, change: (current: WireTopology) => WireTopology): void {
  const { world, topology } = cluster;
  if (topology === undefined) throw new Error('there is no cluster yet');
  const encoded = encodeTopology({ ...change(topology), epoch: topology.epoch + 1 });
  const running = cluster.names.filter((name) => world.isRunning(name)).map((name) => cluster.node(name));
  for (const node of running) node.epochs?.learnDecidedEpoch(encoded);
  if (!world.runUntil(() => running.every((node) => node.topology?.epoch === topology.epoch + 1), world.nowMs + 5000))
    throw new Error('the nodes have not entered the epoch');
}
