import {
  decodeRequest,
  FRAME_HEADER_BYTES,
  frameCorrelation,
  frameEpoch,
  frameOpcode,
  Opcode,
  Role,
  type ServerHandshakeResult,
  type WireRequest,
} from '@memdb/protocol';
import { commonFormatOf } from '@memdb/protocol/internal';
import type { Reconfigurer } from '../cluster/reconfiguration/reconfigurer.js';
import type { Timers } from '../ports/timers.js';
import type { ErrorBoundary } from '../requests/error-boundary.js';
import { type Replies, type ReplyError, type ReplyTarget, refusal } from '../requests/replies.js';
import { NOT_BOOTSTRAPPED } from './refusals.js';
import { Session } from './session.js';

export interface ReconfigurationRequestsOptions {
  readonly replies: Replies;
  readonly errors: ErrorBoundary;
  /** Returns the component that carries out reconfigurations; undefined until this node belongs to a cluster. */
  readonly reconfigurer: () => Reconfigurer | undefined;
  /** Number of the member with that UUID; 0 if it is not a member. */
  readonly numberOf: (uuid: string) => number;
  /** Describes what a reconfiguration would move. Throws `RangeError` with the reason if it is refused. */
  readonly preview: (request: WireRequest) => Generator<void, object>;
  readonly timers: Timers;
}

/**
 * Answers reconfiguration requests. A new node may request its own join, and a member may forward any request that it
 * received. Everything else needs the key of an administrator.
 */
export class ReconfigurationRequests {
  readonly #options: ReconfigurationRequestsOptions;

  constructor(options: ReconfigurationRequestsOptions) {
    this.#options = options;
  }

  /** Handles a request to perform or preview a reconfiguration. Throws `ProtocolError` when it is malformed. */
  onRequest(target: ReplyTarget, bytes: Uint8Array, view: DataView, start: number, end: number): void {
    const opcode = frameOpcode(view, start);
    const correlation = frameCorrelation(view, start);
    const { replies, errors } = this.#options;
    const request = decodeRequest(bytes, view, start + FRAME_HEADER_BYTES, end);
    const refuse = (error: ReplyError): void => replies.error(target, opcode, correlation, error);
    const reconfigurer = this.#options.reconfigurer();
    if (reconfigurer === undefined) {
      refuse(NOT_BOOTSTRAPPED);
      return;
    }
    const peer = target instanceof Session && target.state.kind === 'open' ? target.state.peer : undefined;
    const isMember = peer?.role === Role.node && this.#options.numberOf(peer.identity) !== 0;
    if (peer === undefined || !isPermitted(peer, isMember, opcode, request)) {
      refuse(NOT_PERMITTED);
      return;
    }
    if (opcode === Opcode.epochChange) {
      const older = peer.role === Role.node ? reconfigurer.formatRefusal(commonFormatOf(peer)) : undefined;
      const impossible = isMember
        ? reconfigurer.outdatedRefusal(request, frameEpoch(view, start))
        : reconfigurer.removalRefusal(request);
      const reason = older ?? impossible ?? errors.changing(() => reconfigurer.submit(request, isMember));
      // A member knows by itself which nodes are away.
      const hindrance = isMember ? undefined : reconfigurer.blockedReason;
      if (reason === undefined) replies.body(target, opcode, 0, correlation, Buffer.from(hindrance ?? ''));
      else refuse(refusal('bad-request', reason));
      return;
    }
    const objection = reconfigurer.previewRefusal(request);
    if (objection !== undefined) {
      refuse(refusal('bad-request', objection));
      return;
    }
    const steps = this.#options.preview(request);
    const advance = (): void => {
      try {
        const { done, value } = steps.next();
        if (done) replies.sendUnlessOutputFull(target, opcode, correlation, Buffer.from(JSON.stringify(value)));
        else this.#options.timers.start(PREVIEW_PAUSE_MS, advance);
      } catch (error) {
        if (error instanceof RangeError) refuse(refusal('bad-request', error.message));
        else (target as Session).fail(error);
      }
    };
    advance();
  }
}

function isPermitted(
  { role, identity }: ServerHandshakeResult,
  isMember: boolean,
  opcode: number,
  request: WireRequest,
): boolean {
  if (role === Role.admin) return opcode === Opcode.epochPreview || request.kind !== 'join';
  if (role !== Role.node || opcode !== Opcode.epochChange) return false;
  return isMember || (request.kind === 'join' && request.record.uuid === identity);
}

/** The node serves its clients between the steps of a preview. */
const PREVIEW_PAUSE_MS = 10;

const NOT_PERMITTED: ReplyError = refusal(
  'not-permitted',
  'reconfigurations need a key of role "admin"; a node joins by itself',
);
