import { type Client, type ClusterTopology, MemDbError, type NodeEvent } from '@memdb/client';
import type { EventLog, Severity } from '../events/event-log.js';
import { POLL_MS, STATUS_TIMEOUT_MS } from '../limits.js';
import type { World } from '../platform/world.js';
import { describeApplicationChanges, newestApplications } from './applications.js';
import type { ClusterLink } from './cluster-link.js';
import { limitEvents } from './health.js';
import { metricsSchema, type NodeMetrics, statusSchema } from './node-report.js';
import {
  deriveNodeState,
  isUnlistedByPeers,
  type NodeState,
  type NodeView,
  type PollResult,
  peerViewsOf,
  stateStartTimeOf,
} from './node-view.js';
import { Rates } from './rates.js';
import { describeEpochTransition } from './reconfiguration-text.js';

const SEVERITIES: Readonly<Record<NodeState, Severity>> = {
  up: 'good',
  starting: 'info',
  draining: 'info',
  unreachable: 'warning',
  suspect: 'warning',
  dead: 'critical',
};

export interface WatcherOptions {
  readonly link: ClusterLink;
  readonly world: World;
  readonly events: EventLog;
  /** Called after each poll of all nodes. */
  readonly onPoll: () => void;
}

/** Polls the status and metrics of every node once a second, and logs the changes as events. */
export class Watcher {
  readonly rates: Rates = new Rates();
  /** When the last poll began that a node has answered, in monotonic milliseconds. */
  answeredPollAtMs: number = Number.NEGATIVE_INFINITY;
  readonly #options: WatcherOptions;
  readonly #waitingForPoll: (() => void)[] = [];
  #nodes: ReadonlyMap<number, NodeView> = new Map();
  #topology: ClusterTopology | undefined;
  #clusterId: string | undefined;
  /** Nodes to which there is no connection, each with the reason why the last one ended. */
  readonly #disconnectReasons: Map<number, string> = new Map();
  #stopTimer: () => void = () => {};
  #isStopped = false;
  #currentPoll: Promise<void> | undefined;

  constructor(options: WatcherOptions) {
    this.#options = options;
  }

  /** The latest known state of every node, sorted by node number. */
  get nodes(): readonly NodeView[] {
    return [...this.#nodes.values()].sort((a, b) => a.number - b.number);
  }

  /** Finds a node by its number or its UUID. */
  node(name: string): NodeView | undefined {
    return this.nodes.find(({ number, id }) => String(number) === name || id === name);
  }

  /** The cluster's latest known topology; undefined until a node has sent one. */
  get topology(): ClusterTopology | undefined {
    return this.#topology;
  }

  /** Records that the manager's connection to a node came up or went down, and polls the nodes at once. */
  onConnection({ node, state, error }: NodeEvent): void {
    if (state === 'up') this.#disconnectReasons.delete(node);
    else this.#disconnectReasons.set(node, error?.message ?? 'The connection to it ended.');
    void this.poll();
  }

  start(): void {
    void this.#pollLoop();
  }

  stop(): void {
    this.#isStopped = true;
    this.#stopTimer();
  }

  /** Polls all nodes now. If a poll is already in progress, returns its promise instead. */
  poll(): Promise<void> {
    this.#currentPoll ??= this.#pollOnce().finally(() => {
      this.#currentPoll = undefined;
    });
    return this.#currentPoll;
  }

  /** Resolves after a poll that has begun after this call. */
  async refresh(): Promise<void> {
    await this.#currentPoll;
    await this.poll();
  }

  /** Resolves when the next poll ends. It starts none. */
  nextPoll(): Promise<void> {
    return new Promise((resolve) => this.#waitingForPoll.push(resolve));
  }

  async #pollLoop(): Promise<void> {
    const { world } = this.#options;
    const startedMs = world.monotonicMs();
    await this.poll();
    if (this.#isStopped) return;
    const restMs = Math.max(0, POLL_MS - (world.monotonicMs() - startedMs));
    this.#stopTimer = world.after(restMs, () => void this.#pollLoop());
  }

  async #pollOnce(): Promise<void> {
    const { link, world, onPoll } = this.#options;
    const { client } = link;
    const beganMs = world.monotonicMs();
    if (client !== undefined) {
      await this.#refreshTopology(client);
      const numbers = this.#topology?.nodes.map(({ number }) => number) ?? [];
      const answers = new Map(
        await Promise.all(numbers.map(async (number) => [number, await this.#pollNode(client, number)] as const)),
      );
      if (this.#isStopped) return;
      this.#updateNodeViews(answers);
      const metrics = new Map<number, NodeMetrics>();
      for (const [number, answer] of answers) if (answer.kind === 'answered') metrics.set(number, answer.metrics);
      if (metrics.size > 0) this.answeredPollAtMs = beganMs;
      const memory = this.nodes.map(({ number, status }) => {
        return [
          number,
          { accountedBytes: status?.storage?.accountedBytes, residentBytes: status?.residentBytes },
        ] as const;
      });
      this.rates.add(world.wallMs(), metrics, new Map(memory));
    } else {
      const reason = `This manager cannot connect to it: ${link.lastError}.`;
      this.#updateNodeViews(new Map(this.nodes.map(({ number }) => [number, { kind: 'silent', reason }])));
    }
    onPoll();
    for (const resolve of this.#waitingForPoll.splice(0)) resolve();
  }

  async #refreshTopology(client: Client): Promise<void> {
    if (client.topology === undefined) return;
    this.#detectClusterReset(client.topology.clusterId);
    if (client.topology.epoch === this.#topology?.epoch) return;
    try {
      const topology = await client.admin.topology(undefined, { timeoutMs: STATUS_TIMEOUT_MS });
      const before = this.#topology;
      if (before !== undefined && topology.epoch <= before.epoch) return;
      this.#topology = topology;
      if (before === undefined) return;
      const { kind, severity, message } = describeEpochTransition(before, topology);
      this.#options.events.add(kind, severity, message);
    } catch {
      // No node answered. The known topology stays, and the next poll asks again.
    }
  }

  /** Forgets topology and nodes if the cluster was bootstrapped anew, since epochs and node numbers restart. */
  #detectClusterReset(clusterId: string): void {
    if (this.#clusterId !== undefined && this.#clusterId !== clusterId) {
      this.#topology = undefined;
      this.#nodes = new Map();
      this.#options.events.add('cluster-reset', 'warning', 'The cluster has restarted without its data.');
    }
    this.#clusterId = clusterId;
  }

  #updateNodeViews(answers: ReadonlyMap<number, PollResult>): void {
    const { world, events } = this.#options;
    const nowMs = world.wallMs();
    const next = new Map<number, NodeView>();
    for (const node of this.#topology?.nodes ?? []) {
      const before = this.#nodes.get(node.number);
      const answer = answers.get(node.number) ?? { kind: 'silent', reason: 'It was not asked.' };
      const opinions = peerViewsOf(node.number, answers);
      const isNoNews = answer.kind === 'silent' && before !== undefined && isUnlistedByPeers(node.number, answers);
      const judgement = isNoNews ? { state: before.state, reason: before.reason } : deriveNodeState(answer, opinions);
      const { state, reason } = judgement;
      const { number, uuid, address, http, zone, host, weight, standing } = node;
      const answered = answer.kind === 'answered';
      const view: NodeView = {
        ...{ number, id: uuid, address, http, zone, host, weight, standing, state, reason },
        ...stateStartTimeOf(judgement, before, nowMs),
        status: answered ? answer.status : before?.status,
        metrics: answered ? answer.metrics : before?.metrics,
        heardAtMs: answered ? nowMs : before?.heardAtMs,
        unheardBy: opinions.unheardBy,
      };
      next.set(number, view);
      this.#emitNodeEvent(before, view);
      for (const [kind, severity, text] of limitEvents(before, view)) events.add(kind, severity, text, number);
    }
    const applications = newestApplications(this.nodes);
    this.#nodes = next;
    for (const text of describeApplicationChanges(applications, newestApplications(this.nodes)))
      events.add('application', 'info', text);
  }

  #emitNodeEvent(before: NodeView | undefined, after: NodeView): void {
    const { events } = this.#options;
    const name = `Node ${after.number} (${after.address})`;
    const isRestart = before?.status !== undefined && before.status.generation !== after.status?.generation;
    if (before !== undefined && isRestart && after.state === 'up') {
      events.add('node-restarted', 'good', `${name} was started again and serves.`, after.number);
    } else if (before?.state !== after.state && (before !== undefined || after.state !== 'up')) {
      const ending = after.reason === undefined ? '.' : `: ${after.reason}`;
      events.add(`node-${after.state}`, SEVERITIES[after.state], `${name} is ${after.state}${ending}`, after.number);
    }
  }

  async #pollNode(client: Client, number: number): Promise<PollResult> {
    const reason = this.#disconnectReasons.get(number);
    if (reason !== undefined) return { kind: 'silent', reason };
    try {
      const options = { timeoutMs: STATUS_TIMEOUT_MS };
      const [status, metrics] = await Promise.all([
        client.admin.status(number, options),
        client.admin.metrics(number, options),
      ]);
      return { kind: 'answered', status: statusSchema.parse(status), metrics: metricsSchema.parse(metrics) };
    } catch (error) {
      return { kind: 'silent', reason: describePollFailure(error) };
    }
  }
}

function describePollFailure(error: unknown): string {
  if (!(error instanceof MemDbError)) {
    return 'It answered what this manager does not understand; upgrade the older of the two.';
  }
  // An `unavailable` without a node means that the client has no connection to the node that was asked.
  if (error.code === 'unavailable' && error.node === undefined) return 'This manager cannot connect to it.';
  // The client's message for a timeout is about the outcome of the request, which does not matter for a poll.
  return error.code === 'timeout' ? `It did not answer within ${STATUS_TIMEOUT_MS} ms.` : error.message;
}
