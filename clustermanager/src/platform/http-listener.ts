import { once } from 'node:events';
import { createServer, IncomingMessage, type Server, type ServerResponse } from 'node:http';
import { createServer as createTlsServer, type Server as TlsServer } from 'node:https';
import type { AddressInfo, Server as NetServer, Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { getRequestListener } from '@hono/node-server';
import type { Address } from '@memdb/client';
import {
  CHECK_INTERVAL_MS,
  CONNECTIONS_MAX,
  HEADER_BYTES_MAX,
  KEEP_ALIVE_MS,
  REQUEST_IDLE_TIMEOUT_MS,
  REQUEST_TIMEOUT_MS,
} from '../limits.js';
import type { ManagerOptions } from '../options.js';
import { ServerDrain } from './server-drain.js';
import { UploadWatchdog } from './upload-watchdog.js';

/** An HTTP request that asks for an upgrade to a WebSocket. */
export type UpgradeRequest = IncomingMessage;
export type UpgradeSocket = Duplex;

export interface HttpListenerOptions {
  readonly tls: ManagerOptions['tls'];
  readonly answer: (request: Request, environment: object) => Response | Promise<Response>;
  readonly onUpgrade: (request: IncomingMessage, socket: Duplex, head: Buffer) => void;
  /** Called before the connection of such an error is closed. */
  readonly onUnexpectedError: (error: unknown) => void;
}

class ManagerIncomingMessage extends IncomingMessage {
  /** The response on which to send 100 Continue; undefined unless the client is waiting for that. */
  awaitsContinue: ServerResponse | undefined;

  /** Sends 100 Continue only when a route reads the body, so that a request refused by its headers uploads nothing. */
  override _read(size: number): void {
    if (this.awaitsContinue?.headersSent === false) this.awaitsContinue.writeContinue();
    this.awaitsContinue = undefined;
    super._read(size);
  }
}

/** The HTTP/1.1 server, with or without TLS, with limits on everything that a peer can make large or slow. */
export class HttpListener {
  readonly #server: Server | TlsServer;
  readonly #uploadWatchdog: UploadWatchdog = new UploadWatchdog();
  readonly #drain: ServerDrain;
  /** The latest response of each connection. Once it is sent, all earlier ones on that connection are too. */
  readonly #responses: Map<Socket, ServerResponse> = new Map();

  constructor({ tls, answer, onUpgrade, onUnexpectedError }: HttpListenerOptions) {
    const limits = {
      IncomingMessage: ManagerIncomingMessage,
      // Java and `curl --http2` offer `h2c` with ordinary requests.
      shouldUpgradeCallback: ({ headers }: IncomingMessage) => headers.upgrade?.toLowerCase() === 'websocket',
      maxHeaderSize: HEADER_BYTES_MAX,
      // A long value may take any time; `UploadWatchdog` ends bodies that stall.
      requestTimeout: 0,
      headersTimeout: REQUEST_TIMEOUT_MS,
      keepAliveTimeout: KEEP_ALIVE_MS,
      connectionsCheckingInterval: CHECK_INTERVAL_MS,
    };
    const listener = getRequestListener((request, environment) => this.#drain.track(answer(request, environment)));
    const fail = (socket: Duplex, error: unknown): void => {
      onUnexpectedError(error);
      socket.destroy();
    };
    const handle = (request: IncomingMessage, response: ServerResponse): void => {
      const { socket } = request;
      if (!this.#responses.has(socket)) socket.once('close', () => this.#responses.delete(socket));
      this.#responses.set(socket, response);
      if (!this.#server.listening) response.shouldKeepAlive = false;
      this.#uploadWatchdog.begin(request);
      // Escape backslashes: a key may contain them, and a URL parser would turn them into slashes.
      request.url = request.url?.replaceAll('\\', '%5C');
      listener(request, response).catch((error: unknown) => fail(socket, error));
    };
    this.#server =
      tls === undefined
        ? createServer(limits, handle)
        : createTlsServer({ ...limits, handshakeTimeout: REQUEST_TIMEOUT_MS, ...tls }, handle);
    this.#drain = new ServerDrain(this.#server);
    this.#server.maxConnections = CONNECTIONS_MAX;
    this.#server.setTimeout(REQUEST_IDLE_TIMEOUT_MS);
    this.#server.on('upgrade', (request, socket, head) => {
      try {
        onUpgrade(request, socket, head);
      } catch (error) {
        fail(socket, error);
      }
    });
    this.#server.on('checkContinue', (request, response) => {
      (request as ManagerIncomingMessage).awaitsContinue = response;
      handle(request, response);
    });
  }

  /** Sets the certificate for new connections. Throws, and keeps the old one, if it does not match its key. */
  setTls(tls: { readonly cert: string; readonly key: string }): void {
    if (!('setSecureContext' in this.#server)) throw new Error('this listener was started without TLS');
    this.#server.setSecureContext(tls);
  }

  listen(address: Address): Promise<Address> {
    return bind(this.#server, address);
  }

  /** Stops listening, answers the requests already accepted, and closes all connections. */
  async close(): Promise<void> {
    for (const response of this.#responses.values()) response.shouldKeepAlive = false;
    await this.#drain.close(() =>
      Promise.all([...this.#responses].map(([socket, response]) => waitUntilSent(socket, response))),
    );
    this.#uploadWatchdog.stop();
  }
}

/** Resolves once the kernel has all of a response, or its connection has ended. */
async function waitUntilSent(socket: Socket, response: ServerResponse): Promise<void> {
  if (response.writableFinished) return;
  await new Promise((resolve) => {
    response.once('finish', resolve);
    socket.once('close', resolve);
  });
}

/** Starts to listen. Resolves with the bound address (port 0 is replaced); rejects if it cannot be bound. */
export async function bind(server: NetServer, { host, port }: Address): Promise<Address> {
  // Without a host, Node.js listens on `::`, which includes IPv4, and on a kernel without IPv6 on 0.0.0.0.
  await once(server.listen(port, host === '::' ? undefined : host), 'listening');
  return { host, port: (server.address() as AddressInfo).port };
}
