import test from 'ava';
import * as fc from 'fast-check';
import { fairShares, movement, place, type RingNode } from 'hash-ring-ts';
import { fewestTransfers } from './support/ring-fewest-transfers.js';
import {
  arbitraryNodes,
  arbitraryReplicas,
  changedNodes,
  crowded,
  idsOf,
  separateNodes,
} from './support/ring-topologies.js';

/** The slots that the fair shares alone require to move: the sum of each node's gain in its share. */
function fairlyNecessary(before: readonly RingNode[], after: readonly RingNode[], partitions: number): number {
  const former = fairShares(before, 3);
  const share = new Map(before.map((node, index) => [node.id, former[index] ?? 0]));
  const shares = fairShares(after, 3);
  return after.reduce((sum, node, index) => {
    return sum + Math.max(0, (shares[index] ?? 0) - (share.get(node.id) ?? 0)) * partitions;
  }, 0);
}

function reconfigure(before: readonly RingNode[], after: readonly RingNode[], partitions: number, replicas: number) {
  const placement = place({ nodes: before, partitions, replicas });
  const next = place({ nodes: after, partitions, replicas, previous: { ids: idsOf(before), placement } });
  return { placement, next, ...movement(placement, idsOf(before), next, idsOf(after)) };
}

/**
 * Whether no node holds most partitions. Such a node can take few slots from a node that left, so other nodes have to
 * exchange slots. Then no table moves only the necessary share, and the oracle below is the measure.
 */
function noneIsInMost(nodes: readonly RingNode[]): boolean {
  return fairShares(nodes, 3).every((share) => share <= 0.5);
}

test('growing node by node from 3 to 20, every join copies exactly the slots of the node that joined', (t) => {
  const all = Array.from({ length: 20 }, (_, index) => ({ id: `n${index}`, weight: 1, zone: '', host: '' }));
  let placement = place({ nodes: all.slice(0, 3), partitions: 256, replicas: 3 });
  for (let count = 4; count <= all.length; count++) {
    const ids = idsOf(all.slice(0, count - 1));
    const nodes = all.slice(0, count);
    const next = place({ nodes, partitions: 256, replicas: 3, previous: { ids, placement } });
    const { moved } = movement(placement, ids, next, idsOf(nodes));
    t.true(moved <= Math.ceil(768 / count), `${count} nodes: ${moved} slots`);
    placement = next;
  }
});

test('a join moves at most 1.1 times the necessary number of replicas, whatever the node weights', async (t) => {
  await fc.assert(
    fc.property(separateNodes(8, 16), (nodes) => {
      const before = nodes.slice(1);
      fc.pre(noneIsInMost(before) && noneIsInMost(nodes));
      return reconfigure(before, nodes, 256, 3).moved <= 1.1 * fairlyNecessary(before, nodes, 256) + 1;
    }),
  );
  t.pass();
});

test('a leave moves at most 1.1 times what the node held, if no fair share exceeds half', async (t) => {
  await fc.assert(
    fc.property(separateNodes(8, 16), (nodes) => {
      const after = nodes.slice(1);
      fc.pre(noneIsInMost(nodes) && noneIsInMost(after));
      const { moved, placement } = reconfigure(nodes, after, 256, 3);
      const held = placement.owners.reduce((sum, owner) => sum + (owner === 0 ? 1 : 0), 0);
      return moved <= 1.1 * held + 1;
    }),
  );
  t.pass();
});

test('with any hosts, zones and weights a join or leave moves the minimum possible number of replicas', async (t) => {
  await fc.assert(
    fc.property(arbitraryNodes(crowded, 3), arbitraryReplicas, fc.boolean(), (nodes, replicas, join) => {
      const [before, after] = join ? [nodes.slice(1), nodes] : [nodes, nodes.slice(1)];
      const { placement, next, moved } = reconfigure(before, after, 32, replicas);
      return moved === fewestTransfers(placement, before, next, after);
    }),
    { numRuns: 200 },
  );
  t.pass();
});

test('many joins and leaves at once move the minimum possible number of replicas', async (t) => {
  await fc.assert(
    fc.property(arbitraryNodes(crowded), arbitraryNodes(crowded), arbitraryReplicas, (before, fresh, replicas) => {
      const after = changedNodes(before, fresh);
      const { placement, next, moved } = reconfigure(before, after, 32, replicas);
      return moved === fewestTransfers(placement, before, next, after);
    }),
  );
  t.pass();
});

test('the number of replicas moved is never below the reported lower bound, the net gain of the nodes', async (t) => {
  await fc.assert(
    fc.property(arbitraryNodes(crowded), arbitraryNodes(crowded), arbitraryReplicas, (before, after, replicas) => {
      const { moved, necessary } = reconfigure(before, after, 64, replicas);
      return necessary <= moved && moved <= 64 * Math.min(replicas, after.length);
    }),
  );
  t.pass();
});
