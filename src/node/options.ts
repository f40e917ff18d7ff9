import type { ApplicationsReport, KeyAgreement, KeysReport, ServerPart } from '@memdb/protocol';
import type { PlacementSettings } from '../cluster/epochs/place-nodes.js';
import type { ClusterSettings } from '../config/cluster-settings.js';
import type { Compression, MemDbConfig } from '../config/config.js';
import type { KeyRole, SharedKey } from '../config/key-ring.js';
import { FORMAT_HIGHEST } from '../model/cluster-format.js';
import type { EncryptionKeys } from '../model/file-cipher.js';
import type { PurgeTiming, WatchLimits } from '../model/limits.js';
import type { Rights } from '../model/rights.js';
import type { LoadedSource } from '../model/script-sources.js';
import type { Clock } from '../ports/clock.js';
import type { Disk } from '../ports/disk.js';
import type { HostProcess } from '../ports/host-process.js';
import type { Random } from '../ports/random.js';
import type { Telemetry } from '../ports/telemetry.js';
import type { Timers } from '../ports/timers.js';
import type { Address, Transport } from '../ports/transport.js';
import type { Lua } from '../redis/proposer/long-call.js';
import type { Departure } from './departure.js';

/** The part of `MemDbConfig` that a node needs. */
export interface NodeConfig {
  readonly node: Omit<MemDbConfig['node'], 'dataDir' | 'processes'>;
  /** The cluster section of the configuration; its `format` and `silentAfterMs` have their defaults, and its `bootstrapWaitMs` 0. */
  readonly cluster: Omit<MemDbConfig['cluster'], 'format' | 'bootstrapWaitMs' | 'silentAfterMs'> &
    Partial<MemDbConfig['cluster']> &
    Pick<PlacementSettings, 'hasOneOrder'>;
  /** The storage section of the configuration; its `compression` and `compactEveryMs` default to off. */
  readonly storage: Omit<MemDbConfig['storage'], 'compression' | 'compactEveryMs' | 'encryptionKeyFile'> & {
    readonly compression?: Compression;
    readonly compactEveryMs?: number;
  };
  readonly limits: Omit<MemDbConfig['limits'], 'scriptTimeoutMs'> & {
    /** Default: `SCRIPT_TIMEOUT_MS`. */
    readonly scriptTimeoutMs?: number;
    /**
     * Most operation ids (63 to 1023) that a serial (Paxos-managed) key remembers to recognize retries. Only the
     * simulator sets it.
     */
    readonly serialOperationsMax?: number;
    /** Overrides the length at which a journal gets its checkpoint, for tests and the simulator. */
    readonly replayFuelMax?: number;
    /** Overrides the internal limits of watches, for tests and the simulator. Users cannot configure it. */
    readonly watch?: WatchLimits;
    readonly purge?: PurgeTiming;
  };
}

/** The highest data format version to which a node with this configuration lets its cluster upgrade. */
export function highestAllowedFormatVersion({ cluster: { format = 'auto' } }: NodeConfig): number {
  return format === 'auto' ? FORMAT_HIGHEST : format;
}

/** The shared authentication keys. They may change at any time, so they are looked up for each handshake. */
export interface NodeKeys {
  secret(role: KeyRole, id: string): Uint8Array | undefined;
  /** The key with which this node authenticates in a role. */
  preferred(role: KeyRole): { readonly id: string; readonly secret: Uint8Array } | undefined;
  /** The rights of whoever connects in the role `client` with this id; undefined if that key may do everything. */
  rights(id: string): Rights | undefined;
  report(): KeysReport | undefined;
  /** The keys that the keys file has in a role. */
  all(role: KeyRole): readonly SharedKey[];
}

/**
 * The node's interfaces to the outside world (docs/design/life-of-a-write.md#the-outside-world-comes-in-through-ports).
 */
export interface NodePorts {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
  /** Undefined exactly when `storage.durability` is `none`. */
  readonly disk: Disk | undefined;
  readonly transport: Transport;
  readonly telemetry: Telemetry;
  /**
   * The Lua interpreter. A node needs it even without a Redis endpoint, since it runs the scripts on collections for
   * which it is the Paxos proposer.
   */
  readonly lua: Lua;
}

/** Options of the endpoint for Redis clients, such as its address and the authentication keys that it accepts. */
export interface RedisOptions {
  /** Undefined if only the port for clients of Redis Cluster is on. */
  readonly listen: Address | undefined;
  readonly transport: Transport;
  readonly clientKeys: () => readonly { readonly id: string; readonly secret: Uint8Array }[];
  /** Where clients reach the Redis port. */
  readonly advertised?: ApplicationsReport['redis'];
  readonly advertisedPorts?: ApplicationsReport['redisPorts'];
  /** Sends a Lua script that a client has loaded to the server's other processes; resolves once they have it. */
  readonly shareScript?: ((script: LoadedSource) => Promise<void>) | undefined;
  /** Undefined turns Sentinel off. */
  readonly sentinel?: SentinelOptions | undefined;
  /** Undefined turns the port for clients of Redis Cluster off. */
  readonly cluster?: ShardPortOptions | undefined;
  /** Whether the Redis ports accept connections; default: true. A supervisor opens them only once all its processes have started. */
  readonly arePortsOpen?: (() => boolean) | undefined;
}

export interface ShardPortOptions {
  readonly listen: Address;
  readonly transport: Transport;
  /** Where clients reach this port. */
  readonly advertise: Address;
  /** Whether that is a load balancer before all nodes. */
  readonly isBalanced: boolean;
  readonly isEncrypted: boolean;
}

/** Options of Sentinel, through which Redis clients find a live node. */
export interface SentinelOptions {
  /** Undefined if another process of this server has the Sentinel port. */
  readonly listen: Address | undefined;
  /** Where clients reach the Redis port. */
  readonly advertise: Address;
  /** The host at which clients reach the Sentinel port. */
  readonly advertisedHost: string;
  readonly transport: Transport;
  readonly requiresPassword: boolean;
}

export interface NodeOptions extends NodePorts {
  readonly config: NodeConfig;
  readonly keys: NodeKeys;
  /** The keys of the log's files; default: none. */
  readonly encryptionKeys?: EncryptionKeys | undefined;
  /**
   * Called when an invariant broke or the disk failed for good. The process must end; nothing more is acknowledged. A
   * `MemDbError` means that other nodes refuse this one, and its message says what to do.
   */
  readonly onFatal: (error: Error) => void;
  /** Called when the cluster no longer lists this node; the callee drains it. By default the node drains itself. */
  readonly onDeparted?: (departure: Departure) => void;
  /** Called with the cluster-wide settings of each new epoch. The node applies the limits among them itself. */
  readonly onClusterSettings?: (settings: ClusterSettings) => void;
  /** The key agreement for handshakes; default: the JavaScript implementation. */
  readonly keyAgreement?: KeyAgreement;
  /** The protocol versions that the node speaks; default: only that of this program. */
  readonly protocolVersions?: { readonly min: number; readonly max: number };
  /** Options of the Redis endpoint; undefined turns the endpoint off. */
  readonly redis?: RedisOptions | undefined;
  /**
   * Which process of a multi-process server this node is; undefined if it runs alone. If set, the configured limits on
   * memory, entries and connections apply to the whole server, and a process beyond the configured number leaves the
   * cluster.
   */
  readonly part?: ServerPart | undefined;
  /** The operating-system process, if the node has its own. Only then can the node be killed on request. */
  readonly process?: HostProcess;
}
