import type { Client } from '@memdb/client';
import type { Command } from 'commander';
import { emptyPartitionsText } from '../../cluster/reconfiguration/promotion.js';
import { formatNodeList } from '../../model/away-text.js';
import type { CliContext } from '../context/cli-context.js';
import { checkSurvey, fenceLostNodes, type LossSurvey, surveyLoss } from './loss-survey.js';
import {
  addReconfigurationOptions,
  type ReconfigurationOptions,
  type ReconfigurationPlan,
} from './run-reconfiguration.js';

export interface LossOptions extends ReconfigurationOptions {
  readonly acceptEmpty?: boolean;
  readonly dryRun?: boolean;
}

/** Adds the options of the commands that give up nodes. */
export function addLossOptions(command: Command): Command {
  return addReconfigurationOptions(command)
    .option('--accept-empty', 'let the partitions that have no replica left begin anew, without their keys')
    .option('--dry-run', 'show what may be lost, and change nothing');
}

/** Shows what may be lost, and plans to go on without the lost nodes. Undefined after a dry run. */
export function planLoss(
  context: CliContext,
  client: Client,
  survey: LossSurvey,
  options: LossOptions,
): ReconfigurationPlan | undefined {
  const { lost, hasBegun, topology } = survey;
  const acceptsEmpty = options.acceptEmpty === true;
  if (!hasBegun) checkSurvey(survey, acceptsEmpty || options.dryRun === true);
  const details = lossDetails(survey);
  const text = lossText(survey, details);
  if (options.dryRun === true) {
    context.report.result({ dryRun: true, ...details }, `${text}\nNothing was changed.\n`);
    return undefined;
  }
  if (!hasBegun) context.report.note(text);
  const isLost = ({ number }: { readonly number: number }): boolean => details.lost.includes(number);
  return {
    request: { kind: 'remove', node: lost[0].number },
    details,
    question: hasBegun ? undefined : `Go on without ${formatNodeList(lost)}? This cannot be undone.`,
    begin: async () => {
      if (hasBegun) return topology;
      // A lost node may have returned while the operator read the question.
      if (options.yes !== true)
        checkSurvey(await surveyLoss(client, topology, { isLost, timeoutMs: options.timeout }), acceptsEmpty);
      return await fenceLostNodes(client, survey, acceptsEmpty, (ms) => context.io.pause(ms));
    },
    isDone: ({ nodes }) => !nodes.some(isLost),
    leaves: lost[0].address,
    done: `the cluster serves without ${formatNodeList(lost)}; memdb status says whether it needs new nodes`,
    begun: `the cluster has given up ${formatNodeList(lost)}, and rebuilds its partitions`,
  };
}

function lossDetails({ survivors, lost, reports, stranded, empty }: LossSurvey) {
  const lags = survivors.flatMap(({ number }) => reports.get(number)?.lag ?? []);
  // A survivor lacks all that a lost node has coordinated since its last answer.
  const silences = lags.flatMap(({ heard }) => lost.map(({ number }) => heard[number] ?? Number.NaN));
  const longest = Math.max(0, ...silences, ...lags.map((lag) => lag.behindSeconds ?? Number.NaN));
  return {
    survivors: survivors.filter(({ standing }) => standing !== 'joining').map(({ number }) => number),
    lost: lost.map(({ number }) => number),
    behindSeconds: Number.isNaN(longest) ? null : Math.ceil(longest),
    partitionsAtRisk: [...stranded],
    emptyPartitions: [...empty],
    staleDatabases: [...new Set(lags.flatMap(({ databases }) => databases))],
    staleCollections: lags.reduce((sum, { collections }) => sum + collections, 0),
  };
}

function lossText(
  survey: LossSurvey,
  { survivors, behindSeconds, staleDatabases, staleCollections }: ReturnType<typeof lossDetails>,
): string {
  const { topology, lost, stranded, empty, isEven, rows } = survey;
  const joiners = survey.survivors.filter(({ standing }) => standing === 'joining');
  const silence =
    behindSeconds === null
      ? 'A node that stays has restarted, and may lack the writes of an unknown time'
      : `The nodes that stay were last in step with those up to ${behindSeconds} s ago`;
  const risks = [
    stranded.length > 0 &&
      `In ${stranded.length} of ${topology.partitions} partitions: acknowledged writes that were still on their way then, and all later ones.`,
    stranded.length < topology.partitions &&
      'In any partition: writes and counter adds at consistency one that only the lost nodes have.',
    staleDatabases.length > 0 &&
      `Much or all of database ${staleDatabases.join(', ')}, which a node that stays was still fetching.`,
    staleCollections > 0 && `Much or all of ${staleCollections} collections that a node was still fetching.`,
    empty.length > 0 &&
      `All keys, with --accept-empty, where ${emptyPartitionsText(
        topology,
        lost.map(({ number }) => number),
      )}.`,
  ];
  const effects = [
    'Stop the programs that can still reach the lost nodes first: those nodes may serve on, and grant locks.',
    'Make sure that nobody has promoted the other side: one of the two would end, with its writes.',
    'A lock may be granted again within its lease, with a higher token. One of the last cas calls may take effect although it returned false.',
    topology.pending !== undefined && 'The pending reconfiguration is undone.',
    joiners.length > 0 && `The join of ${formatNodeList(joiners)} ends; join again with an empty directory.`,
    isEven
      ? `Each key then has ${rows[0].length} of ${topology.replicas} replicas, until new nodes join.`
      : 'The nodes that stay copy the partitions among themselves, and need memory for that. A partition without a majority serves once it is copied.',
  ];
  return [
    `Stays: ${formatNodeList(topology.nodes.filter(({ number }) => survivors.includes(number)))}.`,
    `Given up: ${formatNodeList(lost)}. ${silence}.`,
    'What may be lost:',
    ...risks.filter(Boolean).map((risk) => `  ${risk}`),
    ...effects.filter(Boolean),
  ].join('\n');
}
