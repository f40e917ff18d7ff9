import { X509Certificate } from 'node:crypto';
import { connect as connectSocket, isIP, type OnReadOpts, Socket, type TcpNetConnectOpts } from 'node:net';
import { type ConnectionOptions, checkServerIdentity, connect as connectTls, type PeerCertificate } from 'node:tls';
import type { TlsOptions } from '../options.js';
import type { Address, Connection, ConnectionHandler, Transport } from '../ports.js';
import { refusedByPlatformError } from '../request/failures.js';
import { lookup } from './name-lookup.js';
import { TlsTrust } from './tls-trust.js';

/** Size of the receive buffer, and so the limit of one socket read. It holds thousands of short replies. */
const RECEIVE_BYTES = 256 * 1024;
/** Free space at the start of the receive buffer, where a partial frame is copied to join its continuation. */
const HEADROOM_BYTES = 64 * 1024;

/**
 * TCP and TLS sockets. All TCP sockets of a transport share one receive buffer (`onread`), so a read allocates nothing.
 * That is safe because the bytes are consumed within the call that read them. TLS sockets deliver their own buffers,
 * which are copied into the shared one. Throws MemDbError `bad-request` for unusable certificates.
 */
export function createTransport(tls: TlsOptions | undefined): Transport {
  const receive = createReceiveBuffer();
  if (tls === undefined) return transportOf((address, handler) => dialTcp(address, handler, receive));
  const own = { ...tls };
  const trust = new TlsTrust(own);
  return transportOf((address, handler) => dialTls(address, handler, receive, own, trust));
}

/** Node.js throws for an address or an option that it refuses. That becomes a failed dial. */
function transportOf(dial: Transport['connect']): Transport {
  return {
    connect(address, handler) {
      try {
        return dial(address, handler);
      } catch (error) {
        return socketAsConnection(new Socket().destroy(refusedByPlatformError(error)), handler);
      }
    },
  };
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

function dialTcp(address: Address, handler: ConnectionHandler, receive: ReceiveBuffer): Connection {
  const onread: OnReadOpts = {
    buffer: receive.target,
    callback: (count: number): boolean => {
      handler.onData(receive.bytes, receive.view, HEADROOM_BYTES, HEADROOM_BYTES + count);
      return true;
    },
  };
  const options: TcpNetConnectOpts = { host: address.host, port: address.port, noDelay: true, onread, lookup };
  const socket = connectSocket(options);
  socket.once('connect', () => handler.onOpen?.());
  return socketAsConnection(socket, handler);
}

/** `tls.checkServerIdentity` matches no IPv6 address in some releases of Node.js. */
function checkName(host: string, certificate: PeerCertificate): Error | undefined {
  const isNamed =
    isIP(host) === 6 && new X509Certificate(certificate.raw).checkIP(host.replace(/%.*/, '')) !== undefined;
  return isNamed ? undefined : checkServerIdentity(host, certificate);
}

function dialTls(
  { host, port }: Address,
  handler: ConnectionHandler,
  receive: ReceiveBuffer,
  tls: TlsOptions,
  trust: TlsTrust,
): Connection {
  // A host name is sent as SNI, so that one address can serve several names. An IP address is only verified.
  const { servername: name = host, checkServerIdentity: check = checkName, ...others } = tls as ConnectionOptions;
  const options: ConnectionOptions = { lookup, ...others, checkServerIdentity: check, host, port };
  if (isIP(name) === 0) options.servername = name;
  else if (typeof check === 'function') options.checkServerIdentity = (_, certificate) => check(name, certificate);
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
  return socketAsConnection(socket, handler);
}

/** Counters of a socket's internal handle. `Socket.setTimeout` reads them too, but Node's types omit them. */
interface WriteCounts {
  readonly bytesWritten?: number;
  readonly writeQueueSize?: number;
  /** The TCP handle under a TLS socket. Only its counters show what was really sent, as TLS forwards writes at once. */
  readonly _parent?: WriteCounts;
}

/**
 * Total bytes that the kernel has accepted from a socket. Read from the internal handle, because the stream does not
 * count partial writes.
 */
function takenBytes(socket: Socket): number {
  const { _handle: own } = socket as unknown as { readonly _handle?: WriteCounts | null };
  const handle = own?._parent ?? own;
  if (handle?.bytesWritten === undefined || handle.writeQueueSize === undefined) {
    return socket.bytesWritten - socket.writableLength;
  }
  return handle.bytesWritten - handle.writeQueueSize;
}

function socketAsConnection(socket: Socket, handler: ConnectionHandler): Connection {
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
