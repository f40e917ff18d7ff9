import type { KeyAgreement, ServerPart } from '@memdb/protocol';
import type { ClusterSettings } from '../config/cluster-settings.js';
import type { WatchLimits } from '../model/limits.js';
import type { Clock } from '../ports/clock.js';
import type { Disk } from '../ports/disk.js';
import type { HostProcess } from '../ports/host-process.js';
import type { Random } from '../ports/random.js';
import type { Telemetry } from '../ports/telemetry.js';
import type { StartThread } from '../ports/thread.js';
import type { Timers } from '../ports/timers.js';
import type { Address, Transport } from '../ports/transport.js';
import type { ScriptRequest, ScriptResult } from '../redis/lua/script.js';
import type { Durability, EvictionMode } from '../storage/store.js';
import type { Departure } from './departure.js';

/** What the node needs of the configuration; `MemDbConfig` has it all. */
export interface NodeConfig {
  readonly node: {
    readonly listen: Address;
    /** What peers and clients dial. */
    readonly advertise: Address;
    readonly http: Address | undefined;
    readonly zone: string;
    readonly host: string;
    readonly weight: number;
  };
  readonly cluster: {
    readonly name: string;
    readonly seeds: readonly Address[];
    readonly founders: number;
    readonly replicationFactor: number;
    readonly partitions: number;
  };
  readonly storage: {
    readonly durability: Durability;
    readonly syncIntervalMs: number;
    readonly segmentBytes: number;
    /** 0: no bound. */
    readonly memoryBytesMax: number;
    /** 0: no bound. */
    readonly entriesMax: number;
    readonly eviction: EvictionMode;
    /** Of the files of full segments; off when not given. */
    readonly compression?: 'off' | 'on';
  };
  readonly limits: {
    readonly keyBytesMax: number;
    readonly valueBytesMax: number;
    readonly connectionsMax: number;
    readonly inflightMax: number;
    readonly requestTimeoutMs: number;
    /** Operations that a serial key remembers at most, 63 to 1023; no setting: simulations have it forget sooner. */
    readonly serialOperationsMax?: number;
    /** No setting either. */
    readonly watch?: WatchLimits;
  };
}

export type KeyRoleName = 'client' | 'node' | 'admin';

/** The shared keys; their owner may change them at any time. */
export interface NodeKeys {
  secret(role: KeyRoleName, id: string): Uint8Array | undefined;
  /** The key with which this node introduces itself in a role. */
  preferred(role: KeyRoleName): { readonly id: string; readonly secret: Uint8Array } | undefined;
}

/** The outside world of a node (docs/design/life-of-a-write.md#the-outside-world-comes-in-through-ports). */
export interface NodePorts {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
  /** Undefined exactly when `storage.durability` is `none`. */
  readonly disk: Disk | undefined;
  readonly transport: Transport;
  readonly telemetry: Telemetry;
}

/** Where clients of Redis connect, and by which keys they may. */
export interface RedisOptions {
  readonly listen: Address;
  readonly transport: Transport;
  readonly clientKeys: () => readonly { readonly id: string; readonly secret: Uint8Array }[];
  /** What runs their scripts. */
  readonly startScripts: StartThread<ScriptRequest, ScriptResult>;
  /** Resolves when the other processes of the server know a script that a client has loaded. */
  readonly shareScript?: ((source: Uint8Array) => Promise<void>) | undefined;
}

export interface NodeOptions extends NodePorts {
  readonly config: NodeConfig;
  readonly keys: NodeKeys;
  /**
   * An invariant broke, or the disk failed for good: the process must end, nothing more is acknowledged. A `MemDbError`:
   * other nodes refuse this one, and its sentence says what to do.
   */
  readonly onFatal: (error: Error) => void;
  /** The cluster goes on without this node, which is to be drained. It drains itself where nobody listens. */
  readonly onDeparted?: (departure: Departure) => void;
  /** What the whole cluster agreed on, whenever an epoch comes into force. The limits apply by themselves. */
  readonly onAgreed?: (settings: ClusterSettings) => void;
  /** How handshakes agree on keys; default: in JavaScript. */
  readonly keyAgreement?: KeyAgreement;
  /** What it speaks with other nodes and with clients; default: exactly the version of this program. */
  readonly protocolVersions?: { readonly min: number; readonly max: number };
  /** Bits of `Feature` that it offers to nodes and clients; default: all that this program knows. */
  readonly features?: number;
  /** Undefined: no client of Redis can connect. */
  readonly redis?: RedisOptions | undefined;
  /**
   * Which of the processes of a server the node is; undefined: it is alone. The bounds on memory, entries and connections are
   * those of the server then, and a process beyond the last one leaves the cluster.
   */
  readonly part?: ServerPart | undefined;
  /** The process, where the node has one of its own: only there can it be killed on request. */
  readonly process?: HostProcess;
}
