import { connect as connectSocket, isIP, type OnReadOpts, type Socket, type TcpSocketConnectOpts } from 'node:net';
import { type ConnectionOptions, connect as connectTls } from 'node:tls';
import type { TlsOptions } from '../options.js';
import type { Address, Connection, ConnectionHandler, Transport } from '../ports.js';
import { TlsTrust } from './tls-trust.js';

/** Bytes read at once: a full turn of 64 replies of 100 bytes on each of several nodes fits many times over. */
const RECEIVE_BYTES = 256 * 1024;
/** Room in front of what is read, into which a partial frame is moved. */
const HEADROOM_BYTES = 64 * 1024;

/**
 * TCP and TLS sockets. All TCP sockets of one transport share one receive buffer (`onread`): the kernel's bytes are
 * handed on inside the same call that read them, so no socket ever sees another's, and nothing is allocated per read.
 * TLS sockets deliver buffers of their own, which are copied behind the same headroom.
 * Throws MemDbError `bad-request` for certificates that cannot be used.
 */
export function createTransport(tls: TlsOptions | undefined): Transport {
  const receive = createReceiveBuffer();
  if (tls === undefined) return { connect: (address, handler) => dialPlain(address, handler, receive) };
  const trust = new TlsTrust(tls);
  return { connect: (address, handler) => dialTls(address, handler, receive, tls, trust) };
}

interface ReceiveBuffer {
  readonly bytes: Uint8Array;
  readonly view: DataView;
  readonly target: Uint8Array;
}

function createReceiveBuffer(): ReceiveBuffer {
  const memory = new ArrayBuffer(HEADROOM_BYTES + RECEIVE_BYTES);
  return {
    bytes: new Uint8Array(memory),
    view: new DataView(memory),
    target: new Uint8Array(memory, HEADROOM_BYTES),
  };
}

function dialPlain(address: Address, handler: ConnectionHandler, receive: ReceiveBuffer): Connection {
  const onread: OnReadOpts = {
    buffer: receive.target,
    callback: (count: number): boolean => {
      handler.onData(receive.bytes, receive.view, HEADROOM_BYTES, HEADROOM_BYTES + count);
      return true;
    },
  };
  const options: TcpSocketConnectOpts = { host: address.host, port: address.port, noDelay: true, onread };
  const socket = connectSocket(options);
  socket.once('connect', () => handler.onOpen?.());
  return wrap(socket, handler);
}

function dialTls(
  { host, port }: Address,
  handler: ConnectionHandler,
  receive: ReceiveBuffer,
  tls: TlsOptions,
  trust: TlsTrust,
): Connection {
  // The name is asked for as well as checked, so that one address may serve several; an IP address is only checked.
  const named = isIP(host) === 0 ? { servername: host } : {};
  const options: ConnectionOptions = { ...named, ...(tls as ConnectionOptions), host, port };
  options.secureContext = trust.context();
  const socket = connectTls(options);
  socket.setNoDelay(true);
  socket.once('connect', () => handler.onReached?.());
  socket.once('secureConnect', () => handler.onOpen?.());
  socket.on('data', (chunk: Uint8Array) => {
    for (let at = 0; at < chunk.length && !socket.destroyed; at += RECEIVE_BYTES) {
      const part = chunk.subarray(at, at + RECEIVE_BYTES);
      receive.target.set(part);
      handler.onData(receive.bytes, receive.view, HEADROOM_BYTES, HEADROOM_BYTES + part.length);
    }
  });
  return wrap(socket, handler);
}

/** What the handle of a socket counts, as `Socket.setTimeout` looks at it too; the types of Node.js do not name it. */
interface WriteCounts {
  readonly bytesWritten?: number;
  readonly writeQueueSize?: number;
  /** Below TLS, which hands on a whole write at once: the handle that counts what leaves. */
  readonly _parent?: WriteCounts;
}

/** The stream itself counts a write when all of it has left. */
function takenBytes(socket: Socket): number {
  const { _handle: own } = socket as unknown as { readonly _handle?: WriteCounts | null };
  const handle = own?._parent ?? own;
  if (handle?.bytesWritten === undefined || handle.writeQueueSize === undefined) {
    return socket.bytesWritten - socket.writableLength;
  }
  return handle.bytesWritten - handle.writeQueueSize;
}

function wrap(socket: Socket, handler: ConnectionHandler): Connection {
  let failure: Error | undefined;
  socket.on('error', (error: Error) => {
    failure = error;
  });
  socket.on('drain', () => handler.onDrain?.());
  socket.once('close', () => handler.onClose(failure));
  return {
    write(bytes: Uint8Array, start: number, end: number, onLeft?: () => void): boolean {
      if (socket.destroyed) return true;
      socket.write(Buffer.from(bytes.buffer, bytes.byteOffset + start, end - start), onLeft);
      // Nothing is left in the stream: the kernel has taken all bytes, and the buffer may be used again.
      return socket.writableLength === 0;
    },
    retainedBytes: () => socket.writableLength,
    takenBytes: () => takenBytes(socket),
    end: () => {
      socket.end();
    },
    destroy: () => {
      socket.destroy();
    },
  };
}
