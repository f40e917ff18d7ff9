import type { Percentiles } from './histogram.js';
import type { Load } from './load.js';
import type { Operation } from './request-pool.js';

/** Credentials of a MemDB client connection; undefined against the stub, which asks for none. */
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
  /** How many of the connections take part; by default all. */
  readonly connections?: number;
  readonly seconds?: number;
  readonly actions?: number;
  /** The number of the first action; by default the numbers of the last job go on. */
  readonly firstAction?: number | undefined;
  /** Whether `WAITAOF` follows each pipeline that writes. */
  readonly waitsForDisks?: boolean;
  readonly serverPids: readonly number[];
}

/** What the harness asks of a generator process, one at a time. */
export type Job =
  | LoadJob
  | { readonly kind: 'connect'; readonly ports: readonly number[]; readonly connections: number }
  | { readonly kind: 'select'; readonly database: number }
  /** Stores key numbers `first` to `first + count` once each; with `among`, as many random ones below that. */
  | {
      readonly kind: 'fill';
      readonly first: number;
      readonly count: number;
      readonly depth: number;
      readonly among?: number;
      /** By default `set`. */
      readonly operation?: Operation;
    }
  /** Of a client library: from now on values have so many bytes, and a few keys get most requests. Buffers are only for `set`. */
  | { readonly kind: 'skew'; readonly valueBytes: number; readonly areBuffers?: boolean }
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
  /** Open loop: `rate` requests a second in all, whatever the server does. */
  | { readonly kind: 'open'; readonly rate: number; readonly seconds: number; readonly serverPids: readonly number[] }
  /** Lists all `keyCount` keys, over and over. */
  | {
      readonly kind: 'scan';
      readonly keyCount: number;
      readonly seconds: number;
      readonly serverPids: readonly number[];
    }
  /** Holds one watch for each prefix, from now on. */
  | {
      readonly kind: 'watch';
      readonly prefixes: readonly string[];
      readonly seconds: number;
      readonly serverPids: readonly number[];
    }
  /** Reads the log of a node as a backup does, and overwrites some of `keyCount` keys. */
  | { readonly kind: 'chores'; readonly keyCount: number; readonly seconds: number }
  | { readonly kind: 'disconnect' };

/** What one measured run showed. */
export interface RunResult {
  readonly operations: number;
  readonly seconds: number;
  readonly errors: number;
  readonly mismatches: number;
  readonly serverCpuNs: number;
  readonly generatorCpuNs: number;
  /** Open loop, closed loop at depth 1, and the pipelines of a load. */
  readonly latency: Percentiles | undefined;
}

export type Answer =
  | { readonly kind: 'done'; readonly result: RunResult | undefined }
  | { readonly kind: 'failed'; readonly message: string };
