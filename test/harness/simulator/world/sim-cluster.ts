import type { ServerPart, WireTopology } from '@memdb/protocol';
import { MemDbError } from '@memdb/protocol';
import type { PurgeTiming, WatchLimits } from '../../../../src/model/limits.js';
import type { Departure } from '../../../../src/node/departure.js';
import { createNode, type Node } from '../../../../src/node/node.js';
import type { NodeConfig, NodeKeys } from '../../../../src/node/options.js';
import { DiskError } from '../../../../src/ports/disk.js';
import type { ClientKey } from '../../../../src/redis/endpoint/password.js';
import { StorageError } from '../../../../src/storage/log/storage-error.js';
import { TEST_NODE_KEYS } from '../../support/test-keys.js';
import { failureOfLine, PLANTED } from '../../support/unexpected-errors.js';
import { AnswerWatch } from '../checks/answer-watch.js';
import { KeyChanges } from '../faults/key-changes.js';
import { slowDrops } from '../faults/slow-drops.js';
import { simKeyAgreement } from './sim-crypto.js';
import { simLua, simRedis } from './sim-redis.js';
import type { RecordedLine } from './sim-telemetry.js';
import type { SimCrashOptions, SimPorts, SimWorld } from './sim-world.js';

/** Every node of a simulated cluster listens here; the host is the node's name. */
export const SIM_PORT = 10_000;

export interface SimClusterOptions {
  readonly nodes: number;
  readonly name?: string;
  readonly initialMembers?: number;
  /** Hosts that nodes dial first; default: all. */
  readonly seeds?: readonly string[];
  /** Default: 0, except for a sole initial member with further seeds. */
  readonly bootstrapWaitMs?: number;
  readonly silentAfterMs?: number;
  readonly replicationFactor?: number;
  /** As a new cluster. By default the orders vary, as in one that was upgraded, so that a test finds a key for any first replica. */
  readonly hasOneOrder?: boolean;
  readonly partitions?: number;
  readonly durability?: 'sync' | 'interval' | 'none';
  readonly syncIntervalMs?: number | undefined;
  readonly connectionsMax?: number;
  readonly inflightMax?: number;
  readonly requestTimeoutMs?: number;
  readonly weight?: number;
  readonly segmentBytes?: number;
  readonly keyBytesMax?: number;
  readonly valueBytesMax?: number;
  readonly memoryBytesMax?: number;
  readonly entriesMax?: number;
  readonly eviction?: 'reject' | 'lru' | 'allkeys-lru';
  readonly compression?: boolean;
  /** Nodes encrypt their logs, and get other keys at their restarts. */
  readonly encryption?: boolean;
  /** Storage settings of one node that differ from those above. Called at each start and reload. */
  readonly storageOf?: (name: string) => Partial<NodeConfig['storage']> | undefined;
  readonly serialOperationsMax?: number;
  readonly replayFuelMax?: number;
  /** Only commands that are long move to a thread. */
  readonly hasUsualFuel?: boolean;
  readonly watchLimits?: WatchLimits | undefined;
  readonly purgePace?: PurgeTiming | undefined;
  /** Every node has a Redis endpoint. It uses promises, so the world must be driven by `play` or `settle`. */
  readonly redis?: boolean;
  /** The Redis endpoints have Sentinel too; `open`: without a password. */
  readonly sentinel?: boolean | 'open' | undefined;
  /** The Redis endpoints take clients of Redis Cluster too; their map names the nodes, or a load balancer. */
  readonly redisCluster?: 'nodes' | 'balanced';
  /** The keys of Redis clients; default: that of all tests. */
  readonly redisKeys?: readonly ClientKey[];
  /** Nodes use promises without a Redis endpoint too, for the slow scripts of collections. */
  readonly awaits?: boolean;
  /** CPU time of one handshake; default: 0. */
  readonly handshakeMs?: number;
  /** By node: protocol versions to offer instead of the current ones. */
  readonly protocolVersions?: Readonly<Record<string, { readonly min: number; readonly max: number }>>;
  /** By node: its `cluster.format`; default: the highest. Looked up at each start. */
  readonly formats?: ReadonlyMap<string, number>;
  /** The server and process number of a node; default: each node is its own server. Called at each start. */
  readonly partOf?: ((name: string) => ServerPart | undefined) | undefined;
  /** The keys file of a node; default: the keys of all tests. */
  readonly keysOf?: (name: string) => NodeKeys;
  /** Time to erase a dropped partition, to imitate one with many keys; default: 0. */
  readonly dropMs?: (() => number) | undefined;
  /** Whether an injected fault, such as a failed sync, explains why a node ended. Such ends are not `fatal`. */
  readonly isExpectedEnd?: (error: Error, name: string) => boolean;
  /** Whether an injected fault explains why a start failed. */
  readonly isExpectedRefusal?: (error: Error) => boolean;
  /** `onEnd`: a process is about to end, for any reason. `onRecovered`: a process has read its log. */
  readonly onEnd?: (name: string, node: Node) => void;
  readonly onRecovered?: (name: string, node: Node) => void;
  /** Whether a machine is gone for good, so that starting it does nothing. */
  readonly isRetired?: (name: string) => boolean;
  /** Called before a process starts. */
  readonly onStarting?: (name: string) => void;
  /** Every line that a node logs. */
  readonly onLine?: (name: string, line: RecordedLine) => void;
}

/** A cluster of nodes that run the real code in one simulated world. */
export class SimCluster {
  readonly world: SimWorld;
  readonly names: readonly string[];
  /** Nodes whose invariants broke or whose disk failed, with the error. */
  readonly fatal: Map<string, Error> = new Map();
  /** Nodes that have left the cluster or were removed; their processes end. */
  readonly departed: Map<string, Departure> = new Map();
  /** Number of handshakes that nodes have computed so far, as either side. */
  keyPairs = 0;
  /** Whether a command may take longer in its thread than a request's timeout. */
  hasSlowThreads = true;
  readonly answers: AnswerWatch = new AnswerWatch(this, (text) => this.#failRunWith(new Error(text)));
  readonly #options: SimClusterOptions;
  readonly #nodes: Map<string, Node> = new Map();
  readonly #ports: Map<string, SimPorts> = new Map();
  /** Nodes that lost their disk. They no longer act as initial members. */
  readonly #wiped: Set<string> = new Set();
  readonly #keyChanges: KeyChanges | undefined;

  constructor(world: SimWorld, options: SimClusterOptions) {
    this.world = world;
    this.#options = options;
    this.names = Array.from({ length: options.nodes }, (_, index) => `n${index + 1}`);
    this.#keyChanges = options.encryption ? new KeyChanges(world, this.durability === 'sync') : undefined;
  }

  get durability(): 'sync' | 'interval' | 'none' {
    return this.#options.durability ?? 'sync';
  }

  /** The newest epoch that any node is in; undefined before there is one. */
  get topology(): WireTopology | undefined {
    let newest: WireTopology | undefined;
    for (const { topology } of this.#nodes.values()) {
      if (topology !== undefined && topology.epoch > (newest?.epoch ?? 0)) newest = topology;
    }
    return newest;
  }

  /** The nodes of the newest epoch, whatever their standing; all nodes before the first epoch. */
  get members(): readonly string[] {
    const { topology } = this;
    if (topology === undefined) return this.names;
    const uuids = new Set(topology.nodes.map(({ uuid }) => uuid));
    return this.names.filter((name) => uuids.has(this.#nodes.get(name)?.uuid ?? ''));
  }

  /** The nodes that have a member number, even if removed since; all nodes before the first epoch. */
  get admitted(): readonly string[] {
    const admitted = this.names.filter((name) => (this.#nodes.get(name)?.number ?? 0) !== 0);
    return admitted.length === 0 ? this.names : admitted;
  }

  /** Replicas of each partition. */
  get replicationFactor(): number {
    return this.topology?.replicas ?? 0;
  }

  node(name: string): Node {
    const node = this.#nodes.get(name);
    if (node === undefined) throw new Error(`${name} was never started`);
    return node;
  }

  /** Whether the node has left the cluster, has ended, and is never started again. */
  isOffForGood(name: string): boolean {
    return !this.world.isRunning(name) && this.#options.isRetired?.(name) === true;
  }

  /** The name of the node with this member number. */
  nameOf(member: number): string | undefined {
    return this.names.find((name) => this.node(name).number === member);
  }

  ports(name: string): SimPorts {
    const ports = this.#ports.get(name);
    if (ports === undefined) throw new Error(`${name} was never started`);
    return ports;
  }

  /** Starts nodes. `host` (to listen on) and `advertised` default to the node's name. Throws if a start fails. */
  start(names: readonly string[] = this.names, host?: string, advertised?: string): void {
    for (const name of names) {
      if (this.#options.isRetired?.(name) === true) continue;
      this.#options.onStarting?.(name);
      const encryptionKeys = this.#keyChanges?.onStarting(name);
      const ports = this.world.createPorts(name, this.#options.redis || this.#options.awaits);
      this.#ports.set(name, ports);
      const { onLine } = this.#options;
      ports.telemetry.onLine = (line): void => {
        this.#failRunWith(failureOfLine(line.event, line.fields));
        this.answers.onLine(name, line);
        onLine?.(name, line);
      };
      const { durability } = this;
      const versions = this.#options.protocolVersions?.[name];
      let hasExited = false;
      const node: Node = createNode({
        ...ports,
        disk: durability === 'none' ? undefined : ports.disk,
        config: this.#config(name, host ?? name, advertised ?? host ?? name),
        redis:
          this.#options.redis === true
            ? simRedis(ports, host ?? name, this.#options.sentinel, this.#options.redisKeys, this.#options.redisCluster)
            : undefined,
        lua: simLua(ports, this.#options.hasUsualFuel, () => this.hasSlowThreads),
        keys: this.#options.keysOf?.(name) ?? TEST_NODE_KEYS,
        encryptionKeys,
        part: this.#options.partOf?.(name),
        keyAgreement: simKeyAgreement(() => {
          this.keyPairs++;
          ports.compute(this.#options.handshakeMs ?? 0);
        }),
        ...(versions === undefined ? {} : { protocolVersions: versions }),
        onFatal: (error) => {
          if (isBug(error) && this.#options.isExpectedEnd?.(error, name) !== true) this.#failRunWith(error);
          this.#end(name, error);
          hasExited = true;
        },
        onDeparted: (departure) => {
          this.departed.set(name, departure);
          node.drain((error) => {
            // The disk may fail during the drain.
            if (error !== undefined && this.#options.isExpectedEnd?.(error, name) !== true) throw error;
            if (this.#nodes.get(name) === node && this.world.isRunning(name)) this.stop(name);
          });
        },
      });
      this.#nodes.set(name, node);
      ports.meter(() => node.replication?.serial.coordinator.options.commands.pages.work.spent ?? 0);
      // As in the real server, an uncaught exception ends the process. Any cause but damage or a fault fails the test.
      ports.onUncaught((error) => {
        // A real process never returns from `onFatal`. This one does, after the checks of its end have used its store.
        if (hasExited) return;
        const isDamage = error instanceof StorageError && error.code === 'damaged-memory';
        if (!(error instanceof Error) || !(isDamage || this.#options.isExpectedEnd?.(error, name) === true))
          throw error;
        this.#end(name, error);
      });
      node.start((error) => {
        if (error !== undefined) throw new Error(`${name} did not start: ${error.message}`, { cause: error });
      });
      const { dropMs } = this.#options;
      if (dropMs !== undefined && node.store !== undefined) slowDrops(node.store, ports.timers, dropMs);
      // `start` reads the log synchronously.
      this.#keyChanges?.onStarted(name);
      this.#options.onRecovered?.(name, node);
    }
  }

  /** Throws from an event of its own, where no code of a node can catch it. */
  #failRunWith(error: Error | undefined): void {
    if (error === undefined) return;
    this.world.at(this.world.nowMs, () => {
      throw error;
    });
  }

  /** A node ends itself, as a real process would with exit code 70. */
  #end(name: string, error: Error): void {
    if (this.#options.isExpectedEnd?.(error, name) !== true) this.fatal.set(name, error);
    if (this.world.isRunning(name)) this.crash(name, { powerLoss: false });
  }

  /** Starts a node. If an injected fault prevents that, returns the error and leaves the node down. */
  tryStart(name: string): Error | undefined {
    try {
      this.start([name]);
      return undefined;
    } catch (error) {
      const reason = error instanceof Error && error.cause instanceof Error ? error.cause : error;
      if (!(reason instanceof Error) || this.#options.isExpectedRefusal?.(reason) !== true) throw error;
      if (this.world.isRunning(name)) this.world.crash(name, { powerLoss: false });
      return reason;
    }
  }

  /**
   * Runs until the named nodes (default: all members) serve, share one epoch and reach each other. Throws after 30
   * virtual seconds.
   */
  awaitReady(names?: readonly string[]): void {
    // The set of members may change during the wait.
    if (this.world.runUntil(() => this.#areReady(names ?? this.#expected), this.world.nowMs + 30_000)) return;
    const awaited = names ?? this.#expected;
    const states = awaited.map((name) => {
      const node = this.node(name);
      return `${name}: ${node.notReadyReason() ?? 'ready'} in epoch ${node.topology?.epoch ?? 0}`;
    });
    throw new Error(`the cluster is not ready after 30 s: ${states.join('; ')}\n${this.log(awaited)}`);
  }

  #areReady(names: readonly string[]): boolean {
    const epoch = Math.max(...names.map((name) => this.node(name).topology?.epoch ?? 0));
    return names.every((name) => {
      const node = this.node(name);
      const { membership, topology } = node;
      if (node.notReadyReason() !== undefined || membership === undefined || topology?.epoch !== epoch) return false;
      const others = topology.nodes.filter((member) =>
        names.some((other) => this.#nodes.get(other)?.uuid === member.uuid),
      );
      return others.every((member) => membership.reachable(member.number));
    });
  }

  /** Empties the disk of a node that is down. It comes back as a new node that waits to be admitted. */
  wipe(name: string): void {
    this.world.disk(name).wipe();
    this.#wiped.add(name);
  }

  /** Ends all nodes and empties their disks. The founders then form a new cluster. */
  startAnew(founders: readonly string[]): void {
    for (const name of this.#nodes.keys()) {
      if (this.world.isRunning(name)) this.crash(name);
      this.world.disk(name).wipe();
    }
    this.#nodes.clear();
    this.start(founders);
  }

  crash(name: string, options?: SimCrashOptions): void {
    this.#keyChanges?.check(name);
    this.#options.onEnd?.(name, this.node(name));
    this.world.crash(name, options);
  }

  /** Ends the process of a node that has drained. */
  stop(name: string): void {
    this.#keyChanges?.check(name);
    this.#options.onEnd?.(name, this.node(name));
    this.world.stop(name);
  }

  /** Shuts a node down gracefully, as SIGTERM does. */
  shutDown(name: string): void {
    let done = false;
    this.node(name).drain((error) => {
      if (error !== undefined) throw error;
      done = true;
    });
    if (!this.world.runUntil(() => done, this.world.nowMs + 10_000)) throw new Error(`${name} did not stop`);
    this.stop(name);
  }

  /** One message for each node that ended without a fault to explain it. */
  fatalTexts(): string[] {
    return [...this.fatal].map(([name, error]) => `${name} ended: ${error.stack ?? error.message}`);
  }

  /** The last lines that nodes logged, for messages of failed tests. */
  log(names: readonly string[] = this.names): string {
    return names
      .filter((name) => this.#ports.has(name))
      .flatMap((name) =>
        (this.#ports.get(name)?.telemetry.lines ?? []).slice(-8).map((line) => `${name} ${JSON.stringify(line)}`),
      )
      .join('\n');
  }

  /** Makes a node reload its configuration from the current options. */
  reload(name: string): void {
    this.node(name).reloadKeysAndLimits(this.#config(name, name, name));
  }

  /** The nodes that `awaitReady` waits for: the initial members, or the current ones once there is an epoch. */
  get #expected(): readonly string[] {
    const { members, names } = this;
    const initialMembers = names.slice(0, this.#options.initialMembers ?? names.length);
    return this.topology === undefined ? initialMembers : members;
  }

  #config(name: string, host: string, advertised: string): NodeConfig {
    const options = this.#options;
    const initialMembers = options.initialMembers ?? options.nodes;
    const known = options.seeds ?? this.names;
    const seeds = this.#wiped.has(name) ? [...known.filter((seed) => seed !== name), name] : known;
    return {
      node: {
        listen: { host, port: SIM_PORT },
        advertise: { host: advertised, port: SIM_PORT },
        http: undefined,
        zone: this.world.network.zones?.zoneOf(name) ?? '',
        host: name,
        weight: options.weight ?? 1,
      },
      cluster: {
        name: options.name ?? 'sim',
        seeds: seeds.map((seed) => ({ host: seed, port: SIM_PORT })),
        founders: initialMembers,
        bootstrapWaitMs: options.bootstrapWaitMs ?? (initialMembers === 1 && seeds.length > 1 ? 1500 : 0),
        ...(options.silentAfterMs !== undefined && { silentAfterMs: options.silentAfterMs }),
        replicationFactor: options.replicationFactor ?? 3,
        hasOneOrder: options.hasOneOrder ?? false,
        partitions: options.partitions ?? 16,
        format: options.formats?.get(name) ?? 'auto',
      },
      storage: {
        durability: this.durability,
        syncIntervalMs: options.syncIntervalMs ?? 100,
        segmentBytes: options.segmentBytes ?? 1024 * 1024,
        memoryBytesMax: options.memoryBytesMax ?? 0,
        entriesMax: options.entriesMax ?? 0,
        eviction: options.eviction ?? 'reject',
        compression: options.compression === true ? 'on' : 'off',
        ...options.storageOf?.(name),
      },
      limits: {
        keyBytesMax: options.keyBytesMax ?? 4096,
        valueBytesMax: options.valueBytesMax ?? 256 * 1024,
        connectionsMax: options.connectionsMax ?? 1000,
        inflightMax: options.inflightMax ?? 8192,
        requestTimeoutMs: options.requestTimeoutMs ?? 2000,
        ...(options.serialOperationsMax === undefined ? {} : { serialOperationsMax: options.serialOperationsMax }),
        ...(options.replayFuelMax === undefined ? {} : { replayFuelMax: options.replayFuelMax }),
        ...(options.watchLimits === undefined ? {} : { watch: options.watchLimits }),
        ...(options.purgePace === undefined ? {} : { purge: options.purgePace }),
      },
    };
  }
}

/** Whether a node has ended for another reason than its disk or a refusal by its peers. */
function isBug(error: Error): boolean {
  const isExplained = [StorageError, DiskError, MemDbError].some((kind) => error instanceof kind);
  return !isExplained && !error.message.includes(PLANTED);
}
