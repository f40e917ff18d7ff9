import { writeSync } from 'node:fs';
import type { Socket } from 'node:net';
import type { Address, Connection, ConnectionHandler } from '../../ports/transport.js';
import { type ReceiveSink, SOCKET_READ_BYTES_MAX } from './shared-receive.js';

const EMPTY_BYTES: Uint8Array = new Uint8Array(0);
/** Node.js reads a socket up to 32 times in one turn while each read fills the buffer. Other connections wait meanwhile. */
const FULL_READS_PER_TURN_MAX = 4;

/** Internals of a socket's handle that the types of Node.js omit. `Socket.setTimeout` relies on them too. */
interface NativeSocketHandle {
  /** The socket's file descriptor; negative on systems whose sockets have none. */
  readonly fd?: number;
  readonly bytesWritten?: number;
  readonly writeQueueSize?: number;
  /** For TLS, the underlying TCP handle. Only that one counts partial progress of a write. */
  readonly _parent?: NativeSocketHandle;
}

/**
 * A `Connection` over a TCP or TLS socket. It is created first, because the socket needs it as the receiver of its
 * data; `attach` then links the two.
 */
export class SocketConnection implements Connection, ReceiveSink {
  readonly remote: Address;
  readonly #lingerMs: number;
  #socket: Socket | undefined;
  #handler: ConnectionHandler | undefined;
  #ended = false;
  #drainPending = false;
  #error: Error | undefined;
  /** The descriptor of a connected socket without TLS, for direct writes; -1 if all writes use the stream. */
  #descriptor = -1;
  /** Bytes written directly, bypassing the stream. */
  #directBytes = 0;
  /** Bytes given to the stream, how many of them it had reported as sent at the last look, and `takenBytes` when that last changed. */
  #streamedBytes = 0;
  #reportedBytes = -1;
  #takenAtReport = 0;
  #isPaused = false;
  #fullReadsOfTurn = 0;

  /** `lingerMs`: how long a connection that was ended may make no progress before it is destroyed. */
  constructor(remote: Address, lingerMs: number) {
    this.remote = remote;
    this.#lingerMs = lingerMs;
  }

  /** Binds this connection to its socket. Call once, in the event loop iteration that created the socket. */
  attach(socket: Socket): void {
    this.#socket = socket;
    socket.setNoDelay(true);
    socket.on('error', (error) => {
      this.#error ??= error;
    });
    socket.once('end', () => this.#onPeerHalfClose(socket));
    socket.once('close', () => this.#onSocketClosed());
  }

  /**
   * Lets writes go straight to the file descriptor, bypassing the Node.js stream. Only for a connected non-TLS socket.
   */
  allowDirectWrites(): void {
    if (this.#socket !== undefined) this.#descriptor = nativeHandleOf(this.#socket)?.fd ?? -1;
  }

  /** Delivers all further connection events to `handler`. Call in the same event loop iteration as `attach`. */
  deliverTo(handler: ConnectionHandler): void {
    this.#handler = handler;
    if (this.#socket !== undefined && handler.onEnd !== undefined) this.#socket.allowHalfOpen = true;
  }

  /** Passes received bytes to the handler. Hot path: runs once per read, and is measured by `bench -- speed`. */
  receive(bytes: Uint8Array, view: DataView, start: number, end: number): void {
    if (this.#ended) return;
    if (end - start === SOCKET_READ_BYTES_MAX) this.#onFullRead();
    this.#handler?.onData(bytes, view, start, end);
  }

  #onFullRead(): void {
    if (++this.#fullReadsOfTurn >= FULL_READS_PER_TURN_MAX) this.#socket?.pause();
    if (this.#fullReadsOfTurn !== 1) return;
    setImmediate(() => {
      this.#fullReadsOfTurn = 0;
      if (!this.#isPaused) this.resume();
    });
  }

  notifyOpened(): void {
    if (!this.#ended) this.#handler?.onOpen?.();
  }

  /**
   * Sends `bytes[start, end)`; returns false if the socket still needs the buffer. Hot path: runs once per connection
   * and event loop iteration, and is measured by `bench -- speed`.
   */
  write(bytes: Uint8Array, start: number, end: number, onSent?: () => void): boolean {
    const socket = this.#socket;
    if (socket === undefined || this.#ended || end === start) return true;
    const from = start + this.#writeToDescriptor(socket, bytes, start, end);
    if (from === end) return true;
    this.#streamedBytes += end - from;
    socket.write(Buffer.from(bytes.buffer, bytes.byteOffset + from, end - from), onSent);
    // A stream that has nothing to write handed it all to the kernel before `write` returned.
    if (socket.writableLength === 0) return true;
    if (!this.#drainPending) this.#awaitDrain(socket);
    return false;
  }

  /** The stream joins all waiting writes into one, and counts that until all of it is sent. So what the kernel has taken since is subtracted. */
  retainedBytes(): number {
    const waiting = this.#socket === undefined || this.#socket.destroyed ? 0 : this.#socket.writableLength;
    if (waiting === 0) return 0;
    const taken = this.takenBytes();
    if (this.#streamedBytes - waiting !== this.#reportedBytes) {
      this.#reportedBytes = this.#streamedBytes - waiting;
      this.#takenAtReport = taken;
    }
    return Math.max(1, waiting - (taken - this.#takenAtReport));
  }

  /**
   * Total bytes handed to the kernel. Uses the socket handle's counters if available, because the Node.js stream counts
   * a write only once all of it was sent.
   */
  takenBytes(): number {
    const socket = this.#socket;
    if (socket === undefined) return 0;
    const own = nativeHandleOf(socket);
    const handle = own?._parent ?? own;
    if (handle?.bytesWritten === undefined || handle.writeQueueSize === undefined) {
      return this.#directBytes + socket.bytesWritten - socket.writableLength;
    }
    return this.#directBytes + handle.bytesWritten - handle.writeQueueSize;
  }

  pause(): void {
    this.#isPaused = true;
    if (!this.#ended) this.#socket?.pause();
  }

  resume(): void {
    this.#isPaused = false;
    if (!this.#ended) this.#socket?.resume();
  }

  /**
   * Closes gracefully: the peer has `lingerMs` to read the remaining output and close its side. Meanwhile its data is
   * read and dropped, because closing with unread bytes would reset the connection and could lose the last message.
   */
  end(): void {
    const socket = this.#socket;
    if (socket === undefined || this.#ended) return;
    this.#ended = true;
    socket.resume();
    socket.setTimeout(this.#lingerMs, () => socket.destroy());
    socket.once('finish', () => {
      const timer = setTimeout(() => socket.destroy(), this.#lingerMs);
      socket.once('close', () => clearTimeout(timer));
    });
    socket.end();
  }

  destroy(): void {
    this.#ended = true;
    this.#socket?.destroy();
  }

  /**
   * Writes as much as the kernel takes at once, and returns how much that was. The stream's objects and callbacks for
   * each write are a tenth of the cost of a single request. Hot path.
   */
  #writeToDescriptor(socket: Socket, bytes: Uint8Array, start: number, end: number): number {
    // Never overtake bytes in the stream. A destroyed socket's descriptor may belong to another file by now.
    if (this.#descriptor < 0 || socket.writableLength > 0 || socket.destroyed) return 0;
    try {
      const written = writeSync(this.#descriptor, bytes, start, end - start);
      this.#directBytes += written;
      return written;
    } catch (error) {
      // On EAGAIN the stream waits for buffer space. Any other error ends the connection, as it would in the stream.
      if ((error as NodeJS.ErrnoException).code !== 'EAGAIN') socket.destroy(error as Error);
      return 0;
    }
  }

  /**
   * Calls the handler's `onDrain` once all buffered output is sent. Uses the callback of an empty write, because the
   * stream's `drain` event only means that there is free space.
   */
  #awaitDrain(socket: Socket): void {
    this.#drainPending = true;
    socket.write(EMPTY_BYTES, (error) => {
      this.#drainPending = false;
      if (error || this.#ended || socket.destroyed) return;
      if (socket.writableLength > 0) this.#awaitDrain(socket);
      else this.#handler?.onDrain?.();
    });
  }

  /** Handles the peer's half-close (FIN). Remaining output is still sent, unless the peer stalls for `lingerMs`. */
  #onPeerHalfClose(socket: Socket): void {
    if (this.#ended) return;
    // Only what goes through the stream counts as progress for its timeout.
    this.#descriptor = -1;
    socket.setTimeout(this.#lingerMs, () => socket.destroy());
    if (this.#handler?.onEnd === undefined) this.#ended = true;
    else this.#handler.onEnd();
  }

  #onSocketClosed(): void {
    this.#ended = true;
    const handler = this.#handler;
    this.#handler = undefined;
    handler?.onClose(this.#error);
  }
}

function nativeHandleOf(socket: Socket): NativeSocketHandle | null | undefined {
  return (socket as unknown as { readonly _handle?: NativeSocketHandle | null })._handle;
}

/** The address of a socket's peer; an empty host and port 0 if the peer is already gone. */
export function remoteOf(socket: Socket): Address {
  // A listener on `::` sees IPv4 clients with this prefix.
  return { host: socket.remoteAddress?.replace(/^::ffff:(?=.*\.)/, '') ?? '', port: socket.remotePort ?? 0 };
}
