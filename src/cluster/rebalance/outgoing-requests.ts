import {
  Flag,
  FRAME_HEADER_BYTES,
  frameCorrelation,
  frameEpoch,
  frameFlags,
  frameOpcode,
  Opcode,
} from '@memdb/protocol';
import { ANTI_ENTROPY_TIMEOUT_MS } from '../../model/limits.js';
import type { PeerLink } from '../links/peer-link.js';

/** The body of a peer's reply, at `bytes[start, end)`. Valid only during the callback that receives it. */
export interface PeerAnswer {
  readonly bytes: Uint8Array;
  readonly view: DataView;
  readonly start: number;
  readonly end: number;
}

/**
 * Callback for a peer's reply. `answer` is undefined after an error reply, a timeout, or an epoch mismatch. Throwing
 * `ProtocolError` from it resets the link.
 */
export type OnPeerAnswer = (answer: PeerAnswer | undefined) => void;

interface OutgoingRequest {
  readonly member: number;
  readonly done: OnPeerAnswer;
  readonly dueMs: number;
}

/**
 * The low 16 bits of every correlation id that a partition handover uses for `repair` requests. Quorum reads also send
 * `repair` requests, and skip such ids, so that the replies are not confused.
 */
export const HANDOVER_CORRELATION_ID_SUFFIX = 0xffff;

/**
 * In-flight requests to peers, for partition transfers and purges. Each gets an answer or a failure exactly once,
 * unless the epoch changes first. Then all requests are dropped without a callback, and the callers repeat them.
 *
 * Invariant: an answer counts only if it was given in the epoch of its request (docs/design/membership.md#epochs).
 */
export class OutgoingRequests {
  readonly #links: readonly (PeerLink | undefined)[];
  readonly #epoch: () => number;
  /** The requests that await a reply, keyed by member number, opcode and correlation id. */
  readonly #requests: Map<string, OutgoingRequest> = new Map();
  #repairRequestCount = 0;

  constructor(links: readonly (PeerLink | undefined)[], epoch: () => number) {
    this.#links = links;
    this.#epoch = epoch;
  }

  /** Whether the member has this `Feature`; false while the link to it is down. */
  hasFeature(member: number, feature: number): boolean {
    return ((this.#links[member]?.features ?? 0) & feature) !== 0;
  }

  /** Sends a request to a member; `done` gets the reply. Returns false, and never calls `done`, if the link is down. */
  request(member: number, opcode: number, body: Uint8Array, nowMs: number, done: OnPeerAnswer): boolean {
    const link = this.#links[member];
    if (link?.isUp !== true) return false;
    const correlation =
      opcode === Opcode.repair
        ? ((this.#repairRequestCount++ << 16) | HANDOVER_CORRELATION_ID_SUFFIX) >>> 0
        : link.nextCorrelation();
    link.send(opcode, body, correlation);
    this.#requests.set(requestKey(member, opcode, correlation), {
      member,
      done,
      dueMs: nowMs + ANTI_ENTROPY_TIMEOUT_MS,
    });
    return true;
  }

  /** Handles a peer's reply; false if it answers no request tracked here. Hot path, up to the check of the opcode. */
  onReply(link: PeerLink, bytes: Uint8Array, view: DataView, start: number, end: number): boolean {
    const opcode = frameOpcode(view, start);
    if (opcode < Opcode.repair || this.#requests.size === 0) return false;
    const name = requestKey(link.number, opcode, frameCorrelation(view, start));
    const request = this.#requests.get(name);
    if (request === undefined) return false;
    this.#requests.delete(name);
    const counts = frameEpoch(view, start) === this.#epoch() && (frameFlags(view, start) & Flag.error) === 0;
    try {
      request.done(counts ? { bytes, view, start: start + FRAME_HEADER_BYTES, end } : undefined);
    } catch (error) {
      request.done(undefined);
      throw error;
    }
    return true;
  }

  onDown(member: number): void {
    this.#failMatchingRequests((request) => request.member === member);
  }

  /** Fails the requests that have timed out. */
  expire(nowMs: number): void {
    this.#failMatchingRequests((request) => request.dueMs <= nowMs);
  }

  /** Drops all requests without a callback. Called for a new epoch and when the node stops. */
  dropAllRequests(): void {
    this.#requests.clear();
  }

  #failMatchingRequests(applies: (request: OutgoingRequest) => boolean): void {
    for (const [name, request] of [...this.#requests]) {
      if (applies(request) && this.#requests.delete(name)) request.done(undefined);
    }
  }
}

function requestKey(member: number, opcode: number, correlation: number): string {
  return `${member} ${opcode} ${correlation}`;
}
