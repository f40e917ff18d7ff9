import {
  ACKNOWLEDGED,
  acknowledgementOf,
  END_STREAM,
  FRAME_HEADER,
  FrameType,
  frame,
  headersFrame,
  KEY_OFFSET,
  preface,
  requestFrame,
} from './etcd-frames.js';
import { keyText, valueText } from './key-space.js';
import type { LoadConnection, Opening, ReplyReader, Wire } from './load-connection.js';
import { type Operation, RequestPool } from './request-pool.js';

/**
 * etcd's gRPC API (`KV/Put`) over HTTP/2 (RFC 9113) with frames and protobuf encoded beforehand, so that
 * the client costs etcd's machine as little as the other generators cost theirs. A request is one HEADERS and one DATA
 * frame whose stream ids are patched in; a reply is counted at its END_STREAM.
 */
export const etcdWire: Wire = { pool, reader: () => new EtcdReader(), opening: () => new EtcdOpening(), patch };

function pool(operation: Operation, order: Uint32Array): RequestPool {
  const headers = headersFrame();
  const data = (key: number): Buffer => requestFrame(keyText(key), valueText(key));
  const requestBytes = headers.length + data(0).length;
  return new RequestPool(operation, order, requestBytes, headers.length + KEY_OFFSET, (bytes, offset, _index, key) => {
    headers.copy(bytes, offset);
    data(key).copy(bytes, offset + headers.length);
  });
}

function patch(bytes: Buffer, count: number, connection: LoadConnection): void {
  let at = 0;
  for (let request = 0; request < count; request++) {
    for (let part = 0; part < 2; part++) {
      bytes.writeUInt32BE(connection.nextStream, at + 5);
      at += FRAME_HEADER + bytes.readUIntBE(at, 3);
    }
    connection.nextStream += 2;
  }
}

class EtcdOpening implements Opening {
  private received: Buffer = Buffer.alloc(0);

  start(): Uint8Array {
    return preface();
  }

  receive(bytes: Buffer): { send: Uint8Array | undefined; done: boolean } {
    this.received = Buffer.concat([this.received, bytes]);
    let acknowledged = false;
    let at = 0;
    while (this.received.length - at >= FRAME_HEADER) {
      const length = this.received.readUIntBE(at, 3);
      if (this.received.length - at < FRAME_HEADER + length) break;
      if (this.received[at + 3] === FrameType.goaway) throw new Error('etcd refused the connection (GOAWAY)');
      if (this.received[at + 3] === FrameType.settings && this.received[at + 4] === ACKNOWLEDGED) acknowledged = true;
      at += FRAME_HEADER + length;
    }
    // The server's own SETTINGS comes before its acknowledgement of ours.
    const send = acknowledged ? frame(FrameType.settings, ACKNOWLEDGED, 0, Buffer.alloc(0)) : undefined;
    return { send, done: acknowledged };
  }
}

class EtcdReader implements ReplyReader {
  errors = 0;
  mismatches = 0;
  private messages = 0;

  read(bytes: Buffer, _view: DataView, start: number, end: number, connection: LoadConnection): number {
    let at = start;
    while (end - at >= FRAME_HEADER) {
      const length = bytes.readUIntBE(at, 3);
      const next = at + FRAME_HEADER + length;
      if (next > end) break;
      const type = bytes[at + 3];
      const flags = bytes[at + 4];
      if (type === FrameType.data) this.messages++;
      else if (type === FrameType.headers && (flags & END_STREAM) !== 0) {
        // A reply with a message succeeded; an error of gRPC is trailers alone.
        if (this.messages === 0) this.errors++;
        else this.messages--;
        connection.receiveCursor++;
      } else if (type === FrameType.goaway) this.errors++;
      const answer = acknowledgementOf(bytes, at, next);
      if (answer !== undefined) connection.sendControl(answer);
      at = next;
    }
    return at;
  }
}
