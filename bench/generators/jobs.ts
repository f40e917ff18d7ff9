import type { CpuTimes } from '../usage.js';
import type { Percentiles } from './histogram.js';
import type { Load } from './load.js';
import type { Operation } from './request-pool.js';

export type LibraryName = 'memdb' | 'ioredis' | 'etcd3' | 'http' | 'grpc';

/** Credentials of a MemDB client connection. */
export interface Credentials {
  readonly keyId: string;
  /** 32 bytes, base64url. */
  readonly secret: string;
}

/** Where a client sends what it asks of a key: to the first replica of its partition. */
export interface Placement {
  readonly hashSeed: number;
  /** By partition: the port of that replica. */
  readonly ports: readonly number[];
}

/** Runs a load of Redis commands until `seconds` have passed or `actions` have begun, and completes those under way. */
export interface LoadJob {
  readonly kind: 'load';
  readonly load: Load;
  /** Callers on each connection, and so commands in each pipeline. */
  readonly depth: number;
  readonly seconds?: number;
  readonly actions?: number;
  /** The number of the first action; by default the numbers of the last job go on. */
  readonly firstAction?: number | undefined;
  /** Whether `WAITAOF` follows each pipeline that writes. */
  readonly waitsForDisks?: boolean;
  /** Whether replies after the end count as operations too. */
  readonly countsLateReplies?: boolean;
  /** Whether the result lists the latency of each pipeline. */
  readonly listsLatencies?: boolean;
  readonly serverPids: readonly number[];
}

/** Where a generator of `scale` sends its load. Only MemDB has a URL and a password. */
export interface ScaleTarget {
  readonly url?: string;
  readonly password?: string;
  readonly redisPorts: readonly number[];
  /** The generator uses only the keys of one among so many copysets, or shards of Valkey Cluster. Redis clients of MemDB cannot tell. */
  readonly share: { readonly index: number; readonly of: number } | undefined;
}

/** The load for three processes. */
export interface ScaleSetup extends ScaleTarget {
  readonly load: string;
  readonly firstKey: number;
}

/** Callers of a client library. */
export interface CallsSetup {
  readonly library: LibraryName;
  readonly url: string;
  /** The built checkout whose client of MemDB is used, if not this one. */
  readonly checkout?: string | undefined;
  /** A key of `CLIENT_CALLS`. */
  readonly call: string;
  readonly firstKey: number;
  readonly callers: number;
  /** Among how many clients the callers are divided. */
  readonly clients: number;
  /** Whether each call is made from a callback of its own, as in a web server. */
  readonly isApart: boolean;
}

/** What the harness asks of a generator process, one at a time. */
export type Job =
  | LoadJob
  | {
      readonly kind: 'connect';
      readonly ports: readonly number[];
      readonly connections: number;
      /** Of a generator of pipelines: the arguments of `AUTH`, in the place of its own password. */
      readonly login?: readonly string[];
    }
  | { readonly kind: 'select'; readonly database: number }
  /** Stores key numbers `first` to `first + count` once each. */
  | { readonly kind: 'fill'; readonly first: number; readonly count: number; readonly depth: number }
  /** Of a client library's `set`: from now on values are Buffers of so many bytes, and a few keys get most requests. */
  | { readonly kind: 'skew'; readonly valueBytes: number }
  /** Encodes requests for uniformly random keys; with a placement each connection asks for those of its own node. */
  | {
      readonly kind: 'prepare';
      readonly operation: Operation;
      readonly keyCount: number;
      readonly seed: number;
      readonly placement?: Placement | undefined;
    }
  /** Closed loop: each connection keeps `depth` requests outstanding. */
  | {
      readonly kind: 'closed';
      readonly depth: number;
      readonly seconds: number;
      readonly serverPids: readonly number[];
    }
  | { readonly kind: 'disconnect' };

/** What one measured run showed. */
export interface RunResult extends CpuTimes {
  readonly operations: number;
  readonly seconds: number;
  readonly errors: number;
  readonly mismatches: number;
  /** Of a closed loop at depth 1, and the pipelines of a load. */
  readonly latency: Percentiles | undefined;
  readonly latenciesMs?: readonly number[];
}

export type Answer =
  | { readonly kind: 'done'; readonly result: RunResult | undefined }
  | { readonly kind: 'failed'; readonly message: string };

/** How BullMQ's process connects. */
export interface QueueSetup {
  /** If given, the ports are those of sentinels, which know the master by this name. */
  readonly masterName?: string;
  readonly username?: string;
  readonly password?: string;
  /** Whether the reply to a script is held back until a replica of Valkey has synced too. */
  readonly waitsForDisks?: boolean;
}
