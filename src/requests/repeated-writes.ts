import { EarlierAttempts, KEY_REQUEST_FIXED_BYTES, Opcode, type Outcome, STAMP_WINDOW_MAX } from '@memdb/protocol';
import type { LamportClock } from '../model/lamport-clock.js';
import type { ForwardedRequest, ForwardedRequests, Repeat } from './forwarded-requests.js';
import { saltedHash } from './replies.js';

/**
 * The rules by which a node repeats the plain writes that it forwards for Redis clients. They are those of MemDB's own clients
 * (docs/design/quorum.md#repeats).
 */
export class RepeatedWrites<Operation> {
  readonly #requests: ForwardedRequests<Operation>;
  readonly #lamport: LamportClock;

  constructor(requests: ForwardedRequests<Operation>, lamport: LamportClock) {
    this.#requests = requests;
    this.#lamport = lamport;
  }

  /** Sets the bound of the attempt that is about to be sent. Hot path. */
  setBound(write: ForwardedRequest<Operation>): void {
    write.sentAtCounter = this.#lamport.current;
    write.terms.bound = write.sentAtCounter + write.window;
  }

  /** Whether the clocks have passed the bound of its attempt. Its next one then gets a wider window. */
  widenIfPassed(write: ForwardedRequest<Operation>): boolean {
    if (this.#lamport.current < write.terms.bound) return false;
    write.window = Math.min(2 * write.window, STAMP_WINDOW_MAX);
    return true;
  }

  /** Gives up an attempt that may be applied: every later stamp of this node lies above it. False if the clock may not jump now. */
  giveUp({ terms, sentAtCounter }: ForwardedRequest<Operation>): boolean {
    terms.since = Math.min(terms.since, sentAtCounter);
    return this.#lamport.jumpTo(terms.bound);
  }

  /** Notes that a write goes on without the attempt that it has given up. Its answer still counts if that `isOpen`. */
  leave(write: ForwardedRequest<Operation>, isOpen: boolean): void {
    write.repeat ??= { attempts: new EarlierAttempts(), open: [], stamp: undefined, error: undefined };
    const { attempts, open } = write.repeat;
    attempts.add(write.sentAtCounter);
    if (isOpen) open.push({ member: write.member, use: write.use });
    else attempts.onAnswer('unknown');
  }

  /** Notes the answer to the open attempts of a write that match. Returns whether there was one. */
  onAnswer(
    { repeat }: ForwardedRequest<Operation>,
    matches: (attempt: Repeat['open'][number]) => boolean,
    outcome: Outcome | 'applied',
  ): boolean {
    if (repeat === undefined) return false;
    const { length } = repeat.open;
    repeat.open = repeat.open.filter((attempt) => !matches(attempt));
    for (let count = repeat.open.length; count < length; count++) repeat.attempts.onAnswer(outcome);
    return repeat.open.length !== length;
  }

  /** Keeps the earlier writes of its connection to its key from being repeated, since this one has ended. Hot path. */
  onEnded(write: ForwardedRequest<Operation>): void {
    for (let other = this.#firstBeside(write); other !== undefined; other = other.following)
      if (other.order < write.order && isSameKey(write, other)) other.isPassed = true;
  }

  /** The last write of its connection to its key, which may be itself. Only that one is repeated. */
  lastOf(write: ForwardedRequest<Operation>): ForwardedRequest<Operation> {
    let last = write;
    for (let other = this.#firstBeside(write); other !== undefined; other = other.following)
      if (other.order > last.order && isSameKey(write, other)) last = other;
    return last;
  }

  #firstBeside({ target, hash }: ForwardedRequest<Operation>): ForwardedRequest<Operation> | undefined {
    return target && this.#requests.inFlight.first(saltedHash(target.session, hash));
  }
}

export function isPlainWrite(opcode: number): boolean {
  return opcode === Opcode.set || opcode === Opcode.delete;
}

function isSameKey<Operation>(write: ForwardedRequest<Operation>, other: ForwardedRequest<Operation>): boolean {
  if (other.window === 0 || other.hash !== write.hash || other.target?.session !== write.target?.session) return false;
  return Buffer.compare(keyOf(write.body as Uint8Array), keyOf(other.body as Uint8Array)) === 0;
}

function keyOf(body: Uint8Array): Uint8Array {
  return body.subarray(KEY_REQUEST_FIXED_BYTES, KEY_REQUEST_FIXED_BYTES + body[2] + 256 * body[3]);
}
