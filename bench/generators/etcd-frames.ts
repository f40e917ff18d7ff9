/** The frames of HTTP/2 (RFC 9113) that a client of etcd's gRPC API needs. */

export const FRAME_HEADER = 9;
export const FrameType = { data: 0, headers: 1, settings: 4, ping: 6, goaway: 7, windowUpdate: 8 } as const;
export const END_STREAM = 1;
const END_HEADERS = 4;
export const ACKNOWLEDGED = 1;
/** Of gRPC, before each message. */
const ENVELOPE_BYTES = 5;
/** Where the key begins in the frame that `requestFrame` returns. */
export const KEY_OFFSET: number = FRAME_HEADER + ENVELOPE_BYTES + 2;
const PREFACE = 'PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n';
/** The connection may carry 2^30 more bytes of replies: enough for a run, so the window is never renewed. */
const WINDOW_INCREMENT = 2 ** 30;

export function frame(type: number, flags: number, stream: number, payload: Buffer): Buffer {
  const header = Buffer.alloc(FRAME_HEADER);
  header.writeUIntBE(payload.length, 0, 3);
  header[3] = type;
  header[4] = flags;
  header.writeUInt32BE(stream, 5);
  return Buffer.concat([header, payload]);
}

/** HPACK (RFC 7541) without dynamic entries: the bytes are the same for every request. */
function headerBlock(path: string): Buffer {
  const literal = (prefix: number[], text: string): Buffer =>
    Buffer.concat([Buffer.from([...prefix, text.length]), Buffer.from(text)]);
  return Buffer.concat([
    Buffer.from([0x83, 0x86]), // :method POST, :scheme http
    literal([0x04], path), // :path
    literal([0x01], '127.0.0.1'), // :authority
    literal([0x0f, 0x10], 'application/grpc'), // content-type
    Buffer.from([0x00, 2]),
    Buffer.from('te'),
    literal([], 'trailers'),
  ]);
}

/** The HEADERS frame of a put, with stream 0. */
export function headersFrame(): Buffer {
  return frame(FrameType.headers, END_HEADERS, 0, headerBlock('/etcdserverpb.KV/Put'));
}

/** The DATA frame of PutRequest { key = 1, value = 2 }, with stream 0. */
export function requestFrame(...fields: readonly string[]): Buffer {
  const body = Buffer.concat(
    fields.flatMap((text, at) => [Buffer.from([8 * at + 0x0a, ...varint(text.length)]), Buffer.from(text, 'latin1')]),
  );
  const envelope = Buffer.alloc(ENVELOPE_BYTES);
  envelope.writeUInt32BE(body.length, 1);
  return frame(FrameType.data, END_STREAM, 0, Buffer.concat([envelope, body]));
}

function varint(number: number): number[] {
  return number < 128 ? [number] : [128 + (number % 128), ...varint(number >>> 7)];
}

/** What a client sends first. */
export function preface(): Buffer {
  // SETTINGS_HEADER_TABLE_SIZE = 0: the server encodes every header block without a table.
  const settings = frame(FrameType.settings, 0, 0, Buffer.from([0, 1, 0, 0, 0, 0]));
  const increment = Buffer.alloc(4);
  increment.writeUInt32BE(WINDOW_INCREMENT);
  return Buffer.concat([Buffer.from(PREFACE), settings, frame(FrameType.windowUpdate, 0, 0, increment)]);
}

/** The answer that the server's frame `bytes[at, next)` calls for, if it is SETTINGS or PING. */
export function acknowledgementOf(bytes: Buffer, at: number, next: number): Buffer | undefined {
  const type = bytes[at + 3];
  if ((type !== FrameType.settings && type !== FrameType.ping) || (bytes[at + 4] & ACKNOWLEDGED) !== 0)
    return undefined;
  return frame(type, ACKNOWLEDGED, 0, bytes.subarray(type === FrameType.ping ? at + FRAME_HEADER : next, next));
}
