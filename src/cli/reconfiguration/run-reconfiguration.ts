import type { Client, ClusterChange, ClusterTopology } from '@memdb/client';
import { isTakenUp, MemDbError, placementOf, serversOf, unwrapText } from '@memdb/protocol';
import type { Command } from 'commander';
import { isConnecting } from '../../cluster/epochs/epoch-roles.js';
import { joiningAddresses } from '../../cluster/reconfiguration/former-selves.js';
import { finishedStepsOf } from '../../cluster/reconfiguration/steps.js';
import { awaitedNodesOf, blockingNodesText } from '../../model/away-text.js';
import { CliError, ExitCode } from '../../terminal/cli-error.js';
import type { JsonValue } from '../../terminal/json-value.js';
import { formatBytesCompact } from '../../terminal/text-table.js';
import { addDataOptions, type DataOptions, withAdmin } from '../cluster/connection.js';
import {
  fetchNodeReports,
  type NodeReports,
  nodesOfSameServer,
  totalTransferProgress,
  unfencedNodes,
  unreachableNodes,
} from '../cluster/nodes.js';
import { type CliContext, confirm } from '../context/cli-context.js';
import { queuedReconfigurations, supersedeQueuedRequests } from './queued-requests.js';

export interface ReconfigurationOptions extends DataOptions {
  readonly yes?: boolean;
  readonly wait: boolean;
}

/** A reconfiguration that the user requests. */
export interface ReconfigurationPlan {
  readonly request: ClusterChange;
  /** Further requests. They are sent together with `request`, so that all begin in one reconfiguration. */
  readonly alongside?: readonly ClusterChange[];
  /** Begins the reconfiguration in another way than by its requests, and returns the topology that has it. */
  readonly begin?: () => Promise<ClusterTopology>;
  /** Further fields of the result under `--json`. */
  readonly details?: Readonly<Record<string, JsonValue>>;
  /** Throws if the reconfiguration must not begin. It runs again after a prompt, which may have stood for long. */
  readonly check?: () => Promise<void>;
  /** The confirmation prompt; undefined if none is needed. */
  readonly question: string | undefined;
  /** Whether the reconfiguration is complete. Called only after it has begun, which it had in `taken`. */
  readonly isDone: (topology: ClusterTopology, taken?: ClusterTopology) => boolean;
  /**
   * For a request that acts on the reconfiguration in progress (pause, abort): returns an error message if the
   * reconfiguration ended before the request took effect, otherwise undefined.
   */
  readonly tooLate?: (topology: ClusterTopology) => string | undefined;
  /** The address of the node that the reconfiguration removes. */
  readonly leaves?: string;
  /** The messages for a reconfiguration that is complete, and for one that has only begun. */
  readonly done: string | ((topology: ClusterTopology) => string);
  readonly begun: string;
}

/** Time between polls. Each poll repeats the request until the topology shows the reconfiguration. */
const POLL_MS = 500;

export const FINISHED_STEPS_STAY = 'its finished steps stay, and memdb rebalance evens the data out';

/** Adds the options of all commands that reconfigure the cluster. */
export function addReconfigurationOptions(command: Command): Command {
  return addDataOptions(command)
    .option('--yes', 'do not ask')
    .option('--no-wait', 'do not wait until it is done: only until it has begun');
}

/**
 * Requests a reconfiguration and reports its progress until it ends. `plan` gives undefined if there is nothing to do,
 * and has then reported that.
 */
export async function runReconfiguration(
  context: CliContext,
  options: ReconfigurationOptions,
  plan: (client: Client, topology: ClusterTopology) => ReconfigurationPlan | Promise<ReconfigurationPlan | undefined>,
): Promise<void> {
  await withAdmin(context, options, async (client) => {
    const topology = await client.admin.topology();
    const asked = await plan(client, topology);
    if (asked === undefined) return;
    const { question, check } = asked;
    await check?.();
    if (question !== undefined) await confirm(question, options.yes === true, context);
    if (question !== undefined && options.yes !== true) await check?.();
    context.mayWrite = true;
    if (asked.begin === undefined && !isPauseResumeOrAbort(asked.request))
      await supersedeQueuedRequests(client, topology, asked.request);
    const last = await new ReconfigurationFollower(context, client, asked).follow(options.wait);
    // Only a URL that the user gave needs advice, not the one from the file of a development cluster.
    const url = options.url ?? context.io.environment.MEMDB_URL ?? '';
    if (asked.leaves === undefined || url === '' || !asked.isDone(last)) return;
    const advice = urlUpdateAdvice(url, last, asked.leaves);
    if (advice !== undefined) context.report.note(advice);
  });
}

/** Requests a reconfiguration and polls the topology to follow it. */
class ReconfigurationFollower {
  readonly #context: CliContext;
  readonly #client: Client;
  readonly #plan: ReconfigurationPlan;
  #lastPrinted = '';

  constructor(context: CliContext, client: Client, asked: ReconfigurationPlan) {
    this.#context = context;
    this.#client = client;
    this.#plan = asked;
  }

  /**
   * Requests the reconfiguration and waits until it is complete or, if `waits` is false, until it has begun. Returns
   * the topology at that point.
   */
  async follow(waits: boolean): Promise<ClusterTopology> {
    const { request, alongside = [], isDone, done, begun } = this.#plan;
    const { report } = this.#context;
    const taken = await (this.#plan.begin?.() ?? this.#requestUntilBegun());
    const late = this.#plan.tooLate?.(taken);
    if (late !== undefined) throw new CliError('no-change', ExitCode.failed, late);
    let topology = taken;
    while (waits && !isDone(topology, taken)) {
      // A reconfiguration that is neither pending nor complete was aborted.
      if ([request, ...alongside].some((each) => isAborted(taken, topology, each))) {
        throw new CliError('change-aborted', ExitCode.failed, abortedText(topology, request));
      }
      await this.#printProgress(topology);
      await this.#context.io.pause(POLL_MS);
      topology = await this.#fetchNewestTopology(topology);
    }
    const isOver = isDone(topology, taken);
    const text = isOver ? done : begun;
    report.result(
      { change: request.kind, epoch: topology.epoch, done: isOver, ...this.#plan.details },
      `${typeof text === 'string' ? text : text(topology)}\n`,
    );
    return topology;
  }

  async #requestUntilBegun(): Promise<ClusterTopology> {
    const { request, alongside = [] } = this.#plan;
    const openIn = (topology: ClusterTopology): ClusterChange[] =>
      [request, ...alongside].filter((each) => !isTakenUp(topology, each));
    let isAccepted = false;
    for (;;) {
      const topology = await this.#client.admin.topology();
      const open = openIn(topology);
      if (open.length === 0) return topology;
      try {
        await Promise.all(open.map((each) => this.#client.admin.change(each)));
        isAccepted = true;
        this.#context.partlyDone = 'the cluster has accepted the change; `memdb status` shows what became of it';
      } catch (error) {
        if (!(error instanceof MemDbError) || !isAccepted) throw error;
        // A repeated request is refused if the reconfiguration has begun meanwhile, or has become impossible.
        const now = await this.#client.admin.topology();
        if (openIn(now).length === 0) return now;
        if (!error.retryable) throw error;
      }
      await this.#printWaitReason(topology);
      await this.#context.io.pause(POLL_MS);
    }
  }

  /** Prints why the requested reconfiguration has not begun. */
  async #printWaitReason(topology: ClusterTopology): Promise<void> {
    const { request } = this.#plan;
    if (isPauseResumeOrAbort(request) || request.kind === 'set') return;
    const { pending } = topology;
    // A reconfiguration does not wait for the node that it takes out. An earlier one does, except after `remove`.
    const letsGo = request.kind === 'remove' || (pending === undefined && /^(leave|replace)$/.test(request.kind));
    const reports = await fetchNodeReports(this.#client, topology);
    const going = queuedReconfigurations(reports).flatMap((other) => (other.kind === 'remove' ? [other.node] : []));
    if (letsGo && 'node' in request) {
      const server = nodesOfSameServer(topology, request.node);
      const isAway = server.every((node) => reports.get(node) === undefined);
      going.push(...(isAway ? server : [request.node]));
    }
    const awaited = awaitedNodesOf(topology).filter((replica) => !going.includes(replica));
    if (this.#printUnreachable(topology, reports, awaited)) return;
    if (pending !== undefined) this.#print('another change is pending; waiting');
    else if (request.kind === 'replace') this.#printSuccessor(topology, reports);
  }

  #printSuccessor({ epoch }: ClusterTopology, reports: NodeReports): void {
    // The replacement may have begun since the topology was read, and its successor then waits no longer.
    if ([...reports.values()].some((report) => (report?.epoch ?? 0) > epoch)) return;
    const waiting = joiningAddresses(queuedReconfigurations(reports));
    this.#print(
      waiting.length === 0
        ? 'waiting for a new node: start one with an empty data directory'
        : `a new node waits at ${waiting.join(' and at ')}`,
    );
  }

  /** Fetches the topology and returns the newer of it and `last`. Tolerates nodes that are briefly unreachable. */
  async #fetchNewestTopology(last: ClusterTopology): Promise<ClusterTopology> {
    try {
      const topology = await this.#client.admin.topology();
      return topology.epoch > last.epoch ? topology : last;
    } catch (error) {
      if (error instanceof MemDbError && error.retryable) return last;
      throw error;
    }
  }

  async #printProgress(topology: ClusterTopology): Promise<void> {
    if (topology.pending?.isPaused === true) {
      this.#print('the change is paused; memdb change resume lets it go on');
      return;
    }
    const reports = await fetchNodeReports(this.#client, topology);
    const leaving = topology.nodes.filter(({ standing }) => standing === 'departing').map(({ number }) => number);
    if (this.#printUnreachable(topology, reports, topology.pending === undefined ? leaving : awaitedNodesOf(topology)))
      return;
    const { filled, partitions, bytesTaken } = totalTransferProgress(reports);
    if (topology.pending !== undefined) {
      const step = stepText(topology);
      if (step !== '' && isConnecting(topology)) return;
      this.#print(
        `${step}${filled} of ${partitions} partition replicas are transferred, ${formatBytesCompact(bytesTaken)} moved`,
      );
    } else this.#print('the new replicas serve all partitions; the remaining data is being handed over');
  }

  /** Prints which of the awaited nodes are unreachable. Returns false if none is. */
  #printUnreachable(topology: ClusterTopology, reports: NodeReports, awaited: Iterable<number>): boolean {
    const numbers = new Set(awaited);
    const away = new Set(unreachableNodes(topology, reports).map(({ number }) => number));
    const text = blockingNodesText({
      nodes: unfencedNodes(topology, reports),
      isAway: (node) => away.has(node),
      isAwaited: (node) => numbers.has(node),
      isPending: topology.pending !== undefined,
      joiningAt: joiningAddresses(queuedReconfigurations(reports)),
    });
    if (text !== undefined) this.#print(`the change waits: ${text}`);
    return text !== undefined;
  }

  #print(text: string): void {
    if (text === this.#lastPrinted) return;
    this.#lastPrinted = text;
    this.#context.report.note(text);
  }
}

/** Names the pending step, if the reconfiguration has several. */
function stepText(topology: ClusterTopology): string {
  const finished = finishedStepsOf(topology);
  if (finished !== undefined) return `step ${finished + 1}: `;
  return placementOf(topology) === 'partial' ? 'last step: ' : '';
}

function isAborted(taken: ClusterTopology, topology: ClusterTopology, request: ClusterChange): boolean {
  if (taken.pending === undefined) return false;
  return topology.pending?.begun !== taken.pending.begun && !isTakenUp(topology, request);
}

/** A removal ends early if it is aborted or if its node comes back. */
function abortedText(topology: ClusterTopology, request: ClusterChange): string {
  const stays = /^(remove|replace)$/.test(request.kind) && 'node' in request ? request.node : 0;
  return topology.nodes.some(({ number }) => number === stays)
    ? `node ${stays} stays: it is back, or the change was aborted`
    : `the change was aborted; ${placementOf(topology) === 'partial' ? FINISHED_STEPS_STAY : 'everything is as it was'}`;
}

function isPauseResumeOrAbort({ kind }: ClusterChange): boolean {
  return kind === 'pause' || kind === 'resume' || kind === 'abort';
}

/**
 * Maximum number of servers in the connection URL that is suggested after a node has left. One live server suffices.
 */
const SUGGESTED_URL_SERVERS_MAX = 5;

/**
 * Advice to update URLs and `cluster.seeds` that still name the address of a node that has left. Undefined if another
 * node has that address now. The secret of the URL is not printed.
 *
 * @example newUrlText('memdb://app:0Jm…@h1:1,h2:1/?tls=true', topology, 'h2:1')
 */
export function urlUpdateAdvice(url: string, { nodes }: ClusterTopology, gone: string): string | undefined {
  const members = nodes.filter(({ standing }) => standing === 'member');
  const match = /^(memdb:\/\/[^:@]*):[^@]*@[^/?]*(.*)$/is.exec(unwrapText(url));
  if (members.some(({ address }) => address === gone) || match === null) return undefined;
  const addresses = serversOf(members)
    .slice(0, SUGGESTED_URL_SERVERS_MAX)
    .map(([first]) => first.address)
    .join(',');
  const [, key, parameters] = match;
  return `No node is at ${gone} any more. Where a URL or cluster.seeds names it, write the nodes that there are:\n  ${key}:SECRET@${addresses}${parameters}`;
}
