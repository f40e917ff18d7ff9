import type { ClusterTopology } from '@memdb/client';
import {
  copysetsOf,
  formatOf,
  hasUnevenApplications,
  isBalanced,
  placementOf,
  processOf,
  serversOf,
  type WireNode,
} from '@memdb/protocol';
import { peerCountOf } from '@memdb/protocol/internal';
import type { Command } from 'commander';
import { formatBytesCompact, textTable } from '../../terminal/text-table.js';
import { addDataOptions, type DataOptions, withClient } from '../cluster/connection.js';
import { fetchNodeReports, type NodeReport, type NodeReports } from '../cluster/nodes.js';
import type { CliContext } from '../context/cli-context.js';

/** `memdb nodes`: lists the nodes of the cluster and their state. */
export function registerNodesCommand(program: Command, context: CliContext): void {
  const command = program
    .command('nodes')
    .description('list the nodes of the cluster and their state')
    .option('--processes', 'a line for each process of a server that runs several');
  addDataOptions(command).action((options: DataOptions & { readonly processes?: boolean }) =>
    withClient(context, options, async (client) => {
      const topology = await client.admin.topology();
      const reports = await fetchNodeReports(client, topology, options.timeout);
      const servers = serversOf(topology.nodes);
      const copysets = copysetsOf(topology);
      const nodes = topology.nodes.map((node) => {
        const report = reports.get(node.number);
        return {
          number: node.number,
          id: node.uuid,
          server: servers.find((server) => server.includes(node))?.[0].number ?? node.number,
          process: processOf(node.uuid),
          address: node.address,
          http: node.http,
          zone: node.zone,
          host: node.host,
          weight: node.weight,
          standing: node.standing,
          reachable: report !== undefined,
          partitions: partitionCountOf(topology, node.number),
          copyset: copysetNumberOf(copysets, node) ?? null,
          peers: peerCountOf(topology, node.number),
          ready: report?.ready ?? false,
          release: report?.release ?? null,
          keys: report?.keys ?? null,
          accountedBytes: report?.accountedBytes ?? null,
          lagRecords: report?.lagRecords ?? null,
        };
      });
      const placement = placementOf(topology);
      const hasCopysets = placement !== 'scattered';
      const head = [
        'node',
        'address',
        'zone',
        'host',
        'weight',
        'is',
        'partitions',
        'keys',
        'memory',
        'id',
        'version',
        'format',
        ...(hasCopysets ? ['copyset'] : []),
      ];
      const lines = options.processes === true ? servers.flat().map((node) => [node]) : servers;
      const rows = lines.map((line) => [
        ...serverTableRow(line, topology, reports),
        ...(hasCopysets ? [copysetsText(copysets, line)] : []),
      ]);
      context.report.result(
        { epoch: topology.epoch, format: formatOf(topology), placement, copysets, nodes },
        textTable([head, ...rows]),
      );
      const couldGain =
        placement === 'partial' ||
        (placement === 'scattered' && nodes.length >= 2 * topology.replicas && topology.replicas > 1);
      if (couldGain && topology.pending === undefined)
        context.report.note('The data is not in copysets; memdb rebalance shows what it would copy to get there.');
      else if (placement === 'copysets' && !isBalanced(topology) && topology.pending === undefined)
        context.report.note(
          hasUnevenApplications(topology)
            ? 'The applications are spread unevenly; memdb rebalance shows what it would copy.'
            : 'memdb rebalance would make writes faster, and copy nothing.',
        );
    }),
  );
}

/** One table row for the nodes of one server, labelled with the number of the first. */
function serverTableRow(nodes: readonly WireNode[], topology: ClusterTopology, reports: NodeReports): string[] {
  const [first] = nodes;
  const answered = nodes.flatMap(({ number }) => reports.get(number) ?? []);
  const sumText = (of: (report: NodeReport) => number, show: (sum: number) => string): string =>
    answered.length < nodes.length ? '?' : show(answered.reduce((sum, report) => sum + of(report), 0));
  const lastPort = nodes.length === 1 ? '' : `-${nodes[nodes.length - 1].address.split(':').at(-1)}`;
  return [
    String(first.number),
    first.address + lastPort,
    first.zone || '-',
    first.host,
    String(first.weight),
    statesText(nodes.map(({ number, standing }) => stateText(standing, reports.get(number)))),
    String(nodes.reduce((sum, { number }) => sum + partitionCountOf(topology, number), 0)),
    sumText(({ keys }) => keys, String),
    sumText(({ accountedBytes }) => accountedBytes, formatBytesCompact),
    first.uuid.slice(0, 8),
    [...new Set(answered.map(({ release }) => release ?? '?'))].join(',') || '?',
    String(formatOf(topology)),
  ];
}

/** Copysets are numbered from 1. A node without partitions is in none. */
function copysetNumberOf(copysets: readonly number[][], { number }: WireNode): number | undefined {
  return copysets.findIndex((members) => members.includes(number)) + 1 || undefined;
}

function copysetsText(copysets: readonly number[][], nodes: readonly WireNode[]): string {
  return [...new Set(nodes.flatMap((node) => copysetNumberOf(copysets, node) ?? []))].join(',') || '-';
}

/** Summarizes the states of a server's nodes for display: `['up', 'down', 'up']` becomes "2 up, 1 down". */
function statesText(states: readonly string[]): string {
  if (states.length === 1) return states[0];
  return [...new Set(states)].map((state) => `${states.filter((each) => each === state).length} ${state}`).join(', ');
}

function stateText(standing: string, report: NodeReport | undefined): string {
  if (report === undefined) return standing === 'member' ? 'down' : `${standing},down`;
  return standing === 'member' && report.ready === true ? 'up' : standing;
}

function partitionCountOf({ owners }: ClusterTopology, node: number): number {
  return owners.reduce((count, replica) => count + (replica === node ? 1 : 0), 0);
}
