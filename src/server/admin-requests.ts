import {
  decodeKill,
  decodeLockWaiters,
  decodePromotionRequest,
  decodeUsageRequest,
  ErasureStep,
  FRAME_HEADER_BYTES,
  frameCorrelation,
  frameOpcode,
  Opcode,
  ProtocolError,
  type UsagePage,
  type UsageRequest,
} from '@memdb/protocol';
import type { ReplicaSets } from '../cluster/epochs/replica-sets.js';
import type { Reconfigurer } from '../cluster/reconfiguration/reconfigurer.js';
import type { Inspection } from '../inspection/inspection.js';
import { partitionOfUsage, readUsagePage } from '../inspection/usage-pages.js';
import type { ConflictLog, ConflictVersion } from '../keys/conflict-log.js';
import { operationOf } from '../model/operation-table.js';
import { latin1Of } from '../model/page.js';
import type { HostProcess } from '../ports/host-process.js';
import type { Telemetry } from '../ports/telemetry.js';
import type { Timers } from '../ports/timers.js';
import type { Turn } from '../ports/turn.js';
import type { ErrorBoundary } from '../requests/error-boundary.js';
import { type Replies, type ReplyError, refusal } from '../requests/replies.js';
import type { Store } from '../storage/store.js';
import type { Erasure } from './erasure.js';
import type { LockKeeper } from './locks/lock-keeper.js';
import { NO_OWN_PROCESS_ERROR, NOT_BOOTSTRAPPED, NOT_REPLICA, unknownOpcode, wrongNodeError } from './refusals.js';
import type { Session } from './session.js';

export interface AdminRequestsOptions {
  readonly replies: Replies;
  readonly errors: ErrorBoundary;
  readonly timers: Timers;
  readonly telemetry: Telemetry;
  /** UUID of this node. */
  readonly node: string;
  /** The operating-system process; undefined if the node does not have one to itself, as in tests. */
  readonly process: HostProcess | undefined;
  /** Returns the log of recent write conflicts; undefined before the node belongs to a cluster. */
  readonly conflicts: () => ConflictLog | undefined;
  readonly reconfigurer: () => Reconfigurer | undefined;
  readonly locks: () => LockKeeper | undefined;
  readonly erasure: () => Erasure | undefined;
  readonly inspection: Inspection;
  readonly store: Store;
  readonly turn: Turn;
  /** Returns the replicas of each partition; undefined while the node serves no data. */
  readonly sets: () => ReplicaSets | undefined;
}

/** Answers the requests of administrators that concern this one node (PROTOCOL.md, "Administration" and "Inspection"). */
export class AdminRequests {
  readonly #options: AdminRequestsOptions;

  constructor(options: AdminRequestsOptions) {
    this.#options = options;
  }

  /** Handles a request. Throws `ProtocolError` when the frame is malformed. */
  onRequest(session: Session, bytes: Uint8Array, view: DataView, start: number, end: number): void {
    const { replies, inspection } = this.#options;
    const opcode = frameOpcode(view, start);
    const correlation = frameCorrelation(view, start);
    session.inflight++;
    const body = start + FRAME_HEADER_BYTES;
    const answer = (reply: object): void =>
      replies.sendUnlessOutputFull(session, opcode, correlation, Buffer.from(JSON.stringify(reply)));
    if (body !== end && !OPCODES_WITH_BODY.has(opcode))
      throw new ProtocolError('bad-request', body, `${operationOf(opcode)?.name} has no body`);
    switch (opcode) {
      case Opcode.kill:
        this.#handleKillRequest(session, correlation, bytes, view, body, end);
        return;
      case Opcode.promote: {
        const asked = decodePromotionRequest(bytes, view, body, end);
        const reconfigurer = this.#options.reconfigurer();
        const reason = this.#options.errors.changing(() => reconfigurer?.promote(asked));
        if (reconfigurer === undefined) replies.error(session, opcode, correlation, NOT_BOOTSTRAPPED);
        else if (reason !== undefined) replies.error(session, opcode, correlation, refusal('bad-request', reason));
        else replies.body(session, opcode, 0, correlation, NO_BYTES);
        return;
      }
      case Opcode.metrics:
        this.#sendMetrics(session, correlation);
        return;
      case Opcode.conflicts:
        this.#sendConflicts(session, correlation);
        return;
      case Opcode.activity:
        answer(inspection.reportActivity());
        return;
      case Opcode.slowRequests:
        answer(inspection.reportSlowRequests());
        return;
      case Opcode.connections:
        answer({ connections: inspection.reportConnections() });
        return;
      case Opcode.disconnect: {
        const connections = inspection.connectionsFrom(latin1Of(bytes, body, end));
        replies.body(session, opcode, 0, correlation, Buffer.from(JSON.stringify({ closed: connections.length })));
        // The reply leaves first, since an administrator may close the connection that it is for.
        session.flush();
        for (const connection of connections) connection.close('an administrator closed it');
        return;
      }
      case Opcode.usage: {
        const page = this.#readUsagePage(decodeUsageRequest(bytes, view, body, end));
        if ('code' in page) replies.error(session, opcode, correlation, page);
        else answer(page);
        return;
      }
      case Opcode.locks: {
        const locks = this.#options.locks();
        if (locks === undefined) replies.error(session, opcode, correlation, NOT_BOOTSTRAPPED);
        else answer(locks.report(latin1Of(bytes, body, end)));
        return;
      }
      case Opcode.compact: {
        if (end !== body + 1 || bytes[body] > ErasureStep.rewrite)
          throw new ProtocolError('bad-request', body, 'compact has one byte, from 0 to 2');
        const report = this.#options.errors.changing(() => this.#options.erasure()?.onRequest(bytes[body]));
        if (report === undefined) replies.error(session, opcode, correlation, NOT_BOOTSTRAPPED);
        else answer(report);
        return;
      }
      case Opcode.lockSenders:
        answer(inspection.ticketSenders.report(decodeLockWaiters(bytes.subarray(body, end))));
        return;
      default:
        replies.error(session, opcode, correlation, unknownOpcode(opcode));
    }
  }

  #readUsagePage(request: UsageRequest): UsagePage | ReplyError {
    const { store, turn } = this.#options;
    const sets = this.#options.sets();
    if (sets === undefined) return NOT_BOOTSTRAPPED;
    const partition = partitionOfUsage(request, store);
    if (partition >= sets.partitions) return refusal('bad-request', `the cluster has no partition ${partition}`);
    const { selfIndex, currentMask } = sets.ofPartition(partition);
    // A replica that is still receiving the partition would count too little.
    if (selfIndex === -1 || (currentMask & (1 << selfIndex)) === 0) return NOT_REPLICA;
    return readUsagePage(request, store, turn.wallMs) ?? NOT_REPLICA;
  }

  #sendMetrics(session: Session, correlation: number): void {
    const { replies, process } = this.#options;
    if (process === undefined) replies.error(session, Opcode.metrics, correlation, NO_OWN_PROCESS_ERROR);
    else
      replies.sendUnlessOutputFull(
        session,
        Opcode.metrics,
        correlation,
        Buffer.from(JSON.stringify(process.metrics())),
      );
  }

  #sendConflicts(session: Session, correlation: number): void {
    const remembered = this.#options.conflicts()?.list();
    const version = ({ value, ...stamp }: ConflictVersion): object => ({ ...stamp, value: base64(value) });
    const conflicts = (remembered?.conflicts ?? []).map(({ atMs, key, winner, loser }) => ({
      atMs,
      key: base64(key),
      winner: version(winner),
      loser: version(loser),
    }));
    const text = JSON.stringify({ sinceMs: remembered?.sinceMs, conflicts });
    this.#options.replies.sendUnlessOutputFull(session, Opcode.conflicts, correlation, Buffer.from(text));
  }

  #handleKillRequest(
    session: Session,
    correlation: number,
    bytes: Uint8Array,
    view: DataView,
    start: number,
    end: number,
  ): void {
    const { replies, timers, telemetry, process, node } = this.#options;
    const kill = decodeKill(bytes, view, start, end);
    if (kill.node !== node || process === undefined) {
      const error = process === undefined ? NO_OWN_PROCESS_ERROR : wrongNodeError(kill.node, node);
      replies.error(session, Opcode.kill, correlation, error);
      return;
    }
    const message = kill.isGraceful ? 'an administrator asked the node to end' : 'an administrator killed the node';
    telemetry.log('warn', 'killed', { message, graceful: kill.isGraceful });
    replies.body(session, Opcode.kill, 0, correlation, NO_BYTES);
    // The timer lets this reply leave at the end of the turn. Requests that are unanswered by then get no reply.
    timers.start(0, () => (kill.isGraceful ? process.drain() : process.kill()));
  }
}

const OPCODES_WITH_BODY: ReadonlySet<number> = new Set([
  Opcode.kill,
  Opcode.promote,
  Opcode.disconnect,
  Opcode.usage,
  Opcode.locks,
  Opcode.lockSenders,
  Opcode.compact,
]);
const NO_BYTES: Uint8Array = new Uint8Array(0);

function base64(bytes: Uint8Array | undefined): string | undefined {
  return bytes === undefined ? undefined : Buffer.from(bytes).toString('base64');
}
