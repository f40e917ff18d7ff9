import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import type { Address } from '../../ports/transport.js';
import { leavesEnoughDescriptors } from './descriptor-limit.js';
import { boundAddress, hostToListenOn } from './tcp-listener.js';
import type { TlsCredentials } from './tls-credentials.js';

/** Supplies the health endpoints. `live` and `ready` return undefined if healthy, otherwise the reason why not. */
export interface HealthCallbacks {
  live(): string | undefined | Promise<string | undefined>;
  ready(): string | undefined | Promise<string | undefined>;
  /** Returns the node's metrics in the Prometheus text format. */
  metrics(): Promise<string>;
}

/** Limit for the size of request headers. A health probe sends only a few hundred bytes. */
const HEADER_BYTES_MAX = 8 * 1024;
/** Time to send a whole request; slower ones are cut off. */
const REQUEST_TIMEOUT_MS = 5000;
const KEEP_ALIVE_MS = 15_000;
/** Probes come from a handful of places; more connections than this are refused. */
const CONNECTIONS_MAX = 64;
/** How often the HTTP server checks its connections for request and header timeouts. */
const CHECK_INTERVAL_MS = 1000;

/**
 * Serves `/livez`, `/readyz` and `/metrics` over HTTP or HTTPS. A probe that fails gets 503 and the reason.
 */
export class HttpHealth {
  readonly #callbacks: HealthCallbacks;
  readonly #server: Server;

  /** Creates an HTTPS server if `credentials` are given, otherwise a plain HTTP server. */
  constructor(callbacks: HealthCallbacks, onUnexpectedError: (error: unknown) => void, credentials?: TlsCredentials) {
    this.#callbacks = callbacks;
    const limits = {
      maxHeaderSize: HEADER_BYTES_MAX,
      requestTimeout: REQUEST_TIMEOUT_MS,
      headersTimeout: REQUEST_TIMEOUT_MS,
      keepAliveTimeout: KEEP_ALIVE_MS,
      connectionsCheckingInterval: CHECK_INTERVAL_MS,
    };
    const answer = (request: IncomingMessage, response: ServerResponse): void => {
      this.#handleRequest(request, response).catch((error: unknown) => {
        onUnexpectedError(error);
        response.destroy();
      });
    };
    if (credentials === undefined) this.#server = createServer(limits, answer);
    else {
      const server = createTlsServer(
        { ...limits, handshakeTimeout: REQUEST_TIMEOUT_MS, ...credentials.server },
        answer,
      );
      credentials.onReplaced((renewed) => server.setSecureContext(renewed));
      this.#server = server;
    }
    this.#server.maxConnections = CONNECTIONS_MAX;
    this.#server.on('connection', (socket) => {
      if (!leavesEnoughDescriptors(socket, true)) socket.destroy();
    });
  }

  /** Resolves with the bound address (port 0 is replaced); rejects when it cannot be bound. */
  listen(address: Address): Promise<Address> {
    return new Promise((resolve, reject) => {
      this.#server.once('error', reject);
      this.#server.listen(address.port, hostToListenOn(address), () => {
        this.#server.off('error', reject);
        resolve(boundAddress(this.#server, address));
      });
    });
  }

  /** Stops listening and closes all connections. */
  close(): Promise<void> {
    return new Promise((resolve) => {
      this.#server.close(() => resolve());
      this.#server.closeAllConnections();
    });
  }

  async #handleRequest(request: IncomingMessage, response: ServerResponse): Promise<void> {
    // No endpoint takes a body.
    request.resume();
    if (request.method !== 'GET' && request.method !== 'HEAD') {
      response.setHeader('Allow', 'GET, HEAD');
      reply(response, 405, 'only GET and HEAD are understood here\n');
      return;
    }
    const path = (request.url ?? '/').split('?', 1)[0];
    switch (path) {
      case '/livez':
        replyWithHealth(response, await this.#callbacks.live());
        return;
      case '/readyz':
        replyWithHealth(response, await this.#callbacks.ready());
        return;
      case '/metrics':
        this.#replyMetrics(response);
        return;
      default:
        reply(response, 404, 'here are /livez, /readyz and /metrics\n');
    }
  }

  #replyMetrics(response: ServerResponse): void {
    this.#callbacks.metrics().then(
      (text) => reply(response, 200, text, 'text/plain; version=0.0.4; charset=utf-8'),
      (error: unknown) => reply(response, 500, `the metrics could not be collected: ${String(error)}\n`),
    );
  }
}

function replyWithHealth(response: ServerResponse, reason: string | undefined): void {
  if (reason === undefined) reply(response, 200, 'ok\n');
  else reply(response, 503, `${reason}\n`);
}

function reply(
  response: ServerResponse,
  status: number,
  text: string,
  type: string = 'text/plain; charset=utf-8',
): void {
  response.writeHead(status, {
    'Content-Type': type,
    'Content-Length': Buffer.byteLength(text),
    'Cache-Control': 'no-store',
    'X-Content-Type-Options': 'nosniff',
  });
  // Node.js leaves the body out of the answer to HEAD.
  response.end(text);
}
