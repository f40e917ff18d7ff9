import type { WireTopology } from '@memdb/protocol';
import { STEPS_SETTING } from '@memdb/protocol/internal';
import { preferenceListsOf, type ReplicaTable } from '../epochs/epoch-roles.js';

/** The part of its final number of partitions that a node may hold on top of them during a step. */
const HEADROOM: number = 1 / 8;

/** After this many steps the rest moves at once. Each step computes its goal anew, so nothing else proves an end. */
const STEPS_MAX = 32;

/** The goals of so many steps are computed quickly. */
const QUICK_STEPS = 2;

/** The finished steps of the pending reconfiguration; undefined if no further step follows the pending one. */
export function finishedStepsOf({ settings }: WireTopology): number | undefined {
  const setting = settings.find(({ name }) => name === STEPS_SETTING);
  return setting === undefined ? undefined : Number(setting.value);
}

/** Goals that are only cheap enough may take turns, and each step would undo the last. The cheapest goal usually continues it. */
export function needsThoroughGoal(topology: WireTopology): boolean {
  return (finishedStepsOf(topology) ?? 0) >= QUICK_STEPS;
}

/**
 * The table of the next step towards `goal`, or `goal` itself if one step reaches it (docs/design/placement.md#steps).
 * A node fetches its new partitions before it drops any, so a step moves only those for which all nodes have room.
 */
export function nextStep(topology: WireTopology, goal: ReplicaTable): ReplicaTable {
  const { replicas } = goal;
  // A table has the same number of replicas for all partitions.
  if (replicas !== topology.replicas || (finishedStepsOf(topology) ?? 0) >= STEPS_MAX) return goal;
  const now = preferenceListsOf(topology);
  const moves = preferenceListsOf(goal)
    .map((row, partition) => ({ partition, row, takers: row.filter((node) => !now[partition].includes(node)) }))
    .filter(({ takers }) => takers.length > 0);
  const final = partitionCounts(goal);
  // The partitions of a node that goes come first, since it may be dead.
  const goingOf = (partition: number): number => now[partition].filter((node) => !final.has(node)).length;
  moves.sort((one, other) => goingOf(other.partition) - goingOf(one.partition));
  // Nodes that are all beyond their limit may wait for each other. They then get a little more room.
  for (let extra = 0; ; extra++) {
    const room = new Map<number, number>();
    const held = partitionCounts(topology);
    for (const [node, count] of final)
      room.set(node, extra + Math.max(0, Math.ceil(count * (1 + HEADROOM)) - (held.get(node) ?? 0)));
    const owners = topology.owners.slice();
    let moved = 0;
    for (const { partition, row, takers } of moves) {
      if (takers.some((node) => room.get(node) === 0)) continue;
      for (const node of takers) room.set(node, (room.get(node) ?? 0) - 1);
      owners.set(row, partition * replicas);
      moved++;
    }
    if (moved === moves.length) return goal;
    if (moved > 0) return { replicas, owners };
  }
}

function partitionCounts({ owners }: ReplicaTable): Map<number, number> {
  const counts = new Map<number, number>();
  for (const node of owners) counts.set(node, (counts.get(node) ?? 0) + 1);
  return counts;
}
