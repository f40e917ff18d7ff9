import { type Client, type ClusterTopology, MemDbError } from '@memdb/client';
import type { PromotionRequest, WireNode } from '@memdb/protocol';
import { databasesIn, nameOfDatabase } from '../../cluster/reconfiguration/partition-contents.js';
import { type Loss, lossOf, promotionRefusal } from '../../cluster/reconfiguration/promotion.js';
import { formatNodeList } from '../../model/away-text.js';
import { withApplications } from '../../provisioning/reconfiguration-room.js';
import { CliError, ExitCode } from '../../terminal/cli-error.js';
import { fetchNodeReports, type NodeReports, unfencedNodes } from '../cluster/nodes.js';

/** A node is asked this often to begin a promotion, with this pause. */
const [ATTEMPTS_MAX, PAUSE_MS] = [150, 200];

/** What the nodes that answer say about a cluster that has lost the others. */
export interface LossSurvey extends Loss {
  readonly topology: ClusterTopology;
  readonly reports: NodeReports;
  readonly lost: readonly WireNode[];
  readonly survivors: readonly WireNode[];
  /** Whether an earlier command has fenced all lost nodes already. */
  readonly hasBegun: boolean;
}

export interface SurveyOptions {
  /** Whether a node is to be given up. */
  readonly isLost: (node: WireNode, answers: boolean) => boolean;
  readonly timeoutMs?: number | undefined;
}

/** Asks all nodes, and works out what the loss means in the newest epoch that any of them is in. */
export async function surveyLoss(client: Client, known: ClusterTopology, options: SurveyOptions): Promise<LossSurvey> {
  const answers = await fetchNodeReports(client, known, options.timeoutMs);
  // A new node may have the address of a lost one.
  const reports: NodeReports = new Map(
    known.nodes.map(({ number, uuid }) => [
      number,
      answers.get(number)?.uuid === uuid ? answers.get(number) : undefined,
    ]),
  );
  const ahead = known.nodes.find(({ number }) => (reports.get(number)?.epoch ?? 0) > known.epoch);
  if (ahead !== undefined) return await surveyLoss(client, await client.admin.topology(ahead.number), options);
  const unfenced = unfencedNodes(known, reports);
  const survivors = unfenced.filter((node) => !options.isLost(node, reports.get(node.number) !== undefined));
  const lost = known.nodes.filter((node) => !survivors.includes(node));
  const hasBegun = lost.length > 0 && survivors.length === unfenced.length;
  return {
    ...lossOf(
      known,
      lost.map(({ number }) => number),
    ),
    topology: withApplications(known, reports),
    reports,
    lost,
    survivors,
    hasBegun,
  };
}

function requestOf({ topology, lost }: LossSurvey, acceptsEmpty: boolean): PromotionRequest {
  return { epoch: topology.epoch, lost: lost.map(({ number }) => number), acceptsEmpty };
}

/** Throws `CliError` unless the survivors may give up the lost nodes. */
export function checkSurvey(survey: LossSurvey, acceptsEmpty: boolean): void {
  const { topology, reports, survivors } = survey;
  const members = survivors.filter(({ standing }) => standing !== 'joining');
  const silent = members.filter(({ number }) => reports.get(number) === undefined);
  if (silent.length > 0) throw notPromoted(`no answer from ${formatNodeList(silent)}; every node that stays must run`);
  // A node that waits to be admitted has links, but counts as unreachable.
  const serving = members.filter(({ number }) => reports.get(number)?.ready === true);
  const apart = serving.filter((one) =>
    serving.some(({ number }) => reports.get(number)?.missing.includes(one.number)),
  );
  if (apart.length > 0)
    throw notPromoted(`some nodes that stay cannot reach ${formatNodeList(apart)}; repair the network between them`);
  const behind = members.filter(({ number }) => reports.get(number)?.epoch !== topology.epoch);
  const unfenced = unfencedNodes(topology, reports);
  const answers = (node: number): boolean =>
    unfenced.some(({ number }) => number === node) &&
    (reports.get(node) !== undefined ||
      members.some(({ number }) => reports.get(number)?.missing.includes(node) === false));
  if (behind.length > 0)
    throw notPromoted(
      `epoch ${topology.epoch} has not reached ${formatNodeList(behind)}; the nodes that stay must reach each other, and the others must be gone`,
    );
  const refusal = promotionRefusal(topology, requestOf(survey, acceptsEmpty), answers);
  if (refusal !== undefined) throw notPromoted(refusal);
  const dropped = droppedDatabasesOf(survey);
  if (dropped.length > 0 && !acceptsEmpty)
    throw notPromoted(
      `${droppedDatabasesText(topology, dropped)}. Bring a lost node back, or add --accept-empty to go on without those keys`,
    );
}

/** The atomic databases of which no survivor has a copy, since it has dropped its outdated one (docs/reference/memory.md#catching-up-when-full). */
export function droppedDatabasesOf({ topology, survivors, reports, stranded }: LossSurvey): number[] {
  const kept = survivors.flatMap(({ number }) => reports.get(number) ?? []);
  return databasesIn(topology, stranded).filter(
    (database) =>
      kept.some(({ lag }) => lag?.dropped?.includes(database)) &&
      !kept.some(({ atomicDatabases }) => atomicDatabases?.some((one) => one.database === database)),
  );
}

export function droppedDatabasesText(topology: ClusterTopology, dropped: readonly number[]): string {
  const names = dropped.map((database) => nameOfDatabase(topology, database)).join(', ');
  return `no copy of database ${names} is left: a node that stays has dropped its outdated one for lack of memory, and has not fetched the current one`;
}

export function notPromoted(message: string): CliError {
  return new CliError('not-promoted', ExitCode.failed, message);
}

/**
 * Has the first surviving member fence the lost nodes, and returns the topology in which it has. A repeated command asks
 * the same node, so it cannot make a second epoch.
 */
export async function fenceLostNodes(
  client: Client,
  survey: LossSurvey,
  acceptsEmpty: boolean,
  pause: (ms: number) => Promise<void>,
): Promise<ClusterTopology> {
  const request = requestOf(survey, acceptsEmpty);
  const promoter = Math.min(
    ...survey.survivors.filter(({ standing }) => standing === 'member').map(({ number }) => number),
  );
  for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
    const failure = await client.admin
      .promote(promoter, request)
      .catch((error) => (error instanceof MemDbError ? error : Promise.reject(error)));
    await pause(PAUSE_MS);
    const fenced = ((await client.admin.status(promoter)).fenced ?? []) as number[];
    const topology = await client.admin.topology(promoter);
    if (topology.nodes.every(({ number }) => fenced.includes(number) || !request.lost.includes(number)))
      return topology;
    if (failure?.code === 'bad-request') throw notPromoted(failure.message);
  }
  throw new MemDbError(
    'timeout',
    `Node ${promoter} has not entered the new epoch, and may still do so. See that its disk has room, and run the command again.`,
  );
}
