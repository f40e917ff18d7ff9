import {
  BATCH_ITEMS_MAX,
  FRAME_BYTES_FLOOR,
  FRAME_HEADER_BYTES,
  type MemDbError,
  TERMS_BYTES_MAX,
  TTL_BYTES,
} from '@memdb/protocol';
import { Lanes } from '../connection/lanes.js';
import type { Link } from '../connection/link.js';
import type { Turn } from '../connection/turn.js';
import { isFirst } from '../order/call-order.js';
import { Kind } from '../order/place.js';
import type { Clock } from '../ports.js';
import { Attempt, type Call, State } from '../request/call.js';
import { backlogError, queueFullError, timeoutError } from '../request/failures.js';
import { byteLength } from '../request/text.js';
import { lastAttemptAt, SEND } from '../retry/rules.js';
import type { OpenCalls } from './open-calls.js';

/** Bytes available for the items of a batch frame: the frame size that every node accepts, minus the fixed fields. */
const BODY_BYTES_MAX: number = FRAME_BYTES_FLOOR - FRAME_HEADER_BYTES - 4 - TTL_BYTES - TERMS_BYTES_MAX;
/** Overhead of one batch item: the two length fields of a setMany entry. A getMany key needs less. */
const ITEM_FIXED_BYTES = 8;
/** Load shedding: a call that finds the queue too long retries once after this delay, and then fails. */
const SHED_DELAY_MS = 4;
/** The share of its timeout that a write must have left when it is sent to an overloaded node. */
const TIME_LEFT_SHARE_MIN = 0.125;

/**
 * Makes the attempts of calls whose turn has come: packs the keys of a batch into frames, and sends each attempt or queues it on its
 * connection (docs/design/overload.md#memdbs-own-clients).
 */
export class Sender {
  readonly lanes: Lanes;
  readonly #calls: OpenCalls;
  readonly #turn: Turn;
  readonly #maxQueued: number;
  /** The frames of one batch that may get further keys. Until one is sent, its `sentBytes` are those of its items. */
  #frames: Attempt[] = [];
  #batch: unknown = undefined;

  constructor(calls: OpenCalls, turn: Turn, clock: Clock, maxQueued: number, pump: (link: Link) => void) {
    this.lanes = new Lanes(clock, pump);
    this.#calls = calls;
    this.#turn = turn;
    this.#maxQueued = maxQueued;
  }

  /** Hot path. */
  send(call: Call, link: Link): void {
    this.#calls.moveTo(call, State.onLink);
    // The terms of a frame are those of a first attempt.
    const isUsual = call.sharesFrame && call.kind !== Kind.serial && !call.isInDoubt;
    const bytes = isUsual ? ITEM_FIXED_BYTES + byteLength(call.key) + byteLength(call.value) : BODY_BYTES_MAX + 1;
    // An open frame may have an earlier call on its key.
    if (bytes > BODY_BYTES_MAX ? call.earlier !== undefined || call.sharesFrame : call.context !== this.#batch)
      this.flushFrames();
    if (bytes > BODY_BYTES_MAX) {
      this.#sendOrQueue(own(new Attempt(call, link), call), link);
      return;
    }
    let at = 0;
    while (at < this.#frames.length && this.#frames[at]?.link !== link) at++;
    let attempt = this.#frames[at];
    if (attempt !== undefined && (attempt.sentBytes + bytes > BODY_BYTES_MAX || attempt.owners === BATCH_ITEMS_MAX)) {
      this.#sendOrQueue(attempt, link);
      attempt = undefined;
    }
    if (attempt === undefined) {
      attempt = new Attempt(call, link);
      attempt.frame = [];
      this.#frames[at] = attempt;
      this.#batch = call.context;
    }
    attempt.sentBytes += bytes;
    own(attempt, call).frame?.push(call);
  }

  /** Hot path. */
  flushFrames(): void {
    if (this.#batch === undefined) return;
    for (const attempt of this.#frames) if (attempt.owners !== 0) this.#sendOrQueue(attempt, attempt.link as Link);
    this.#frames = [];
    this.#batch = undefined;
  }

  /** Sends an internal request, for which a connection needs no capacity. */
  sendAtOnce(call: Call, link: Link): void {
    this.#calls.moveTo(call, State.onLink);
    this.#write(own(new Attempt(call, link), call), link);
  }

  /** Sends the attempts queued on `link` while it has capacity. */
  pump(link: Link): void {
    const calls = this.#calls;
    for (let attempt = link.queue.first; attempt !== undefined && link.hasCapacity; attempt = link.queue.first) {
      const { call } = attempt;
      const nowMs = this.#turn.nowMs();
      const { hasEffect, failures, deadlineAt, context } = call;
      // An answer to an earlier attempt has come meanwhile, or the queue has held the retry for too long.
      if (failures !== 0 && (call.retries.next(call) !== SEND || nowMs >= lastAttemptAt(call)))
        for (const one of attempt.current) calls.sendAgain(one);
      // Its answer would hardly come in time, and its outcome would then be unknown.
      else if (link.window.isOverloaded && hasEffect && deadlineAt - nowMs < context.timeoutMs * TIME_LEFT_SHARE_MIN)
        this.#fail(attempt, timeoutError(call));
      else {
        link.queue.remove(attempt);
        calls.onLinks--;
        link.window.onDequeued(nowMs);
        // Its node can be silent only from now on.
        for (const one of attempt.current) calls.timers.scheduleCheck(one);
        this.#write(attempt, link);
      }
    }
  }

  #sendOrQueue(attempt: Attempt, link: Link): void {
    if (link.hasCapacity && link.queue.length === 0) this.#write(attempt, link);
    else this.#queueOrShed(attempt, link);
  }

  #write(attempt: Attempt, link: Link): void {
    if (attempt.frame !== undefined && attempt.frame.length !== attempt.owners) {
      attempt.frame = attempt.current;
      attempt.call = attempt.frame[0] as Call;
    }
    const error = link.request(attempt, this.#turn.nowMs());
    if (error !== undefined) this.#fail(attempt, error);
  }

  /**
   * Queues an attempt if it is expected to be sent within half its time limit, and refuses it otherwise. The refusal
   * is delayed, because a caller that retries at once would starve the event loop. The queue may shrink meanwhile.
   */
  #queueOrShed(attempt: Attempt, link: Link): void {
    const { queue, window } = link;
    const { call } = attempt;
    const { lane, timeoutMs } = call.context;
    if (queue.length === 0) window.onFirstQueued();
    // Queued retries vanish at once when their first attempt is answered.
    const isCrowded = queue.first?.call.isInDoubt !== true && window.waitMs(queue.length) > timeoutMs / 2;
    const passesOthers = call.failures > 0 || (lane !== undefined && link === link.main);
    if (passesOthers || call.request.target.kind !== 'key' || !isCrowded) {
      if (this.#calls.isQueueFull && lane === undefined) this.#fail(attempt, queueFullError(this.#maxQueued));
      else {
        queue.add(attempt, passesOthers && attempt.current.every(isFirst));
        this.#calls.onLinks++;
      }
      return;
    }
    const error = call.lastError ?? backlogError(link.node, queue.length);
    // One that has waited behind a call that was shed would hold up the next in turn.
    const hasWaited =
      this.#turn.nowMs() - call.beganAtMs > SHED_DELAY_MS / 2 && (call.earlier ?? call.later) !== undefined;
    if (call.lastError !== undefined || hasWaited) this.#fail(attempt, error);
    else
      for (const one of attempt.current) {
        one.lastError = error;
        this.#calls.sendAgain(one, SHED_DELAY_MS);
      }
  }

  #fail(attempt: Attempt, error: MemDbError): void {
    for (const call of attempt.current) this.#calls.fail(call, error);
  }
}

function own(attempt: Attempt, call: Call): Attempt {
  attempt.owners++;
  call.attempt = attempt;
  return attempt;
}
