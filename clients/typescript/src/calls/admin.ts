import type { PromotionRequest } from '@memdb/protocol';
import {
  type ActivityReport,
  type DatabasePagesRequest,
  databaseKeyPrefix,
  decodeTopology,
  decodeValuePage,
  type ErasureReport,
  type ErasureStep,
  encodeDatabasePagesRequest,
  encodeKill,
  encodeLockWaiters,
  encodePromotionRequest,
  encodeQueuesRequest,
  encodeRequest,
  encodeUsageRequest,
  isAtomicDatabase,
  type LockEdit,
  type LockSendersReport,
  type LocksReport,
  MemDbError,
  Opcode,
  ownCopy,
  type QueuesReply,
  type QueuesRequest,
  type ReportedConnection,
  type ScanPlace,
  type SlowRequestsReport,
  type UsagePage,
  type UsageRequest,
  type ValuePage,
  type WireRequest,
  type WireTopology,
} from '@memdb/protocol';
import type { TopologyDescription } from '../cluster/topology.js';
import type { KeysOptions, KillOptions, OperationOptions } from '../options.js';
import type { Stamp } from '../request/quorum-result.js';
import { nodeRequest, ownersOf, type Request, readNothing, scanRequest, type Target } from '../request/request.js';
import { bytesOf, readText } from '../request/text.js';
import { checkedOptions, prefixOf } from './arguments.js';
import type { Calls } from './calls.js';
import { SCAN_START } from './key-scan.js';

/**
 * A request to add or remove a node, to change its weight or a setting, or to pause, resume or abort a reconfiguration.
 */
export type ClusterChange = WireRequest;
/** Everything that the nodes of a cluster agree on: members, replicas, settings and the pending reconfiguration. */
export type ClusterTopology = WireTopology;

/** The winning or the losing version of a conflict between two concurrent writes. */
export interface ConflictVersion {
  readonly stamp: Stamp;
  /** The value of this version, truncated to 256 bytes; undefined for a deletion. */
  readonly value: Uint8Array | undefined;
  /** Length in bytes of the whole value, before truncation. */
  readonly valueBytes: number;
}

/** Two concurrent writes to one key: the `winner` replaced the `loser` without having seen it. */
export interface Conflict {
  /** When the conflict occurred, in Unix milliseconds by the clock of the node that reports it. */
  readonly atMs: number;
  readonly key: Uint8Array;
  readonly winner: ConflictVersion;
  readonly loser: ConflictVersion;
}

/** The recent conflicts that one node remembers. */
export interface RememberedConflicts {
  /** The list of conflicts is complete from this time on (Unix ms, node's clock); undefined if not reported. */
  readonly sinceMs: number | undefined;
  /** The conflicts that the node remembers, newest first. */
  readonly conflicts: readonly Conflict[];
}

export interface ChangeOptions extends OperationOptions {
  /** The node, by its number in the topology, that receives the reconfiguration request. Default: any node. */
  readonly node?: number;
}

type EditLine = (
  calls: Calls,
  key: Uint8Array,
  edits: readonly LockEdit[],
  options: OperationOptions,
) => Promise<unknown>;

/**
 * Operator requests to single nodes and to the cluster; available as `db.admin`. Nodes are named by their number in
 * the topology. Except for `status`, `topology`, `preview` and `editLock`, methods need an admin key and `role: 'admin'`, and fail
 * with `not-permitted` otherwise.
 *
 * Actions are never retried, so check the status after `connection-lost`.
 */
export class Admin {
  readonly #calls: Calls;
  readonly #topology: () => TopologyDescription | undefined;
  readonly #editLine: EditLine;

  constructor(calls: Calls, topology: () => TopologyDescription | undefined, editLine: EditLine) {
    this.#editLine = editLine;
    this.#calls = calls;
    this.#topology = topology;
  }

  /**
   * A node's status as a JSON object. Later releases may add fields. Without `node`, any node is asked.
   *
   * @example const { storage } = await db.admin.status(1, { timeoutMs: 500 });
   */
  async status(node?: number, options?: OperationOptions): Promise<Readonly<Record<string, unknown>>> {
    return this.#send(statusRequest(node), options);
  }

  /** A node's metrics: a JSON object of counters, gauges and histograms by name. */
  async metrics(node: number, options?: OperationOptions): Promise<Readonly<Record<string, unknown>>> {
    return this.#send(nodeRequest(node, Opcode.metrics, NO_BYTES, readJson), options);
  }

  /**
   * Lists conflicts: versions overwritten by a write that had not seen them. A node remembers the latest 256 of
   * the last 24 hours, for the writes that it coordinated.
   *
   * @example const { sinceMs, conflicts } = await db.admin.conflicts(1);
   */
  async conflicts(node: number, options?: OperationOptions): Promise<RememberedConflicts> {
    return this.#send(nodeRequest(node, Opcode.conflicts, NO_BYTES, readConflicts), options);
  }

  /** The hottest keys of a node in the last seconds, and the operations and errors of each client key. */
  async activity(node: number, options?: OperationOptions): Promise<ActivityReport> {
    return this.#send(nodeRequest(node, Opcode.activity, NO_BYTES, readJson<ActivityReport>), options);
  }

  /** The latest slow requests that clients have sent to a node. */
  async slowRequests(node: number, options?: OperationOptions): Promise<SlowRequestsReport> {
    const request = nodeRequest(node, Opcode.slowRequests, NO_BYTES, readJson<SlowRequestsReport>);
    return this.#send(request, options);
  }

  /** The connections of clients and operators to a node. */
  async connections(node: number, options?: OperationOptions): Promise<readonly ReportedConnection[]> {
    const read = readJson<{ readonly connections: readonly ReportedConnection[] }>;
    return (await this.#send(nodeRequest(node, Opcode.connections, NO_BYTES, read), options)).connections;
  }

  /** Closes the connection that a node has from the client at `address`. Returns false if it has none. */
  async disconnect(node: number, address: string, options?: OperationOptions): Promise<boolean> {
    const request = nodeRequest(node, Opcode.disconnect, bytesOf(address), readJson<{ readonly closed: number }>);
    return (await this.#send({ ...request, hasEffect: true }, options)).closed > 0;
  }

  /** Has a node take a step of an erasure, and returns how far it is. `memdb compact` leads all nodes through one. */
  async compact(node: number, step: ErasureStep, options?: OperationOptions): Promise<ErasureReport> {
    return this.#send(nodeRequest(node, Opcode.compact, Uint8Array.of(step), readJson<ErasureReport>), options);
  }

  /** Like `keysPage`, with the values that the node has at hand, as an export reads them. It needs no admin key. */
  async valuePage(place?: ScanPlace, { prefix, ...options }: KeysOptions = {}): Promise<ValuePage> {
    const keyPrefix = this.#calls.prefix;
    const stored = keyPrefix.ofListing(prefixOf({ prefix }));
    const request = { ...scanRequest(Opcode.valueScan, place ?? SCAN_START, stored), read: decodeValuePage };
    const page = await this.#send(request, options);
    return keyPrefix.text === ''
      ? page
      : { ...page, keys: page.keys.map((one) => ({ ...one, key: keyPrefix.shown(one.key) })) };
  }

  /** Reads the root or the pages of an atomic database or a space from a replica, as an export does. It needs no admin key. */
  async databasePages(node: number, request: DatabasePagesRequest, options?: OperationOptions): Promise<Uint8Array> {
    const space = request.space && bytesOf(this.#calls.prefix.stored(request.space));
    const body = encodeDatabasePagesRequest({ ...request, space });
    return this.#send(
      nodeRequest(node, Opcode.databasePages, body, (bytes, _, start, end) => ownCopy(bytes, start, end)),
      options,
    );
  }

  /** The first locks with a prefix that a node stores. `clusterLocks` has those of all nodes, with their holders. */
  async locks(node: number, prefix: Uint8Array, options?: OperationOptions): Promise<LocksReport> {
    return this.#send(nodeRequest(node, Opcode.locks, Uint8Array.from(prefix), readJson<LocksReport>), options);
  }

  /** What a node knows of queues, by their stored names. `ClusterJobs` adds up all nodes. It needs no admin key. */
  async queues(node: number, asked: QueuesRequest, options?: OperationOptions): Promise<QueuesReply> {
    return this.#send(nodeRequest(node, Opcode.jobQueues, encodeQueuesRequest(asked), readJson<QueuesReply>), options);
  }

  /** For each holder of a ticket, the address from which a node has received it, or null. */
  async lockSenders(node: number, holders: readonly string[], options?: OperationOptions): Promise<(string | null)[]> {
    const reports = encodeLockWaiters(holders).map((body) =>
      this.#send(nodeRequest(node, Opcode.lockSenders, body, readJson<LockSendersReport>), options),
    );
    return (await Promise.all(reports)).flatMap(({ addresses }) => addresses);
  }

  /** Edits the line of the lock with this name, for `breakLock`. It needs the right to write that key. */
  async editLock(key: Uint8Array, edits: readonly LockEdit[], options: OperationOptions = {}): Promise<void> {
    await this.#editLine(this.#calls, Uint8Array.from(bytesOf(this.#calls.prefix.stored(key))), edits, options);
  }

  /** One page of the sizes of a partition's keys, from any of its replicas. `clusterUsage` adds up all pages. */
  async usage(asked: UsageRequest, options?: OperationOptions): Promise<UsagePage> {
    const { database = 0, place } = asked;
    const target: Target = isAtomicDatabase(database)
      ? ownersOf(databaseKeyPrefix(database))
      : { kind: 'partition', partition: place.partition };
    const body = encodeUsageRequest(asked);
    return this.#send({ opcode: Opcode.usage, body, target, read: readJson<UsagePage> }, options);
  }

  /** The topology that a node uses now. Without `node`, any node is asked. */
  async topology(node?: number, options?: OperationOptions): Promise<ClusterTopology> {
    return this.#send(nodeRequest(node, Opcode.topology, NO_BYTES, decodeTopology), options);
  }

  /**
   * Stops a node's process. Resolves when the node has confirmed the request; `connection-lost` may mean that it exited
   * before it could answer. The node stays a member and keeps its partitions, so it can simply be started again.
   *
   * @example await db.admin.kill(3);                       // as SIGKILL
   * @example await db.admin.kill(3, { graceful: true });   // as SIGTERM
   */
  async kill(node: number, options: KillOptions = {}): Promise<void> {
    const { graceful = false, ...others } = checkedOptions(options);
    const known = this.#topology()?.nodes.find(({ number }) => number === node);
    if (known === undefined) throw new MemDbError('bad-request', `The cluster has no node ${node}.`);
    const body = encodeKill({ node: known.id, isGraceful: graceful });
    await this.#send({ ...nodeRequest(node, Opcode.kill, body, readNothing), hasEffect: true }, others);
  }

  /**
   * Requests a reconfiguration of the cluster. Resolves when the request is accepted, not when it is done; follow its
   * progress with `topology`.
   *
   * @example await db.admin.change({ kind: 'remove', node: 3 });
   */
  async change(change: ClusterChange, options: ChangeOptions = {}): Promise<void> {
    const { node, ...others } = checkedOptions(options);
    // The request names nodes by number, and after a cluster reset those numbers mean other nodes.
    const request = nodeRequest(node, Opcode.epochChange, encodeRequest(change), readNothing);
    await this.#send({ ...request, hasEffect: true, era: this.#calls.era }, others);
  }

  /**
   * Asks `node` to go on without the lost nodes, which may lose acknowledged writes. It checks only what that one node
   * knows, so use `memdb promote`, which asks all nodes first.
   */
  async promote(node: number, asked: PromotionRequest, options?: OperationOptions): Promise<void> {
    const request = nodeRequest(node, Opcode.promote, encodePromotionRequest(asked), readNothing);
    await this.#send({ ...request, hasEffect: true, era: this.#calls.era }, options);
  }

  /** Describes what data a reconfiguration would move, as a JSON object. Changes nothing. */
  async preview(change: ClusterChange, options?: OperationOptions): Promise<Readonly<Record<string, unknown>>> {
    const request = nodeRequest(
      undefined,
      Opcode.epochPreview,
      encodeRequest(change),
      readJson<Record<string, unknown>>,
    );
    return this.#send(request, options);
  }

  #send<Result>(request: Request<Result>, options: OperationOptions | undefined): Promise<Result> {
    return this.#calls.ask(request, options);
  }
}

const NO_BYTES: Uint8Array = new Uint8Array(0);

export function statusRequest(node: number | undefined): Request<Record<string, unknown>> {
  return nodeRequest(node, Opcode.status, NO_BYTES, readJson);
}

export function readJson<Document = Record<string, unknown>>(
  bytes: Uint8Array,
  _view: DataView,
  start: number,
  end: number,
): Document {
  return JSON.parse(readText(bytes, start, end));
}

interface ConflictVersionJson {
  readonly counter: number;
  readonly node: number;
  readonly value?: string;
  readonly valueBytes: number;
}

function readConflicts(bytes: Uint8Array, view: DataView, start: number, end: number): RememberedConflicts {
  const { sinceMs, conflicts } = readJson(bytes, view, start, end) as {
    readonly sinceMs?: number;
    readonly conflicts: readonly {
      atMs: number;
      key: string;
      winner: ConflictVersionJson;
      loser: ConflictVersionJson;
    }[];
  };
  return {
    sinceMs,
    conflicts: conflicts.map(({ atMs, key, winner, loser }) => ({
      atMs,
      key: bytesFromBase64(key),
      winner: decodeConflictVersion(winner),
      loser: decodeConflictVersion(loser),
    })),
  };
}

function decodeConflictVersion({ counter, node, value, valueBytes }: ConflictVersionJson): ConflictVersion {
  return { stamp: { counter, node }, value: value === undefined ? undefined : bytesFromBase64(value), valueBytes };
}

function bytesFromBase64(base64: string): Uint8Array {
  return Uint8Array.from(Buffer.from(base64, 'base64'));
}
