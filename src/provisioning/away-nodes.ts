import type { Client, ClusterTopology } from '@memdb/client';
import { impossibleRemovalText } from '../cluster/reconfiguration/impossible-removal.js';
import { lossOf } from '../cluster/reconfiguration/promotion.js';
import { formatNodeList, lostMajorityText } from '../model/away-text.js';
import { CliError, ExitCode } from '../terminal/cli-error.js';
import { isMissedBy, readStatuses } from './node-statuses.js';

const PROBE_MS = 1000;
const LAST_CALL_MS = 250;

/** The nodes for which a command need not wait. */
export interface AwayNodes {
  readonly numbers: readonly number[];
  /** Names them, and says what to do. Undefined while every partition has its majority. */
  readonly advice: string | undefined;
}

const NONE: AwayNodes = { numbers: [], advice: undefined };

/** Finds, within about a second, the nodes that answer neither this client nor the first node that does. */
export async function findAwayNodes(client: Client): Promise<AwayNodes> {
  const nodes = (client.topology?.nodes ?? []).map(({ number }) => number);
  const { statuses } = await readStatuses(client, nodes, PROBE_MS);
  const first = statuses.find(({ fenced }) => fenced?.length) ?? statuses.at(0);
  if (first === undefined) return NONE;
  const { fenced = [] } = first;
  const numbers = nodes.filter((node) => isMissedBy(first, node) && !statuses.some(({ number }) => number === node));
  if (numbers.length === 0) return NONE;
  const topology = await client.admin.topology(first.number, { timeoutMs: PROBE_MS }).catch(() => undefined);
  if (topology === undefined || adviceFor(topology, numbers, fenced) === undefined)
    return { numbers, advice: undefined };
  // The others' word is not enough for a refusal: a node that is cut off from them may only have answered after them.
  const late = await Promise.all(numbers.map((node) => readStatuses(client, [node], LAST_CALL_MS)));
  const silent = numbers.filter((_, at) => late[at].statuses.length === 0);
  return { numbers: silent, advice: adviceFor(topology, silent, fenced) };
}

function adviceFor(topology: ClusterTopology, away: readonly number[], fenced: readonly number[]): string | undefined {
  if (lossOf(topology, away).stranded.length === 0) return undefined;
  const dead = away.find((node) => !fenced.includes(node) && topology.owners.includes(node));
  if (dead !== undefined) return impossibleRemovalText(topology, dead, (node) => !away.includes(node));
  const given = topology.nodes.filter(({ number }) => fenced.includes(number));
  return `the cluster is rebuilding the partitions of ${formatNodeList(given)}; memdb status shows when it is done`;
}

/** Throws `CliError`, whose message begins with `outcome`, if some partition has lost its majority. */
export async function requireAllPartitions(client: Client, outcome: string): Promise<AwayNodes> {
  const away = await findAwayNodes(client);
  if (away.advice === undefined) return away;
  const message = `${outcome}, because it needs a majority of the replicas of each key. ${away.advice}`;
  throw new CliError('nodes-missing', ExitCode.unreachable, message);
}

/** Throws `CliError`, whose message begins with `outcome`, if too many nodes are away to decide an epoch. */
export async function requireMajority(client: Client, outcome: string): Promise<void> {
  const { numbers } = await findAwayNodes(client);
  if (numbers.length === 0) return;
  const { nodes } = await client.admin.topology(undefined, { timeoutMs: PROBE_MS });
  const advice = lostMajorityText(nodes, (node) => numbers.includes(node));
  if (advice !== undefined) throw new CliError('nodes-missing', ExitCode.unreachable, `${outcome}: ${advice}`);
}
