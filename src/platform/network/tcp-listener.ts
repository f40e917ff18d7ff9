import { createServer, type Server, type Socket } from 'node:net';
import type { Address, Listener } from '../../ports/transport.js';
import { descriptorsMax, leavesEnoughDescriptors } from './descriptor-limit.js';

/** Connections that wait to be accepted; the kernel caps it at net.core.somaxconn. */
const BACKLOG = 8192;
/** Idle time after which the kernel sends TCP keep-alive probes. */
export const KEEP_ALIVE_DELAY_MS = 30_000;
/** Accept failures are reported at most once in this time, since refused clients keep retrying. */
const FAILURE_REPORT_INTERVAL_MS = 10_000;

export interface TcpListenerEvents {
  /** Called with each accepted socket, which is paused and has not been read from. */
  readonly accepted: (socket: Socket) => void;
  /** Called when a connection cannot be accepted, usually for lack of file descriptors. */
  readonly acceptFailed: (error: Error) => void;
  /** Called once, with the bound address (port 0 is replaced) or an error. */
  readonly ready: (error: Error | undefined, bound: Address) => void;
}

/** A function that starts listening on an address and reports incoming connections through `events`. */
export type ListenTcp = (address: Address, events: TcpListenerEvents) => Listener;

export const listenTcp: ListenTcp = (address, events) => new TcpListener(address, events);

/** Stands in for a listener when another process listens and hands its connections over. */
export class TransferredSocketListener {
  #accepted: TcpListenerEvents['accepted'] | undefined;

  readonly listen: ListenTcp = (address, { accepted, ready }) => {
    this.#accepted = accepted;
    queueMicrotask(() => ready(undefined, address));
    return {
      close: (done) => {
        this.#accepted = undefined;
        if (done !== undefined) setImmediate(done);
      },
    };
  };

  /**
   * Accepts a socket passed from the listening process. It is undefined if no file descriptor was free to receive it.
   */
  acceptTransferredSocket(socket: Socket | undefined): void {
    if (socket !== undefined && this.#accepted !== undefined && leavesEnoughDescriptors(socket)) this.#accepted(socket);
    else socket?.destroy();
  }
}

/** Listens on a TCP address. */
export class TcpListener implements Listener {
  readonly #server: Server;
  #closed = false;
  #reportedAtMs = Number.NEGATIVE_INFINITY;

  constructor(address: Address, { accepted, acceptFailed, ready }: TcpListenerEvents) {
    const server = createServer({ pauseOnConnect: true, keepAlive: true, keepAliveInitialDelay: KEEP_ALIVE_DELAY_MS });
    this.#server = server;
    const failed = (error: Error): void => {
      if (performance.now() - this.#reportedAtMs < FAILURE_REPORT_INTERVAL_MS) return;
      this.#reportedAtMs = performance.now();
      acceptFailed(error);
    };
    server.on('connection', (socket) => {
      if (leavesEnoughDescriptors(socket)) accepted(socket);
      else {
        socket.destroy();
        failed(new Error(`too many connections for ${descriptorsMax} open files, raise the limit (ulimit -n)`));
      }
    });
    server.once('error', (error) => ready(error, address));
    server.once('listening', () => {
      server.removeAllListeners('error');
      server.on('error', failed);
      // It was closed while the name of its host was still being looked up.
      if (this.#closed) server.close();
      else ready(undefined, boundAddress(server, address));
    });
    server.listen({ host: hostToListenOn(address), port: address.port, backlog: BACKLOG });
  }

  close(done?: () => void): void {
    this.#closed = true;
    // Closes the socket at once; the callback that the server offers waits for all connections as well.
    this.#server.close();
    if (done !== undefined) setImmediate(done);
  }
}

export function boundAddress(server: Server, requested: Address): Address {
  const bound = server.address();
  return typeof bound === 'object' && bound !== null ? { host: requested.host, port: bound.port } : requested;
}

/** Without a host, Node.js listens on `::`, which includes IPv4, and on a kernel without IPv6 on 0.0.0.0. */
export function hostToListenOn({ host }: Address): string | undefined {
  return host === '::' ? undefined : host;
}
