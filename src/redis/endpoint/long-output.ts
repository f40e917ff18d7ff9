import { OutgoingBuffer } from '@memdb/protocol';
import { REPLY_PART_BYTES_MAX } from '../../model/limits.js';
import { EncodedReply, type Reply } from '../commands/core/reply.js';
import { replyValueBytes } from '../commands/core/reply-size.js';
import { writeReply } from '../commands/core/resp-writer.js';
import type { ReplyOrder } from './reply-order.js';

interface Output {
  readonly closed: boolean;
  /** Resolves in a later turn, once the client has read most of its output. */
  drained(): Promise<void>;
  /** Hands the bytes to the connection. */
  write(out: OutgoingBuffer): void;
  flush(): void;
}

const ITEMS_AT_ONCE_MAX = 16_384;

/** Whether encoding or copying a reply at once would hold up other clients. */
export function isLongReply(reply: Reply): boolean {
  if (reply instanceof EncodedReply) return reply.bytes.length > REPLY_PART_BYTES_MAX;
  return Array.isArray(reply) && (reply.length > ITEMS_AT_ONCE_MAX || replyValueBytes(reply) > REPLY_PART_BYTES_MAX);
}

/** Sends the long replies of a connection, a part in each turn. */
export class LongOutput {
  /** About the size of the replies that are not sent yet; above 0 if there is one. */
  bytes = 0;
  sentBytes = 0;
  /** Nothing else may be written to the connection meanwhile. */
  isInReply = false;
  readonly #order: ReplyOrder;
  readonly #output: Output;

  constructor(order: ReplyOrder, output: Output) {
    this.#order = order;
    this.#output = output;
  }

  async send(number: number, reply: Reply, version: number): Promise<void> {
    const [order, output] = [this.#order, this.#output];
    const bytes = 1 + replyValueBytes(reply);
    const out = new OutgoingBuffer();
    this.bytes += bytes;
    await order.whenNext(number);
    output.write(order.out);
    this.isInReply = true;
    for (const _ of writing(out, reply, version)) {
      if (output.closed) return;
      output.write(out);
      await output.drained();
    }
    output.write(out);
    this.isInReply = false;
    this.bytes -= bytes;
    this.sentBytes += bytes;
    order.bufferFor(number);
    order.markReplyWritten(number);
    output.flush();
  }
}

/** Writes a reply, and yields whenever `out` should be sent. */
function* writing(out: OutgoingBuffer, reply: Reply, version: number): Generator<void, void> {
  if (reply instanceof EncodedReply) {
    for (let at = 0; at < reply.bytes.length; at += REPLY_PART_BYTES_MAX) {
      out.append(reply.bytes.subarray(at, at + REPLY_PART_BYTES_MAX));
      yield;
    }
    return;
  }
  const items = reply as readonly Reply[];
  out.appendText(`*${items.length}\r\n`);
  for (const item of items) {
    if (isLongReply(item)) yield* writing(out, item, version);
    else writeReply(out, item, version);
    if (out.end > REPLY_PART_BYTES_MAX / 4) yield;
  }
}
