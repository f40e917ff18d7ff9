import { decodeKill, FRAME_HEADER_BYTES, frameCorrelation, frameOpcode, Opcode, ProtocolError } from '@memdb/protocol';
import type { ConflictLog, ConflictVersion } from '../keys/conflict-log.js';
import type { HostProcess } from '../ports/host-process.js';
import type { Telemetry } from '../ports/telemetry.js';
import type { Timers } from '../ports/timers.js';
import type { Replies } from '../replies/replies.js';
import { NO_OWN_PROCESS_ERROR, unknownOpcode, wrongNodeError } from './refusals.js';
import type { Session } from './session.js';

export interface AdminRequestsOptions {
  readonly replies: Replies;
  readonly timers: Timers;
  readonly telemetry: Telemetry;
  /** UUID of this node. */
  readonly node: string;
  /** The operating-system process; undefined if the node does not have one to itself, as in tests. */
  readonly process: HostProcess | undefined;
  /** Returns the log of recent write conflicts; undefined before the node belongs to a cluster. */
  readonly conflicts: () => ConflictLog | undefined;
}

/** Answers the requests of administrators that concern this one node (PROTOCOL.md, "Administration"). */
export class AdminRequests {
  readonly #options: AdminRequestsOptions;

  constructor(options: AdminRequestsOptions) {
    this.#options = options;
  }

  /** Handles a kill, metrics or conflicts request. Throws `ProtocolError` when the frame is malformed. */
  onRequest(session: Session, bytes: Uint8Array, view: DataView, start: number, end: number): void {
    const { replies } = this.#options;
    const opcode = frameOpcode(view, start);
    const correlation = frameCorrelation(view, start);
    session.inflight++;
    const body = start + FRAME_HEADER_BYTES;
    switch (opcode) {
      case Opcode.kill:
        this.#handleKillRequest(session, correlation, bytes, view, body, end);
        return;
      case Opcode.metrics:
        if (body !== end) throw new ProtocolError('bad-request', body, 'metrics has no body');
        this.#sendMetrics(session, correlation);
        return;
      case Opcode.conflicts:
        if (body !== end) throw new ProtocolError('bad-request', body, 'conflicts has no body');
        this.#sendConflicts(session, correlation);
        return;
      default:
        replies.error(session, opcode, correlation, unknownOpcode(opcode));
    }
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

const NO_BYTES: Uint8Array = new Uint8Array(0);

function base64(bytes: Uint8Array | undefined): string | undefined {
  return bytes === undefined ? undefined : Buffer.from(bytes).toString('base64');
}
