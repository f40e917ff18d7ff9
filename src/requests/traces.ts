import { Opcode, requestIdOf, TRACE_BYTES, TraceAbout, type WireTrace, writeTrace } from '@memdb/protocol';
import type { ReplicaSet } from '../cluster/epochs/replica-sets.js';
import type { PeerLink } from '../cluster/links/peer-link.js';
import { consistencyName, consistencyOfRequest, operationName } from '../model/operation-table.js';
import type { Clock } from '../ports/clock.js';
import type { LogFields } from '../ports/telemetry.js';
import type { Store } from '../storage/store.js';
import type { OperationLog } from './operation-log.js';

/**
 * The most write traces that a node keeps open at once, and also the most spans that it keeps for other nodes' traces.
 * Each takes 200 bytes; the limit allows 10,000 a second that last 100 ms.
 */
const TRACES_MAX = 1024;

/** Most stages per trace: enough for two for each of seven replicas, and some Paxos rounds. */
const STAGES_MAX = 32;

export type RequestId = Pick<WireTrace, 'node' | 'start' | 'sequence'>;

/** A sampled operation, and when it reached each of its stages. */
export class Trace {
  /** Undefined for a trace of which other nodes are not told. */
  readonly id: RequestId | undefined;
  readonly opcode: number;
  /** First byte of the request's body: its consistency level or, for a quorumGet, the number of replies to wait for. */
  readonly selector: number;
  readonly keyHash: number;
  readonly startedMs: number;
  readonly #clock: Clock;
  readonly #stages: string[] = [];
  readonly #stageElapsedMs: number[] = [];
  /** Whether the traced operation has been answered; stages after that are ignored. */
  isOver = false;
  /** The code of the error that has answered the operation. */
  errorCode: string | undefined = undefined;

  constructor(clock: Clock, id: RequestId | undefined, opcode: number, selector: number, keyHash: number) {
    this.#clock = clock;
    this.id = id;
    this.opcode = opcode;
    this.selector = selector;
    this.keyHash = keyHash;
    this.startedMs = clock.monotonicMs();
  }

  /** Records that the traced operation has reached the named stage now. */
  markStage(stage: string): void {
    if (this.isOver || this.#stages.length === STAGES_MAX) return;
    this.#stages.push(stage);
    this.#stageElapsedMs.push(this.#clock.monotonicMs() - this.startedMs);
  }

  /**
   * The stages as text, each with its milliseconds since the start. "log 1, node 3 2" means that the local log was
   * durable after 1 ms, and node 3 answered after 2 ms.
   */
  get stages(): string {
    return this.#stages.map((stage, at) => `${stage} ${Math.round(this.#stageElapsedMs[at])}`).join(', ');
  }

  /** Like `stages`, for people: "log at 1 ms, node 3 at 2 ms". */
  get stagesInWords(): string {
    return this.#stages.map((stage, at) => `${stage} at ${Math.round(this.#stageElapsedMs[at])} ms`).join(', ');
  }
}

/** The fields by which log lines on all nodes name a traced operation. */
export function traceLogFields(id: RequestId, { opcode, selector, keyHash }: Trace | WireTrace): LogFields {
  return {
    requestId: requestIdOf(id),
    operation: operationName(opcode),
    consistency: consistencyName(consistencyOfRequest(opcode, selector)),
    keyHash: keyHash.toString(16).padStart(8, '0'),
  };
}

export interface TracesOptions {
  readonly self: number;
  /** How many times a node has been started on this data directory. */
  readonly generation: number;
  readonly clock: Clock;
  readonly store: Store;
  /** The connection to each peer, indexed by member number. */
  readonly links: readonly (PeerLink | undefined)[];
  readonly log: OperationLog;
}

interface TracedWrite {
  readonly trace: Trace;
  readonly lsn: number;
  /** Numbers of the members that have not acknowledged the traced write yet; 0 stands for this node. */
  readonly awaited: Set<number>;
}

interface ReplicaSpan {
  readonly remoteTrace: WireTrace;
  readonly arrivedMs: number;
  /** The local LSN that must be durable before this replica's part of the traced operation is complete. */
  readonly lsn: number;
}

/**
 * Traces sampled operations across nodes. A peer is notified which operation a frame belongs to, and logs its part
 * under the same id. Operations that are not sampled cost nothing.
 */
export class Traces {
  readonly #options: TracesOptions;
  #sequence = 0;
  #tracedWrites: TracedWrite[] = [];
  #spansAwaitingDurability: ReplicaSpan[] = [];

  constructor(options: TracesOptions) {
    this.#options = options;
  }

  /** Creates the trace id for an operation that begins on this node. */
  nextId(): RequestId {
    const { self, generation } = this.#options;
    this.#sequence = (this.#sequence + 1) >>> 0;
    return { node: self, start: generation & 0xffff, sequence: this.#sequence };
  }

  /**
   * Notifies a peer that a frame belongs to a traced operation. `about` is the kind of frame (`TraceAbout`), and
   * `place` is its correlation id or LSN.
   */
  propagate(member: number, trace: Trace, about: number, place: number): void {
    const link = this.#options.links[member];
    const { id, opcode, selector, keyHash } = trace;
    if (id === undefined || link?.isUp !== true) return;
    const at = link.begin(Opcode.trace, 0, 0, 0, TRACE_BYTES);
    const { node, start, sequence } = id;
    writeTrace(link.out.view, at, { node, start, sequence, about, opcode, selector, keyHash, place });
  }

  /** Notifies a member that a Paxos request sent to it belongs to a traced operation. */
  tracePaxosRound(member: number, trace: Trace): void {
    this.propagate(member, trace, TraceAbout.round, 0);
  }

  /**
   * Starts tracing the replication of the write that was just appended: each replica's acknowledgement becomes a stage.
   */
  traceWrite(trace: Trace, set: ReplicaSet): void {
    const { self, store } = this.#options;
    const lsn = store.lastLsn;
    const others = set.members.filter((member) => member !== self);
    for (const member of others) this.propagate(member, trace, TraceAbout.record, lsn);
    if (trace.isOver) return;
    if (this.#tracedWrites.length === TRACES_MAX) this.#tracedWrites.shift();
    this.#tracedWrites.push({ trace, lsn, awaited: new Set([0, ...others]) });
  }

  /** Called when a peer has acknowledged this node's log up to `lsn`; records that stage in the traced writes. */
  onAcknowledged(member: number, lsn: number): void {
    if (this.#tracedWrites.length !== 0) this.#recordAckInWriteTraces(member, lsn, `node ${member}`);
  }

  /**
   * Called when this node's log is durable up to `lsn`; records that stage in traces, and logs finished replica spans.
   */
  onDurable(lsn: number): void {
    if (this.#tracedWrites.length !== 0) this.#recordAckInWriteTraces(0, lsn, 'log');
    if (this.#spansAwaitingDurability.length === 0) return;
    for (const span of this.#spansAwaitingDurability) if (span.lsn <= lsn) this.#logSpan(span);
    this.#spansAwaitingDurability = this.#spansAwaitingDurability.filter((span) => span.lsn > lsn);
  }

  /** Logs this replica's span of another node's traced operation, once everything now in the local log is durable. */
  logSpanWhenDurable(remoteTrace: WireTrace, arrivedMs: number): void {
    const { store } = this.#options;
    const span = { remoteTrace, arrivedMs, lsn: store.lastLsn };
    if (span.lsn <= store.durableLsn) this.#logSpan(span);
    else if (this.#spansAwaitingDurability.length < TRACES_MAX) this.#spansAwaitingDurability.push(span);
  }

  #recordAckInWriteTraces(member: number, lsn: number, stage: string): void {
    for (const { trace, lsn: own, awaited } of this.#tracedWrites) {
      if (own <= lsn && awaited.delete(member)) trace.markStage(stage);
    }
    this.#tracedWrites = this.#tracedWrites.filter(({ trace, awaited }) => !trace.isOver && awaited.size !== 0);
  }

  #logSpan({ remoteTrace, arrivedMs }: ReplicaSpan): void {
    const { clock, log } = this.#options;
    const fields = (): LogFields => ({
      ...traceLogFields(remoteTrace, remoteTrace),
      path: 'replica',
      from: remoteTrace.node,
    });
    log.logOperation(fields, clock.monotonicMs() - arrivedMs);
  }
}
