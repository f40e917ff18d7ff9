import type { Command } from 'commander';
import { formatNodeList } from '../../model/away-text.js';
import { CliError, ExitCode } from '../../terminal/cli-error.js';
import type { CliContext } from '../context/cli-context.js';
import { addLossOptions, type LossOptions, planLoss } from '../reconfiguration/loss-plan.js';
import { checkSurvey, notPromoted, surveyLoss } from '../reconfiguration/loss-survey.js';
import { runReconfiguration } from '../reconfiguration/run-reconfiguration.js';

interface PromoteOptions extends LossOptions {
  readonly zone?: string;
}

/** `memdb promote`: makes the survivors of a cluster that has lost its majority the whole cluster. */
export function registerPromote(program: Command, context: CliContext): void {
  const command = program
    .command('promote')
    .description('after the loss of most nodes, make those that answer the whole cluster (needs the admin key)')
    .option('--zone <name>', 'keep the nodes of this zone, and refuse if any other answers');
  addLossOptions(command).action((options: PromoteOptions) =>
    runReconfiguration(context, options, async (client, topology) => {
      const { zone, timeout: timeoutMs } = options;
      const zones = [...new Set(topology.nodes.map((node) => node.zone))];
      if (zone !== undefined && !zones.includes(zone)) {
        const known = zones.filter(Boolean).join(', ') || 'no zones';
        throw new CliError('usage', ExitCode.usage, `there is no zone "${zone}"; the cluster has ${known}`);
      }
      const survey = await surveyLoss(client, topology, {
        isLost: (node, answers) => (zone === undefined ? !answers : node.zone !== zone),
        timeoutMs,
      });
      const { lost, hasMajority, hasBegun, stranded } = survey;
      if (lost.length === 0)
        throw notPromoted(
          `${zone === undefined ? 'all nodes answer' : `all nodes are in zone ${zone}`}, so there is nothing to promote`,
        );
      if (hasMajority && !hasBegun) {
        checkSurvey(survey, true);
        const removal = `memdb remove ${lost.map(({ number }) => number).join(' ')}${stranded.length > 0 ? ' --accept-loss' : ''}`;
        throw notPromoted(
          `the cluster has its majority without ${formatNodeList(lost)}; take out what is gone for good with ${removal}`,
        );
      }
      return planLoss(context, client, survey, options);
    }),
  );
}
