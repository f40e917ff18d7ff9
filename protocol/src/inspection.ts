import { BodyReader } from './body-reader.js';
import { BodyWriter } from './body-writer.js';

/** The requests and JSON replies with which an operator inspects a node (PROTOCOL.md, "Inspection"). */

/** A key in a report, without the prefix of its Redis database. */
export interface ReportedKey {
  readonly database: number;
  /** In base64. Empty for an operation on a whole database. */
  readonly key: string;
  /** If `key` is a space: the key in it, in base64. */
  readonly innerKey?: string;
  /** Set if `innerKey`, or without one `key`, is only the beginning of the name. */
  readonly isCut?: true;
  /** Set if `key` is the name of a counter. */
  readonly isCounter?: true;
}

/** Estimated totals of some operations. */
export interface ReportedLoad {
  readonly operations: number;
  readonly writes: number;
  /** The sum of their latencies. */
  readonly timeMs: number;
}

export interface ReportedClientLoad extends ReportedLoad {
  readonly clientKey: string;
  readonly byOperation: Readonly<Record<string, number>>;
  /** The exact number of error replies by their code. */
  readonly errors: Readonly<Record<string, number>>;
}

/** The reply to `activity`: what clients have asked of one node in the last `windowMs`. */
export interface ActivityReport {
  readonly windowMs: number;
  readonly keys: readonly (ReportedKey & ReportedLoad)[];
  readonly clients: readonly ReportedClientLoad[];
}

export type ClientProtocol = 'memdb' | 'redis';

export interface ReportedSlowRequest extends ReportedKey {
  /** Rises with each slow request of the node's process. */
  readonly id: number;
  /** When the request began, in Unix milliseconds. */
  readonly atMs: number;
  readonly tookMs: number;
  readonly operation: string;
  /** Each stage with the milliseconds after which it was reached; empty if none was recorded. */
  readonly stages: string;
  /** The code of the error that answered it. */
  readonly error?: string | undefined;
  readonly clientKey: string;
  readonly protocol: ClientProtocol;
  readonly address: string;
  readonly clientName: string;
}

/** The reply to `slowRequests`, newest first. */
export interface SlowRequestsReport {
  readonly thresholdMs: number;
  readonly requests: readonly ReportedSlowRequest[];
}

/** An item of the reply to `connections`. */
export interface ReportedConnection {
  readonly protocol: ClientProtocol;
  /** The client's "host:port". */
  readonly address: string;
  /** Empty until the client has authenticated. */
  readonly clientKey: string;
  readonly clientName: string;
  readonly ageMs: number;
  readonly idleMs: number;
  readonly requests: number;
  readonly lastOperation: string;
  /** The bytes of replies that the client has not read yet. */
  readonly unsentBytes: number;
  /** The newest cluster format that both a client of MemDB's protocol and its node know. Clients before 0.10.0 state none. */
  readonly format?: number | undefined;
  /** The remaining fields describe Redis connections only. */
  readonly database?: number;
  readonly library?: string;
  readonly state?: 'blocked' | 'subscribed' | 'transaction' | undefined;
}

export const LOCKS_REPORTED = 100;

/** The reply to `locks`: the first keys with a prefix that hold a lock at one replica. */
export interface LocksReport {
  /** In base64, in the order of their bytes. */
  readonly keys: readonly string[];
  readonly hasMore: boolean;
}

/** The reply to `lockSenders`. */
export interface LockSendersReport {
  /** For each holder, the "host:port" from which this node has received its ticket; null if it remembers none. */
  readonly addresses: readonly (string | null)[];
}

/** Where a page of `usage` begins: as in a scan or, inside an atomic database, at the cursor `position`. */
export interface UsagePlace {
  readonly partition: number;
  readonly position: number;
  readonly after: Uint8Array;
}

export interface UsageRequest {
  /** Undefined for all databases. Atomic ones are then only named in the reply. */
  readonly database: number | undefined;
  readonly prefix: Uint8Array;
  readonly place: UsagePlace;
}

export interface ReportedSize {
  readonly keys: number;
  readonly bytes: number;
  /** How many of the keys have an expiry. */
  readonly expiring: number;
}

export interface ReportedLargeKey extends ReportedKey {
  readonly type: string;
  readonly bytes: number;
  /** Unix milliseconds, or 0 for never. */
  readonly expiresAtMs: number;
}

/** The reply to `usage`: the memory that some keys of one partition take on one replica. */
export interface UsagePage {
  readonly total: ReportedSize;
  /** The largest groups of keys with a common prefix, which is in `key`. */
  readonly prefixes: readonly (ReportedKey & ReportedSize)[];
  /** Whether smaller groups were left out. */
  readonly hasMorePrefixes: boolean;
  readonly largest: readonly ReportedLargeKey[];
  readonly counterBytes: number;
  /** The bytes of deleted and expired keys that wait for their purge. */
  readonly deletedBytes: number;
  readonly atomicDatabases: readonly number[];
  /** The records in the whole partition, whatever was asked for. Absent for an atomic database. */
  readonly records?: number;
  /** Where the next page begins, with `after` in base64; absent after the last page. */
  readonly next?: { readonly position: number; readonly after: string } | undefined;
}

export function encodeUsageRequest({ database, prefix, place }: UsageRequest): Uint8Array {
  const body = new BodyWriter().u32(place.partition).u64(place.position);
  body.flag(database !== undefined).u8(database ?? 0);
  return body.u16(prefix.length).u16(place.after.length).bytes(prefix).finish(place.after);
}

/** Throws ProtocolError. */
export function decodeUsageRequest(bytes: Uint8Array, view: DataView, start: number, end: number): UsageRequest {
  const body = new BodyReader('usage', bytes, view, start, end);
  const partition = body.u32('partition');
  const position = body.u64('position');
  const hasDatabase = body.flag('one database');
  const database = body.u8('database');
  const prefixBytes = body.u16('length of a prefix');
  const afterBytes = body.u16('length of a key');
  const prefix = body.bytes(prefixBytes, 'prefix');
  const after = body.bytes(afterBytes, 'key');
  body.finish();
  return { database: hasDatabase ? database : undefined, prefix, place: { partition, position, after } };
}
