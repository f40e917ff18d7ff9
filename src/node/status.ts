import type {
  AtomicDatabaseReport,
  DatabaseReport,
  LimitReport,
  NodeFindings,
  NodeFormats,
  PurgeBlock,
  WireTopology,
} from '@memdb/protocol';
import { fencedMembersOf } from '@memdb/protocol';
import { preferenceListOf } from '../cluster/epochs/epoch-roles.js';
import type { Transfers } from '../cluster/rebalance/transfers.js';
import type { Reconfigurer } from '../cluster/reconfiguration/reconfigurer.js';
import { FORMAT_HIGHEST } from '../model/cluster-format.js';
import type { LamportClock } from '../model/lamport-clock.js';
import type { SizeLimits } from '../model/long-commands.js';
import { majorityOf } from '../model/majority.js';
import { formatAddress } from '../ports/address.js';
import type { HostProcess } from '../ports/host-process.js';
import type { Telemetry } from '../ports/telemetry.js';
import type { Address } from '../ports/transport.js';
import { elementBytesMax } from '../server/long-frames.js';
import type { ReplicationComponents } from '../server/replication-components.js';
import type { Server } from '../server/server.js';
import { lastBackupAtMs } from '../storage/last-backup.js';
import type { Store } from '../storage/store.js';
import { reportDatabases } from './database-reports.js';
import type { KeyCounts } from './key-counts.js';
import { highestAllowedFormatVersion, type NodeConfig } from './options.js';
import { hungSyncSecondsOf, type ReadinessFacts, readinessProblem } from './readiness.js';

/** A read-only view of `Node`. The components are undefined until they are opened. */
export interface NodeState extends ReadinessFacts {
  readonly uuid: string;
  readonly number: number;
  readonly generation: number;
  readonly phase: string;
  readonly address: Address;
  readonly config: NodeConfig;
  readonly process: HostProcess | undefined;
  readonly lamport: LamportClock | undefined;
  readonly store: Store | undefined;
  readonly replication: ReplicationComponents | undefined;
  readonly transfers: Transfers | undefined;
  readonly reconfigurer: Reconfigurer | undefined;
  readonly server: Server | undefined;
  readonly keyspace: KeyCounts | undefined;
  readonly atomicDatabases: readonly AtomicDatabaseReport[];
  readonly checks:
    | {
        readonly limits: { report(): LimitReport[] };
        readonly purges: { readonly block: PurgeBlock | undefined };
        readonly failures: { perSecond(): Record<string, number> };
        findings(): NodeFindings;
      }
    | undefined;
}

export interface NodeStatus extends Readonly<Record<string, unknown>> {
  readonly databases: readonly DatabaseReport[];
  readonly atomicDatabases: readonly AtomicDatabaseReport[];
  readonly keyspace: KeyCounts | undefined;
  readonly evictions: Readonly<Record<number, number>> | undefined;
  readonly storage: { readonly accountedBytes: number } | undefined;
  /** By queue. */
  readonly heldJobs: Readonly<Record<string, number>> | undefined;
}

/** The answer to the `status` operation, sent as JSON. */
export function nodeStatus(node: NodeState): NodeStatus {
  const { topology, membership, replication, store } = node;
  return {
    uuid: node.uuid,
    number: node.number,
    generation: node.generation,
    ...processStatus(node.process),
    phase: node.phase,
    listeningMs: node.phase === 'draining' ? 0 : node.server?.listeningMs,
    ready: node.notReadyReason() ?? true,
    address: formatAddress(node.address),
    epoch: topology?.epoch ?? 0,
    formats: { known: FORMAT_HIGHEST, offered: highestAllowedFormatVersion(node.config) } satisfies NodeFormats,
    counter: node.lamport?.current ?? 0,
    // `MemberView` says what each field holds.
    members: (membership?.view() ?? []).map((member) => {
      const stream = replication?.streams[member.number];
      return { ...member, stream: stream?.state, lagRecords: stream?.lagRecords };
    }),
    fenced: topology && fencedMembersOf(topology),
    lag: replication?.lags.report(),
    transfer: node.transfers?.progress(),
    waitingChanges: node.reconfigurer?.waiting.length ?? 0,
    waiting: node.reconfigurer?.waiting ?? [],
    changesBlockedBy: node.reconfigurer?.blockedReason,
    storage: store?.stats(),
    keyspace: node.keyspace,
    atomicDatabases: node.atomicDatabases,
    databases: reportDatabases(node),
    limits: node.checks?.limits.report() ?? [],
    evictions: replication && { 0: replication.evictions, ...replication.budgets.evictions },
    sizeLimits: {
      keyBytes: node.config.limits.keyBytesMax,
      valueBytes: node.config.limits.valueBytesMax,
      elementBytes: elementBytesMax(node.config.storage.segmentBytes),
    } satisfies SizeLimits,
    findings: node.checks?.findings(),
    failuresPerSecond: node.checks?.failures.perSecond(),
    purgeBlock: node.checks?.purges.block,
    hungSyncSeconds: hungSyncSecondsOf(node),
    lastBackupAtMs: store && lastBackupAtMs(store),
    heldJobs: replication?.queueReports.held,
    onceSteps: replication?.onceSteps.mark,
    lastLsn: store?.lastLsn ?? 0,
    durableLsn: store?.durableLsn ?? 0,
    connections: node.server?.sessions.size ?? 0,
    pending: replication?.pending ?? 0,
  };
}

/** The status fields that describe the operating-system process. Those that are undefined are left out of the JSON. */
function processStatus(process: HostProcess | undefined): object {
  const cpu = process?.cpuSeconds();
  return {
    release: process?.release,
    pid: process?.pid,
    startedAtMs: process?.startedAtMs,
    residentBytes: process?.residentBytes(),
    cpuSeconds: cpu && cpu.user + cpu.system,
    eventLoopDelaySeconds: process?.eventLoopDelaySeconds(),
  };
}

/** Registers the node's gauges, whose values are computed whenever metrics are collected. */
export function registerGauges(node: NodeState, telemetry: Telemetry): void {
  const { store } = node;
  if (store === undefined) return;
  telemetry.gauge('ready', '1 while /readyz answers 200.', () => (readinessProblem(node) === undefined ? 1 : 0));
  telemetry.gauge(
    'reload_failed',
    '1 while the node refuses a changed configuration, keys file or certificate.',
    () => {
      const files = node.process?.files();
      return Number((files?.reloadRefusal ?? files?.certificateRefusal) !== undefined);
    },
  );
  telemetry.gauge('epoch', 'Topology epoch; 0 before the cluster is formed.', () => node.topology?.epoch ?? 0);
  telemetry.gauge('keys', 'Stored keys with a value. An atomic database is one.', () => store.stats().keys);
  telemetry.gauge('tombstones', 'Keys whose newest version is a deletion.', () => store.stats().tombstones);
  telemetry.gauge('serial_keys', 'Keys that take serial operations.', () => store.serial.keys);
  telemetry.gauge(
    'serial_tombstones',
    'Serial keys without a value that wait for their purge.',
    () => store.serial.tombstones,
  );
  telemetry.gauge(
    'expired_keys',
    'Expired values that still take memory. The count may be two minutes old for each million keys.',
    () => store.expired.count,
  );
  telemetry.gauge('accounted_bytes', 'Memory that max_memory counts.', () => store.stats().accountedBytes);
  const records = 'Bytes of records, in memory and in the log alike: live ones, and dead ones that compaction frees.';
  telemetry.gauge('record_bytes', records, () => store.stats().liveBytes, { use: 'live' });
  telemetry.gauge('record_bytes', records, () => store.stats().deadBytes, { use: 'dead' });
  telemetry.gauge('index_bytes', 'Memory of the index.', () => store.stats().indexBytes);
  telemetry.gauge('segment_bytes', 'Memory set aside for segments, used or not.', () => store.stats().segmentBytes);
  telemetry.gauge('log_disk_bytes', 'Bytes of log files.', () => store.stats().logBytesOnDisk);
  telemetry.gauge('log_lsn', 'LSN of the newest record.', () => store.lastLsn);
  telemetry.gauge('log_durable_lsn', 'LSN up to which the log is durable.', () => store.durableLsn);
  telemetry.gauge(
    'log_sync_running_seconds',
    'For how long the running sync of the log has taken.',
    () => (node.replication?.health.syncMs ?? 0) / 1000,
  );
  telemetry.gauge(
    'last_backup_timestamp_seconds',
    'When a backup that read this node was last completed; 0 if none was.',
    () => (lastBackupAtMs(store) ?? 0) / 1000,
  );
  telemetry.gauge('pending_requests', 'Requests of clients not answered yet.', () => node.replication?.pending ?? 0);
  telemetry.gauge('members_reachable', 'Members that answer, this node included.', () => {
    return reachableMembersOf(node).length;
  });
  telemetry.gauge('members_unreachable', 'Members of the cluster that do not answer this node.', () => {
    return (node.topology?.nodes.length ?? 0) - reachableMembersOf(node).length;
  });
  telemetry.gauge(
    'partitions_without_quorum',
    'Partitions for which this node reaches no majority of replicas.',
    () => {
      return node.topology === undefined
        ? 0
        : countPartitionsWithoutQuorum(node.topology, new Set(reachableMembersOf(node)));
    },
  );
  telemetry.gauge('epochs_behind', 'Epochs that others know to be in force and this node has not entered.', () => {
    const own = node.topology?.epoch;
    if (own === undefined) return 0;
    return Math.max(0, ...(node.membership?.view() ?? []).map(({ epoch }) => epoch - own));
  });
  telemetry.gauge('replication_lag_records', 'Records that the slowest peer has not acknowledged.', () => {
    // By node number, with holes: spreading those would make the maximum NaN.
    return Math.max(0, ...Array.from(node.replication?.streams ?? [], (stream) => stream?.lagRecords ?? 0));
  });
}

/** The member numbers of all nodes that this node can reach. */
function reachableMembersOf({ topology, membership }: NodeState): number[] {
  const numbers = (topology?.nodes ?? []).map(({ number }) => number);
  return numbers.filter((number) => membership?.reachable(number));
}

function countPartitionsWithoutQuorum(
  { partitions, replicas, owners }: WireTopology,
  reachable: ReadonlySet<number>,
): number {
  const majority = majorityOf(replicas);
  let count = 0;
  for (let partition = 0; partition < partitions; partition++) {
    if (preferenceListOf(owners, replicas, partition).filter((replica) => reachable.has(replica)).length < majority)
      count++;
  }
  return count;
}
