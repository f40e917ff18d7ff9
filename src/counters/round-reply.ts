import {
  decodeErrorBody,
  decodeSerialAddReply,
  Flag,
  FRAME_HEADER_BYTES,
  frameFlags,
  OutgoingBuffer,
} from '@memdb/protocol';
import type { ReplyError, ReplyTarget } from '../requests/replies.js';

/** Takes the reply to one step of a counter's deletion that this node has asked for itself. */
export class RoundReply implements ReplyTarget {
  readonly out: OutgoingBuffer = new OutgoingBuffer();
  readonly saturation: undefined = undefined;
  readonly session: object;
  inflight = 1;
  closed = false;
  dirty = false;
  readonly #done: ((result: bigint | ReplyError) => void) | undefined;

  constructor(session: object, done?: (result: bigint | ReplyError) => void) {
    this.session = session;
    this.#done = done;
  }

  flush(): void {
    const { bytes, view, end } = this.out;
    if (this.inflight !== 0 || this.#done === undefined) return;
    if ((frameFlags(view, 0) & Flag.error) === 0)
      this.#done(decodeSerialAddReply(bytes, view, FRAME_HEADER_BYTES, end).value);
    else {
      const { code, outcome, message } = decodeErrorBody(bytes, view, FRAME_HEADER_BYTES, end);
      this.#done({ code, outcome, message });
    }
  }
}
