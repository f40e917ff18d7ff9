import {
  FORMAT_OLDEST,
  formatOf,
  formatSeed,
  formatUuid,
  MemDbError,
  parseSeed,
  type WireTopology,
} from '@memdb/protocol';
import { Alarm } from '../connection/alarm.js';
import type { Link, LinkContext, LinkOwner } from '../connection/link.js';
import type { Dispatcher } from '../dispatch/dispatcher.js';
import { NodeEntry, Routes } from '../dispatch/routes.js';
import type { Statistics } from '../dispatch/statistics.js';
import type { Address } from '../ports.js';
import { clusterRestartedError, connectionLostError, isPermanent } from '../request/failures.js';
import { addressTakenOverError, ContactCheck, type SeedClusterVerdict } from './contact-check.js';
import { Dialer, type DialerEvents } from './dialer.js';
import type { Events } from './events.js';
import { Heartbeat } from './heartbeat.js';
import { KeyChange } from './key-change.js';
import { SeedSearch, type SeedSearchEvents } from './seed-search.js';
import { describeTopology, type TopologyDescription } from './topology.js';
import { TopologyRequest } from './topology-request.js';
import { ZoneDistances } from './zone-distances.js';

/** After the first node answers, `connect` waits this long for the others, so that requests go straight to replicas. */
const OTHER_NODES_WAIT_MS = 300;
/** A failed dial triggers a topology request, since the node may have moved, but at most once in this interval. */
const TOPOLOGY_REFRESH_INTERVAL_MS = 1000;

/** The events of `db.on`, and what their listeners receive. */
export interface ClientEvents {
  /** Emitted when the client has learned a new topology, by which it routes from now on. */
  topology: TopologyDescription;
  /** Emitted when the first connection to a node comes up, or the last one goes down. */
  node: NodeEvent;
  /**
   * All nodes of a diskless cluster have restarted. The client now uses the new, empty cluster, whose stamps start
   * over. Listeners are called before any result from it.
   */
  reset: ResetEvent;
  /** Emitted for a problem that retries cannot fix, such as an access key that the cluster no longer accepts. */
  error: MemDbError;
}

export interface ResetEvent {
  readonly formerClusterId: string;
  readonly clusterId: string;
}

export interface NodeEvent {
  readonly node: number;
  readonly address: string;
  readonly state: 'up' | 'down';
  /** Why the node went down; undefined for `up`. */
  readonly error: MemDbError | undefined;
}

/**
 * Finds a node through the seeds, learns the topology from it, and keeps connections to every node that it names. A
 * node without a connection is dialled at its advertised address, and through seeds that may be aliases of it.
 */
export class Connections implements DialerEvents, SeedSearchEvents, LinkOwner {
  readonly zones: ZoneDistances;
  readonly heartbeat: Heartbeat;
  readonly keyChange: KeyChange;
  readonly #context: LinkContext;
  readonly #dispatcher: Dispatcher;
  readonly #statistics: Statistics;
  readonly #events: Events<ClientEvents>;
  readonly #configuredSeeds: readonly Address[];
  /** Addresses to search for nodes: the configured seeds and, after a cluster reset, where the new cluster was seen. */
  #contacts: readonly Address[];
  #seeds: SeedSearch;
  /** Checks that the first node that answered belongs to the right cluster. */
  #check: ContactCheck | undefined = undefined;
  readonly #request: TopologyRequest;
  #nodes: Map<number, NodeEntry> = new Map();
  readonly #dialers: Map<NodeEntry, readonly Dialer[]> = new Map();
  #topology: TopologyDescription | undefined = undefined;
  /** Connections to seed addresses that are not yet assigned to a node, because no topology has identified them. */
  readonly #seedLinks: Set<Link> = new Set();
  /** For each seed address, the number of the node that last answered there. */
  readonly #nodeNumberBySeed: Map<string, number> = new Map();
  /** Phase of the initial connect: looking for a seed, waiting briefly for the other nodes (`settling`), or done. */
  #connectPhase: 'searching' | 'settling' | 'open' = 'searching';
  readonly #settleTimer: Alarm;
  #whenOpen: ((error?: MemDbError) => void) | undefined;
  /** Why the last dial to a node failed; undefined once one succeeded. */
  #dialError: MemDbError | undefined = undefined;
  #refreshedAtMs: number = Number.NEGATIVE_INFINITY;
  #isClosed = false;

  constructor(
    context: LinkContext,
    dispatcher: Dispatcher,
    seeds: readonly Address[],
    statistics: Statistics,
    events: Events<ClientEvents>,
    whenOpen: (error?: MemDbError) => void,
  ) {
    this.#context = context;
    this.#settleTimer = new Alarm(context.ports.timers);
    this.#dispatcher = dispatcher;
    this.#statistics = statistics;
    this.#events = events;
    this.#whenOpen = whenOpen;
    this.#configuredSeeds = seeds;
    this.#contacts = seeds;
    this.#seeds = new SeedSearch(context, seeds, this);
    this.zones = new ZoneDistances(context, dispatcher, () => this.#finishConnectIfAllNodesTried());
    this.heartbeat = new Heartbeat(context, dispatcher, () => this.zones.onHeartbeat());
    this.keyChange = new KeyChange(context, () => this.#allDialers.some(({ isReplacing }) => isReplacing));
    this.#request = new TopologyRequest(dispatcher, context.ports.timers, (topology, link) =>
      this.#onTopology(topology, link),
    );
  }

  start(): void {
    this.#seeds.start();
    this.heartbeat.start();
  }

  /** The latest topology; undefined until a node has sent one. */
  get topology(): TopologyDescription | undefined {
    return this.#topology;
  }

  /** The number of connections that accept requests. */
  get up(): number {
    let count = 0;
    for (const node of this.#nodes.values()) count += node.ready.length;
    return count;
  }

  /** A sentence for error messages that says why no node is connected. */
  get unreachableReason(): string {
    return this.lastError?.message ?? 'no seed has answered yet.';
  }

  get lastError(): MemDbError | undefined {
    return this.#request.lastError ?? this.#dialError ?? this.#seeds.lastError;
  }

  /** Fetches the topology from the node behind `link`, which knows a newer one. */
  refreshTopology(link: Link): void {
    if (!this.#isClosed) this.#request.send(link);
  }

  /** Replaces each connection by one that authenticates with the given access key. */
  useKey(keyId: string, secret: Uint8Array): void {
    const { credentials } = this.#context;
    Object.assign(credentials, { keyId, secret, keyNumber: credentials.keyNumber + 1 });
    if (this.#isClosed) return;
    for (const dialer of this.#allDialers) dialer.replaceConnection();
    this.keyChange.begin();
  }

  /**
   * Switches to a cluster that was bootstrapped again, once the last dial to every known node has failed. While one of
   * them answers, the cluster has split, and the client stays with the part that has the data.
   */
  onSuccessor(address: Address, clusterId: Uint8Array): void {
    if (this.#isClosed) return;
    if (this.up > 0) this.#events.emit('error', addressTakenOverError(address, clusterRestartedError(address)));
    const dialers = this.#allDialers;
    if (this.#seedLinks.size > 0 || !dialers.every(({ isRefused }) => isRefused)) return;
    const { credentials, session, links } = this.#context;
    this.#seeds.stop();
    for (const dialer of dialers) dialer.stop();
    for (const link of [...links]) link.destroy(connectionLostError(link.address, undefined));
    this.#dialers.clear();
    this.#nodes.clear();
    this.#nodeNumberBySeed.clear();
    this.#dispatcher.routes = undefined;
    credentials.clusterId = clusterId;
    // The new nodes would refuse a counter that is far ahead of theirs.
    session.counter = 0;
    session.epoch = 0;
    this.#contacts = [address, ...this.#configuredSeeds.filter((seed) => formatSeed(seed) !== formatSeed(address))];
    this.#seeds = new SeedSearch(this.#context, this.#contacts, this);
    this.#seeds.start();
  }

  /** Closes every connection once its outstanding replies have arrived. */
  close(): void {
    this.#isClosed = true;
    this.#seeds.stop();
    this.#check?.stop();
    this.heartbeat.stop();
    this.#request.stop();
    this.#settleTimer.stop();
    for (const dialers of this.#dialers.values()) for (const dialer of dialers) dialer.stop();
    for (const link of this.#seedLinks) link.drain();
  }

  isWanted(seed: Address): boolean {
    const name = formatSeed(seed);
    const nodes = [...this.#nodes.values()];
    if (nodes.some(({ address }) => formatSeed(address) === name)) return false;
    if (this.up === 0) return true;
    const known = this.#nodeNumberBySeed.get(name);
    const { connectionsPerNode } = this.#context.settings;
    return nodes.some(({ number, ready }) => ready.length < connectionsPerNode && (known ?? number) === number);
  }

  onFound(link: Link): void {
    link.owner = this;
    this.#seedLinks.add(link);
    if (link.peer?.nodeNumber) this.#nodeNumberBySeed.set(formatSeed(link.address), link.peer.nodeNumber);
    if (this.#isClosed) link.drain();
    else {
      // A known node can serve requests at once. It may also know the new addresses of other nodes.
      this.#adoptSeedLink(link);
      this.#request.send(link);
    }
  }

  onAllRefused(error: MemDbError): void {
    if (this.#connectPhase === 'searching') this.#finishInitialConnect(error);
    else if (this.up === 0) this.#events.emit('error', error);
  }

  /** Required by `LinkOwner` but never called: seed connections are already ready when this class takes them over. */
  onReady(): void {}

  onDraining(): void {}

  onClosed(link: Link): void {
    this.#seedLinks.delete(link);
    this.#startOrStopSeedSearch();
  }

  onUp(node: NodeEntry, link: Link, isFirst: boolean): void {
    if (!isFirst) this.#statistics.reconnects++;
    this.zones.onUp(node, link);
    this.#dispatcher.dispatchParkedCalls();
    if (node.ready.length === 1) this.#emitNodeEvent(node, 'up', undefined);
    this.#startOrStopSeedSearch();
    this.#dialError = undefined;
    this.#finishConnectIfAllNodesTried();
  }

  onReturned(link: Link): void {
    this.#dispatcher.avoidance.onReturned(link);
  }

  onDown(node: NodeEntry, error: MemDbError, wasUp: boolean): void {
    if (this.#isClosed) return;
    this.#dialError = node.lastError = error;
    if (wasUp) this.#statistics.connectionsLost++;
    if (wasUp && node.ready.length === 0) this.#emitNodeEvent(node, 'down', error);
    if (isPermanent(error)) this.#events.emit('error', error);
    if (this.isKeyRefused) this.#dispatcher.failParkedCalls();
    if (!wasUp) this.#refreshTopologyFromAnyNode();
    this.#startOrStopSeedSearch();
    this.#finishConnectIfAllNodesTried();
  }

  onReplacementEnded(isUp: boolean): void {
    this.keyChange.onReplacementEnded(isUp);
  }

  /** Why no call can succeed until the client gets another access key: no node is connected, and one has refused this key. */
  get refusalOfKey(): MemDbError | undefined {
    return this.up === 0 ? this.#allDialers.find(({ refusalOfKey }) => refusalOfKey)?.refusalOfKey : undefined;
  }

  /** Whether no further node may yet accept the access key that one has refused. */
  get isKeyRefused(): boolean {
    return this.refusalOfKey !== undefined && this.#allDialers.every(({ isRefused }) => isRefused);
  }

  get #allDialers(): Dialer[] {
    return [...this.#dialers.values()].flat();
  }

  /** Applies a received topology, unless its format is too old, or it comes from another cluster whose node took over one of our addresses. */
  #onTopology(topology: WireTopology, link: Link): void {
    const { clusterId } = this.#context.credentials;
    if (formatOf(topology) < FORMAT_OLDEST) {
      this.#request.lastError = olderClusterError(topology, link);
      link.drain();
      this.onAllRefused(this.#request.lastError);
    } else if (clusterId === undefined) {
      this.#check ??= new ContactCheck(this.#context, link, topology, this.#contacts, (verdict) =>
        this.#onContactVerdict(verdict, topology),
      );
    } else if (formatUuid(clusterId) === formatUuid(topology.clusterId)) this.#applyTopology(topology);
    else link.drain();
  }

  #onContactVerdict(verdict: SeedClusterVerdict, topology: WireTopology): void {
    if ('error' in verdict) {
      this.#finishInitialConnect(verdict.error);
      return;
    }
    this.#context.credentials.clusterId = verdict.clusterId;
    for (const link of verdict.links) this.onFound(link);
    if (verdict.clusterId === topology.clusterId) this.#applyTopology(topology);
  }

  #applyTopology(topology: WireTopology): void {
    const known = this.#dispatcher.routes;
    if (known !== undefined && topology.epoch < known.epoch) {
      this.#reuseSeedLinks();
      return;
    }
    if (known === undefined && this.#topology !== undefined) {
      this.#dispatcher.era++;
      const formerClusterId = this.#topology.clusterId;
      this.#events.emit('reset', { formerClusterId, clusterId: formatUuid(topology.clusterId) });
    }
    const isNew = known === undefined || topology.epoch > known.epoch;
    this.#context.session.epoch = topology.epoch;
    const former = this.#nodes;
    const moved = new Set<NodeEntry>();
    this.#nodes = new Map();
    for (const { number, address, zone } of topology.nodes) {
      const target = parseSeed(address);
      const node = former.get(number) ?? new NodeEntry(number, target);
      if (formatSeed(node.address) !== formatSeed(target)) moved.add(node);
      node.address = target;
      node.zone = zone;
      this.#nodes.set(number, node);
    }
    this.#dispatcher.routes = new Routes(topology, [...this.#nodes.values()]);
    this.zones.onRoutes();
    for (const node of former.values()) {
      if (this.#nodes.has(node.number)) continue;
      for (const dialer of this.#dialersOf(node)) dialer.stop();
      this.#dialers.delete(node);
    }
    const fresh = [...this.#nodes.values()].filter((node) => !this.#dialers.has(node));
    for (const node of fresh) this.#dialers.set(node, this.#newDialers(node));
    this.#reuseSeedLinks();
    if (known === undefined) this.#dispatcher.dispatchParkedCalls();
    for (const node of [...fresh, ...moved]) for (const dialer of this.#dialersOf(node)) dialer.dial();
    // Another node may have taken the address of one that is gone.
    if (isNew)
      for (const [seed, number] of this.#nodeNumberBySeed)
        if (!this.#nodes.has(number)) this.#nodeNumberBySeed.delete(seed);
    this.#startOrStopSeedSearch();
    if (isNew || moved.size > 0) {
      this.#topology = describeTopology(topology);
      this.#events.emit('topology', this.#topology);
    }
    if (this.#connectPhase === 'searching') {
      this.#settleTimer.start(OTHER_NODES_WAIT_MS, () => this.#finishInitialConnect());
      this.#connectPhase = 'settling';
      this.#finishConnectIfAllNodesTried();
    }
  }

  #newDialers(node: NodeEntry): Dialer[] {
    const { connectionsPerNode } = this.#context.settings;
    return Array.from({ length: connectionsPerNode }, () => new Dialer(this.#context, node, this));
  }

  #dialersOf(node: NodeEntry): readonly Dialer[] {
    return this.#dialers.get(node) ?? [];
  }

  /** Reuses seed connections for the nodes that need one, and closes the rest. */
  #reuseSeedLinks(): void {
    for (const link of [...this.#seedLinks]) if (!this.#adoptSeedLink(link)) link.drain();
  }

  /** Keeps a seed connection as a regular connection to the node that answered. False if that node needs none. */
  #adoptSeedLink(link: Link): boolean {
    const node = this.#nodes.get(link.peer?.nodeNumber ?? 0);
    const dialer = node && this.#dialersOf(node).find(({ isUp }) => !isUp);
    if (dialer === undefined || !link.isReady) return false;
    this.#seedLinks.delete(link);
    dialer.adopt(link);
    return true;
  }

  #refreshTopologyFromAnyNode(): void {
    const nowMs = this.#dispatcher.turn.nowMs();
    if (nowMs < this.#refreshedAtMs + TOPOLOGY_REFRESH_INTERVAL_MS) return;
    const link = this.#dispatcher.routes?.pickAnyLink();
    if (link === undefined) return;
    this.#refreshedAtMs = nowMs;
    this.#request.send(link);
  }

  #startOrStopSeedSearch(): void {
    if (this.#isClosed || !this.#contacts.some((seed) => this.isWanted(seed))) this.#seeds.stop();
    else if (this.#seedLinks.size === 0) this.#seeds.start();
  }

  /**
   * Completes the initial connect once one node is connected, every other is connected or has failed a dial, and the
   * distances of their zones are known.
   */
  #finishConnectIfAllNodesTried(): void {
    if (this.#connectPhase !== 'settling' || this.up === 0 || this.zones.isMeasuring) return;
    for (const node of this.#nodes.values()) {
      if (this.#dialersOf(node).some(({ isUp, failures }) => !isUp && failures === 0)) return;
    }
    this.#finishInitialConnect();
  }

  #finishInitialConnect(error?: MemDbError): void {
    this.#settleTimer.stop();
    if (error === undefined) this.#connectPhase = 'open';
    const callback = this.#whenOpen;
    this.#whenOpen = undefined;
    callback?.(error);
  }

  #emitNodeEvent(node: NodeEntry, state: 'up' | 'down', error: MemDbError | undefined): void {
    this.#events.emit('node', { node: node.number, address: formatSeed(node.address), state, error });
  }
}

function olderClusterError(topology: WireTopology, { address }: Link): MemDbError {
  const message = `The cluster at ${formatSeed(address)} has format ${formatOf(topology)}, and this client needs format ${FORMAT_OLDEST} or higher. Upgrade all nodes, and leave cluster.format at "auto"; until then use the client of their release.`;
  return new MemDbError('unsupported-version', message);
}
