import type { Address } from './address.js';

export type Durability = 'sync' | 'interval' | 'none';
export type EvictionMode = 'reject' | 'lru' | 'allkeys-lru';
export type Compression = 'off' | 'on';
export type PlainConnections = 'refused' | 'accepted';
export type LogFormat = 'json' | 'pretty';
export type ConfiguredLogLevel = 'debug' | 'info' | 'warn' | 'error';

/** A node's configuration, validated and in plain units. `schema.ts` ties each field to its name in the file. */
export interface MemDbConfig {
  readonly node: {
    readonly dataDir: string;
    readonly listen: Address;
    /** The address at which peers and clients connect to this node. Defaults to `listen`. */
    readonly advertise: Address;
    /** The address of the liveness, readiness and metrics endpoints; undefined if they are switched off. */
    readonly http: Address | undefined;
    readonly zone: string;
    /** Failure domain: a partition never has two replicas on one host while other hosts are available. */
    readonly host: string;
    readonly weight: number;
    /** Number of nodes that `memdb server` runs; "auto" is already resolved. */
    readonly processes: number;
  };
  readonly cluster: {
    readonly name: string;
    readonly seeds: readonly Address[];
    /** This many entries at the start of `seeds` are the initial members, which bootstrap the cluster. */
    readonly founders: number;
    /** For how long an empty initial member looks for its cluster before it forms one. */
    readonly bootstrapWaitMs: number;
    /** After so long a silence, a working node routes around a peer. */
    readonly silentAfterMs: number;
    readonly replicationFactor: number;
    readonly partitions: number;
    /** The highest format version that this node allows its cluster to switch to. */
    readonly format: number | 'auto';
  };
  readonly auth: { readonly keysFile: string };
  readonly storage: {
    readonly durability: Durability;
    readonly syncIntervalMs: number;
    readonly segmentBytes: number;
    /** Memory limit for stored data, in bytes; 0 means no limit. */
    readonly memoryBytesMax: number;
    /** Whether that limit follows from the machine or container, and not from a setting. */
    readonly isMemoryDerived?: boolean | undefined;
    /** Maximum number of keys that have a value; 0 means no limit. */
    readonly entriesMax: number;
    readonly eviction: EvictionMode;
    readonly compression: Compression;
    /** How often deleted values are erased from the files; 0 for never. */
    readonly compactEveryMs: number;
    /** The file with the keys that encrypt the log; undefined if there is none. */
    readonly encryptionKeyFile: string | undefined;
  };
  readonly limits: {
    readonly keyBytesMax: number;
    readonly valueBytesMax: number;
    readonly connectionsMax: number;
    /** Requests of one connection that may be unanswered at a time. */
    readonly inflightMax: number;
    readonly requestTimeoutMs: number;
    readonly scriptTimeoutMs: number;
  };
  /**
   * TLS settings, with paths of PEM files. A node uses TLS only if it has both certificate and key; the manager
   * connects with TLS if any file is set.
   */
  readonly tls: {
    readonly certFile: string | undefined;
    readonly keyFile: string | undefined;
    /** File with the trusted certificate authorities; if undefined, those built into Node.js are trusted. */
    readonly caFile: string | undefined;
    /** Whether a node with a certificate also accepts connections without TLS. */
    readonly plain: PlainConnections;
  };
  readonly redis: {
    /** The Redis endpoint; undefined if it is off. */
    readonly listen: Address | undefined;
    /** Undefined unless it is configured; `advertisedRedisPorts` has the default. */
    readonly advertise: Address | undefined;
    /** A load balancer before the Redis endpoint of all nodes. */
    readonly loadBalancer: Address | undefined;
    /** The Sentinel port; undefined if it is off. */
    readonly sentinelListen: Address | undefined;
    readonly sentinelAuth: boolean;
    /** The port for clients of Redis Cluster; undefined if it is off. */
    readonly clusterListen: Address | undefined;
    /** A load balancer before that port of all nodes. */
    readonly clusterAdvertise: Address | undefined;
  };
  /** Settings that only `memdb manager` reads. */
  readonly manager: {
    readonly listen: Address;
    /** The gRPC endpoint; undefined if it is off. */
    readonly grpcListen: Address | undefined;
    /** A file that holds a bearer token that is always accepted; undefined: none. */
    readonly tokenFile: string | undefined;
    readonly dataTokenFile: string | undefined;
    readonly sessionMs: number;
    readonly corsOrigins: readonly string[];
    /** The manager's certificate and key for HTTPS, as PEM files; undefined for plain HTTP. */
    readonly tls: { readonly certFile: string; readonly keyFile: string } | undefined;
    /** Whether the manager may listen beyond loopback without that. */
    readonly plain: PlainConnections;
  };
  readonly log: { readonly level: ConfiguredLogLevel; readonly format: LogFormat };
}
