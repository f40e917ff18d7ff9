import {
  type CommandsReply,
  decodeRepliesAndMessages,
  MemDbError,
  Opcode,
  OutgoingBuffer,
  withoutOutcome,
} from '@memdb/protocol';
import type { Inspection, OnEnded } from '../../inspection/inspection.js';
import { Span } from '../../model/span.js';
import { StepStatus } from '../../model/step-frames.js';
import { DATABASE_FULL, ERROR_BY_STORE_ADMISSION_RESULT, MAX_ENTRIES_REACHED } from '../../requests/write-errors.js';
import { Habit } from '../../serial/collections/gathering.js';
import type { LocalSession, ResultReceiver } from '../../server/local-client.js';
import type { Operations } from '../../server/operations.js';
import { errorOfRefusal } from './error-text.js';
import type { FrameLane, StepSource } from './frame-lane.js';

export type Encode = (out: OutgoingBuffer) => void;

/** Takes the outcome of the steps that have a request's number, and no receiver. Each is one command. */
export interface NumberedReplies {
  onReply(number: number, bytes: Uint8Array, view: DataView, start: number, end: number): void;
  /** Like `onReply`, for bytes that never change. */
  onOwnReply(number: number, bytes: Uint8Array): void;
  onFailure(number: number, error: MemDbError, isWrite: boolean): void;
  flush(): void;
}

export interface StepQueueOptions {
  readonly operations: Operations;
  readonly inspection: Inspection;
  readonly session: LocalSession;
  readonly replies: NumberedReplies;
  /** Sends commands to the database as an operation of their own: `oldestStep`, unless `encode` is given. */
  readonly sendAlone: (encode: Encode | undefined, isWrite: boolean, bytes: number) => Promise<CommandsReply>;
}

/** How a step that is not a single command ends, and what it is with the sources of its scripts. */
export interface StepReceiver extends ResultReceiver<CommandsReply> {
  readonly encodeWhole: Encode;
}

interface Step {
  /** With its length prefix. */
  readonly bytes: number;
  readonly isWrite: boolean;
  readonly receiver: number | StepReceiver;
  /** Set if the step is sampled for operators. */
  readonly onEnded: OnEnded | undefined;
}

/** A longer step gains nothing from a frame. */
const STEP_BYTES_MAX: number = 128 * 1024;
/** In the reply to a step: its status, the number of replies, and the length of the first. */
const FIRST_REPLY_OFFSET = 9;
const COMMANDS = new Span();

/** The unanswered steps of one connection in an atomic database. Only the oldest ones are in flight. Hot path. */
export class StepQueue implements StepSource {
  /** The steps from `#start` on, as a frame has them. A caller appends one between `beginStep` and `endStep`. */
  readonly out: OutgoingBuffer = new OutgoingBuffer();
  readonly habit: Habit = new Habit();
  readonly #options: StepQueueOptions;
  #lane: FrameLane | undefined;
  readonly #steps: Step[] = [];
  /** The index of the oldest step, its offset in `out`, and the index after the last one in flight. */
  #first = 0;
  #start = 0;
  #sent = 0;
  #writes = 0;
  /** Whether the lane has this queue, or a step is in flight alone. */
  #isBusy = false;
  #mustGoAlone = false;

  constructor(options: StepQueueOptions) {
    this.#options = options;
  }

  get mayWrite(): boolean {
    return this.#writes !== 0;
  }

  /** The commands of the step that is sent alone. */
  get oldestStep(): Span {
    return new Span().point(this.out.bytes, this.out.view, 4, this.#steps[0].bytes - 4);
  }

  beginStep(): number {
    return this.out.reserve(4);
  }

  /** All steps in the queue must be for the same lane. `at` is from `beginStep`. */
  endStep(at: number, lane: FrameLane, isWrite: boolean, receiver: Step['receiver']): void {
    const { operations, inspection, session } = this.#options;
    const { out } = this;
    const opcode = isWrite ? Opcode.execute : Opcode.query;
    COMMANDS.point(out.bytes, out.view, at + 4, out.end - at - 4);
    const onEnded = inspection.onStep(session, opcode, lane.database, COMMANDS);
    const refusal = operations.admitStep(opcode, session.rights, lane.key, COMMANDS);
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
    this.#steps.push({ bytes: out.end - at, isWrite, receiver, onEnded });
    if (isWrite) this.#writes++;
    if (!this.#isBusy) this.#goOn();
  }

  appendSteps(frame: OutgoingBuffer): number {
    const steps = this.#steps;
    let bytes = 0;
    for (this.#sent = this.#first; this.#sent < steps.length && steps[this.#sent].bytes <= STEP_BYTES_MAX; this.#sent++)
      bytes += steps[this.#sent].bytes;
    frame.appendRange(this.out.bytes, this.out.view, this.#start, bytes);
    return this.#sent - this.#first;
  }

  onStepReply(bytes: Uint8Array, view: DataView, start: number, end: number): void {
    const status = bytes[start];
    if (status === StepStatus.alone) this.#mustGoAlone = true;
    else if (status === StepStatus['database-full']) this.#failOldest(errorOfRefusal(DATABASE_FULL));
    else if (status > StepStatus.written) {
      const refusal =
        status === StepStatus['memory-full'] ? ERROR_BY_STORE_ADMISSION_RESULT['memory-full'] : MAX_ENTRIES_REACHED;
      this.#failOldest(errorOfRefusal(refusal));
    } else {
      const { receiver, onEnded } = this.#takeOldest();
      onEnded?.(undefined);
      if (typeof receiver === 'number')
        this.#options.replies.onReply(receiver, bytes, view, start + FIRST_REPLY_OFFSET, end);
      else receiver.resolve(decodeRepliesAndMessages(status === StepStatus.written, bytes, view, start + 1, end));
    }
  }

  onFrameFailed(error: MemDbError): void {
    // By themselves, reads need no disk.
    this.#mustGoAlone = error.code === 'storage-full' && error.outcome !== 'unknown';
    if (this.#mustGoAlone) return;
    const message = error.outcome === 'unknown' ? `${withoutOutcome(error.message)}; try again` : error.message;
    const harmless = new MemDbError(error.code, message, { outcome: 'not-applied', retryable: error.retryable });
    while (this.#first < this.#sent) this.#failOldest(this.#steps[this.#first].isWrite ? error : harmless);
  }

  #failOldest(error: MemDbError): void {
    const step = this.#takeOldest();
    this.#options.operations.onStepFailed(step.isWrite ? Opcode.execute : Opcode.query, error);
    this.#fail(step, error);
  }

  onFrameEnded(): void {
    const { out } = this;
    this.#steps.splice(0, this.#first);
    if (this.#start === out.end) out.clearAndShrink();
    else {
      out.bytes.copyWithin(0, this.#start, out.end);
      out.end -= this.#start;
    }
    this.#first = this.#start = this.#sent = 0;
    this.#goOn();
    this.#options.replies.flush();
  }

  #takeOldest(): Step {
    const step = this.#steps[this.#first++];
    this.#start += step.bytes;
    if (step.isWrite) this.#writes--;
    return step;
  }

  #fail({ receiver, isWrite, onEnded }: Step, error: MemDbError): void {
    onEnded?.(error.code);
    if (typeof receiver === 'number') this.#options.replies.onFailure(receiver, error, isWrite);
    else receiver.reject(error);
  }

  #goOn(): void {
    const oldest = this.#steps[0];
    this.#isBusy = oldest !== undefined;
    if (oldest === undefined) return;
    // An operation of its own is refused while the connection has too many unsent replies.
    const isSaturated = this.#options.session.saturation !== undefined;
    if (this.#mustGoAlone || oldest.bytes > STEP_BYTES_MAX || isSaturated) void this.#sendAlone(oldest);
    else this.#lane?.add(this);
  }

  async #sendAlone({ bytes, isWrite, receiver }: Step): Promise<void> {
    const { sendAlone, replies } = this.#options;
    const encode = typeof receiver === 'number' ? undefined : receiver.encodeWhole;
    this.#mustGoAlone = false;
    const outcome = await sendAlone(encode, isWrite, bytes).catch((error: MemDbError) => error);
    const step = this.#takeOldest();
    if (!(outcome instanceof Error)) step.onEnded?.(undefined);
    if (outcome instanceof Error) this.#fail(step, outcome);
    else if (typeof receiver !== 'number') receiver.resolve(outcome);
    else replies.onOwnReply(receiver, outcome.replies[0]);
    this.onFrameEnded();
  }
}
