import type { Address } from './ports.js';

/** A key of 1 to 4,096 bytes (the node's `limits.max_key` allows up to 16,384, as every atomic database does). Strings are stored as UTF-8. */
export type Key = string | Uint8Array;
/** A value, possibly empty, of up to 8 MiB by default (`limits.max_value`). Strings are stored as UTF-8. */
export type Value = string | Uint8Array;
/** How many replicas an operation waits for: one, a majority (the default) or all. `serial` is linearizable. */
export type ConsistencyLevel = 'one' | 'quorum' | 'all' | 'serial';

/** A `Temporal.Instant`. It counts in whole milliseconds, as a `Date` does. */
export interface Instant {
  readonly epochMilliseconds: number;
  readonly [Symbol.toStringTag]: 'Temporal.Instant';
}

/** A `Temporal.Duration` without weeks, months and years. A day counts as 24 hours. */
export interface Duration {
  readonly years: number;
  readonly months: number;
  readonly weeks: number;
  total(unit: 'milliseconds'): number;
  readonly [Symbol.toStringTag]: 'Temporal.Duration';
}

/** TLS settings for the `tls` option. Other properties are passed on to `node:tls`. */
export interface TlsOptions {
  /** PEM certificates of the authorities that sign the nodes' certificates. Default: those that Node.js trusts. */
  readonly ca?: string | Uint8Array | readonly (string | Uint8Array)[] | undefined;
  /** Path of a PEM file of trusted authorities, instead of `ca`. It is reread for each connection, to allow renewal. */
  readonly caFile?: string | undefined;
  /** The host name or IP address to expect in the certificate, if it differs from the host that is dialled. */
  readonly servername?: string | undefined;
  /** False accepts any certificate. Use that for experiments only. */
  readonly rejectUnauthorized?: boolean | undefined;
}

/** The options of `connect`. Every one has a default; see `docs/reference/client.md`. */
export interface ClientOptions {
  /**
   * Milliseconds an operation may take, retries included. Default 2,000.
   *
   * A slow read may begin anew at another replica, so give it twice the time that it needs. A node allows at most
   * thirty times its `limits.request_timeout`, which makes a minute by default.
   */
  readonly timeoutMs?: number | Duration;
  /** The default consistency of operations, except adds to counters. Default `quorum`. */
  readonly consistency?: ConsistencyLevel;
  /**
   * The zone in which this program runs, as in `node.zone` of the nodes. Requests go to the replicas there first.
   * Default: the zone with the shortest measured round trip.
   */
  readonly zone?: string | undefined;
  /**
   * Put before the names of keys, counters and locks, and left out of listings and watches. It does not reach into atomic databases, so
   * those are refused under any prefix but an application's own.
   */
  readonly keyPrefix?: string | undefined;
  /** Milliseconds that `connect` waits for a node to answer. Default 5,000. */
  readonly connectTimeoutMs?: number | Duration;
  /** Ends the wait of `connect` with the error `aborted`. It does not close a client that is connected. */
  readonly signal?: AbortSignal;
  /**
   * Number of pipelined connections to each node, 1 to 16. Default 1. Writes to one key always use the same connection.
   *
   * Further connections rarely help, and locks have their own.
   */
  readonly connectionsPerNode?: number;
  /** Most unanswered requests per connection, 1 to 32,768. Default 4,096. Further operations wait in the client. */
  readonly maxInFlight?: number;
  /** Operations that may wait in the client; further ones fail with `queue-full`. Default 262,144 (about 64 MiB). */
  readonly maxQueued?: number;
  /** Unsent bytes that a connection may buffer before further operations wait. Default 1 MiB. */
  readonly maxRetainedBytes?: number;
  /**
   * Whether a plain write is sent again when its node is lost. Default true. With false it fails with the outcome `unknown`
   * instead. That is for writes at consistency `one`, whose repeat can take effect twice.
   */
  readonly repeatWrites?: boolean;
  /**
   * Whether a call whose key has no majority is retried until its `timeoutMs`. Default true. With false it fails as `unavailable` once
   * each replica has refused it twice, which suits a health check or a dashboard.
   */
  readonly waitForMajority?: boolean;
  /**
   * Milliseconds after which the client leaves a node that owes an answer and says nothing, 6 to 60,000. Default 60. Raise it for
   * machines that pause.
   */
  readonly silentAfterMs?: number | Duration;
  /** Another client's `session.token`. This client's writes are then ordered after all that the other had seen. */
  readonly token?: number | string;
  /** True to use TLS, or TLS settings such as the certificates to trust. Default: as in the URL, else plain TCP. */
  readonly tls?: boolean | TlsOptions;
  /** For tools that show data to an operator: the client's calls make no key count as hot. Default false. */
  readonly inspects?: boolean;
  /** The role of the access key. Default `client`; most of `db.admin` needs `admin`. */
  readonly role?: 'client' | 'admin';
}

/** The cluster's addresses and access key, as an alternative to a URL. */
export interface ConnectOptions extends ClientOptions {
  /** Nodes to contact first, as `host:port`. One reachable node is enough; the client learns the others from it. */
  readonly seeds: readonly (string | Address)[];
  /** The access key: its id, and its 32-byte secret as bytes or in base64url, as in the URL. */
  readonly key: { readonly id: string; readonly secret: string | Uint8Array };
}

/**
 * Options that every operation accepts.
 *
 * A call fails with `bad-request` for an option that it would not honour, unless the value of that option is undefined.
 */
export interface OperationOptions {
  /** Milliseconds this operation may take, retries included. Default: the client's `timeoutMs`. */
  readonly timeoutMs?: number | Duration | undefined;
  /** Makes the operation fail with `aborted`. A write that was already sent may still be applied; see `outcome`. */
  readonly signal?: AbortSignal | undefined;
}

export interface ReadOptions extends OperationOptions {
  /** How many replicas to read from. Default: the client's `consistency`. */
  readonly consistency?: ConsistencyLevel;
}

export interface WriteOptions extends OperationOptions {
  /** How many replicas must have the write durably before it resolves. Default: the client's `consistency`. */
  readonly consistency?: ConsistencyLevel;
}

export interface AddOptions extends OperationOptions {
  /**
   * `one` needs no majority, and returns no value. `all` waits for every replica. Default: the handle's `consistency`, or
   * else `quorum`, regardless of the client's.
   */
  readonly consistency?: ConsistencyLevel;
}

/** Options of an add that returns the counter's value, whatever its handle's consistency is. */
export interface SerialAddOptions extends AddOptions {
  readonly consistency: 'quorum' | 'serial';
}

export interface TryAddOptions extends OperationOptions {
  /** The most that the counter may reach. */
  readonly max: bigint;
}

export interface KeysOptions extends OperationOptions {
  /** Lists only keys that start with this prefix. Default: all keys. */
  readonly prefix?: Key;
  /** In a space, false lets each page show its own moment. By default all show one, or the listing fails with `snapshot-lost`. */
  readonly snapshot?: boolean | undefined;
}

export interface EntriesOptions extends KeysOptions, ReadOptions {
  /** The `cursor` of an earlier listing with the same prefix, after whose last entry this one goes on. */
  readonly cursor?: string | null | undefined;
  /** Leaves out collections, which have no value. By default each fails its step with `wrong-type`. */
  readonly skipCollections?: boolean | undefined;
}

/** The options of one handle of a counter. By default its adds count for ever. Its limits are the default of its calls. */
export interface CounterOptions extends OperationOptions {
  /** The default consistency of the handle's calls. With `one` its adds need no majority, and return no value. */
  readonly consistency?: ConsistencyLevel | undefined;
  /** Each add counts for this many milliseconds, rounded up by at most a sixteenth or a second. */
  readonly ttlMs?: number | Duration | undefined;
  /** Each add counts until this time. A counter takes 1,024 different times, and 256 at consistency `one`. */
  readonly expiresAt?: Date | Instant | undefined;
}

export interface WatchOptions {
  /** Watches only keys that start with this prefix. Default: all keys. */
  readonly prefix?: Key | undefined;
  /**
   * Where the watch begins. An event's `token` resumes after that event. `'start'`, the default, first delivers a
   * `gap`, a `put` for every existing key, and `synced`. `'now'` delivers only `synced` before the changes
   * after this call, for which the client's later calls wait a moment.
   */
  readonly from?: string | null | undefined;
  /**
   * Watches counters instead of keys. Their values arrive as decimal strings.
   *
   * A `put` has stamp 0, and the next expiry of an add as `expiresAt`. A counter that is gone is a `delete`.
   */
  readonly counters?: boolean | undefined;
  /**
   * Reports a written collection or stream as a `put` that has `collection` and no `value`. By default its
   * kind is `collection`, so that every `put` has a value.
   */
  readonly collections?: boolean | undefined;
  /** With false, the client's later calls do not wait for a watch from `'now'`. That suits a server whose other calls are unrelated. */
  readonly holdCalls?: boolean | undefined;
  /** The watch fails when no node has answered for this many milliseconds. Default: it retries forever. */
  readonly timeoutMs?: number | Duration | undefined;
  /** Ends the watch with the error `aborted`. */
  readonly signal?: AbortSignal | undefined;
}

export interface SetOptions extends WriteOptions {
  /**
   * Milliseconds until the value expires, 1 to 315,360,000,000 (10 years), measured by the clocks of a majority of the
   * nodes. Without it the value never expires, even if it replaces one that would have.
   */
  readonly ttlMs?: number | Duration;
  /** When the value expires, instead of `ttlMs`: any time after 1970. A time in the past expires it at once, but Unix seconds taken for milliseconds are refused. */
  readonly expiresAt?: Date | Instant | undefined;
}

export interface CasOptions extends OperationOptions {
  /** Milliseconds until the new value expires, as for `set`. */
  readonly ttlMs?: number | Duration;
  /** When the new value expires, as for `set`. */
  readonly expiresAt?: Date | Instant | undefined;
}

export interface QuorumGetOptions extends OperationOptions {
  /** How many replicas must answer: a majority, all of them, or a number. One above the replicas means all. Default `quorum`. */
  readonly replies?: 'quorum' | 'all' | number;
}

export interface LockOptions {
  /**
   * For how many milliseconds the lock stays with a holder that has stopped renewing it, 100 to a billion. Default
   * 10,000. It should be at least 2,000, so that a renewal can get past a node that hangs.
   */
  readonly leaseMs?: number | Duration | undefined;
  /** The call fails with `timeout` when it has waited for this many milliseconds. Default: it waits for ever. */
  readonly timeoutMs?: number | Duration | undefined;
  /** Ends the wait with the error `aborted`. It does not release a lock that is held. */
  readonly signal?: AbortSignal | undefined;
}

export interface KillOptions extends OperationOptions {
  /** If true, the node finishes accepted requests, syncs and exits with 0. By default its process ends at once. */
  readonly graceful?: boolean;
}

/** Client options with their defaults filled in and checked. */
export interface Settings {
  /** The feature bits that the handshake offers. */
  readonly features: number;
  readonly timeoutMs: number;
  readonly consistency: ConsistencyLevel;
  readonly zone: string | undefined;
  readonly keyPrefix: string;
  readonly connectTimeoutMs: number;
  readonly connectionsPerNode: number;
  readonly maxInFlight: number;
  readonly maxQueued: number;
  readonly maxRetainedBytes: number;
  readonly repeatWrites: boolean;
  readonly waitForMajority: boolean;
  readonly silentAfterMs: number;
  readonly token: number;
}
