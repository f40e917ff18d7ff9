import type { ClusterTopology, NodeDescription } from '@memdb/client';
import type { Command } from 'commander';
import { formatNodeList, lostMajorityText } from '../../model/away-text.js';
import { forecastRoom } from '../../provisioning/reconfiguration-room.js';
import { CliError, ExitCode } from '../../terminal/cli-error.js';
import { fetchNodeReports, findNode, NODE_ARGUMENT_HELP, nodesOfSameServer } from '../cluster/nodes.js';
import type { CliContext } from '../context/cli-context.js';
import type { LossOptions } from '../reconfiguration/loss-plan.js';
import { addLossOptions, planLoss } from '../reconfiguration/loss-plan.js';
import { surveyLoss } from '../reconfiguration/loss-survey.js';
import { addRoomOption, peakPreview, type RoomOptions, requireRoomFor } from '../reconfiguration/room-check.js';
import {
  addReconfigurationOptions,
  type ReconfigurationOptions,
  type ReconfigurationPlan,
  runReconfiguration,
} from '../reconfiguration/run-reconfiguration.js';

/** `memdb leave NODE`: the node hands over its data, then its process exits with 0. */
export function registerLeaveCommand(program: Command, context: CliContext): void {
  const command = program
    .command('leave')
    .description('let a node hand over all it has and exit (needs the admin key)')
    .argument('<node>', NODE_ARGUMENT_HELP);
  addRoomOption(addReconfigurationOptions(command)).action(
    (name: string, options: ReconfigurationOptions & RoomOptions) =>
      runReconfiguration(context, options, async (client, topology): Promise<ReconfigurationPlan> => {
        const { number, address } = findNode(name, client.topology);
        const reports = await fetchNodeReports(client, topology, options.timeout);
        if (reports.get(number) === undefined) {
          const lost = lostMajorityText(topology.nodes, (node) => reports.get(node) === undefined);
          const isJoining = topology.nodes.some((node) => node.number === number && node.standing === 'joining');
          const way = isJoining ? 'memdb change abort' : `memdb remove ${number}`;
          const advice = lost ?? `start it again, or take it out for good: ${way}`;
          const message = `node ${number} (${address}) does not answer, and cannot hand over what it has; ${advice}`;
          throw new CliError('node-away', ExitCode.failed, message);
        }
        const server = nodesOfSameServer(topology, number);
        const going = server[0] === number ? server : [number];
        const request = { kind: 'leave', node: number } as const;
        const others = going.length > 1 ? `, with all ${going.length} processes of its server` : '';
        return {
          request,
          check: () => requireRoomFor(client, [request], options),
          question: `Let node ${number} (${address}) hand over what it has, and exit${others}?`,
          isDone: (topology) => going.every((node) => hasNodeLeftTopology(topology, node)),
          leaves: address,
          done: `node ${number} (${address}) has left`,
          begun: `node ${number} (${address}) hands over what it has; it exits when that is done`,
        };
      }),
  );
}

interface RemoveOptions extends LossOptions {
  readonly acceptLoss?: boolean;
}

/** `memdb remove NODE...`: removes dead nodes. Their data is rebuilt from the other replicas. */
export function registerRemoveCommand(program: Command, context: CliContext): void {
  const command = program
    .command('remove')
    .description('forget dead nodes for good; the other replicas make up for them (needs the admin key)')
    .argument('<node...>', NODE_ARGUMENT_HELP)
    .option('--accept-loss', 'also if partitions have lost most of their replicas, and with those their last writes');
  addLossOptions(command).action((names: string[], options: RemoveOptions) => {
    const { acceptLoss, acceptEmpty, dryRun, timeout: timeoutMs } = options;
    if (acceptLoss !== true && (acceptEmpty ?? dryRun) === true)
      throw new CliError(
        'usage',
        ExitCode.usage,
        '--accept-empty and --dry-run need --accept-loss; memdb change preview remove NODE shows an ordinary removal',
      );
    return runReconfiguration(context, options, async (client, topology) => {
      const named = names.map((name) => findNode(name, client.topology));
      const nodes = [...new Map(named.map((node) => [node.number, node])).values()];
      const siblings = nodes.flatMap(({ number }) => nodesOfSameServer(topology, number));
      const removals = nodes.map(({ number }) => ({ kind: 'remove', node: number }) as const);
      const ordinary = { ...planRemoval(nodes), check: () => requireRoomFor(client, removals, options) };
      if (acceptLoss !== true) return ordinary;
      const survey = await surveyLoss(client, topology, {
        isLost: ({ number }, answers) =>
          nodes.some((node) => node.number === number) || (!answers && siblings.includes(number)),
        timeoutMs,
      });
      const isOrdinary = survey.hasMajority && survey.stranded.length === 0;
      if (!isOrdinary) return planLoss(context, client, survey, options);
      if (dryRun !== true) return ordinary;
      const peak = forecastRoom(topology, removals, survey.reports).peak ?? null;
      context.report.result(
        { dryRun, partitionsAtRisk: [], emptyPartitions: [], peak },
        `Every partition keeps enough replicas, so this is an ordinary removal. ${peak === null ? '' : `${peakPreview(peak)} `}Nothing was changed.\n`,
      );
      return undefined;
    });
  });
}

function planRemoval(nodes: readonly Pick<NodeDescription, 'number' | 'address'>[]): ReconfigurationPlan {
  const [request, ...alongside] = nodes.map(({ number }) => ({ kind: 'remove', node: number }) as const);
  const list = formatNodeList(nodes);
  return {
    request,
    alongside,
    question: `Remove ${list} for good?`,
    isDone: (topology) => nodes.every(({ number }) => hasNodeLeftTopology(topology, number)),
    leaves: nodes[0].address,
    done: `${list} ${nodes.length === 1 ? 'is' : 'are'} removed`,
    begun: `the others take over what ${list} had`,
  };
}

/** `memdb replace NODE`: a dead node's place is taken by the next node that joins. */
export function registerReplaceCommand(program: Command, context: CliContext): void {
  const command = program
    .command('replace')
    .description('give the place of a dead node to the next node that joins (needs the admin key)')
    .argument('<node>', NODE_ARGUMENT_HELP);
  addReconfigurationOptions(command).action((name: string, options: ReconfigurationOptions) =>
    runReconfiguration(context, options, (client): ReconfigurationPlan => {
      const { number, address } = findNode(name, client.topology);
      return {
        request: { kind: 'replace', node: number },
        question: `Give the place of node ${number} (${address}) to the next node that joins?`,
        isDone: (topology) => hasNodeLeftTopology(topology, number),
        leaves: address,
        done: `node ${number} (${address}) is replaced`,
        begun: `a new node takes the place of node ${number} (${address})`,
      };
    }),
  );
}

function hasNodeLeftTopology({ nodes }: ClusterTopology, number: number): boolean {
  return nodes.every((node) => node.number !== number);
}
