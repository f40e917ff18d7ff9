import {
  Flag,
  FRAME_HEADER_BYTES,
  frameCorrelation,
  frameEpoch,
  frameFlags,
  frameOpcode,
  Opcode,
} from '@memdb/protocol';

/** The body of a peer's reply, at `bytes[start, end)`. Valid only during the callback that receives it. */
export interface PeerAnswer {
  readonly bytes: Uint8Array;
  readonly view: DataView;
  readonly start: number;
  readonly end: number;
  /** The epoch in which the peer has answered. */
  readonly epoch: number;
}

/**
 * Gets the answer to a request; undefined after a refusal, a timeout or the end of the connection. If it throws `ProtocolError`,
 * it is called again with undefined, and the link is reset.
 */
export type OnPeerAnswer = (answer: PeerAnswer | undefined) => void;

/** For how long a request waits for its answer. */
export interface RequestTerms {
  readonly timeoutMs: number;
  /** Whether it waits beyond its timeout, for as long as the peer is reachable. */
  readonly isPatient: boolean;
  /** If false, an answer from another epoch is a failure, and this node's next epoch drops the request without a callback. */
  readonly outlivesEpoch: boolean;
}

/** The terms of requests about partitions, whose answers hold only in their epoch (docs/design/membership.md#epochs). */
export const WITHIN_EPOCH: RequestTerms = { timeoutMs: 5000, isPatient: false, outlivesEpoch: false };
export const WHILE_REACHABLE: RequestTerms = { timeoutMs: 0, isPatient: true, outlivesEpoch: true };
export const WHILE_CONNECTED: RequestTerms = { ...WHILE_REACHABLE, timeoutMs: Number.POSITIVE_INFINITY };

/**
 * The low 16 bits of the correlation id of every `repair` and `serialRead` that is sent from here. Quorum requests also send
 * those, and skip such ids, so that the replies are not confused.
 */
export const HANDOVER_CORRELATION_ID_SUFFIX = 0xffff;

type OutgoingRequest = Readonly<{ terms: RequestTerms; epoch: number; dueMs: number; done: OnPeerAnswer }>;
type Link = { readonly isUp: boolean; send(opcode: number, body: Uint8Array | undefined, correlation: number): void };
type Context = { readonly turn: { readonly nowMs: number }; readonly epoch: () => number };

/** The unanswered requests on one link (docs/design/replication.md#requests-to-peers). */
export class OutgoingRequests {
  readonly #link: Link;
  readonly #context: Context;
  /** By opcode and correlation id. */
  readonly #requests: Map<string, OutgoingRequest> = new Map();
  #count = 0;

  constructor(link: Link, context: Context) {
    this.#link = link;
    this.#context = context;
  }

  /** Sends a request. Returns false, and never calls `done`, if the link is down. */
  ask(opcode: number, body: Uint8Array | undefined, terms: RequestTerms, done: OnPeerAnswer): boolean {
    if (!this.#link.isUp) return false;
    const { turn, epoch } = this.#context;
    const count = ++this.#count;
    const isShared = opcode === Opcode.repair || opcode === Opcode.serialRead;
    const correlation = (isShared ? (count << 16) | HANDOVER_CORRELATION_ID_SUFFIX : count) >>> 0;
    this.#requests.set(`${opcode} ${correlation}`, {
      terms,
      epoch: epoch(),
      dueMs: turn.nowMs + terms.timeoutMs,
      done,
    });
    this.#link.send(opcode, body, correlation);
    return true;
  }

  /** Passes a reply to its request, unless that has ended. */
  onReply(bytes: Uint8Array, view: DataView, start: number, end: number): void {
    const request = this.#take(`${frameOpcode(view, start)} ${frameCorrelation(view, start)}`);
    if (request === undefined) return;
    const epoch = frameEpoch(view, start);
    const isOfOtherEpoch = !request.terms.outlivesEpoch && epoch !== request.epoch;
    const counts = !isOfOtherEpoch && (frameFlags(view, start) & Flag.error) === 0;
    try {
      request.done(counts ? { bytes, view, start: start + FRAME_HEADER_BYTES, end, epoch } : undefined);
    } catch (error) {
      request.done(undefined);
      throw error;
    }
  }

  /** Fails the requests that have timed out. */
  expire(nowMs: number, isReachable: boolean): void {
    for (const [name, { dueMs, terms }] of [...this.#requests])
      if (dueMs <= nowMs && !(terms.isPatient && isReachable)) this.#take(name)?.done(undefined);
  }

  onDown(): void {
    this.expire(Number.POSITIVE_INFINITY, false);
  }

  /** Ends a request, and returns it if its sender still waits. */
  #take(name: string): OutgoingRequest | undefined {
    const request = this.#requests.get(name);
    this.#requests.delete(name);
    return request?.terms.outlivesEpoch || request?.epoch === this.#context.epoch() ? request : undefined;
  }
}
