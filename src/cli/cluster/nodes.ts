import type { Client, ClusterChange, ClusterTopology, NodeDescription, TopologyDescription } from '@memdb/client';
import type { LagReport } from '@memdb/protocol';
import {
  type ApplicationsReport,
  type AtomicDatabaseReport,
  type DatabaseReport,
  type EncryptionReport,
  type KeysReport,
  type LimitReport,
  type NodeFindings,
  type NodeFormats,
  type PurgeBlock,
  siblingsOf,
} from '@memdb/protocol';
import { CliError, ExitCode } from '../../terminal/cli-error.js';

/** A node that does not answer within this time is shown as unreachable. */
const STATUS_TIMEOUT_MS = 1500;

/** The parts of a node's status that commands use. */
export interface NodeReport {
  readonly ready: true | string;
  readonly uuid?: string | undefined;
  readonly epoch?: number | undefined;
  /** The members that a promotion has given up, and whose partitions are being rebuilt. */
  readonly fenced?: readonly number[] | undefined;
  readonly lag?: LagReport | undefined;
  readonly release: string | undefined;
  readonly formats: NodeFormats | undefined;
  readonly purgeBlock: PurgeBlock | undefined;
  readonly keysFile?: KeysReport | undefined;
  readonly encryption?: EncryptionReport | undefined;
  readonly findings?: NodeFindings | undefined;
  readonly failuresPerSecond?: Readonly<Record<string, number>> | undefined;
  readonly hungSyncSeconds?: number | undefined;
  readonly lastBackupAtMs?: number | undefined;
  /** By queue, in the partitions that the node reports for. */
  readonly heldJobs?: Readonly<Record<string, number>> | undefined;
  readonly listeningMs?: number | undefined;
  readonly wallMs?: number | undefined;
  readonly keys: number;
  readonly atomicDatabases?: readonly AtomicDatabaseReport[];
  /** Undefined if the node's release does not report them. */
  readonly databases?: readonly DatabaseReport[] | undefined;
  readonly applications?: ApplicationsReport | undefined;
  readonly accountedBytes: number;
  readonly lagRecords: number;
  /** The members that this node cannot reach. */
  readonly missing: readonly number[];
  /** The members that told this node that they were stopping, as on SIGTERM. */
  readonly stopped: readonly number[];
  readonly limits: readonly LimitReport[];
  readonly transfer: TransferProgress;
  /** Reconfigurations that were requested at this node and have not begun. */
  readonly waiting: readonly ClusterChange[];
}

/** The progress of a reconfiguration: partition replicas to receive, replicas completed, and bytes received. */
export interface TransferProgress {
  readonly partitions: number;
  readonly filled: number;
  readonly bytesTaken: number;
}

/** The status report of each node, by node number; undefined for a node that did not answer. */
export type NodeReports = ReadonlyMap<number, NodeReport | undefined>;

export const NODE_ARGUMENT_HELP = 'its number, address, or the beginning of its id';

/** Queries the status of every node of a topology; undefined for one that does not answer. */
export async function fetchNodeReports(
  client: Client,
  topology: ClusterTopology,
  timeoutMs: number = STATUS_TIMEOUT_MS,
  onFailure?: (node: number, error: unknown) => void,
): Promise<NodeReports> {
  const requests = topology.nodes.map(async ({ number }): Promise<[number, NodeReport | undefined]> => {
    try {
      return [number, parseNodeStatus(await client.admin.status(number, { timeoutMs }))];
    } catch (error) {
      onFailure?.(number, error);
      return [number, undefined];
    }
  });
  return new Map(await Promise.all(requests));
}

/** The nodes that do not answer, or that most of the answering nodes cannot reach. */
export function unreachableNodes({ nodes }: ClusterTopology, reports: NodeReports): ClusterTopology['nodes'] {
  const answered = [...reports.values()].filter((report) => report !== undefined);
  return nodes.filter(({ number }) => {
    const missedBy = answered.filter(({ missing }) => missing.includes(number)).length;
    return reports.get(number) === undefined || missedBy > answered.length / 2;
  });
}

/** Whether a serving node reaches this one. Then it runs, even if it does not answer this command. */
export function isReachedByOthers(node: number, reports: NodeReports): boolean {
  return [...reports.values()].some((report) => report?.ready === true && !report.missing.includes(node));
}

/** The nodes that no promotion has given up. The topology of a client does not say that. */
export function unfencedNodes({ nodes }: ClusterTopology, reports: NodeReports): ClusterTopology['nodes'] {
  const fenced = [...reports.values()].flatMap((report) => report?.fenced ?? []);
  return nodes.filter(({ number }) => !fenced.includes(number));
}

/** Sums the partition transfer progress of all nodes that answered. */
export function totalTransferProgress(reports: NodeReports): TransferProgress {
  const sum = (field: keyof TransferProgress): number =>
    [...reports.values()].reduce((total, report) => total + (report?.transfer[field] ?? 0), 0);
  return { partitions: sum('partitions'), filled: sum('filled'), bytesTaken: sum('bytesTaken') };
}

function parseNodeStatus(status: Readonly<Record<string, unknown>>): NodeReport {
  const storage = objectOrEmpty(status.storage);
  const members = Array.isArray(status.members) ? status.members.map(objectOrEmpty) : [];
  const transfer = objectOrEmpty(status.transfer);
  return {
    ready: typeof status.ready === 'string' ? status.ready : true,
    uuid: status.uuid as string | undefined,
    epoch: numberOrZero(status.epoch),
    fenced: status.fenced as number[] | undefined,
    lag: status.lag as LagReport | undefined,
    release: typeof status.release === 'string' ? status.release : undefined,
    formats: status.formats as NodeFormats | undefined,
    purgeBlock: status.purgeBlock as PurgeBlock | undefined,
    keysFile: status.keysFile as KeysReport | undefined,
    encryption: status.encryption as EncryptionReport | undefined,
    findings: status.findings as NodeFindings | undefined,
    failuresPerSecond: status.failuresPerSecond as Record<string, number> | undefined,
    hungSyncSeconds: status.hungSyncSeconds as number | undefined,
    lastBackupAtMs: status.lastBackupAtMs as number | undefined,
    heldJobs: status.heldJobs as Record<string, number> | undefined,
    listeningMs: status.listeningMs as number | undefined,
    wallMs: status.wallMs as number | undefined,
    keys: numberOrZero(storage.keys),
    atomicDatabases: Array.isArray(status.atomicDatabases) ? (status.atomicDatabases as AtomicDatabaseReport[]) : [],
    databases: status.databases as DatabaseReport[] | undefined,
    applications: status.applications as ApplicationsReport | undefined,
    accountedBytes: numberOrZero(storage.accountedBytes),
    lagRecords: Math.max(0, ...members.map(({ lagRecords }) => numberOrZero(lagRecords))),
    waiting: Array.isArray(status.waiting) ? (status.waiting as ClusterChange[]) : [],
    missing: members.filter(({ reachable }) => reachable === false).map(({ number }) => numberOrZero(number)),
    stopped: members.filter(({ state }) => state === 'left').map(({ number }) => numberOrZero(number)),
    limits: Array.isArray(status.limits) ? (status.limits as LimitReport[]) : [],
    transfer: {
      partitions: numberOrZero(transfer.partitions),
      filled: numberOrZero(transfer.filled),
      bytesTaken: numberOrZero(transfer.bytesTaken),
    },
  };
}

function objectOrEmpty(value: unknown): Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null ? (value as Record<string, unknown>) : {};
}

function numberOrZero(value: unknown): number {
  return typeof value === 'number' ? value : 0;
}

/**
 * Finds a node by its number (`2` or `node2`), its address, or a prefix of its UUID.
 *
 * @throws CliError (usage) with a list of the nodes, unless exactly one matches.
 */
export function findNode(name: string, topology: TopologyDescription | undefined): NodeDescription {
  const nodes = topology?.nodes ?? [];
  const number = Number(/^(?:node)?([1-9]\d{0,4})$/.exec(name)?.[1] ?? 0);
  const found = nodes.filter(
    (node) => node.number === number || node.address === name || (name.length >= 4 && node.id.startsWith(name)),
  );
  const [node] = found;
  if (node !== undefined && found.length === 1) return node;
  const known = nodes.map((other) => `${other.number} (${other.address})`).join(', ');
  const problem = found.length === 0 ? `there is no node "${name}"` : `"${name}" names more than one node`;
  throw new CliError('no-such-node', ExitCode.usage, `${problem}; the cluster has ${known}`);
}

/** The numbers of all nodes on the same server as `node`, in the order of their processes. */
export function nodesOfSameServer({ nodes }: ClusterTopology, node: number): number[] {
  return siblingsOf(nodes, nodes.find(({ number }) => number === node)?.uuid ?? '').map(({ number }) => number);
}

/** The replicas of each partition, in preference order. */
export function preferenceLists(owners: Uint16Array, replicas: number, partitions: number): number[][] {
  return Array.from({ length: partitions }, (_, partition) => [
    ...owners.subarray(partition * replicas, (partition + 1) * replicas),
  ]);
}
