import type { ClusterTopology } from '@memdb/client';
import { copiesLost } from '@memdb/protocol';
import type { Command } from 'commander';
import { lostMajorityText } from '../../model/away-text.js';
import { changeName, waitingChanges } from '../changes/waiting-changes.js';
import { addDataOptions, type DataOptions, withClient } from '../cluster/connection.js';
import { askNodes, preferenceLists, type Reports, totalTransfer } from '../cluster/nodes.js';
import type { CliContext } from '../context/cli-context.js';
import { roundBytes, textTable } from '../context/text-table.js';

/** `memdb status`: whether all is well, and the change that is under way. */
export function registerStatus(program: Command, context: CliContext): void {
  const command = program.command('status').description('whether all is well, and what is changing');
  addDataOptions(command).action((options: DataOptions) =>
    withClient(context, options, async (client) => {
      const topology = await client.admin.topology();
      const reports = await askNodes(client, topology);
      const status = statusOf(topology, reports);
      const advice = lostMajorityText(topology.nodes, (node) => status.unreachable.includes(node));
      const text = statusText(status);
      context.report.result(status, advice === undefined ? text : `${text}\n${advice}\n`);
    }),
  );
}

type Status = ReturnType<typeof statusOf>;

/** The document of `memdb status --json`. */
function statusOf(topology: ClusterTopology, reports: Reports) {
  const away = topology.nodes.map(({ number }) => number).filter((node) => reports.get(node) === undefined);
  const lacking = preferenceLists(topology.owners, topology.replicas, topology.partitions).map(
    (row) => row.filter((node) => away.includes(node)).length,
  );
  const withoutQuorum = lacking.filter((count) => count > (topology.replicas - 1) / 2).length;
  const withoutAll = lacking.filter((count) => count > 0).length;
  const lost = copiesLost(topology);
  const health = withoutQuorum > 0 ? 'unavailable' : withoutAll + lost > 0 ? 'degraded' : 'healthy';
  return {
    health,
    epoch: topology.epoch,
    clusterId: Buffer.from(topology.clusterId).toString('hex'),
    nodes: topology.nodes.length,
    reachable: topology.nodes.length - away.length,
    unreachable: away,
    partitions: topology.partitions,
    replicas: topology.replicas,
    replicationFactor: topology.replicationFactor,
    copiesLost: lost,
    partitionsWithoutAllOwners: withoutAll,
    partitionsWithoutQuorum: withoutQuorum,
    pending: pendingOf(topology, reports),
    waiting: waitingChanges(reports).map(changeName),
    departing: topology.nodes.filter(({ standing }) => standing === 'departing').map(({ number }) => number),
    settings: Object.fromEntries(topology.settings.map(({ name, value }) => [name, value])),
  };
}

function pendingOf({ pending }: ClusterTopology, reports: Reports) {
  if (pending === undefined) return null;
  const { partitions: copies, filled, bytesTaken } = totalTransfer(reports);
  const changes = pending.changes.map(changeName);
  return { begun: pending.begun, paused: pending.isPaused, changes, copies, filled, bytesTaken };
}

function statusText(status: Status): string {
  const { unreachable, replicas, replicationFactor, departing, waiting, pending } = status;
  const wanted = replicas < replicationFactor ? ` (${replicationFactor} wanted)` : '';
  const away = unreachable.length === 0 ? '' : `; node ${unreachable.join(', ')} cannot be reached`;
  const change =
    pending === null
      ? 'none'
      : `${pending.changes.join(', ')}: ${pending.filled} of ${pending.copies} copies of partitions, ${roundBytes(pending.bytesTaken)} moved${pending.paused ? '; paused' : ''}`;
  const rows = [
    ['health', healthText(status)],
    ['epoch', String(status.epoch)],
    ['nodes', `${status.reachable} of ${status.nodes} answer${away}`],
    ['data', `${status.partitions} partitions, ${replicas} copies each${wanted}`],
    ['change', change],
    ...(waiting.length === 0 ? [] : [['waiting', waitingText(waiting)]]),
    ...(departing.length === 0 ? [] : [['leaving', `node ${departing.join(', ')} hands over what it has`]]),
  ];
  return textTable(rows);
}

function waitingText(waiting: readonly string[]): string {
  // An abort does not drop joins: a joining node keeps asking until it is stopped.
  const isOperators = waiting.some((name) => !name.startsWith('join '));
  return `${waiting.join(', ')}${isOperators ? ' (memdb change abort forgets what was asked for)' : ''}`;
}

function healthText(status: Status): string {
  const { health, partitions, partitionsWithoutAllOwners, partitionsWithoutQuorum } = status;
  if (health === 'healthy') return health;
  if (health === 'degraded' && partitionsWithoutAllOwners === 0) {
    const { replicas, copiesLost: lost } = status;
    return `degraded: each key has ${replicas} of the ${replicas + lost} copies that it had; start another node, or settle for that: memdb replicate ${replicas}`;
  }
  const what =
    health === 'degraded'
      ? `${partitionsWithoutAllOwners} of ${partitions} partitions lack an owner; all have a quorum`
      : `${partitionsWithoutQuorum} of ${partitions} partitions have no quorum`;
  return `${health}: ${what}`;
}
