import { type Command, InvalidArgumentError } from 'commander';
import { zoneOrHostNameError } from '../../model/place-name.js';
import { CliError, ExitCode } from '../../terminal/cli-error.js';
import { findNode, NODE_ARGUMENT_HELP } from '../cluster/nodes.js';
import type { CliContext } from '../context/cli-context.js';
import {
  addReconfigurationOptions,
  type ReconfigurationOptions,
  type ReconfigurationPlan,
  runReconfiguration,
} from '../reconfiguration/run-reconfiguration.js';

/** `memdb weigh NODE WEIGHT`: sets a node's share of the data. */
export function registerWeighCommand(program: Command, context: CliContext): void {
  const command = program
    .command('weigh')
    .description('give a node another share of the data (needs the admin key)')
    .argument('<node>', NODE_ARGUMENT_HELP)
    .argument('<weight>', 'relative to the others: 2 takes twice as much as 1', parseWeight);
  addReconfigurationOptions(command).action((name: string, weight: number, options: ReconfigurationOptions) =>
    runReconfiguration(context, options, (client): ReconfigurationPlan => {
      const { number } = findNode(name, client.topology);
      return {
        request: { kind: 'weigh', node: number, weight },
        question: `Give node ${number} the weight ${weight}? Data moves.`,
        isDone: ({ nodes }) => nodes.find((node) => node.number === number)?.weight === weight,
        done: `node ${number} has the weight ${weight}`,
        begun: `node ${number} gets the weight ${weight}`,
      };
    }),
  );
}

interface MoveOptions extends ReconfigurationOptions {
  readonly zone?: string;
  readonly host?: string;
}

/** `memdb move NODE --zone Z --host H`: changes the zone or host of a node, by which replicas are spread. */
export function registerMoveCommand(program: Command, context: CliContext): void {
  const command = program
    .command('move')
    .description('assign a node to another zone or host (needs the admin key)')
    .argument('<node>', NODE_ARGUMENT_HELP)
    .option('--zone <name>', 'its zone from now on; as it was unless given')
    .option('--host <name>', 'its host from now on; as it was unless given');
  addReconfigurationOptions(command).action((name: string, options: MoveOptions) =>
    runReconfiguration(context, options, (client, topology): ReconfigurationPlan => {
      const node = findNode(name, client.topology);
      const { zone = node.zone, host = node.host } = options;
      const refusal = zoneOrHostNameError(topology, zone, host);
      if (refusal !== undefined) throw new CliError('usage', ExitCode.usage, refusal);
      const place = zone === '' ? `on host "${host}"` : `in zone "${zone}" on host "${host}"`;
      return {
        request: { kind: 'move', node: node.number, zone, host },
        question: `Let node ${node.number} stand ${place}? Data may move.`,
        isDone: ({ nodes }) => nodes.some((n) => n.number === node.number && n.zone === zone && n.host === host),
        done: `node ${node.number} stands ${place}`,
        begun: `node ${node.number} comes to stand ${place}`,
      };
    }),
  );
}

/** `memdb replicate N`: sets the replication factor. */
export function registerReplicateCommand(program: Command, context: CliContext): void {
  const command = program
    .command('replicate')
    .description('set the replication factor (needs the admin key)')
    .argument('<replicas>', 'the replication factor', parseReplicationFactor);
  addReconfigurationOptions(command).action((replicationFactor: number, options: ReconfigurationOptions) =>
    runReconfiguration(context, options, () => ({
      request: { kind: 'replicate', replicationFactor },
      question: `Keep ${replicationFactor} replicas of each key? Data moves.`,
      isDone: (topology) => topology.replicationFactor === replicationFactor,
      done: `there are ${replicationFactor} replicas of each key, or as many as there are nodes`,
      begun: `the number of replicas of each key becomes ${replicationFactor}`,
    })),
  );
}

/** Rounds to hundredths, the unit of weights on the wire. */
function parseWeight(text: string): number {
  const weight = Math.round(Number(text) * 100) / 100;
  if (!/^\d+(\.\d+)?$/.test(text) || weight < 0.01 || weight > 655.35) {
    throw new InvalidArgumentError('Give a number from 0.01 to 655.35.');
  }
  return weight;
}

function parseReplicationFactor(text: string): number {
  if (!/^[1-7]$/.test(text)) throw new InvalidArgumentError('Give a whole number from 1 to 7.');
  return Number(text);
}
