import {
  decodeBatchReply,
  decodeErrorBody,
  type EarlierAttempts,
  Flag,
  FRAME_HEADER_BYTES,
  frameFlags,
  frameOpcode,
  isRefusedDeletion,
  Opcode,
  type Outcome,
} from '@memdb/protocol';
import type { ReplyListener } from '../connection/pending-replies.js';
import { type QueuedCall, type Repeat, Stage } from '../request/queued-call.js';
import type { CallOrder } from './call-order.js';

/** Gives the answer to a plain write, or a batch of them, that the client has gone on without to the writes that were in it. */
export class LateReply implements ReplyListener {
  readonly #order: CallOrder;
  readonly #writes: readonly QueuedCall[];
  readonly #attempts: readonly EarlierAttempts[];

  /** The writes are in the order of the request, and in doubt. */
  constructor(order: CallOrder, writes: readonly QueuedCall[]) {
    this.#order = order;
    this.#writes = writes;
    this.#attempts = writes.map(({ repeat }) => (repeat as Repeat).attempts);
  }

  get isAwaited(): boolean {
    return this.#writes.some(({ stage }) => stage !== Stage.ended);
  }

  onReply(bytes: Uint8Array, view: DataView, frame: number, end: number): void {
    const opcode = frameOpcode(view, frame);
    if ((frameFlags(view, frame) & Flag.error) !== 0) {
      const { outcome } = decodeErrorBody(bytes, view, frame + FRAME_HEADER_BYTES, end);
      this.#tell(() => outcome);
    } else if (opcode === Opcode.setMany || opcode === Opcode.deleteMany) {
      const items = decodeBatchReply(bytes, view, frame, end, opcode);
      const outcomes = items.map((item) => (item.kind === 'error' ? item.error.outcome : 'applied'));
      this.#tell((index) => outcomes[index] ?? 'unknown');
    } else this.#tell(() => (isRefusedDeletion(opcode, frameFlags(view, frame)) ? 'not-applied' : 'applied'));
  }

  onLost(): void {
    this.#tell(() => 'unknown');
  }

  #tell(outcomeAt: (index: number) => Outcome | 'applied'): void {
    for (const [index, attempts] of this.#attempts.entries()) {
      attempts.onAnswer(outcomeAt(index));
      this.#order.wake(this.#writes[index]);
    }
  }
}
