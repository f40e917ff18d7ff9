import { type ApplicationsReport, applicationLimitWarnings } from './applications.js';
import { type DatabaseReport, summarizeDatabases } from './database-summaries.js';
import type { LagReport } from './promotion.js';
import { openRotationWarnings } from './rotations.js';
import { copiesLost, formatOf, type WireTopology } from './topology.js';
import { summarizeZones, type ZoneSummary, zoneWarnings } from './zone-summaries.js';

/** A node's usage of one resource limit, such as memory or disk, as listed in its `status` reply. */
export interface LimitReport {
  /**
   * Name of the limit: `max_memory`, `max_entries`, `log`, `disk`, `max_connections`, `container`, `machine`, or a later addition.
   */
  readonly name: string;
  readonly unit: 'bytes' | 'keys' | 'connections';
  readonly used: number;
  readonly max: number;
  /** How close usage is to the limit. At `reached` the node refuses writes (or connections, for a connection limit). */
  readonly state: 'ok' | 'near' | 'reached';
  /** The node evicts keys to stay within this limit, so being full is its normal state. */
  readonly evicts: boolean;
  /** Describes the limit and the remedy; empty in state `ok`. */
  readonly message: string;
}

/** The cluster format versions (of messages and log records) that a node supports, as in its `status` reply. */
export interface NodeFormats {
  /** The highest cluster format version that the node's software supports. */
  readonly known: number;
  /** The highest format version that the node agrees to use; below `known` if the setting `cluster.format` caps it. */
  readonly offered: number;
}

/** Part of a node's `status` reply, present while the node cannot purge its deleted and expired keys. */
export interface PurgeBlock {
  /** Name of the resource limit that the node will reach first. Set only while its memory use grows. */
  readonly limit?: string | undefined;
  readonly fullInSeconds?: number | undefined;
  /** Further limits that will be reached, the next one first. Each application has its own. */
  readonly later?: readonly { readonly limit: string; readonly fullInSeconds: number }[] | undefined;
}

/** What a node's `status` reply says about its keys file. */
export interface KeysReport {
  /** The same for two nodes exactly if they have the same keys with the same rights, in any order. */
  readonly digest: string;
}

/** Part of a node's `status` reply, present if it encrypts its log. */
export interface EncryptionReport {
  /** The id of the key, which reveals nothing of it. */
  readonly key: string;
  /** Whether the backup of `lastBackupAtMs` was reported as encrypted. */
  readonly isLastBackupEncrypted: boolean;
}

/** What a node's `status` reply says about its certificate, its files and its clock, as sentences. */
export interface NodeFindings {
  /** What makes requests fail now. */
  readonly problems: readonly string[];
  readonly warnings: readonly string[];
}

/** The health that a reachable node reports about itself. */
export interface NodeHealth {
  /** Whether the node serves requests; false while it is starting or joining the cluster. */
  readonly serves: boolean;
  /** Node numbers of the cluster members that this node cannot reach. */
  readonly missing: readonly number[];
  /** For how long it has accepted connections; 0 while it stops. */
  readonly listeningMs?: number | undefined;
  /** The node's usage of its resource limits; empty if its release is too old to report them. */
  readonly limits: readonly LimitReport[];
  readonly release?: string | undefined;
  /** The cluster format versions that the node supports. */
  readonly formats?: NodeFormats | undefined;
  readonly purgeBlock?: PurgeBlock | undefined;
  /** For how long the running sync of its log has taken, if that is so long that the disk counts as hung. */
  readonly hungSyncSeconds?: number | undefined;
  /** Undefined for a release that enforces no rights. */
  readonly keysFile?: KeysReport | undefined;
  readonly encryption?: EncryptionReport | undefined;
  readonly lastBackupAtMs?: number | undefined;
  readonly findings?: NodeFindings | undefined;
  readonly databases?: readonly DatabaseReport[] | undefined;
  readonly lag?: LagReport | undefined;
  readonly applications?: Partial<Pick<ApplicationsReport, 'nearLimit' | 'revision' | 'all'>> | undefined;
  /** The time on its clock. */
  readonly wallMs?: number | undefined;
}

export interface ClusterHealth {
  /** `critical`: some keys cannot be written at quorum. `degraded`: replicas are missing or a node refuses requests. */
  readonly level: 'ok' | 'degraded' | 'critical';
  /** Number of partitions with a replica that is not serving, or that another replica cannot reach. */
  readonly underReplicated: number;
  /** Number of partitions without a quorum: none of their replicas can reach a majority of the replicas. */
  readonly unavailable: number;
  /** Number of partitions that have a quorum, but cannot be written because replicas have reached a resource limit. */
  readonly unwritable: number;
  /** How many replicas each key has lost because nodes left the cluster. */
  readonly copiesLost: number;
  readonly zones: readonly ZoneSummary[];
  /** Why the cluster is degraded, besides nodes that do not answer. */
  readonly problems: readonly string[];
  /** What will cause failures later, or concerns only one application. It does not affect `level`. */
  readonly warnings: readonly string[];
}

/** The most nodes that a health message lists by number; the rest appear as "and N more". */
const LISTED_NODES_MAX = 5;
const FORECASTS_MAX = 5;
/** A node that has just started, and its peers, have this long to connect. */
const CONNECTING_MS = 10_000;

/** Failures that are the cluster's fault. The others come from what a client asks for, or from a limit, which has its own report. */
const FAULT_CODES: ReadonlySet<string> = new Set([
  'unavailable',
  'overloaded',
  'timeout',
  'connection-lost',
  'clock-ahead',
  'storage-failed',
  'operation-forgotten',
]);

/**
 * The health of a cluster, for the command line and the manager. `nodes` has the nodes that answered, by number, and
 * `failures` their failed operations a second, by error code.
 */
export function clusterHealth(
  topology: WireTopology,
  nodes: ReadonlyMap<number, NodeHealth>,
  failures: Readonly<Record<string, number>> = {},
): ClusterHealth {
  const serves = (node: number): boolean => nodes.get(node)?.serves === true;
  const reaches = (from: number, to: number): boolean => nodes.has(to) && !nodes.get(from)?.missing.includes(to);
  const takesWrites = (node: number): boolean =>
    serves(node) &&
    nodes.get(node)?.hungSyncSeconds === undefined &&
    !nodes.get(node)?.limits.some(({ state, unit }) => state === 'reached' && unit !== 'connections');
  let underReplicated = 0;
  let unavailable = 0;
  let unwritable = 0;
  for (let partition = 0; partition < topology.partitions; partition++) {
    const owners = replicasOf(topology, partition);
    // During a reconfiguration, a quorum also needs a majority of the new replicas, which answer before they serve.
    const next = replicasOf(topology.pending ?? topology, partition);
    const hasQuorum = (from: number): boolean =>
      isMajority(owners, (to) => serves(to) && reaches(from, to)) && isMajority(next, (to) => reaches(from, to));
    if (!owners.every((from) => serves(from) && owners.every((to) => reaches(from, to)))) underReplicated++;
    if (!owners.some((from) => serves(from) && hasQuorum(from))) unavailable++;
    else if (!isMajority(owners, takesWrites)) unwritable++;
  }
  const lost = copiesLost(topology);
  const faults = failureText(failures, (code) => FAULT_CODES.has(code));
  const refusals = failureText(failures, (code) => !FAULT_CODES.has(code));
  const problems = [
    ...resourceLimitMessages(nodes, 'reached'),
    ...hungDiskMessages(nodes),
    ...unreachableNodeMessages(topology, nodes),
    ...findingMessages(nodes, 'problems'),
    ...(faults === undefined ? [] : [`${faults}: the nodes do not keep up, or cannot reach each other`]),
  ];
  // A member that is leaving owns nothing, and may still hold the only copy of a write. A joining one holds none.
  const isAnyDown = topology.nodes.some(({ number, standing }) => standing !== 'joining' && !serves(number));
  const isDegraded = isAnyDown || underReplicated + lost + problems.length > 0;
  const level = unavailable + unwritable > 0 ? 'critical' : isDegraded ? 'degraded' : 'ok';
  const zones = summarizeZones(
    topology,
    [...nodes.values()].map(({ lag }) => lag),
  );
  const ofApplications = applicationLimitWarnings(
    [...nodes.values()].flatMap(({ applications }) => applications ?? []),
  );
  const warnings = [
    ...resourceLimitMessages(nodes, 'near'),
    ...blockedTombstonePurgeWarnings(nodes),
    ...blockedUpgradeWarnings(topology, nodes),
    ...differentKeysWarnings(nodes),
    ...encryptionWarnings(nodes),
    ...findingMessages(nodes, 'warnings'),
    ...ofApplications.values(),
    ...openRotationWarnings([...nodes.values()]),
    ...databaseWarnings(nodes, ofApplications),
    ...zoneWarnings(topology, zones),
    ...(refusals === undefined ? [] : [refusals]),
  ];
  return { level, underReplicated, unavailable, unwritable, copiesLost: lost, zones, problems, warnings };
}

/**
 * Picks the most urgent resource limit: by state (`reached`, `near`, `ok`), then by the fraction used. Within a state,
 * storage and memory limits come before the connection limit. Data fills memory and disk alike, so of those limits only
 * the one with the fewest bytes left counts.
 */
export function tightestLimit<Limit extends LimitReport>(limits: readonly Limit[]): Limit | undefined {
  const urgency = ({ state, unit, used, max }: LimitReport): number =>
    ['ok', 'near', 'reached'].indexOf(state) * 3 +
    Math.min(1, used / Math.max(1, max)) -
    (unit === 'connections' ? 1 : 0);
  const isOutlasting = (one: LimitReport, other: LimitReport): boolean =>
    one.unit === 'bytes' &&
    other.unit === 'bytes' &&
    one.state === other.state &&
    one.max - one.used > other.max - other.used;
  return limits
    .filter((one) => !limits.some((other) => isOutlasting(one, other)))
    .sort((a, b) => urgency(b) - urgency(a))[0];
}

function replicasOf({ owners, replicas }: Pick<WireTopology, 'owners' | 'replicas'>, partition: number): number[] {
  return [...owners.subarray(partition * replicas, (partition + 1) * replicas)];
}

function isMajority(owners: readonly number[], isCounted: (node: number) => boolean): boolean {
  return owners.filter(isCounted).length > owners.length / 2;
}

/** One message for each resource limit that some nodes report in `state`. It quotes the usage of the fullest node. */
function resourceLimitMessages(nodes: ReadonlyMap<number, NodeHealth>, state: LimitReport['state']): string[] {
  const found = [...nodes].flatMap(([node, { limits }]) =>
    limits.filter((limit) => limit.state === state).map((limit) => ({ node, limit })),
  );
  return [...new Set(found.map(({ limit }) => limit.name))].map((name) => {
    const same = found.filter(({ limit }) => limit.name === name);
    return `${formatNodeList(same.map(({ node }) => node))}: ${tightestLimit(same.map(({ limit }) => limit))?.message}`;
  });
}

/** Undefined unless at least one operation a second fails with one of these codes. */
function failureText(
  failures: Readonly<Record<string, number>>,
  isCounted: (code: string) => boolean,
): string | undefined {
  const counted = Object.entries(failures).filter(([code]) => isCounted(code));
  const rate = counted.reduce((sum, [, one]) => sum + one, 0);
  if (rate < 1) return undefined;
  const codes = counted.sort(([, one], [, other]) => other - one).map(([code]) => code);
  const count = Math.round(rate);
  return `${count} ${count === 1 ? 'operation a second fails' : 'operations a second fail'} with ${codes.join(', ')}`;
}

/** Each finding once, with the nodes that report it. */
function findingMessages(nodes: ReadonlyMap<number, NodeHealth>, kind: keyof NodeFindings): string[] {
  const byText = new Map<string, number[]>();
  for (const [node, { findings }] of nodes)
    for (const text of findings?.[kind] ?? []) byText.set(text, [...(byText.get(text) ?? []), node]);
  return [...byText].map(([text, numbers]) => `${formatNodeList(numbers)}: ${text}`);
}

/** Warnings about the atomic databases that refuse commands, or soon will, unless a warning about their application says why. */
function databaseWarnings(
  nodes: ReadonlyMap<number, NodeHealth>,
  ofApplications: ReadonlyMap<string, string>,
): string[] {
  const summaries = summarizeDatabases([...nodes.values()].flatMap(({ databases = [] }) => databases));
  return summaries.flatMap(({ database, name, limitState, isRestoring, memoryBytes, limitBytes, budgetBytes }) => {
    if (isRestoring) return `database ${name ?? database} refuses commands until a restore has finished it`;
    const application = budgetBytes === limitBytes ? undefined : name?.split('/')[0];
    if (limitState === undefined || (application !== undefined && ofApplications.has(application))) return [];
    const percent = Math.floor((100 * (memoryBytes ?? 0)) / (budgetBytes || 1));
    const state = `has reached ${limitState === 'near' ? `${percent} % of ` : ''}its limit, and refuses writes that do not fit`;
    if (application !== undefined)
      return `database ${name} ${state}: delete keys, or change its application with memdb app set ${application}`;
    const setting = budgetBytes === limitBytes ? `database.${database}.max_memory` : 'storage.max_memory';
    return `database ${name ?? database} ${state}: delete keys, raise ${setting}, or change database.${database}.eviction`;
  });
}

function hungDiskMessages(nodes: ReadonlyMap<number, NodeHealth>): string[] {
  return [...nodes].flatMap(([node, { hungSyncSeconds }]) =>
    hungSyncSeconds === undefined
      ? []
      : [
          `the disk of node ${node} has not finished a sync for ${hungSyncSeconds} s: check that disk, or replace the node`,
        ],
  );
}

/** One message for each running node that some serving nodes cannot reach, unless a start or a stop explains that. */
function unreachableNodeMessages(topology: WireTopology, nodes: ReadonlyMap<number, NodeHealth>): string[] {
  const settled = new Map([...nodes].filter(([, { listeningMs = CONNECTING_MS }]) => listeningMs >= CONNECTING_MS));
  return topology.nodes.flatMap(({ number, address }) => {
    const others = [...settled].filter(([, { serves, missing }]) => serves && missing.includes(number));
    if (!settled.has(number) || others.length === 0) return [];
    const who = formatNodeList(others.map(([other]) => other));
    return [`${who} cannot reach node ${number} at ${address}, although it runs: check the network between them`];
  });
}

/** A warning about the nodes that cannot purge, with a forecast for the limits that are reached first. */
function blockedTombstonePurgeWarnings(nodes: ReadonlyMap<number, NodeHealth>): string[] {
  const blocks = [...nodes].flatMap(([node, { purgeBlock }]) => (purgeBlock ? [{ node, ...purgeBlock }] : []));
  if (blocks.length === 0) return [];
  const forecasts = blocks
    .flatMap((block) => [block, ...(block.later ?? [])])
    .flatMap(({ limit, fullInSeconds }) => (fullInSeconds === undefined ? [] : { limit, fullInSeconds }))
    .sort((one, other) => one.fullInSeconds - other.fullInSeconds);
  const reached = forecasts
    .filter(({ limit }, at) => forecasts.findIndex((first) => first.limit === limit) === at)
    .slice(0, FORECASTS_MAX)
    .map(({ limit, fullInSeconds }) => `${limit} is reached in ${formatDuration(fullInSeconds)}`);
  const outlook =
    reached.length === 0 ? 'their memory does not grow now' : `at the present rate ${reached.join(', and ')}`;
  const what =
    'deleted and expired keys stay in memory while data moves, during an upgrade, and while a member is away (bring it back, or run memdb remove)';
  return [`${formatNodeList(blocks.map(({ node }) => node))}: ${what}; ${outlook}`];
}

function formatDuration(seconds: number): string {
  const units = [
    ['days', 86_400],
    ['hours', 3600],
    ['minutes', 60],
  ] as const;
  const [unit, length] = units.find(([, length]) => seconds >= 2 * length) ?? ['seconds', 1];
  return `${Math.floor(seconds / length)} ${unit}`;
}

/** A warning that names the nodes which block a format upgrade, if some node supports a higher format. */
function blockedUpgradeWarnings(topology: WireTopology, nodes: ReadonlyMap<number, NodeHealth>): string[] {
  const format = formatOf(topology);
  if (![...nodes.values()].some(({ formats }) => (formats?.known ?? 1) > format)) return [];
  const reasonOf = (node: NodeHealth | undefined): string | undefined => {
    if (node === undefined) return 'no answer';
    const { known = 1, offered = 1 } = node.formats ?? {};
    if (offered > format) return undefined;
    return known > format ? `cluster.format = ${offered}` : `version ${node.release ?? 'unknown'}`;
  };
  const byReason = new Map<string, number[]>();
  for (const { number } of topology.nodes) {
    const reason = reasonOf(nodes.get(number));
    if (reason !== undefined) byReason.set(reason, [...(byReason.get(reason) ?? []), number]);
  }
  const holders = [...byReason].map(([reason, numbers]) => `${formatNodeList(numbers)} (${reason})`).join(', ');
  const why = holders === '' ? 'it switches once a node reaches all others' : `the switch is held back by ${holders}`;
  return [`the cluster still has format ${format}; ${why}`];
}

/** Warnings that name the nodes whose keys differ from those of most nodes. */
function differentKeysWarnings(nodes: ReadonlyMap<number, NodeHealth>): string[] {
  const byDigest = new Map<string | undefined, number[]>();
  for (const [node, { keysFile }] of nodes)
    byDigest.set(keysFile?.digest, [...(byDigest.get(keysFile?.digest) ?? []), node]);
  byDigest.delete(undefined);
  const [most, ...others] = [...byDigest.values()].sort((one, other) => other.length - one.length);
  return others.map(
    (group) =>
      `${formatNodeList(group)}: the keys differ from those of ${formatNodeList(most)}; give all nodes the same keys file, and look for reload-failed in their logs`,
  );
}

/** Warnings while only some nodes encrypt their logs, or with different keys, and while the last backup is not encrypted. */
function encryptionWarnings(nodes: ReadonlyMap<number, NodeHealth>): string[] {
  const byKey = new Map<string, number[]>();
  for (const [node, { encryption }] of nodes) {
    const key = encryption === undefined ? 'no key' : `key ${encryption.key}`;
    byKey.set(key, [...(byKey.get(key) ?? []), node]);
  }
  const warnings: string[] = [];
  if (byKey.size > 1) {
    const groups = [...byKey].map(([key, numbers]) => `${key} on ${formatNodeList(numbers)}`).join('; ');
    warnings.push(
      `the encryption keys differ (${groups}): give all nodes the same key file, and restart one at a time`,
    );
  }
  const [newest] = [...nodes.values()]
    .filter(({ encryption, lastBackupAtMs }) => encryption !== undefined && lastBackupAtMs !== undefined)
    .sort((one, other) => (other.lastBackupAtMs ?? 0) - (one.lastBackupAtMs ?? 0));
  if (newest?.encryption?.isLastBackupEncrypted === false)
    warnings.push('the data on disk is encrypted, but the last backup is not: give memdb backup --encrypt-to');
  return warnings;
}

function formatNodeList(numbers: readonly number[]): string {
  const more = numbers.length > LISTED_NODES_MAX ? ` and ${numbers.length - LISTED_NODES_MAX} more` : '';
  return `${numbers.length === 1 ? 'node' : 'nodes'} ${numbers.slice(0, LISTED_NODES_MAX).join(', ')}${more}`;
}

/** The body of a `ping` that asks whether the node can serve. */
export const PROBE_BYTE = 0x3f;
