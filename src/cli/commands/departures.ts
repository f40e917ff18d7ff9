import type { ClusterTopology } from '@memdb/client';
import type { Command } from 'commander';
import { lostMajorityText } from '../../model/away-text.js';
import { CliError, ExitCode } from '../../terminal/cli-error.js';
import { fetchNodeReports, findNode, NODE_ARGUMENT_HELP, nodesOfSameServer } from '../cluster/nodes.js';
import type { CliContext } from '../context/cli-context.js';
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
  addReconfigurationOptions(command).action((name: string, options: ReconfigurationOptions) =>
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
      const others = going.length > 1 ? `, with all ${going.length} processes of its server` : '';
      return {
        request: { kind: 'leave', node: number },
        question: `Let node ${number} (${address}) hand over what it has, and exit${others}?`,
        isDone: (topology) => going.every((node) => hasNodeLeftTopology(topology, node)),
        leaves: address,
        done: `node ${number} (${address}) has left`,
        begun: `node ${number} (${address}) hands over what it has; it exits when that is done`,
      };
    }),
  );
}

/** `memdb remove NODE`: removes a dead node. Its data is rebuilt from the other replicas. */
export function registerRemoveCommand(program: Command, context: CliContext): void {
  const command = program
    .command('remove')
    .description('forget a dead node for good; the other replicas make up for it (needs the admin key)')
    .argument('<node>', NODE_ARGUMENT_HELP);
  addReconfigurationOptions(command).action((name: string, options: ReconfigurationOptions) =>
    runReconfiguration(context, options, (client): ReconfigurationPlan => {
      const { number, address } = findNode(name, client.topology);
      return {
        request: { kind: 'remove', node: number },
        question: `Remove node ${number} (${address}) for good?`,
        isDone: (topology) => hasNodeLeftTopology(topology, number),
        leaves: address,
        done: `node ${number} (${address}) is removed`,
        begun: `the others take over what node ${number} (${address}) had`,
      };
    }),
  );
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
