import { Socket } from 'node:net';
import { lookup } from '@memdb/client/parts/platform/name-lookup.js';
import type { Address, Connection, ConnectionHandler, Listener, Transport } from '../../ports/transport.js';
import { receiveWithBufferPerRead, SharedReceiveBuffer } from './shared-receive.js';
import { remoteOf, SocketConnection } from './socket-connection.js';
import { KEEP_ALIVE_DELAY_MS, type ListenTcp, listenTcp } from './tcp-listener.js';

/** Default time that a closing connection may stall before it is destroyed. Enough for an intercontinental peer. */
export const LINGER_MS = 2000;

export interface TcpTransportOptions {
  /** Called when a connection could not be accepted (out of file descriptors, usually). */
  readonly acceptFailed?: (error: Error) => void;
  /** `chunks` forces the fallback of one buffer per read, so that tests can cover it. Default `shared`. */
  readonly receive?: 'shared' | 'chunks';
  /** The most bytes of one read, which a handler must take before it can pause. Default and at most 256 KiB. */
  readonly readBytes?: number;
  /** How long a connection that was ended may make no progress before it is destroyed. Default 2000. */
  readonly lingerMs?: number;
  /** Replaces the source of incoming connections. By default the transport opens its own listening socket. */
  readonly listen?: ListenTcp | undefined;
}

/** `Transport` over TCP. */
export class TcpTransport implements Transport {
  readonly #shared: SharedReceiveBuffer | undefined;
  readonly #acceptFailed: (error: Error) => void;
  readonly #lingerMs: number;
  readonly #listen: ListenTcp;

  constructor(options: TcpTransportOptions = {}) {
    this.#shared = options.receive === 'chunks' ? undefined : new SharedReceiveBuffer(options.readBytes);
    this.#acceptFailed = options.acceptFailed ?? (() => {});
    this.#lingerMs = options.lingerMs ?? LINGER_MS;
    this.#listen = options.listen ?? listenTcp;
  }

  listen(
    address: Address,
    accept: (connection: Connection) => ConnectionHandler,
    ready: (error: Error | undefined, bound: Address) => void,
  ): Listener {
    return this.#listen(address, {
      accepted: (socket) => this.#accept(socket, accept),
      acceptFailed: this.#acceptFailed,
      ready,
    });
  }

  connect(address: Address, handler: ConnectionHandler): Connection {
    const connection = new SocketConnection(address, this.#lingerMs);
    const socket = this.#shared?.socket(connection) ?? new Socket();
    if (this.#shared === undefined) receiveWithBufferPerRead(socket, connection);
    connection.attach(socket);
    connection.deliverTo(handler);
    socket.once('connect', () => {
      socket.setKeepAlive(true, KEEP_ALIVE_DELAY_MS);
      connection.allowDirectWrites();
      connection.notifyOpened();
    });
    try {
      socket.connect({ host: address.host, port: address.port, lookup });
    } catch (error) {
      // An address learned from another node may be invalid, such as a port above 65535.
      socket.destroy(error instanceof Error ? error : new Error(String(error)));
    }
    return connection;
  }

  #accept(accepted: Socket, accept: (connection: Connection) => ConnectionHandler): void {
    const connection = new SocketConnection(remoteOf(accepted), this.#lingerMs);
    const adopted = this.#shared?.adopt(accepted, connection);
    connection.attach(adopted ?? accepted);
    connection.allowDirectWrites();
    if (adopted === undefined) {
      receiveWithBufferPerRead(accepted, connection);
      accepted.resume();
    }
    connection.deliverTo(accept(connection));
  }
}
