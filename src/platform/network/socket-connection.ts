import { writeSync } from 'node:fs';
import type { Socket } from 'node:net';
import type { Address, Connection, ConnectionHandler } from '../../ports/transport.js';
import type { ReceiveSink } from './shared-receive.js';

const NOTHING: Uint8Array = new Uint8Array(0);

/** What the handle of a socket has and counts, as `Socket.setTimeout` looks at it too; the types of Node.js do not name it. */
interface Handle {
  /** Below 0 where the system has no descriptors for sockets. */
  readonly fd?: number;
  readonly bytesWritten?: number;
  readonly writeQueueSize?: number;
  /** Below TLS, which hands on a whole write at once: the handle that counts what leaves. */
  readonly _parent?: Handle;
}

/**
 * A connection over any stream socket, TCP or TLS. Made first, so that the socket can deliver into it; `attach` ties
 * the two together.
 */
export class SocketConnection implements Connection, ReceiveSink {
  readonly remote: Address;
  readonly #lingerMs: number;
  #socket: Socket | undefined;
  #handler: ConnectionHandler | undefined;
  #ended = false;
  #drainPending = false;
  #error: Error | undefined;
  /** Of a socket without TLS, once it is connected; -1: all goes through the stream. */
  #descriptor = -1;
  /** Bytes that went past the stream. */
  #directBytes = 0;

  /** `lingerMs`: how long a connection that was ended may make no progress before it is destroyed. */
  constructor(remote: Address, lingerMs: number) {
    this.remote = remote;
    this.#lingerMs = lingerMs;
  }

  /** Call once, in the turn in which the socket was made. */
  attach(socket: Socket): void {
    this.#socket = socket;
    socket.setNoDelay(true);
    socket.on('error', (error) => {
      this.#error ??= error;
    });
    socket.once('end', () => this.#peerEnded(socket));
    socket.once('close', () => this.#closed());
  }

  /** The socket is connected and has no TLS: what is written may go past the stream. */
  allowDirectWrites(): void {
    if (this.#socket !== undefined) this.#descriptor = handleOf(this.#socket)?.fd ?? -1;
  }

  /** Everything that happens from now on goes to `handler`. Call in the same turn as `attach`. */
  deliverTo(handler: ConnectionHandler): void {
    this.#handler = handler;
    if (this.#socket !== undefined && handler.onEnd !== undefined) this.#socket.allowHalfOpen = true;
  }

  /** Hot: once per read. `bench -- node` watches it. */
  receive(bytes: Uint8Array, view: DataView, start: number, end: number): void {
    if (!this.#ended) this.#handler?.onData(bytes, view, start, end);
  }

  opened(): void {
    if (!this.#ended) this.#handler?.onOpen?.();
  }

  /** Hot: once per turn and connection. `bench -- node` watches it. */
  write(bytes: Uint8Array, start: number, end: number, onLeft?: () => void): boolean {
    const socket = this.#socket;
    if (socket === undefined || this.#ended || end === start) return true;
    const from = start + this.#writeDirectly(socket, bytes, start, end);
    if (from === end) return true;
    socket.write(Buffer.from(bytes.buffer, bytes.byteOffset + from, end - from), onLeft);
    // A stream that has nothing to write handed it all to the kernel before `write` returned.
    if (socket.writableLength === 0) return true;
    if (!this.#drainPending) this.#awaitDrain(socket);
    return false;
  }

  retainedBytes(): number {
    return this.#socket === undefined || this.#socket.destroyed ? 0 : this.#socket.writableLength;
  }

  /** The stream itself counts a write when all of it has left. */
  takenBytes(): number {
    const socket = this.#socket;
    if (socket === undefined) return 0;
    const own = handleOf(socket);
    const handle = own?._parent ?? own;
    if (handle?.bytesWritten === undefined || handle.writeQueueSize === undefined) {
      return this.#directBytes + socket.bytesWritten - socket.writableLength;
    }
    return this.#directBytes + handle.bytesWritten - handle.writeQueueSize;
  }

  pause(): void {
    if (!this.#ended) this.#socket?.pause();
  }

  resume(): void {
    if (!this.#ended) this.#socket?.resume();
  }

  /**
   * The peer is given `lingerMs` to take what is left and to close its side. Until then what it sends is read and
   * dropped: closing with unread bytes would make the kernel reset the connection, and the peer could lose our last
   * words, such as the reason why it is refused.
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
   * Hands the kernel what it takes at once, and returns how much that was. The objects and callbacks that the stream makes for
   * each write are a tenth of what a single request costs. Hot.
   */
  #writeDirectly(socket: Socket, bytes: Uint8Array, start: number, end: number): number {
    // Nothing overtakes what waits in the stream. And the descriptor of a socket that was destroyed may be another file's by now.
    if (this.#descriptor < 0 || socket.writableLength > 0 || socket.destroyed) return 0;
    try {
      const written = writeSync(this.#descriptor, bytes, start, end - start);
      this.#directBytes += written;
      return written;
    } catch (error) {
      // The stream waits for room. Any other error ends the connection, as it does when the stream meets it.
      if ((error as NodeJS.ErrnoException).code !== 'EAGAIN') socket.destroy(error as Error);
      return 0;
    }
  }

  /** The stream tells when it has room again, not when it is empty; the callback of an empty write does. */
  #awaitDrain(socket: Socket): void {
    this.#drainPending = true;
    socket.write(NOTHING, (error) => {
      this.#drainPending = false;
      if (error || this.#ended || socket.destroyed) return;
      if (socket.writableLength > 0) this.#awaitDrain(socket);
      else this.#handler?.onDrain?.();
    });
  }

  /** The stream closes by itself once it has written what is left; a peer that takes none of it is not waited for. */
  #peerEnded(socket: Socket): void {
    if (this.#ended) return;
    // Only what goes through the stream counts as progress for its timeout.
    this.#descriptor = -1;
    socket.setTimeout(this.#lingerMs, () => socket.destroy());
    if (this.#handler?.onEnd === undefined) this.#ended = true;
    else this.#handler.onEnd();
  }

  #closed(): void {
    this.#ended = true;
    const handler = this.#handler;
    this.#handler = undefined;
    handler?.onClose(this.#error);
  }
}

function handleOf(socket: Socket): Handle | null | undefined {
  return (socket as unknown as { readonly _handle?: Handle | null })._handle;
}

/** Host and port are empty when the peer is already gone. */
export function remoteOf(socket: Socket): Address {
  return { host: socket.remoteAddress ?? '', port: socket.remotePort ?? 0 };
}
