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
    /** What peers and clients dial; `listen` unless configured. */
    readonly advertise: Address;
    /** Liveness, readiness and metrics; undefined when switched off. */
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
    /** 0: no bound. */
    readonly memoryBytesMax: number;
    /** Keys with a value; 0: no bound. */
    readonly entriesMax: number;
    readonly eviction: EvictionMode;
    readonly compression: Compression;
  };
  readonly limits: {
    readonly keyBytesMax: number;
    readonly valueBytesMax: number;
    readonly connectionsMax: number;
    /** Requests of one connection that may be unanswered at a time. */
    readonly inflightMax: number;
    readonly requestTimeoutMs: number;
  };
  /** PEM files. A node uses TLS only with certificate and key; the manager dials with TLS if any file is set. */
  readonly tls: {
    readonly certFile: string | undefined;
    readonly keyFile: string | undefined;
    /** Undefined: the certificate authorities that Node.js trusts. */
    readonly caFile: string | undefined;
    /** Whether a node with a certificate also accepts connections without TLS. */
    readonly plain: PlainConnections;
  };
  /** The Redis endpoint; undefined if it is off. */
  readonly redis: { readonly listen: Address | undefined };
  /** Only for `memdb manager`. */
  readonly manager: {
    readonly listen: Address;
    /** The gRPC endpoint; undefined if it is off. */
    readonly grpcListen: Address | undefined;
    /** A file that holds a bearer token that is always accepted; undefined: none. */
    readonly tokenFile: string | undefined;
    readonly dataTokenFile: string | undefined;
    readonly sessionMs: number;
    readonly corsOrigins: readonly string[];
    /** Files in PEM; undefined: plain HTTP. */
    readonly tls: { readonly certFile: string; readonly keyFile: string } | undefined;
  };
  readonly log: { readonly level: ConfiguredLogLevel; readonly format: LogFormat };
}
