import type { Client, ClusterTopology } from '@memdb/client';
import { impossibleRemovalText } from '../cluster/reconfiguration/impossible-removal.js';
import { lossOf } from '../cluster/reconfiguration/promotion.js';
import { formatNodeList } from '../model/away-text.js';
import { CliError, ExitCode } from '../terminal/cli-error.js';

const PROBE_MS = 1000;

/** The nodes for which a command need not wait. */
export interface AwayNodes {
  readonly numbers: readonly number[];
  /** Names them, and says what to do. Undefined while every partition has its majority. */
  readonly advice: string | undefined;
}

interface PeerStatus {
  readonly number: number;
  readonly members?: readonly { readonly number: number; readonly reachable?: boolean }[];
  readonly fenced?: readonly number[];
}

const NONE: AwayNodes = { numbers: [], advice: undefined };

/** Finds, within about a second, the nodes that answer neither this client nor the first node that does. */
export async function findAwayNodes(client: Client): Promise<AwayNodes> {
  const ask = async (node: number): Promise<PeerStatus> =>
    (await client.admin.status(node, { timeoutMs: PROBE_MS })) as unknown as PeerStatus;
  const answers = new Map((client.topology?.nodes ?? []).map(({ number }) => [number, ask(number)]));
  const first = await Promise.any(answers.values()).catch(() => undefined);
  if (first === undefined) return NONE;
  const { members = [], fenced = [] } = first;
  const suspects = [...answers.keys()].filter(
    (node) => fenced.includes(node) || members.some(({ number, reachable }) => number === node && reachable === false),
  );
  const outcomes = await Promise.allSettled(suspects.map((node) => answers.get(node)));
  const numbers = suspects.filter((_, at) => outcomes[at].status === 'rejected');
  if (numbers.length === 0) return NONE;
  const topology = await client.admin.topology(first.number, { timeoutMs: PROBE_MS }).catch(() => undefined);
  return { numbers, advice: topology && adviceFor(topology, numbers, fenced) };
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
