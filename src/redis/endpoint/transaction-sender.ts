import {
  type CommandsReply,
  decodeRepliesAndMessages,
  MemDbError,
  Opcode,
  type OutgoingBuffer,
  withoutOutcome,
} from '@memdb/protocol';
import type { Inspection, OnEnded } from '../../inspection/inspection.js';
import { LeanBuffer } from '../../model/lean-buffer.js';
import { Span } from '../../model/span.js';
import { appendBaton, BatonMark, TransactionStatus } from '../../model/transaction-frames.js';
import type { Turn } from '../../ports/turn.js';
import type { FailingSession, ReplyError } from '../../requests/replies.js';
import { DATABASE_FULL, ERROR_BY_STORE_ADMISSION_RESULT, MAX_ENTRIES_REACHED } from '../../requests/write-errors.js';
import { SenderHistory } from '../../serial/collections/gathering.js';
import type { LocalSession, ResultReceiver } from '../../server/local-client.js';
import type { Operations } from '../../server/operations.js';
import { errorOfRefusal } from './error-text.js';
import type { FrameLane, TransactionSource } from './frame-lane.js';

export type Encode = (out: OutgoingBuffer) => void;

/** Takes the outcome of the transactions that have a request's number, and no receiver. Each is one command. */
export interface NumberedReplies extends FailingSession {
  onReply(number: number, bytes: Uint8Array, view: DataView, start: number, end: number): void;
  /** Like `onReply`, for bytes that never change. */
  onOwnReply(number: number, bytes: Uint8Array): void;
  onFailure(number: number, error: MemDbError, isWrite: boolean): void;
  flush(): void;
  /** Whether much output waits for the client. `drained` resolves when that is over. */
  readonly isBackedUp: boolean;
  drained(): Promise<void>;
}

export interface TransactionSenderOptions {
  readonly operations: Operations;
  readonly inspection: Inspection;
  readonly turn: Turn;
  readonly session: LocalSession;
  readonly replies: NumberedReplies;
  /** Sends commands to the database as an operation of their own: `oldestTransaction`, unless `encode` is given. */
  readonly sendAlone: (encode: Encode | undefined, isWrite: boolean, bytes: number) => Promise<CommandsReply>;
}

/** How a transaction that is not a single command ends, and what it is with the sources of its scripts. */
export interface TransactionReceiver extends ResultReceiver<CommandsReply> {
  readonly encodeWhole: Encode;
}

interface Transaction {
  /** With its length prefix. */
  readonly bytes: number;
  readonly isWrite: boolean;
  readonly receiver: number | TransactionReceiver;
  /** Set if the transaction is sampled for operators. */
  readonly onEnded: OnEnded | undefined;
}

/** A longer transaction gains nothing from a frame. */
const TRANSACTION_BYTES_MAX: number = 128 * 1024;
/** In the reply to a transaction: its status, the number of replies, and the length of the first. */
const FIRST_REPLY_OFFSET = 9;
/** A frame follows another of its connection no sooner. Where answers are quick, more and smaller frames would lower the rate. */
const FOLLOWING_MS = 2;
/** A proposer that ends a frame early is short of time, and would get the next ones in vain. For so long none follows another. */
const CUT_MS = 1000;
const COMMANDS = new Span();
const REFUSAL_BY_STATUS: ReadonlyMap<number, ReplyError> = new Map([
  [TransactionStatus['memory-full'], ERROR_BY_STORE_ADMISSION_RESULT['memory-full']],
  [TransactionStatus['too-many-keys'], MAX_ENTRIES_REACHED],
  [TransactionStatus['database-full'], DATABASE_FULL],
]);

/** The unanswered transactions of one connection in an atomic database. Only the oldest ones are in flight. Hot path. */
export class TransactionSender implements TransactionSource {
  /** The transactions from `#start` on, as a frame has them. A caller appends one between `beginTransaction` and `endTransaction`. */
  readonly out: OutgoingBuffer = new LeanBuffer();
  readonly history: SenderHistory = new SenderHistory();
  readonly #options: TransactionSenderOptions;
  #lane: FrameLane | undefined;
  readonly #transactions: Transaction[] = [];
  /** The index of the oldest transaction and its offset in `out`, and the same for the first one that is not in flight. */
  #first = 0;
  #start = 0;
  #sent = 0;
  #sentEnd = 0;
  /** The bytes of all `#transactions`. What `out` has beyond them is a transaction that was not ended. */
  #bytes = 0;
  /** How many transactions it has in each of its frames in flight, oldest first. */
  readonly #counts: number[] = [];
  #writes = 0;
  /** `in-lane`: it waits for the next frame. `paused`: a transaction is in flight alone, or the client must first read its replies. */
  #state: 'free' | 'in-lane' | 'paused' = 'free';
  /** How the oldest transaction must be sent again: by itself, or in a frame that takes a round. */
  #retry: 'none' | 'alone' | 'round' = 'none';
  /** Whether the client has ever sent a transaction while another was in flight. */
  #sendsWhileWaiting = false;
  /** The baton that its newest frame in flight leaves; empty if no frame may follow. */
  #baton = '';
  /** When its newest frame was sent, and from when on its frames may leave batons again. */
  #sentMs = 0;
  #batonsFromMs = 0;
  /** Whether a frame has left transactions unanswered, so that its further frames in flight run none. */
  #awaitsVoidFrames = false;

  constructor(options: TransactionSenderOptions) {
    this.#options = options;
  }

  get mayWrite(): boolean {
    return this.#writes !== 0 || this.#retry === 'round' || this.#counts.length !== 0;
  }

  get leavesBaton(): boolean {
    return this.#baton !== '';
  }

  get hasFurtherFrame(): boolean {
    return this.#state === 'in-lane' || this.#counts.length > 1;
  }

  /** The commands of the transaction that is sent alone. */
  get oldestTransaction(): Span {
    return new Span().point(this.out.bytes, this.out.view, 4, this.#transactions[0].bytes - 4);
  }

  beginTransaction(): number {
    this.out.end = this.#bytes;
    return this.out.reserve(4);
  }

  /** All transactions in the queue must be for the same lane. `at` is from `beginTransaction`. */
  endTransaction(at: number, lane: FrameLane, isWrite: boolean, receiver: Transaction['receiver']): void {
    const { operations, inspection, session } = this.#options;
    const { out } = this;
    const opcode = isWrite ? Opcode.execute : Opcode.query;
    COMMANDS.point(out.bytes, out.view, at + 4, out.end - at - 4);
    const onEnded = inspection.onTransaction(session, opcode, lane.database, COMMANDS);
    const refusal = operations.admitTransaction(opcode, session.rights, lane.key, COMMANDS);
    if (refusal !== undefined) {
      out.end = at;
      this.#fail({ bytes: 0, isWrite, receiver, onEnded }, errorOfRefusal(refusal));
      return;
    }
    // The sender's rights have been put in front.
    if (COMMANDS.bytes !== out.bytes) {
      out.end = at + 4;
      out.append(COMMANDS.subarray());
    }
    out.view.setUint32(at, out.end - at - 4, true);
    this.#lane = lane;
    this.#bytes = out.end;
    this.#transactions.push({ bytes: out.end - at, isWrite, receiver, onEnded });
    if (isWrite) this.#writes++;
    this.#sendsWhileWaiting ||= this.#counts.length !== 0;
    this.#goOn();
  }

  appendTransactions(frame: OutgoingBuffer): number {
    const transactions = this.#transactions;
    const [first, start] = [this.#sent, this.#sentEnd];
    if (this.#baton !== '') appendBaton(frame, BatonMark.take, this.#baton);
    this.#sentMs = this.#options.turn.nowMs;
    const leavesBaton = this.#sendsWhileWaiting && this.#sentMs >= this.#batonsFromMs && this.mayWrite;
    this.#baton = leavesBaton ? (this.#lane as FrameLane).newBaton() : '';
    this.#state = 'free';
    this.#retry = 'none';
    while (this.#sent < transactions.length && transactions[this.#sent].bytes <= TRANSACTION_BYTES_MAX)
      this.#sentEnd += transactions[this.#sent++].bytes;
    frame.appendRange(this.out.bytes, this.out.view, start, this.#sentEnd - start);
    if (this.#baton !== '') appendBaton(frame, BatonMark.leave, this.#baton);
    this.#counts.push(this.#sent - first);
    return this.#sent - first;
  }

  onTransactionReply(bytes: Uint8Array, view: DataView, start: number, end: number): void {
    const status = bytes[start];
    if (this.#retry === 'none' && status === TransactionStatus['needs-round']) this.#retry = 'round';
    if (this.#retry !== 'none' || this.#awaitsVoidFrames) return;
    if (status === TransactionStatus.alone) this.#retry = 'alone';
    else if (status > TransactionStatus.written) this.#failOldest(errorOfStatus(status));
    else {
      const { receiver, onEnded } = this.#takeOldest();
      onEnded?.(undefined);
      if (typeof receiver === 'number')
        this.#options.replies.onReply(receiver, bytes, view, start + FIRST_REPLY_OFFSET, end);
      else
        receiver.resolve(decodeRepliesAndMessages(status === TransactionStatus.written, bytes, view, start + 1, end));
    }
  }

  onFrameFailed(error: MemDbError): void {
    if (this.#awaitsVoidFrames) return;
    // The next frame takes its transactions.
    if (hadTooOldId(error)) return;
    // By themselves, reads need no disk.
    if (error.code === 'storage-full' && error.outcome !== 'unknown') this.#retry = 'alone';
    if (this.#retry === 'alone') return;
    const message = error.outcome === 'unknown' ? `${withoutOutcome(error.message)}; try again` : error.message;
    const harmless = new MemDbError(error.code, message, { outcome: 'not-applied', retryable: error.retryable });
    while (this.#first < this.#counts[0]) this.#failOldest(this.#transactions[this.#first].isWrite ? error : harmless);
  }

  #failOldest(error: MemDbError): void {
    const transaction = this.#takeOldest();
    this.#options.operations.onTransactionFailed(transaction.isWrite ? Opcode.execute : Opcode.query, error);
    this.#fail(transaction, error);
  }

  onFrameEnded(): void {
    const isCut = this.#first < (this.#counts.shift() as number);
    const isLast = this.#counts.length === 0;
    if (isCut && this.#retry === 'none') this.#batonsFromMs = this.#options.turn.nowMs + CUT_MS;
    this.#awaitsVoidFrames = isCut && !isLast;
    if (isCut || isLast) this.#baton = '';
    if (isCut && this.#state === 'in-lane') {
      this.#lane?.remove(this);
      this.#state = 'free';
    }
    this.#dropAnswered();
  }

  #dropAnswered(): void {
    const { out } = this;
    const isInFlight = this.#counts.length !== 0;
    this.#sent = isInFlight ? this.#sent - this.#first : 0;
    this.#sentEnd = isInFlight ? this.#sentEnd - this.#start : 0;
    this.#transactions.splice(0, this.#first);
    this.#bytes -= this.#start;
    if (this.#bytes === 0) out.clearAndShrink();
    else {
      out.bytes.copyWithin(0, this.#start, out.end);
      out.end = this.#bytes;
    }
    this.#first = this.#start = 0;
    this.#goOn();
    this.#options.replies.flush();
  }

  #takeOldest(): Transaction {
    const transaction = this.#transactions[this.#first++];
    this.#start += transaction.bytes;
    if (transaction.isWrite) this.#writes--;
    return transaction;
  }

  #fail({ receiver, isWrite, onEnded }: Transaction, error: MemDbError): void {
    onEnded?.(error.code);
    if (typeof receiver === 'number') this.#options.replies.onFailure(receiver, error, isWrite);
    else receiver.reject(error);
  }

  #goOn(): void {
    const next = this.#transactions[this.#sent];
    if (next === undefined || this.#state !== 'free') return;
    const { replies, turn } = this.#options;
    const fitsFrame = this.#retry !== 'alone' && next.bytes <= TRANSACTION_BYTES_MAX;
    if (this.#counts.length !== 0) {
      // Reads that follow no write wait, and then need no round.
      const mayFollow = this.#baton !== '' && this.#writes !== 0 && turn.nowMs - this.#sentMs >= FOLLOWING_MS;
      if (mayFollow && fitsFrame && !replies.isBackedUp) this.#enterLane();
    } else if (replies.isBackedUp) this.#awaitClient().catch((error) => replies.fail(error));
    else if (fitsFrame) this.#enterLane();
    else this.#sendAlone(next).catch((error) => replies.fail(error));
  }

  #enterLane(): void {
    this.#state = 'in-lane';
    this.#lane?.add(this);
  }

  async #awaitClient(): Promise<void> {
    this.#state = 'paused';
    await this.#options.replies.drained();
    this.#state = 'free';
    this.#goOn();
  }

  async #sendAlone({ bytes, isWrite, receiver }: Transaction): Promise<void> {
    const { sendAlone, replies, session } = this.#options;
    const encode = typeof receiver === 'number' ? undefined : receiver.encodeWhole;
    this.#retry = 'none';
    this.#state = 'paused';
    const send = (): Promise<CommandsReply | MemDbError> =>
      sendAlone(encode, isWrite, bytes).catch((error: unknown) => {
        if (!(error instanceof MemDbError)) throw error;
        return hadTooOldId(error) ? send() : error;
      });
    const outcome = await send();
    const transaction = this.#takeOldest();
    if (!(outcome instanceof Error)) transaction.onEnded?.(undefined);
    if (outcome instanceof Error) this.#fail(transaction, outcome);
    else if (typeof receiver !== 'number') receiver.resolve(outcome);
    else replies.onOwnReply(receiver, outcome.replies[0]);
    // The operation of a closed connection may still be under way, and the later transactions would overtake it.
    while (outcome instanceof Error && session.closed && this.#first < this.#transactions.length)
      this.#fail(this.#takeOldest(), outcome);
    this.#state = 'free';
    this.#dropAnswered();
  }
}

/** Whether the id of an operation had grown too old on its way, so that nothing of it has run. */
function hadTooOldId({ code, outcome }: MemDbError): boolean {
  return code === 'operation-forgotten' && outcome === 'not-applied';
}

export function errorOfStatus(status: number): MemDbError {
  const refusal = REFUSAL_BY_STATUS.get(status);
  if (refusal !== undefined) return errorOfRefusal(refusal);
  const message = `the proposer has answered with status ${status}, which this node does not know; upgrade all nodes`;
  return new MemDbError('not-supported', message, { outcome: 'unknown' });
}
