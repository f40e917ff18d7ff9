import { type OnReadOpts, Socket, type SocketConstructorOpts } from 'node:net';

/** Free space before the received bytes. A partial frame is moved there, so that buffers are never concatenated. */
const HEADROOM_BYTES = 64 * 1024;
/** Most bytes per read from the kernel; larger reads were no faster. */
export const SOCKET_READ_BYTES_MAX: number = 256 * 1024;

/** Receives the incoming data of one socket as `bytes[start, end)`, which is valid only during the call. */
export interface ReceiveSink {
  receive(bytes: Uint8Array, view: DataView, start: number, end: number): void;
}

/**
 * One receive buffer for all sockets. The kernel's bytes land in it, the handler works on them there, and the next
 * read overwrites them: no buffer is made per read (12 to 24 % of the CPU time of a node went there).
 *
 * `onread` is public only for outgoing sockets. An accepted socket gets it by moving its handle into a new `Socket`. If
 * this Node.js does not allow that, `adopt` says so and the caller uses `receiveWithBufferPerRead`.
 */
export class SharedReceiveBuffer {
  readonly #bytes: Uint8Array = new Uint8Array(HEADROOM_BYTES + SOCKET_READ_BYTES_MAX);
  readonly #view: DataView = new DataView(this.#bytes.buffer);
  readonly #window: Uint8Array;

  constructor(readBytes: number = SOCKET_READ_BYTES_MAX) {
    this.#window = this.#bytes.subarray(HEADROOM_BYTES, HEADROOM_BYTES + readBytes);
  }

  /** Creates a socket for an outgoing connection that reads into the shared buffer and delivers to `sink`. */
  socket(sink: ReceiveSink): Socket {
    return new Socket(this.#socketOptions(sink));
  }

  /**
   * Moves the connection of `accepted`, from a server with `pauseOnConnect`, into a new socket. Returns undefined, and
   * leaves `accepted` unchanged, if that is not possible.
   */
  adopt(accepted: Socket, sink: ReceiveSink): Socket | undefined {
    const holder = accepted as unknown as { _handle?: unknown };
    const handle = holder._handle;
    if (typeof handle !== 'object' || handle === null || !('useUserBuffer' in handle)) return undefined;
    // The server counts its sockets, so the old one must be destroyed. Without its handle it closes nothing.
    holder._handle = null;
    accepted.destroy();
    return new Socket(this.#socketOptions(sink, handle));
  }

  #socketOptions(sink: ReceiveSink, handle?: object): SocketConstructorOpts {
    const onread: OnReadOpts = {
      buffer: this.#window,
      callback: (count) => {
        sink.receive(this.#bytes, this.#view, HEADROOM_BYTES, HEADROOM_BYTES + count);
        return true;
      },
    };
    // The types know only the handles of bound sockets.
    return handle === undefined ? { onread } : ({ onread, handle } as SocketConstructorOpts);
  }
}

/** The fallback for sockets without `onread` (TLS, or a Node.js that hides the handle): a new buffer per read. */
export function receiveWithBufferPerRead(socket: Socket, sink: ReceiveSink): void {
  socket.on('data', (chunk: Buffer) => {
    const { buffer, byteOffset, length } = chunk;
    // Handlers keep a `slice`, which of a Buffer is no copy. In some releases of Node.js, reads share their memory.
    sink.receive(new Uint8Array(buffer, byteOffset, length), new DataView(buffer, byteOffset, length), 0, length);
  });
}
