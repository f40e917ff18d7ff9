import { COMMANDS_REPLY_FIXED_BYTES, type MemDbError, type OutgoingBuffer } from '@memdb/protocol';
import { databaseKeyPrefix } from '../../model/database-prefix.js';
import type { LamportClock } from '../../model/lamport-clock.js';
import { Span } from '../../model/span.js';
import { FRAME_MARK } from '../../model/transaction-frames.js';
import type { Timer, Timers } from '../../ports/timers.js';
import type { Turn } from '../../ports/turn.js';
import { Gathering, type SenderHistory } from '../../serial/collections/gathering.js';
import { LocalClient } from '../../server/local-client.js';
import type { Operations } from '../../server/operations.js';

export interface FrameLaneOptions {
  readonly operations: Operations;
  readonly lamport: LamportClock;
  readonly turn: Turn;
  readonly timers: Timers;
}

/** The transactions of one connection, as its lane sees them. It is in at most one frame, which keeps their order. */
export interface TransactionSource {
  readonly history: SenderHistory;
  /** Whether one of the transactions that wait may write. */
  readonly mayWrite: boolean;
  /** Appends the transactions that wait, and returns their number. */
  appendTransactions(out: OutgoingBuffer): number;
  /** Takes the reply to its oldest transaction. */
  onTransactionReply(bytes: Uint8Array, view: DataView, start: number, end: number): void;
  /** Fails all its transactions in the frame. */
  onFrameFailed(error: MemDbError): void;
  /** Transactions without a reply have not run. */
  onFrameEnded(): void;
}

/** A frame takes no further connection beyond this size. */
const FRAME_BYTES_MAX: number = 512 * 1024;
/** For writes, and for reads. With more, frames are smaller, and each costs as much. */
const PROMPT_FRAMES_MAX = 2;
/** While answers take long, as over a long link or from a slow disk, a further frame may follow after this time, up to this many. */
const [FURTHER_FRAME_MS, FRAMES_MAX] = [1, 32];

/** The frames of a lane that write, or those that only read. */
class Frames {
  /** Each has one frame in flight, so that no frame waits for another. */
  readonly idleClients: LocalClient[] = [];
  inFlight = 0;
  sentMs = 0;

  /** How long the next frame must wait; infinite if it waits for an answer. */
  waitMs(nowMs: number): number {
    if (this.inFlight < PROMPT_FRAMES_MAX) return 0;
    return this.inFlight < FRAMES_MAX ? Math.max(0, this.sentMs + FURTHER_FRAME_MS - nowMs) : Number.POSITIVE_INFINITY;
  }
}

const onlyReads = ({ mayWrite }: TransactionSource): boolean => !mayWrite;

/**
 * Sends the transactions of all connections of this node to one atomic database, in a few operations for each turn
 * (docs/design/atomic-databases.md#frames). Reads have frames of their own, since the replies of an `execute` are stored.
 */
export class FrameLane {
  readonly database: number;
  readonly key: Span;
  readonly #options: FrameLaneOptions;
  readonly #gathering: Gathering;
  readonly #writes: Frames = new Frames();
  readonly #reads: Frames = new Frames();
  readonly #waiting: TransactionSource[] = [];
  #timer: Timer | undefined = undefined;

  constructor(database: number, options: FrameLaneOptions) {
    const { timers, turn } = options;
    this.database = database;
    this.key = new Span().pointToWholeArray(databaseKeyPrefix(database));
    this.#options = options;
    this.#gathering = new Gathering(timers, turn, () => turn.wake());
    turn.addFirstStage(() => this.#sendFrames());
  }

  /** The source has transactions that wait, and none in flight. Hot path. */
  add(source: TransactionSource): void {
    this.#gathering.onSent(source.history);
    this.#waiting.push(source);
    this.#options.turn.wake();
  }

  #sendFrames(): void {
    const waiting = this.#waiting;
    if (waiting.length === 0 || this.#gathering.holdsBatch()) return;
    const { timers, turn } = this.#options;
    while (this.#reads.waitMs(turn.nowMs) === 0 && waiting.some(onlyReads)) this.#send(this.#reads);
    while (this.#writes.waitMs(turn.nowMs) === 0 && !waiting.every(onlyReads)) this.#send(this.#writes);
    if (waiting.length === 0 || this.#timer !== undefined) return;
    const frames = waiting.some(onlyReads) && this.#reads.inFlight < FRAMES_MAX ? this.#reads : this.#writes;
    if (frames.inFlight < FRAMES_MAX) this.#timer = timers.start(FURTHER_FRAME_MS, this.#onTimer);
  }

  readonly #onTimer = (): void => {
    this.#timer = undefined;
    this.#options.turn.wake();
  };

  #newClient(): LocalClient {
    const { operations, lamport } = this.#options;
    return new LocalClient(operations, { closed: false, saturation: undefined }, () => lamport.current, 'patient');
  }

  #send(frames: Frames): void {
    const waiting = this.#waiting;
    const isWrite = frames === this.#writes;
    const client = frames.idleClients.pop() ?? this.#newClient();
    const sources: TransactionSource[] = [];
    const counts: number[] = [];
    const encode = (out: OutgoingBuffer): void => {
      const start = out.reserve(1);
      out.bytes[start] = FRAME_MARK;
      let kept = 0;
      for (const source of waiting) {
        if (source.mayWrite !== isWrite || out.end - start > FRAME_BYTES_MAX) waiting[kept++] = source;
        else {
          sources.push(source);
          counts.push(source.appendTransactions(out));
        }
      }
      waiting.length = kept;
    };
    const beganMs = this.#options.turn.nowMs;
    frames.inFlight++;
    frames.sentMs = beganMs;
    const end = (): void => {
      frames.inFlight--;
      frames.idleClients.push(client);
      for (const { history } of sources) this.#gathering.onAnswered(history, beganMs);
      for (const source of sources) source.onFrameEnded();
      if (waiting.length !== 0) this.#options.turn.wake();
    };
    const deliver = (bytes: Uint8Array, view: DataView, body: number): void => {
      let at = body + COMMANDS_REPLY_FIXED_BYTES + 4;
      let left = view.getUint32(at - 4, true);
      for (let index = 0; left > 0; index++) {
        for (let count = Math.min(left, counts[index]); count > 0; count--, left--) {
          const start = at + 4;
          at = start + view.getUint32(at, true);
          sources[index].onTransactionReply(bytes, view, start, at);
        }
      }
    };
    const reject = (error: MemDbError): void => {
      for (const source of sources) source.onFrameFailed(error);
      end();
    };
    client.execute(this.key.bytes, encode, isWrite, deliver, { resolve: end, reject });
  }
}
