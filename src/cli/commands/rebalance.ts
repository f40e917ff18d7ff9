import { isBalanced, isTakenUp, peakMemoryRefusal, placementOf } from '@memdb/protocol';
import type { Command } from 'commander';
import { CliError, ExitCode } from '../../terminal/cli-error.js';
import { fetchNodeReports } from '../cluster/nodes.js';
import type { CliContext } from '../context/cli-context.js';
import { fetchPreview, previewText } from '../reconfiguration/preview.js';
import {
  addReconfigurationOptions,
  type ReconfigurationOptions,
  type ReconfigurationPlan,
  runReconfiguration,
} from '../reconfiguration/run-reconfiguration.js';

/** `memdb rebalance`: moves the partitions into copysets, and gives the replicas of each one order. */
export function registerRebalance(program: Command, context: CliContext): void {
  const command = program
    .command('rebalance')
    .description('move the data into copysets, so that calls share messages and syncs (needs the admin key)');
  addReconfigurationOptions(command).action((options: ReconfigurationOptions) =>
    runReconfiguration(context, options, async (client, topology): Promise<ReconfigurationPlan | undefined> => {
      if (isBalanced(topology)) {
        const text = 'the data is in copysets already; nothing moves\n';
        context.report.result({ change: 'rebalance', epoch: topology.epoch, done: true }, text);
        return undefined;
      }
      const plan = {
        request: { kind: 'rebalance' },
        isDone: isBalanced,
        done: 'the data is in copysets; memdb nodes shows them',
        begun: 'the data moves into copysets',
      } as const;
      if (isTakenUp(topology, plan.request)) return { ...plan, question: undefined };
      if (placementOf(topology) === 'copysets')
        return {
          ...plan,
          question: undefined,
          done: 'the replicas of each copyset have one order now; nothing was copied',
        };
      const preview = await fetchPreview(client, plan.request);
      context.report.note(previewText(preview).trimEnd());
      const reports = await fetchNodeReports(client, topology, options.timeout);
      const refusal = peakMemoryRefusal(preview.nodes, (node) => reports.get(node)?.limits);
      if (refusal !== undefined) throw new CliError('memory-full', ExitCode.failed, refusal);
      return { ...plan, question: 'Move the data into copysets?' };
    }),
  );
}
