import { formatOf, type WireTopology } from '@memdb/protocol';
import { Bootstrap } from '../cluster/epochs/bootstrap.js';
import type { NodeRecord } from '../cluster/epochs/bootstrap-messages.js';
import type { Epochs } from '../cluster/epochs/epochs.js';
import type { Membership } from '../cluster/gossip/membership.js';
import { MajorityClock } from '../cluster/links/majority-clock.js';
import type { PeerLink, PeerLinkContext } from '../cluster/links/peer-link.js';
import type { Transfers } from '../cluster/rebalance/transfers.js';
import type { Reconfigurer } from '../cluster/reconfiguration/reconfigurer.js';
import { type ClusterSettings, clusterSettings } from '../config/cluster-settings.js';
import type { LamportClock } from '../model/lamport-clock.js';
import { GOODBYE_WAIT_MS, SAMPLED_EVERY, SLOW_OPERATION_MS, TRANSFER_BYTES_PER_SECOND } from '../model/limits.js';
import { RecordKind } from '../model/record.js';
import { RELEASE } from '../model/release.js';
import { formatAddress } from '../ports/address.js';
import type { HostProcess } from '../ports/host-process.js';
import type { Timer } from '../ports/timers.js';
import type { Address } from '../ports/transport.js';
import { Turn } from '../ports/turn.js';
import type { RedisServer } from '../redis/endpoint/redis-server.js';
import { type ReplyError, refusal } from '../replies/replies.js';
import type { ReplicationComponents } from '../server/replication-components.js';
import type { Server } from '../server/server.js';
import type { Store } from '../storage/store.js';
import { type ClusterComponents, joinCluster, memberNumber } from './cluster-components.js';
import { departureOf } from './departure.js';
import { acceptingHandshake, dialingHandshake, peerRefusal, redialWithCurrentKey } from './handshakes.js';
import { type Keyspace, keyspaceOf } from './keyspace.js';
import { ListenFailure } from './listen-failure.js';
import { highestAllowedFormatVersion, type NodeConfig, type NodeOptions } from './options.js';
import { type NodeComponents, recoverComponents } from './recovery.js';
import { makeRedisServer } from './redis.js';
import { SelfChecks } from './self-checks.js';
import { makeServer, type ServingComponents } from './serving.js';
import { nodeStatus, registerGauges } from './status.js';

type Phase = 'new' | 'running' | 'draining' | 'stopped';

/** How often a draining node checks whether all requests are answered. */
const DRAIN_POLL_MS = 10;
/** How often a starting node checks whether its log is ready for writes, or the disk is full. */
const DISK_POLL_MS = 10;

/**
 * One node: all its components, wired together.
 *
 * @example
 * const node = createNode({ clock, timers, random, disk, transport, telemetry, config, keys, onFatal });
 * node.start((error) => { if (error !== undefined) throw error; });
 */
export function createNode(options: NodeOptions): Node {
  return new Node(options);
}

export class Node {
  readonly #options: NodeOptions;
  #config: NodeConfig;
  /** The cluster-wide settings of the current epoch. */
  #clusterSettings: ClusterSettings = clusterSettings([]);
  /** The effective request limits, recomputed whenever the configuration or the cluster-wide settings change. */
  #limits: NodeConfig['limits'];
  /** The wall clock for expiry and for times shown to operators. */
  readonly #clock: MajorityClock;
  readonly #turn: Turn;
  /** All outgoing connections: to members, seed nodes, and the initial members of a new cluster. */
  readonly #openLinks: Set<PeerLink> = new Set();
  #phase: Phase = 'new';
  /** The store, the Lamport clock and other local components; undefined until the data directory is recovered. */
  #components: NodeComponents | undefined;
  #serving: ServingComponents | undefined;
  /** The server for Redis clients; undefined if the Redis endpoint is off. */
  #redis: RedisServer | undefined;
  #checks: SelfChecks | undefined;
  #bootstrap: Bootstrap | undefined;
  /** Membership, replication and the other cluster components; undefined until the cluster is bootstrapped. */
  #cluster: ClusterComponents | undefined;
  #topology: WireTopology | undefined;
  #number = 0;
  #address: Address;
  #drainTimer: Timer | undefined;
  /**
   * Callbacks of all pending `stop` calls. None runs before everything is closed, since any of them may exit the
   * process.
   */
  #stopping: ((error?: Error) => void)[] | undefined;
  #hasDeparted = false;
  /** Callback to run once the newly logged lease (a reserved range of Lamport counters) is synced to disk. */
  #leaseDone: (() => void) | undefined;

  constructor(options: NodeOptions) {
    this.#options = options;
    this.#config = options.config;
    this.#limits = this.#computeEffectiveLimits();
    this.#clock = new MajorityClock(options.clock);
    this.#turn = new Turn(options.timers, {
      monotonicMs: () => options.clock.monotonicMs(),
      wallMs: () => this.#clock.wallMs(),
      beginMs: () => this.#clock.beginMs(),
    });
    this.#address = options.config.node.advertise;
  }

  get uuid(): string {
    return this.#components?.identity.uuid ?? '';
  }

  /** This node's member number in the topology; 0 before the cluster is bootstrapped. */
  get number(): number {
    return this.#number;
  }

  get generation(): number {
    return this.#components?.identity.generation ?? 0;
  }

  get phase(): Phase {
    return this.#phase;
  }

  get store(): Store | undefined {
    return this.#components?.store;
  }

  get lamport(): LamportClock | undefined {
    return this.#components?.lamport;
  }

  get topology(): WireTopology | undefined {
    return this.#topology;
  }

  get membership(): Membership | undefined {
    return this.#cluster?.membership;
  }

  get epochs(): Epochs | undefined {
    return this.#cluster?.epochs;
  }

  get reconfigurer(): Reconfigurer | undefined {
    return this.#cluster?.reconfigurer;
  }

  get replication(): ReplicationComponents | undefined {
    return this.#cluster?.replication;
  }

  get transfers(): Transfers | undefined {
    return this.#cluster?.transfers;
  }

  get server(): Server | undefined {
    return this.#serving?.server;
  }

  get redis(): RedisServer | undefined {
    return this.#redis;
  }

  get keyspace(): Keyspace | undefined {
    return keyspaceOf(this, this.#turn.wallMs);
  }

  get checks(): SelfChecks | undefined {
    return this.#checks;
  }

  get process(): HostProcess | undefined {
    return this.#options.process;
  }

  get config(): NodeConfig {
    return this.#config;
  }

  /** The advertised address; its port is final once the node listens. */
  get address(): Address {
    return this.#address;
  }

  /**
   * Locks the data directory, recovers, listens, and joins its cluster. `done` is called when connections are accepted;
   * the cluster may form later (`ready`). An error's message says what the operator can do.
   */
  start(done: (error?: Error) => void): void {
    try {
      this.#recover();
    } catch (error) {
      done(error instanceof Error ? error : new Error(String(error)));
      return;
    }
    this.#phase = 'running';
    this.#whenStorageIsReady(() => this.#listen(done));
    this.#turn.wake();
  }

  /**
   * Calls `begin` once the node can issue Lamport stamps and its log is writable, or once the disk turns out to be
   * full (the node then serves only reads).
   */
  #whenStorageIsReady(begin: () => void): void {
    const { lamport, store } = this.#requireRecoveredComponents();
    let hasStamps = false;
    let hasBegun = false;
    const check = (): void => {
      if (hasBegun || this.#phase !== 'running') return;
      const admission = store.admissionForClient(0, RecordKind.value);
      hasBegun = admission === 'disk-full' || (hasStamps && admission !== 'busy');
      if (hasBegun) begin();
    };
    const poll = (): void => {
      check();
      if (!hasBegun && this.#phase === 'running') this.#options.timers.start(DISK_POLL_MS, poll);
    };
    lamport.extendLease(() => {
      hasStamps = true;
      check();
    });
    poll();
  }

  /** Returns the reason why the node is not ready to serve; undefined if it is ready. */
  ready(): string | undefined {
    if (this.#phase !== 'running') return `the node is ${this.#phase}`;
    if (this.#cluster?.membership.admitted === true) {
      const joining = this.#cluster.joining();
      return joining && (this.#checks?.address.problem ?? joining);
    }
    if (this.#cluster !== undefined) return `waiting for ${this.#cluster.membership.waitingFor}`;
    return this.#bootstrap?.waiting ?? 'waiting for the disk';
  }

  /** The answer to the `status` operation. */
  status(): object {
    return nodeStatus(this);
  }

  /** Applies the authentication keys and the limits of a reloaded configuration. Other sections need a restart. */
  reload({ limits }: NodeConfig): void {
    redialWithCurrentKey(this.#openLinks, this.#options);
    this.#config = { ...this.#config, limits };
    this.#limits = this.#computeEffectiveLimits();
  }

  /**
   * Refuses new requests, waits until those accepted are answered, syncs and closes everything. Clients close first: a
   * request in flight on a connection that this node closed would have an unknown outcome.
   */
  drain(done: (error?: Error) => void): void {
    if (this.#phase !== 'running') {
      this.stop(done);
      return;
    }
    this.#phase = 'draining';
    const server = this.#serving?.server;
    server?.stopAccepting();
    this.#redis?.stopAccepting();
    this.#cluster?.watches.refuseAll(SHUTTING_DOWN);
    for (const session of server?.clientSessions ?? []) this.#components?.replies.sendGoodbye(session, SHUTTING_DOWN);
    const { timers, clock } = this.#options;
    const beganMs = clock.monotonicMs();
    const poll = (): void => {
      const tookMs = clock.monotonicMs() - beganMs;
      const isAnswered =
        ((this.#cluster?.replication.pending ?? 0) === 0 && (this.#redis?.pending ?? 0) === 0) ||
        tookMs > this.#limits.requestTimeoutMs;
      const isAlone = tookMs > GOODBYE_WAIT_MS || (server?.clientSessions ?? []).length === 0;
      if (isAnswered && isAlone) this.stop(done);
      else this.#drainTimer = timers.start(DRAIN_POLL_MS, poll);
    };
    poll();
  }

  /** Syncs and closes everything at once. Clients get an unknown outcome for requests that were not yet answered. */
  stop(done: (error?: Error) => void): void {
    if (this.#phase === 'stopped') {
      if (this.#stopping === undefined) done();
      else this.#stopping.push(done);
      return;
    }
    this.#phase = 'stopped';
    const stopping = [done];
    this.#stopping = stopping;
    if (this.#drainTimer !== undefined) this.#options.timers.stop(this.#drainTimer);
    this.#cluster?.replication.saveCursors();
    this.#endOfTurn();
    this.#cluster?.replication.stop();
    this.#cluster?.watches.stop();
    this.#serving?.snapshots.stop();
    this.#checks?.stop();
    this.#bootstrap?.stop();
    this.#cluster?.share?.stop();
    this.#cluster?.reconfigurer.stop();
    this.#cluster?.epochs.stop();
    this.#cluster?.transfers.stop();
    this.#cluster?.membership.stop();
    this.#serving?.server.stop();
    this.#redis?.stop();
    const unlock = (error?: Error): void => {
      this.#options.disk?.unlock();
      this.#stopping = undefined;
      for (const stopped of stopping) stopped(error);
    };
    if (this.#components === undefined) unlock();
    else this.#components.store.close(unlock);
  }

  #recover(): void {
    this.#components = recoverComponents(this.#options, this.#turn, {
      epoch: () => this.#topology?.epoch ?? 0,
      number: () => this.#number,
      readLsn: () => this.#cluster?.replication.readLsn ?? Number.POSITIVE_INFINITY,
      onDurable: (lsn) => this.#onDurable(lsn),
      onLease: (done) => {
        this.#leaseDone = done;
        this.#turn.wake();
      },
    });
    this.#turn.addStage(() => this.#endOfTurn());
  }

  #listen(done: (error?: Error) => void): void {
    const { telemetry } = this.#options;
    const bootstrap = this.#makeBootstrap((topology) => this.#onBootstrapped(topology, serving));
    this.#bootstrap = bootstrap;
    const serving: ServingComponents = makeServer(this, {
      ports: this.#options,
      turn: this.#turn,
      components: this.#requireRecoveredComponents(),
      bootstrap,
      handshake: () => acceptingHandshake(this, this.#requireRecoveredComponents().identity, this.#options),
      limits: () => this.#limits,
      closing: () => (this.#phase === 'running' ? undefined : SHUTTING_DOWN),
      cluster: () => this.#cluster,
    });
    this.#serving = serving;
    registerGauges(this, telemetry);
    this.#checks = new SelfChecks(this, this.#options, this.#requireRecoveredComponents(), {
      server: serving.server,
      redis: () => this.#redis,
      connectionsMax: () => this.#limits.connectionsMax,
    });
    const listenOn = this.#config.node.listen;
    serving.server.listen(listenOn, (error, bound) => {
      if (error !== undefined) {
        done(new ListenFailure('node.listen', listenOn, error));
        return;
      }
      // Port 0 asks for any port: the one that was bound is the one to advertise.
      if (this.#address.port === 0) this.#address = { host: this.#address.host, port: bound.port };
      telemetry.log('info', 'listening', {
        address: formatAddress(bound),
        node: this.uuid,
        generation: this.generation,
      });
      bootstrap.start();
      this.#listenForRedis(serving, done);
    });
  }

  #listenForRedis({ operations }: ServingComponents, done: (error?: Error) => void): void {
    const { redis, telemetry } = this.#options;
    if (redis === undefined) {
      done();
      return;
    }
    const server = makeRedisServer(this, {
      ports: this.#options,
      redis,
      turn: this.#turn,
      components: this.#requireRecoveredComponents(),
      operations,
      limits: () => this.#limits,
    });
    this.#redis = server;
    server.listen(redis.listen, (error, bound) => {
      if (error === undefined) telemetry.log('info', 'listening-redis', { address: formatAddress(bound) });
      done(error && new ListenFailure('redis.listen', redis.listen, error));
    });
  }

  #makeBootstrap(onBootstrapped: (topology: WireTopology) => void): Bootstrap {
    const { timers } = this.#options;
    const { cluster } = this.#config;
    const { store } = this.#requireRecoveredComponents();
    const self = this;
    return new Bootstrap({
      get self() {
        return { uuid: self.uuid, ...self.#description() };
      },
      seeds: cluster.seeds,
      initialMembers: cluster.founders,
      name: cluster.name,
      placing: { partitions: cluster.partitions, replicationFactor: cluster.replicationFactor },
      format: highestAllowedFormatVersion(this.#config),
      store,
      timers,
      link: this.#linkContext(),
      onBootstrapped,
      onRemoved: () => this.#shutDownAfterRemoval(undefined),
      onRefused: this.#options.onFatal,
    });
  }

  /** This node's address, zone, host and weight, as configured. */
  #description(): Omit<NodeRecord, 'uuid'> {
    const { http, zone, host, weight } = this.#config.node;
    const address = formatAddress(this.#address);
    return { address, http: http === undefined ? '' : formatAddress(http), zone, host, weight };
  }

  #onBootstrapped(topology: WireTopology, { operations }: ServingComponents): void {
    const { telemetry } = this.#options;
    const components = this.#requireRecoveredComponents();
    const self = topology.nodes.find((node) => node.uuid === this.uuid);
    if (self === undefined) throw new Error(`epoch ${topology.epoch} does not name this node`);
    this.#number = self.number;
    this.#applyTopology(topology);
    this.#closeRefusedPeers();
    components.store.configurePlacement(topology.partitions, topology.hashSeed);
    this.#cluster = joinCluster({
      ports: this.#options,
      components,
      clock: this.#clock,
      topology,
      number: self.number,
      describe: () => ({
        ...this.#description(),
        release: RELEASE,
        load: operations.metrics.perSecond,
      }),
      operations,
      link: this.#linkContext(),
      onEpoch: (next) => this.#onEpoch(next),
      onNewRun: () => this.#closeRefusedPeers(),
    });
    this.#setTransferRate();
    telemetry.log('info', 'cluster-ready', {
      epoch: topology.epoch,
      member: self.number,
      members: topology.nodes.length,
    });
    this.#turn.wake();
  }

  #onEpoch(topology: WireTopology): void {
    const last = this.#topology;
    this.#applyTopology(topology);
    this.#closeRefusedPeers();
    this.#options.telemetry.log('info', 'epoch', {
      epoch: topology.epoch,
      format: formatOf(topology),
      members: topology.nodes.length,
      pending: topology.pending !== undefined,
    });
    if (memberNumber(topology, this.uuid) === 0) this.#shutDownAfterRemoval(last);
  }

  /**
   * Closes the connections to peers whose handshake would now be refused, as after a peer's restart or a format
   * upgrade.
   */
  #closeRefusedPeers(): void {
    for (const link of this.#openLinks) link.resetIfRefused();
    this.#serving?.server.closeRefusedPeers();
  }

  #applyTopology(topology: WireTopology): void {
    this.#topology = topology;
    const agreed = clusterSettings(topology.settings);
    this.#clusterSettings = agreed;
    this.#limits = this.#computeEffectiveLimits();
    this.#options.onClusterSettings?.(agreed);
    const { operationLog } = this.#requireRecoveredComponents();
    operationLog.sampleEvery = agreed.tracedEvery ?? SAMPLED_EVERY;
    operationLog.slowMs = agreed.slowOperationMs ?? SLOW_OPERATION_MS;
    this.#setTransferRate();
  }

  /**
   * Computes the effective limits: cluster-wide settings override the configuration, and the connection limit is
   * divided among a server's processes.
   */
  #computeEffectiveLimits(): NodeConfig['limits'] {
    const { requestTimeoutMs, inflightMax, connectionsMax } = this.#clusterSettings;
    const configured = this.#config.limits;
    return {
      ...configured,
      requestTimeoutMs: requestTimeoutMs ?? configured.requestTimeoutMs,
      inflightMax: inflightMax ?? configured.inflightMax,
      connectionsMax: Math.ceil((connectionsMax ?? configured.connectionsMax) / (this.#options.part?.processes ?? 1)),
    };
  }

  #setTransferRate(): void {
    const bytesPerSecond = this.#clusterSettings.transferBytesPerSecond ?? TRANSFER_BYTES_PER_SECOND;
    const transfers = this.#cluster?.transfers;
    if (transfers !== undefined) transfers.bytesPerSecond = bytesPerSecond || Number.MAX_SAFE_INTEGER;
  }

  /** Shuts this node down because the cluster no longer lists it. `last` is the previous topology, if known. */
  #shutDownAfterRemoval(last: WireTopology | undefined): void {
    // Until its log is closed the node may learn of later epochs, which do not list it either.
    if (this.#hasDeparted) return;
    this.#hasDeparted = true;
    const departure = departureOf(
      this.#number,
      last,
      this.#requireRecoveredComponents().store.partitionVersions.isEmpty,
    );
    const { telemetry, onDeparted } = this.#options;
    telemetry.log(departure.isOrderly ? 'info' : 'error', 'departed', { message: departure.message });
    if (onDeparted === undefined) this.drain(() => {});
    else onDeparted(departure);
  }

  #onDurable(lsn: number): void {
    this.#components?.held.onDurable(lsn);
    this.#cluster?.replication.onDurable(lsn);
    this.#cluster?.watches.pages.onDurable();
    this.#serving?.server.onDurable(lsn);
    this.#turn.wake();
  }

  /**
   * Flushes the network and disk output of this event-loop iteration. Peers come first, so that they sync in parallel.
   */
  #endOfTurn(): void {
    this.#cluster?.replication.flush();
    for (const link of this.#openLinks) link.flush();
    this.#components?.store.commit();
    this.#syncClockLease();
    this.#components?.replies.flush();
  }

  #syncClockLease(): void {
    const done = this.#leaseDone;
    if (done === undefined) return;
    this.#leaseDone = undefined;
    this.#components?.store.syncNow(done);
  }

  #requireRecoveredComponents(): NodeComponents {
    if (this.#components === undefined) throw new Error('the node has not recovered yet');
    return this.#components;
  }

  #linkContext(): PeerLinkContext {
    const { timers, random, transport, telemetry } = this.#options;
    const { lamport, identity } = this.#requireRecoveredComponents();
    return {
      timers,
      random,
      transport,
      telemetry,
      turn: this.#turn,
      lamport,
      epoch: () => this.#topology?.epoch ?? 0,
      handshake: () => dialingHandshake(this, identity, this.#options),
      refusalOf: (peer) => peerRefusal(this, peer),
      openLinks: this.#openLinks,
    };
  }
}

const SHUTTING_DOWN: ReplyError = refusal('shutting-down', 'this node is stopping; ask another one');
