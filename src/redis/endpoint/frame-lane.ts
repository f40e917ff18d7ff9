import { COMMANDS_REPLY_FIXED_BYTES, type MemDbError, type OutgoingBuffer } from '@memdb/protocol';
import { databaseKeyPrefix } from '../../model/database-prefix.js';
import type { LamportClock } from '../../model/lamport-clock.js';
import { Span } from '../../model/span.js';
import { FRAME_MARK } from '../../model/transaction-frames.js';
import type { Timers } from '../../ports/timers.js';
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
const FRAMES_IN_FLIGHT_MAX = 2;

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

  /** Each has one frame in flight, so that no frame waits for another. */
  readonly #idleWriters: LocalClient[];
  readonly #idleReaders: LocalClient[];
  readonly #waiting: TransactionSource[] = [];

  constructor(database: number, options: FrameLaneOptions) {
    const { operations, lamport, timers, turn } = options;
    const newClient = (): LocalClient =>
      new LocalClient(operations, { closed: false, saturation: undefined }, () => lamport.current, 'patient');
    this.database = database;
    this.key = new Span().pointToWholeArray(databaseKeyPrefix(database));
    this.#options = options;
    this.#gathering = new Gathering(timers, turn, () => turn.wake());

    this.#idleWriters = Array.from({ length: FRAMES_IN_FLIGHT_MAX }, newClient);
    this.#idleReaders = Array.from({ length: FRAMES_IN_FLIGHT_MAX }, newClient);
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
    while (this.#idleReaders.length !== 0 && waiting.some(onlyReads)) this.#send(false);
    while (this.#idleWriters.length !== 0 && !waiting.every(onlyReads)) this.#send(true);
  }

  #send(isWrite: boolean): void {
    const waiting = this.#waiting;
    const idle = isWrite ? this.#idleWriters : this.#idleReaders;
    const client = idle.pop() as LocalClient;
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
    const end = (): void => {
      idle.push(client);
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
