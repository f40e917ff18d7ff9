import type { Client, ClusterChange, ClusterTopology } from '@memdb/client';
import { isTakenUp, MemDbError, serversOf, unwrapText } from '@memdb/protocol';
import type { Command } from 'commander';
import { hindranceText } from '../../model/away-text.js';
import { addDataOptions, type DataOptions, withAdmin } from '../cluster/connection.js';
import { askNodes, awayNodes, type Reports, serverWith, totalTransfer } from '../cluster/nodes.js';
import { type CliContext, confirm } from '../context/cli-context.js';
import { CliError, ExitCode } from '../context/cli-error.js';
import { roundBytes } from '../context/text-table.js';
import { overrule, waitingChanges } from './waiting-changes.js';

export interface ChangeOptions extends DataOptions {
  readonly yes?: boolean;
  readonly wait: boolean;
}

/** One change that a person asks for. */
export interface AskedChange {
  readonly request: ClusterChange;
  /** Undefined if it needs no confirmation. */
  readonly question: string | undefined;
  /** Whether it is done, once it was taken up. */
  readonly isDone: (topology: ClusterTopology) => boolean;
  /** Why it came too late, where what was asked for can be overtaken; undefined when it did not. */
  readonly tooLate?: (topology: ClusterTopology) => string | undefined;
  /** Address of the node that goes. */
  readonly leaves?: string;
  /** What is said in the end, and when it was only taken up. */
  readonly done: string;
  readonly begun: string;
}

/** Between two looks at the cluster; it is asked again each time, until the change shows. */
const LOOK_MS = 500;

/** Options that every command takes that changes the cluster. */
export function addChangeOptions(command: Command): Command {
  return addDataOptions(command)
    .option('--yes', 'do not ask')
    .option('--no-wait', 'do not wait until it is done: only until it has begun');
}

/** Asks for a change and follows it to its end. */
export async function runChange(
  context: CliContext,
  options: ChangeOptions,
  plan: (client: Client, topology: ClusterTopology) => AskedChange | Promise<AskedChange>,
): Promise<void> {
  await withAdmin(context, options, async (client) => {
    const topology = await client.admin.topology();
    const asked = await plan(client, topology);
    const { question } = asked;
    if (question !== undefined) await confirm(question, options.yes === true, context);
    context.mayWrite = true;
    if (!isAboutPending(asked.request)) await overrule(client, topology, asked.request);
    const last = await new ChangeFollower(context, client, asked).follow(options.wait);
    // The file of a development cluster has its URL, and is kept up to date.
    const url = options.url ?? context.io.environment.MEMDB_URL ?? '';
    if (asked.leaves === undefined || url === '' || !asked.isDone(last)) return;
    const advice = newUrlText(url, last, asked.leaves);
    if (advice !== undefined) context.report.note(advice);
  });
}

/** What becomes of a change, as the epochs show it. */
class ChangeFollower {
  readonly #context: CliContext;
  readonly #client: Client;
  readonly #asked: AskedChange;
  #said = '';

  constructor(context: CliContext, client: Client, asked: AskedChange) {
    this.#context = context;
    this.#client = client;
    this.#asked = asked;
  }

  /** Returns the epoch in which it was done; in which it began, unless it `waits`. */
  async follow(waits: boolean): Promise<ClusterTopology> {
    const { request, isDone, done, begun } = this.#asked;
    const { report } = this.#context;
    const taken = await this.#untilTakenUp();
    const late = this.#asked.tooLate?.(taken);
    if (late !== undefined) throw new CliError('no-change', ExitCode.failed, late);
    let topology = taken;
    while (waits && !isDone(topology)) {
      // A change of owners that is pending no more, and is not done, was aborted.
      if (isAborted(taken, topology, request)) {
        throw new CliError('change-aborted', ExitCode.failed, abortedText(topology, request));
      }
      await this.#sayProgress(topology);
      await this.#context.io.pause(LOOK_MS);
      topology = await this.#topology(topology);
    }
    const isOver = isDone(topology);
    report.result({ change: request.kind, epoch: topology.epoch, done: isOver }, `${isOver ? done : begun}\n`);
    return topology;
  }

  async #untilTakenUp(): Promise<ClusterTopology> {
    const { request } = this.#asked;
    let isKept = false;
    for (;;) {
      const topology = await this.#client.admin.topology();
      if (isTakenUp(topology, request)) return topology;
      try {
        await this.#client.admin.change(request);
        isKept = true;
      } catch (error) {
        if (!(error instanceof MemDbError) || !isKept) throw error;
        // It was taken up since, and asking for it again is refused: the next look shows it. Or it cannot be any more.
        const now = await this.#client.admin.topology();
        if (isTakenUp(now, request)) return now;
        if (!error.retryable) throw error;
      }
      await this.#sayWhyItWaits(topology);
      await this.#context.io.pause(LOOK_MS);
    }
  }

  /** Why the change that was asked for has not begun. */
  async #sayWhyItWaits(topology: ClusterTopology): Promise<void> {
    const { request } = this.#asked;
    if (isAboutPending(request) || request.kind === 'set') return;
    const { owners, pending } = topology;
    // The change does not wait for the node that it takes out. An earlier change does, unless that node is removed.
    const letsGo = request.kind === 'remove' || (pending === undefined && /^(leave|replace)$/.test(request.kind));
    const reports = await askNodes(this.#client, topology);
    const going = waitingChanges(reports).flatMap((other) => (other.kind === 'remove' ? [other.node] : []));
    if (letsGo && 'node' in request) {
      const server = serverWith(topology, request.node);
      const isAway = server.every((node) => reports.get(node) === undefined);
      going.push(...(isAway ? server : [request.node]));
    }
    const awaited = (pending?.owners ?? owners).filter((owner) => !going.includes(owner));
    if (this.#sayAway(topology, reports, awaited)) return;
    if (pending !== undefined) this.#say('another change is pending; waiting');
    else if (request.kind === 'replace') this.#say('waiting for a new node: start one with an empty data directory');
  }

  /** The newest that a node shows; nodes come and go meanwhile. */
  async #topology(last: ClusterTopology): Promise<ClusterTopology> {
    try {
      const topology = await this.#client.admin.topology();
      return topology.epoch > last.epoch ? topology : last;
    } catch (error) {
      if (error instanceof MemDbError && error.retryable) return last;
      throw error;
    }
  }

  async #sayProgress(topology: ClusterTopology): Promise<void> {
    if (topology.pending?.isPaused === true) {
      this.#say('the change is paused; memdb change resume lets it go on');
      return;
    }
    const reports = await askNodes(this.#client, topology);
    const leaving = topology.nodes.filter(({ standing }) => standing === 'departing').map(({ number }) => number);
    if (this.#sayAway(topology, reports, topology.pending?.owners ?? leaving)) return;
    const { filled, partitions, bytesTaken } = totalTransfer(reports);
    if (topology.pending !== undefined) {
      this.#say(
        `${filled} of ${partitions} copies of partitions are where they belong, ${roundBytes(bytesTaken)} moved`,
      );
    } else this.#say('the new owners own everything; what is left is handed over');
  }

  /** Names those of the awaited nodes that are away; false when all are there. */
  #sayAway(topology: ClusterTopology, reports: Reports, awaited: Iterable<number>): boolean {
    const numbers = new Set(awaited);
    const away = new Set(awayNodes(topology, reports).map(({ number }) => number));
    const text = hindranceText({
      nodes: topology.nodes,
      isAway: (node) => away.has(node),
      isAwaited: (node) => numbers.has(node),
      isPending: topology.pending !== undefined,
    });
    if (text !== undefined) this.#say(`the change waits: ${text}`);
    return text !== undefined;
  }

  #say(text: string): void {
    if (text === this.#said) return;
    this.#said = text;
    this.#context.report.note(text);
  }
}

function isAborted(taken: ClusterTopology, topology: ClusterTopology, request: ClusterChange): boolean {
  if (taken.pending === undefined) return false;
  return topology.pending?.begun !== taken.pending.begun && !isTakenUp(topology, request);
}

/** A removal that is gone was aborted, or its node is back. */
function abortedText({ nodes }: ClusterTopology, request: ClusterChange): string {
  const stays = /^(remove|replace)$/.test(request.kind) && 'node' in request ? request.node : 0;
  return nodes.some(({ number }) => number === stays)
    ? `node ${stays} stays: it is back, or the change was aborted`
    : 'the change was aborted; everything is as it was';
}

function isAboutPending({ kind }: ClusterChange): boolean {
  return kind === 'pause' || kind === 'resume' || kind === 'abort';
}

/** A URL that names so many nodes finds its cluster while any of them lives. */
const NAMED_MAX = 5;

/**
 * What has to be written anew once a node has gone, for people: a URL, and `cluster.seeds`, go on naming the machine that it was
 * on. Undefined where a node is at that address again. The secret of the URL is not repeated.
 *
 * @example newUrlText('memdb://app:0Jm…@h1:1,h2:1/?tls=true', topology, 'h2:1')
 */
export function newUrlText(url: string, { nodes }: ClusterTopology, gone: string): string | undefined {
  const members = nodes.filter(({ standing }) => standing === 'member');
  const match = /^(memdb:\/\/[^:@]*):[^@]*@[^/?]*(.*)$/is.exec(unwrapText(url));
  if (members.some(({ address }) => address === gone) || match === null) return undefined;
  const addresses = serversOf(members)
    .slice(0, NAMED_MAX)
    .map(([first]) => first.address)
    .join(',');
  const [, key, parameters] = match;
  return `No node is at ${gone} any more. Where a URL or cluster.seeds names it, write the nodes that there are:\n  ${key}:SECRET@${addresses}${parameters}`;
}
