import { copiesLost, formatOf, type WireTopology } from './topology.js';

/** How much of one limit a node uses: an entry of `limits` in the answer to `status`. */
export interface LimitReport {
  /** `max_memory`, `max_entries`, `log`, `disk`, `max_connections` or `container`. Later releases may add others. */
  readonly name: string;
  readonly unit: 'bytes' | 'keys' | 'connections';
  readonly used: number;
  readonly max: number;
  /** `reached`: the node refuses writes because of it, or connections if that is the unit. */
  readonly state: 'ok' | 'near' | 'reached';
  /** The node evicts keys to stay within this limit, so being full is its normal state. */
  readonly evicts: boolean;
  /** Describes the limit and the remedy; empty in state `ok`. */
  readonly message: string;
}

/** The cluster formats of a node: `formats` in the answer to `status`. */
export interface NodeFormats {
  /** The highest format that the node's version supports. */
  readonly known: number;
  /** The highest format that the node allows; below `known` if the setting `cluster.format` caps it. */
  readonly offered: number;
}

/** `purgeBlock` in the answer to `status`: the node has deleted or expired keys that it cannot purge. */
export interface PurgeBlock {
  /** Set while the node's memory grows: the limit that it will reach first, and when at the current rate. */
  readonly limit?: string | undefined;
  readonly fullInSeconds?: number | undefined;
}

/** The health that a reachable node reports about itself. */
export interface NodeHealth {
  /** False while it starts or joins. */
  readonly serves: boolean;
  /** The members that it cannot reach. */
  readonly missing: readonly number[];
  /** Empty for a release that does not report them. */
  readonly limits: readonly LimitReport[];
  readonly release?: string | undefined;
  /** Undefined for version 0.1.0, which knows only format 1. */
  readonly formats?: NodeFormats | undefined;
  readonly purgeBlock?: PurgeBlock | undefined;
}

export interface ClusterHealth {
  /** `critical`: some keys cannot be written at quorum. `degraded`: replicas are missing or a node refuses requests. */
  readonly level: 'ok' | 'degraded' | 'critical';
  /** Partitions with a replica that does not serve, or that another replica cannot reach. */
  readonly underReplicated: number;
  /** Partitions of which no replica reaches a majority. */
  readonly unavailable: number;
  /** Partitions that have a quorum, but a majority of whose replicas refuse writes at a limit. */
  readonly unwritable: number;
  /** How many replicas each key has lost because nodes left the cluster. */
  readonly copiesLost: number;
  /** Messages about limits that are reached, and about nodes that answer but cannot reach each other. */
  readonly problems: readonly string[];
  /** Messages about limits that are near, blocked purges and an unfinished upgrade. They do not change the level. */
  readonly warnings: readonly string[];
}

/** A message lists this many nodes and only counts the rest. */
const NAMED_MAX = 5;

/** The health of a cluster, for the command line and the manager. `nodes` has the nodes that answered, by number. */
export function clusterHealth(topology: WireTopology, nodes: ReadonlyMap<number, NodeHealth>): ClusterHealth {
  const serves = (node: number): boolean => nodes.get(node)?.serves === true;
  const reaches = (from: number, to: number): boolean => nodes.has(to) && !nodes.get(from)?.missing.includes(to);
  const takesWrites = (node: number): boolean =>
    serves(node) && !nodes.get(node)?.limits.some(({ state, unit }) => state === 'reached' && unit !== 'connections');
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
  const problems = [...limitTexts(nodes, 'reached'), ...unreachableTexts(topology, nodes)];
  // A member that is leaving owns nothing, and may still hold the only copy of a write. A joining one holds none.
  const isAnyDown = topology.nodes.some(({ number, standing }) => standing !== 'joining' && !serves(number));
  const isDegraded = isAnyDown || underReplicated + lost + problems.length > 0;
  const level = unavailable + unwritable > 0 ? 'critical' : isDegraded ? 'degraded' : 'ok';
  const warnings = [...limitTexts(nodes, 'near'), ...purgeTexts(nodes), ...upgradeTexts(topology, nodes)];
  return { level, underReplicated, unavailable, unwritable, copiesLost: lost, problems, warnings };
}

/** The limit in the worst state, and among those the fullest. Limits on data rank above the limit on connections. */
export function tightestLimit<Limit extends LimitReport>(limits: readonly Limit[]): Limit | undefined {
  const urgency = ({ state, unit, used, max }: LimitReport): number =>
    ['ok', 'near', 'reached'].indexOf(state) * 3 +
    Math.min(1, used / Math.max(1, max)) -
    (unit === 'connections' ? 1 : 0);
  return limits.toSorted((a, b) => urgency(b) - urgency(a))[0];
}

function replicasOf({ owners, replicas }: Pick<WireTopology, 'owners' | 'replicas'>, partition: number): number[] {
  return [...owners.subarray(partition * replicas, (partition + 1) * replicas)];
}

function isMajority(owners: readonly number[], counts: (node: number) => boolean): boolean {
  return owners.filter(counts).length > owners.length / 2;
}

/** One message for each limit in that state, with the figures of the fullest node. */
function limitTexts(nodes: ReadonlyMap<number, NodeHealth>, state: LimitReport['state']): string[] {
  const found = [...nodes].flatMap(([node, { limits }]) =>
    limits.filter((limit) => limit.state === state).map((limit) => ({ node, limit })),
  );
  return [...new Set(found.map(({ limit }) => limit.name))].map((name) => {
    const same = found.filter(({ limit }) => limit.name === name);
    return `${nodesText(same.map(({ node }) => node))}: ${tightestLimit(same.map(({ limit }) => limit))?.message}`;
  });
}

/** One message for each running node that some serving nodes cannot reach. */
function unreachableTexts(topology: WireTopology, nodes: ReadonlyMap<number, NodeHealth>): string[] {
  return topology.nodes.flatMap(({ number, address }) => {
    const others = [...nodes].filter(([, { serves, missing }]) => serves && missing.includes(number));
    if (!nodes.has(number) || others.length === 0) return [];
    const who = nodesText(others.map(([other]) => other));
    return [`${who} cannot reach node ${number} at ${address}, although it runs: check the network between them`];
  });
}

/** A warning about the nodes that cannot purge, with a forecast for the one that runs out of memory first. */
function purgeTexts(nodes: ReadonlyMap<number, NodeHealth>): string[] {
  const blocks = [...nodes].flatMap(([node, { purgeBlock }]) => (purgeBlock ? [{ node, ...purgeBlock }] : []));
  if (blocks.length === 0) return [];
  const never = Number.MAX_SAFE_INTEGER;
  const [{ limit, fullInSeconds }] = blocks.toSorted((a, b) => (a.fullInSeconds ?? never) - (b.fullInSeconds ?? never));
  const outlook =
    fullInSeconds === undefined
      ? 'their memory does not grow now'
      : `at the present rate ${limit} is reached in ${durationText(fullInSeconds)}`;
  const what =
    'deleted and expired keys stay in memory until every member is back or removed, and moves and upgrades end';
  return [`${nodesText(blocks.map(({ node }) => node))}: ${what}; ${outlook}`];
}

function durationText(seconds: number): string {
  const units = [
    ['days', 86_400],
    ['hours', 3600],
    ['minutes', 60],
  ] as const;
  const [unit, length] = units.find(([, length]) => seconds >= 2 * length) ?? ['seconds', 1];
  return `${Math.floor(seconds / length)} ${unit}`;
}

/** A warning that names the nodes which block a format upgrade, if some node supports a higher format. */
function upgradeTexts(topology: WireTopology, nodes: ReadonlyMap<number, NodeHealth>): string[] {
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
  const holders = [...byReason].map(([reason, numbers]) => `${nodesText(numbers)} (${reason})`).join(', ');
  const cost = format === 1 ? ', in which upgraded nodes purge no deletions' : '';
  const why = holders === '' ? 'it switches once a node reaches all others' : `the switch is held back by ${holders}`;
  return [`the cluster still has format ${format}${cost}; ${why}`];
}

function nodesText(numbers: readonly number[]): string {
  const more = numbers.length > NAMED_MAX ? ` and ${numbers.length - NAMED_MAX} more` : '';
  return `${numbers.length === 1 ? 'node' : 'nodes'} ${numbers.slice(0, NAMED_MAX).join(', ')}${more}`;
}
