import type { ClusterTopology } from '@memdb/client';
import { hasUnevenApplications, isBalanced, isTakenUp, placementOf } from '@memdb/protocol';
import type { Command } from 'commander';
import type { CliContext } from '../context/cli-context.js';
import { fetchPreview, previewText } from '../reconfiguration/preview.js';
import { addRoomOption, type RoomOptions, requireRoomFor } from '../reconfiguration/room-check.js';
import {
  addReconfigurationOptions,
  type ReconfigurationOptions,
  type ReconfigurationPlan,
  runReconfiguration,
} from '../reconfiguration/run-reconfiguration.js';

const OF_COPYSETS = {
  question: 'Move the data into copysets?',
  done: 'the data is in copysets; memdb nodes shows them',
  begun: 'the data moves into copysets',
};
const OF_APPLICATIONS = {
  question: 'Spread the applications evenly over the nodes?',
  done: 'the applications are spread evenly; memdb databases shows where they lie',
  begun: 'applications move to the nodes that have room',
};
const UNEVEN_AGAIN =
  'the data has moved, but applications have changed meanwhile; run memdb rebalance again to spread those';

/** `memdb rebalance`: moves the partitions into copysets, gives the replicas of each one order, and evens the applications out. */
export function registerRebalance(program: Command, context: CliContext): void {
  const command = program
    .command('rebalance')
    .description('move the data into copysets, and spread the applications evenly (needs the admin key)');
  addRoomOption(addReconfigurationOptions(command)).action((options: ReconfigurationOptions & RoomOptions) =>
    runReconfiguration(context, options, async (client, topology): Promise<ReconfigurationPlan | undefined> => {
      if (isBalanced(topology)) {
        const text = 'the data is in copysets already; nothing moves\n';
        context.report.result({ change: 'rebalance', epoch: topology.epoch, done: true }, text);
        return undefined;
      }
      const hasCopysets = placementOf(topology) === 'copysets';
      const isForApplications = hasCopysets && hasUnevenApplications(topology);
      const texts = isForApplications ? OF_APPLICATIONS : OF_COPYSETS;
      const plan = {
        request: { kind: 'rebalance' },
        isDone,
        ...texts,
        done: (now: ClusterTopology) => (isBalanced(now) ? texts.done : UNEVEN_AGAIN),
      } as const;
      if (isTakenUp(topology, plan.request)) return { ...plan, question: undefined };
      if (hasCopysets && !isForApplications)
        return {
          ...plan,
          question: undefined,
          done: 'the replicas of each copyset have one order now; nothing was copied',
        };
      const preview = await fetchPreview(client, plan.request);
      context.report.note(previewText(preview).trimEnd());
      return { ...plan, check: () => requireRoomFor(client, [plan.request], options) };
    }),
  );
}

/** An application that changes in the last step may leave it uneven. An abort leaves the earlier table, or a partial placement. */
function isDone(topology: ClusterTopology, taken = topology): boolean {
  return (
    isBalanced(topology) || (placementOf(topology) === 'copysets' && topology.owners.join() !== taken.owners.join())
  );
}
