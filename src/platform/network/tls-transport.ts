import { isIP, Socket } from 'node:net';
import { connect as connectTls, createServer as createTlsServer } from 'node:tls';
import { lookup } from '@memdb/client/parts/platform/name-lookup.js';
import { formatAddress } from '../../ports/address.js';
import type { Address, Connection, ConnectionHandler, Listener, Transport } from '../../ports/transport.js';
import { PendingTlsHandshakes } from './half-open.js';
import { checkHost } from './host-check.js';
import { receiveWithBufferPerRead } from './shared-receive.js';
import { remoteOf, SocketConnection } from './socket-connection.js';
import { KEEP_ALIVE_DELAY_MS, type ListenTcp, listenTcp } from './tcp-listener.js';
import { LINGER_MS, TcpTransport, type TcpTransportOptions } from './tcp-transport.js';
import type { TlsCredentials } from './tls-credentials.js';

/** What OpenSSL says when the other side answers with anything but TLS. */
const PEER_WITHOUT_TLS_ERROR_CODE = 'ERR_SSL_WRONG_VERSION_NUMBER';
/** The record type that every TLS connection begins with. */
const TLS_HANDSHAKE_RECORD_TYPE = 22;

export interface TlsTransportOptions extends Omit<TcpTransportOptions, 'receive'> {
  readonly credentials: TlsCredentials;
  /** Sent to a peer that does not begin with TLS, before closing. If undefined, such a peer is accepted. */
  readonly plainAnswer: Uint8Array | undefined;
  /** An accepted connection ended before it was secure. */
  readonly handshakeFailed?: (remote: Address, reason: string) => void;
}

/**
 * `Transport` over TLS. A connection counts as accepted or open once its handshake is done. A dialed node must have a
 * certificate for the dialed host.
 *
 * Without a `plainAnswer` it serves a cluster that is switching to TLS: plain connections are accepted too, and a node
 * found to speak no TLS is dialed in the clear next time. That does not stop an attacker who can change packets.
 */
export class TlsTransport implements Transport {
  readonly #credentials: TlsCredentials;
  readonly #plainAnswer: Uint8Array | undefined;
  readonly #plain: TcpTransport;
  /** Addresses that just turned out not to speak TLS. The next dial to each is in the clear. */
  readonly #addressesToDialInClear: Set<string> = new Set();
  readonly #acceptFailed: (error: Error) => void;
  readonly #handshakeFailed: (remote: Address, reason: string) => void;
  readonly #lingerMs: number;
  readonly #listen: ListenTcp;

  constructor(options: TlsTransportOptions) {
    this.#credentials = options.credentials;
    this.#plainAnswer = options.plainAnswer;
    this.#acceptFailed = options.acceptFailed ?? (() => {});
    this.#handshakeFailed = options.handshakeFailed ?? (() => {});
    this.#lingerMs = options.lingerMs ?? LINGER_MS;
    this.#listen = options.listen ?? listenTcp;
    this.#plain = new TcpTransport({ lingerMs: this.#lingerMs });
  }

  listen(
    address: Address,
    accept: (connection: Connection) => ConnectionHandler,
    ready: (error: Error | undefined, bound: Address) => void,
  ): Listener {
    const halfOpen = new PendingTlsHandshakes(this.#handshakeFailed);
    // Never listens: it is handed the connections that begin with TLS.
    const server = createTlsServer(this.#credentials.server);
    this.#credentials.onReplaced((renewed) => server.setSecureContext(renewed));
    server.on('tlsClientError', (error, socket) =>
      halfOpen.recordFailureReason(remoteOf(socket), errorCodeOrMessage(error)),
    );
    server.on('secureConnection', (socket) => {
      halfOpen.markComplete(remoteOf(socket));
      this.#accept(socket, accept);
    });
    return this.#listen(address, {
      accepted: (socket) => {
        halfOpen.add(socket);
        // `halfOpen` reports the error when the socket closes.
        socket.on('error', (error) => halfOpen.recordFailureReason(remoteOf(socket), errorCodeOrMessage(error)));
        socket.once('readable', () => {
          const first: Buffer | null = socket.read();
          if (first === null) return;
          halfOpen.markFirstBytesReceived(remoteOf(socket));
          socket.unshift(first);
          if (first[0] === TLS_HANDSHAKE_RECORD_TYPE) server.emit('connection', socket);
          else if (this.#plainAnswer !== undefined) this.#refusePlaintextPeer(socket, this.#plainAnswer, halfOpen);
          else {
            halfOpen.markComplete(remoteOf(socket));
            this.#accept(socket, accept);
            socket.resume();
          }
        });
      },
      acceptFailed: this.#acceptFailed,
      ready,
    });
  }

  connect(address: Address, handler: ConnectionHandler): Connection {
    if (this.#plainAnswer !== undefined) return this.#connectSecurely(address, handler);
    const name = formatAddress(address);
    if (this.#addressesToDialInClear.delete(name)) return this.#plain.connect(address, handler);
    return this.#connectSecurely(address, {
      onOpen: () => handler.onOpen?.(),
      onData: (bytes, view, start, end) => handler.onData(bytes, view, start, end),
      onDrain: () => handler.onDrain?.(),
      onClose: (error) => {
        if (error === undefined || errorCodeOrMessage(error) !== PEER_WITHOUT_TLS_ERROR_CODE) {
          handler.onClose(error);
          return;
        }
        this.#addressesToDialInClear.add(name);
        handler.onClose(new Error('it speaks no TLS yet, and is dialed in the clear next'));
      },
    });
  }

  #connectSecurely(address: Address, handler: ConnectionHandler): Connection {
    const connection = new SocketConnection(address, this.#lingerMs);
    const socket = this.#dial(address);
    receiveWithBufferPerRead(socket, connection);
    connection.attach(socket);
    connection.deliverTo(handler);
    socket.once('secureConnect', () => {
      socket.setKeepAlive(true, KEEP_ALIVE_DELAY_MS);
      connection.notifyOpened();
    });
    return connection;
  }

  #dial({ host, port }: Address): Socket {
    // A host name is also sent (SNI), so that one address may serve several names. An IP address is only checked.
    const named = isIP(host) === 0 ? { servername: host } : {};
    try {
      return connectTls({
        host,
        port,
        lookup,
        secureContext: this.#credentials.dialing,
        rejectUnauthorized: true,
        checkServerIdentity: checkHost,
        ...named,
      });
    } catch (error) {
      // An address learned from another node may be invalid, such as a port above 65535.
      return new Socket().destroy(error instanceof Error ? error : new Error(String(error)));
    }
  }

  #accept(socket: Socket, accept: (connection: Connection) => ConnectionHandler): void {
    const connection = new SocketConnection(remoteOf(socket), this.#lingerMs);
    connection.attach(socket);
    receiveWithBufferPerRead(socket, connection);
    connection.deliverTo(accept(connection));
  }

  /**
   * Sends `answer` to a peer that does not speak TLS, and half-closes. The handshake timeout closes it at the latest.
   */
  #refusePlaintextPeer(socket: Socket, answer: Uint8Array, halfOpen: PendingTlsHandshakes): void {
    halfOpen.recordFailureReason(remoteOf(socket), 'it does not speak TLS');
    socket.resume();
    socket.end(answer);
  }
}

/** The error's code, or else its message. OpenSSL's codes are more readable than its messages. */
function errorCodeOrMessage(error: Error): string {
  return 'code' in error ? String(error.code) : error.message;
}
