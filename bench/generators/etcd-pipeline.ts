import { connect, type Socket } from 'node:net';
import type { CommandTemplate } from './command-template.js';
import {
  acknowledgementOf,
  END_STREAM,
  FRAME_HEADER,
  FrameType,
  headersFrame,
  preface,
  requestFrame,
} from './etcd-frames.js';
import { keyText, valueText } from './key-space.js';
import type { Pipeline } from './pipeline-connection.js';

const STREAM_OFFSET = 5;
const [PUT, RANGE] = [headersFrame('Put'), headersFrame('Range')];
/** The field that follows the pairs in the reply to a range. */
const COUNT_FIELD_BYTES = 2;
const FILLER = valueText(0);

interface Call {
  readonly key: string;
  /** The size of the value that the reply must hold; 0 for a put. */
  readonly valueBytes: number;
  readonly reply: Buffer[];
}

/** Sends a pipeline of GET and SET as concurrent calls of etcd: linearizable ranges of one key, and puts. */
export class EtcdPipeline implements Pipeline {
  onAnswered: () => void = () => {};
  private readonly socket: Socket;
  private readonly fail: (error: Error) => void;
  private readonly calls: Map<number, Call> = new Map();
  private frames: Buffer[] = [];
  private nextStream = 1;
  private rest: Buffer = Buffer.alloc(0);

  constructor(port: number, fail: (error: Error) => void) {
    this.fail = fail;
    this.socket = connect({ port, host: '127.0.0.1', noDelay: true });
    this.socket.on('data', (bytes) => this.onBytes(bytes));
    this.socket.on('error', fail);
    this.socket.on('close', () => fail(new Error('etcd closed a connection')));
    this.socket.write(preface());
  }

  add({ isWrite, valueBytes }: CommandTemplate, index: number): void {
    const key = keyText(index);
    const data = isWrite ? requestFrame(key, key.padEnd(valueBytes, FILLER)) : requestFrame(key);
    for (const part of [Buffer.from(isWrite ? PUT : RANGE), data]) {
      part.writeUInt32BE(this.nextStream, STREAM_OFFSET);
      this.frames.push(part);
    }
    this.calls.set(this.nextStream, { key, valueBytes: isWrite ? 0 : valueBytes, reply: [] });
    this.nextStream += 2;
  }

  send(): void {
    this.socket.write(Buffer.concat(this.frames));
    this.frames = [];
  }

  close(): void {
    this.socket.removeAllListeners('close');
    this.socket.destroy();
  }

  private onBytes(received: Buffer): void {
    const bytes = this.rest.length === 0 ? received : Buffer.concat([this.rest, received]);
    let at = 0;
    while (bytes.length - at >= FRAME_HEADER) {
      const next = at + FRAME_HEADER + bytes.readUIntBE(at, 3);
      if (next > bytes.length) break;
      const stream = bytes.readUInt32BE(at + STREAM_OFFSET);
      const type = bytes[at + 3];
      if (type === FrameType.data) this.calls.get(stream)?.reply.push(bytes.subarray(at + FRAME_HEADER, next));
      else if (type === FrameType.headers && (bytes[at + 4] & END_STREAM) !== 0) this.onCallEnded(stream);
      const answer = acknowledgementOf(bytes, at, next);
      if (answer !== undefined) this.socket.write(answer);
      at = next;
    }
    this.rest = bytes.subarray(at);
  }

  /** An error of gRPC has no message. A value is the last field of its pair, and begins with its key. */
  private onCallEnded(stream: number): void {
    const { key, valueBytes, reply } = this.calls.get(stream) as Call;
    const message = Buffer.concat(reply);
    const isRight =
      valueBytes === 0 ? message.length > 0 : message.includes(key + FILLER, -valueBytes - COUNT_FIELD_BYTES);
    this.calls.delete(stream);
    if (!isRight) this.fail(new Error(`etcd answered a call for ${key} with ${message.length} wrong bytes`));
    else if (this.calls.size === 0) this.onAnswered();
  }
}
