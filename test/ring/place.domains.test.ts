import test from 'ava';
import * as fc from 'fast-check';
import { fairShares, place, placeInCopysets, type RingNode } from 'hash-ring-ts';
import {
  arbitraryNodes,
  arbitraryPartitions,
  arbitraryReplicas,
  changedNodes,
  crowded,
  idsOf,
  machineOf,
  ownersOf,
} from './support/ring-topologies.js';

/** The smallest per-zone cap with which all replicas can be placed on machines. */
function zoneCap(nodes: readonly RingNode[], replicationFactor: number): number {
  const machinesOf = new Map<string, Set<string>>();
  for (const node of nodes) {
    machinesOf.set(node.zone, (machinesOf.get(node.zone) ?? new Set()).add(machineOf(node)));
  }
  for (let cap = 1; cap < replicationFactor; cap++) {
    const capacity = [...machinesOf.values()].reduce((sum, machines) => sum + Math.min(cap, machines.size), 0);
    if (capacity >= replicationFactor) return cap;
  }
  return replicationFactor;
}

function checkSpread(nodes: readonly RingNode[], replicas: number, rows: readonly RingNode[][]): boolean {
  const replicationFactor = Math.min(replicas, nodes.length);
  const machines = new Set(nodes.map(machineOf)).size;
  const cap = zoneCap(nodes, replicationFactor);
  return rows.every((row) => {
    const perZone = row.map((node) => row.filter((other) => other.zone === node.zone).length);
    return (
      new Set(row).size === replicationFactor &&
      new Set(row.map(machineOf)).size === Math.min(machines, replicationFactor) &&
      (machines < replicationFactor || Math.max(...perZone) <= cap)
    );
  });
}

test('replicas of a partition are on distinct nodes, on distinct machines if possible, and spread over zones', async (t) => {
  await fc.assert(
    fc.property(arbitraryNodes(crowded), arbitraryPartitions, arbitraryReplicas, (nodes, partitions, replicas) => {
      return checkSpread(nodes, replicas, ownersOf(place({ nodes, partitions, replicas }), nodes));
    }),
  );
  t.pass();
});

test('the placement rules hold after a reconfiguration from any topology to any other', async (t) => {
  await fc.assert(
    fc.property(
      arbitraryNodes(crowded),
      arbitraryNodes(crowded),
      arbitraryReplicas,
      arbitraryReplicas,
      (before, fresh, replicasBefore, replicas) => {
        const placement = place({ nodes: before, partitions: 64, replicas: replicasBefore });
        const nodes = changedNodes(before, fresh);
        const previous = { ids: idsOf(before), placement };
        return checkSpread(nodes, replicas, ownersOf(place({ nodes, partitions: 64, replicas, previous }), nodes));
      },
    ),
  );
  t.pass();
});

test('copysets keep the placement rules and the fair shares, from any topology to any other, in any order of nodes', async (t) => {
  const many = arbitraryNodes({ ...crowded, hostsMax: 16 }, 6);
  await fc.assert(
    fc.property(many, many, arbitraryPartitions, arbitraryReplicas, (before, fresh, partitions, replicas) => {
      const placement = placeInCopysets({ nodes: before, partitions, replicas: 3 });
      const rest = { partitions, replicas, previous: { ids: idsOf(before), placement } };
      const nodes = changedNodes(before, fresh);
      const rows = ownersOf(placeInCopysets({ ...rest, nodes }), nodes);
      const reversed = nodes.toReversed();
      const shares = fairShares(nodes, replicas);
      const excessOf = (node: RingNode, at: number): number =>
        rows.filter((row) => row.includes(node)).length - shares[at] * partitions;
      return (
        checkSpread(before, 3, ownersOf(placement, before)) &&
        checkSpread(nodes, replicas, rows) &&
        nodes.every((node, at) => Math.abs(excessOf(node, at)) < 3) &&
        ownersOf(placeInCopysets({ ...rest, nodes: reversed }), reversed)
          .map(idsOf)
          .join() === rows.map(idsOf).join()
      );
    }),
    { numRuns: 60 },
  );
  t.pass();
});
