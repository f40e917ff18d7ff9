import type { ClusterTopology } from '@memdb/client';
import type { ZoneSummary } from '@memdb/protocol';
import {
  type ClusterHealth,
  clusterHealth,
  formatOf,
  MemDbError,
  type NodeHealth,
  newestAtomicDatabases,
  operatorSettingsOf,
  pendingChangesOf,
} from '@memdb/protocol';
import type { Command } from 'commander';
import { formatNodeList } from '../../model/away-text.js';
import { databaseName, ownedAs } from '../../model/database-names.js';
import { parseAddress } from '../../ports/address.js';
import { withApplications } from '../../provisioning/reconfiguration-room.js';
import { spareRoomOf, spareRoomText } from '../../provisioning/spare-room.js';
import { ExitCode } from '../../terminal/cli-error.js';
import type { CliIo } from '../../terminal/cli-io.js';
import { formatBytesCompact, textTable } from '../../terminal/text-table.js';
import { addDataOptions, type DataOptions, withClient } from '../cluster/connection.js';
import { fetchNodeReports, isReachedByOthers, type NodeReports, totalTransferProgress } from '../cluster/nodes.js';
import type { CliContext } from '../context/cli-context.js';
import { absenceAdvice } from '../reconfiguration/absence-advice.js';
import { queuedReconfigurations, reconfigurationName } from '../reconfiguration/queued-requests.js';

const HEALTH_LABELS = { ok: 'healthy', degraded: 'degraded', critical: 'unavailable' } as const;
const HANDSHAKE_FAILURES: readonly string[] = ['tls-failed', 'authentication-failed'];
/** Grace period within which a node that has just started is expected to connect to all other nodes. */
const CONNECT_GRACE_MS = 1000;

type Nodes = ClusterTopology['nodes'];

interface StatusOptions extends DataOptions {
  readonly check?: boolean;
}

/** `memdb status`: prints the cluster's health, and the reconfiguration in progress. */
export function registerStatus(program: Command, context: CliContext): void {
  const command = program
    .command('status')
    .description('whether all is well, and what is changing')
    .option('--check', 'exit with 1 unless the cluster is healthy');
  addDataOptions(command).action((options: StatusOptions) => {
    context.isCheck = options.check === true;
    return withClient(context, options, async (client) => {
      const topology = await client.admin.topology();
      const errors = new Map<number, unknown>();
      const fetchReports = (): Promise<NodeReports> =>
        fetchNodeReports(client, topology, options.timeout, (node, error) => errors.set(node, error));
      let reports = await fetchReports();
      if ([...reports.values()].some((report) => report?.missing.some((node) => reports.get(node) !== undefined))) {
        await context.io.pause(CONNECT_GRACE_MS);
        reports = await fetchReports();
      }
      const status = statusOf(topology, reports, errors, await unresolvedNodes(topology, reports, context.io));
      context.report.result(
        status,
        statusText(status, context.io.nowMs()) + status.advice.map((text) => `\n${text}\n`).join(''),
      );
      if (options.check === true && status.health !== 'healthy') context.exitCode = ExitCode.failed;
    });
  });
}

/** The nodes that run, by the word of others, but whose names this machine cannot resolve. */
async function unresolvedNodes({ nodes }: ClusterTopology, reports: NodeReports, io: CliIo): Promise<Nodes> {
  const unasked = nodes.filter(({ number }) => reports.get(number) === undefined && isReachedByOthers(number, reports));
  const resolved = await Promise.all(unasked.map(({ address }) => io.canResolve(parseAddress(address).host)));
  return unasked.filter((_, at) => !resolved[at]);
}

type Status = ReturnType<typeof statusOf>;

/** Builds the JSON document that `memdb status --json` prints. */
function statusOf(
  topology: ClusterTopology,
  reports: NodeReports,
  errors: ReadonlyMap<number, unknown>,
  unresolved: Nodes,
) {
  const away = topology.nodes.map(({ number }) => number).filter((node) => reports.get(node) === undefined);
  const health = healthOf(topology, reports, unresolved);
  const unready = [...reports].flatMap(([node, report]) =>
    typeof report?.ready === 'string' ? [`node ${node} does not serve: ${report.ready}`] : [],
  );
  const settings = operatorSettingsOf(topology);
  const databases = newestAtomicDatabases([...reports.values()].flatMap((report) => report?.atomicDatabases ?? []));
  const owners = withApplications(topology, reports).applications?.all;
  const backupMs = Math.max(0, ...[...reports.values()].map((report) => report?.lastBackupAtMs ?? 0));
  const heldJobs = [...reports.values()]
    .flatMap((report) => Object.values(report?.heldJobs ?? {}))
    .reduce((sum, count) => sum + count, 0);
  return {
    health: health.level === 'ok' && unresolved.length > 0 ? 'unknown' : HEALTH_LABELS[health.level],
    problems: [
      ...health.problems,
      ...unready,
      ...(unresolved.length === 0 ? [] : [unresolvedText(unresolved)]),
      ...away.flatMap((node) => failedHandshakeText(node, errors.get(node)) ?? []),
    ],
    warnings: [...health.warnings, ...(heldJobs === 0 ? [] : [heldJobsText(heldJobs)])],
    heldJobs,
    advice: absenceAdvice(
      topology,
      reports,
      away.filter((node) => causeAmong(['not-founded'], errors.get(node))),
    ),
    epoch: topology.epoch,
    format: formatOf(topology),
    clusterId: Buffer.from(topology.clusterId).toString('hex'),
    nodes: topology.nodes.length,
    reachable: topology.nodes.length - away.length,
    unreachable: away,
    unresolved: unresolved.map(({ number }) => number),
    partitions: topology.partitions,
    replicas: topology.replicas,
    replicationFactor: topology.replicationFactor,
    atomicDatabases: databases.map((one) => ({
      ...one,
      name: ownedAs(owners, one.database) && databaseName(owners, one.database),
    })),
    lastBackupAt: backupMs === 0 ? null : new Date(backupMs).toISOString(),
    encryption: [...reports].flatMap(([node, report]) => (report ? { node, key: report.encryption?.key ?? null } : [])),
    zones: [...health.zones],
    copiesLost: health.copiesLost,
    partitionsWithoutAllOwners: health.underReplicated,
    partitionsWithoutQuorum: health.unavailable,
    partitionsRefusingWrites: health.unwritable,
    limits: [...reports].flatMap(([node, report]) => (report?.limits ?? []).map((limit) => ({ node, ...limit }))),
    room:
      spareRoomOf(
        [...reports.values()].flatMap((report) => (report === undefined ? [] : [report.applications])),
        topology,
      ) ?? null,
    pending: pendingReconfigurationJson(topology, reports),
    waiting: queuedReconfigurations(reports).map(reconfigurationName),
    departing: topology.nodes.filter(({ standing }) => standing === 'departing').map(({ number }) => number),
    settings: Object.fromEntries(settings.map(({ name, value }) => [name, value])),
  };
}

function heldJobsText(count: number): string {
  return `${count === 1 ? '1 job is' : `${count} jobs are`} held since a restore or an import: see memdb jobs, and then memdb jobs resume`;
}

function unresolvedText(nodes: Nodes): string {
  const [them, names] = nodes.length === 1 ? ['it', 'its name'] : ['them', 'their names'];
  return `${formatNodeList(nodes)} cannot be asked: other nodes reach ${them}, but this machine cannot resolve ${names}. Look at its DNS`;
}

/** Why a node that runs cannot be asked; undefined if it is merely silent. */
function failedHandshakeText(node: number, error: unknown): string | undefined {
  const refusal = causeAmong(HANDSHAKE_FAILURES, error);
  return refusal && `node ${node} runs, but cannot be used: ${refusal.message}`;
}

/** The error, or the first of its causes, that has one of these codes. */
function causeAmong(codes: readonly string[], error: unknown): MemDbError | undefined {
  if (!(error instanceof MemDbError)) return undefined;
  return codes.includes(error.code) ? error : causeAmong(codes, error.cause);
}

/** An unresolved node counts as serving, and as a copy of the others in what they all share. */
function healthOf(topology: ClusterTopology, reports: NodeReports, unresolved: Nodes): ClusterHealth {
  const nodes = new Map<number, NodeHealth>();
  const { release, formats, keysFile, encryption } = [...reports.values()].find((report) => report !== undefined) ?? {};
  for (const { number } of unresolved)
    nodes.set(number, { serves: true, missing: [], limits: [], release, formats, keysFile, encryption });
  const failures: Record<string, number> = {};
  for (const [node, report] of reports) {
    if (report === undefined) continue;
    nodes.set(node, { ...report, serves: report.ready === true });
    for (const [code, rate] of Object.entries(report.failuresPerSecond ?? {}))
      failures[code] = (failures[code] ?? 0) + rate;
  }
  return clusterHealth(topology, nodes, failures);
}

function pendingReconfigurationJson(topology: ClusterTopology, reports: NodeReports) {
  const { pending } = topology;
  if (pending === undefined) return null;
  const { partitions: copies, filled, bytesTaken } = totalTransferProgress(reports);
  const changes = pendingChangesOf(topology).map(reconfigurationName);
  return { begun: pending.begun, paused: pending.isPaused, changes, copies, filled, bytesTaken };
}

function statusText(status: Status, nowMs: number): string {
  const { unreachable, replicas, replicationFactor, departing, waiting, pending } = status;
  const wanted = replicas < replicationFactor ? ` (${replicationFactor} wanted)` : '';
  const away = unreachable.length === 0 ? '' : `; node ${unreachable.join(', ')} cannot be reached`;
  const change =
    pending === null
      ? 'none'
      : `${pending.changes.join(', ')}: ${pending.filled} of ${pending.copies} replicas of partitions, ${formatBytesCompact(pending.bytesTaken)} moved${pending.paused ? '; paused' : ''}`;
  const rows = [
    ['health', healthText(status)],
    ...status.problems.map((text) => ['problem', text]),
    ...status.warnings.map((text) => ['warning', text]),
    ['epoch', String(status.epoch)],
    ['format', String(status.format)],
    ['nodes', `${status.reachable} of ${status.nodes} answer${away}`],
    ['data', `${status.partitions} partitions, ${replicas} replicas each${wanted}`],
    ...(status.room === null ? [] : [['memory', spareRoomText(status.room)]]),
    ...status.zones.map((zone) => ['zone', zoneText(zone)]),
    ...status.atomicDatabases.map((one) => ['database', atomicDatabaseText(one)]),
    ...encryptionRows(status.encryption),
    ['backup', backupText(status.lastBackupAt, nowMs)],
    ['change', change],
    ...(waiting.length === 0 ? [] : [['waiting', queuedReconfigurationsText(waiting)]]),
    ...(departing.length === 0 ? [] : [['leaving', `node ${departing.join(', ')} hands over what it has`]]),
  ];
  return textTable(rows);
}

/** One row for each key that nodes encrypt their logs with; none if no node encrypts. */
function encryptionRows(nodes: Status['encryption']): string[][] {
  if (nodes.every(({ key }) => key === null)) return [];
  return [...new Set(nodes.map(({ key }) => key))].map((key) => {
    const numbers = nodes.filter((one) => one.key === key).map(({ node }) => node);
    return ['disk', `${key === null ? 'not encrypted' : `encrypted with key ${key}`} on node ${numbers.join(', ')}`];
  });
}

function zoneText({ zone, nodes, lagSeconds, lossStopsCluster, holdsAllData }: ZoneSummary): string {
  const lag = lagSeconds === null ? 'unknown' : `${lagSeconds.toFixed(2)} s`;
  const loss = lossStopsCluster ? 'its loss would stop the cluster' : 'the cluster survives its loss';
  return `${zone || '(none)'}: node ${nodes.join(', ')}; lag ${lag}; ${loss}; has ${holdsAllData ? 'every partition' : 'only some partitions'}`;
}

function atomicDatabaseText({
  database,
  name,
  keys,
  bytes,
  replicas,
  isRestoring,
}: Status['atomicDatabases'][0]): string {
  const size = `${keys} ${keys === 1 ? 'key' : 'keys'}, ${formatBytesCompact(bytes)}`;
  const state = isRestoring ? '; refuses commands until a restore has finished it (memdb restore --merge)' : '';
  return `${name ?? database} (atomic): ${size}, on node ${replicas.join(', ')}${state}`;
}

function backupText(completed: string | null, nowMs: number): string {
  if (completed === null) return 'none known';
  const minutes = Math.max(0, Math.floor((nowMs - Date.parse(completed)) / 60_000));
  const age =
    minutes < 120
      ? `${minutes} min`
      : minutes < 2880
        ? `${Math.floor(minutes / 60)} h`
        : `${Math.floor(minutes / 1440)} days`;
  return `last completed ${completed.replace(/\.\d+Z$/, 'Z')}, ${age} ago`;
}

function queuedReconfigurationsText(waiting: readonly string[]): string {
  // An abort does not drop joins: a joining node repeats its request until it is stopped.
  const isByOperator = waiting.some((name) => !name.startsWith('join '));
  return `${waiting.join(', ')}${isByOperator ? ' (memdb change abort forgets what was asked for)' : ''}`;
}

function healthText(status: Status): string {
  const { health, replicas, copiesLost: lost } = status;
  if (health === 'healthy') return health;
  if (health === 'unknown') return `${health}: the nodes that answer report no fault, but this machine cannot ask all`;
  const some = (count: number, what: string): string =>
    `${health}: ${count} of ${status.partitions} partitions ${what}`;
  if (status.partitionsWithoutQuorum > 0) return some(status.partitionsWithoutQuorum, 'have no quorum');
  if (status.partitionsRefusingWrites > 0) return some(status.partitionsRefusingWrites, 'refuse writes; reads work');
  if (status.partitionsWithoutAllOwners > 0) {
    return some(status.partitionsWithoutAllOwners, 'lack a replica; all have a quorum');
  }
  if (lost === 0) return `${health}: some requests may fail; all partitions have a quorum`;
  return `${health}: each key has ${replicas} of the ${replicas + lost} replicas that it had; start another node, or settle for that: memdb replicate ${replicas}`;
}
