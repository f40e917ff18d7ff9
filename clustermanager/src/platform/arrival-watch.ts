import type { IncomingMessage } from 'node:http';
import type { Socket } from 'node:net';
import { ARRIVAL_BYTES_MIN, CHECK_INTERVAL_MS, REQUEST_TIMEOUT_MS } from '../limits.js';

interface Arrival {
  readonly request: IncomingMessage;
  /** The socket's `bytesRead` at `sinceMs`, when the request last made enough progress. */
  bytes: number;
  sinceMs: number;
}

const TOO_SLOW = 'HTTP/1.1 408 Request Timeout\r\nConnection: close\r\n\r\n';

/** Ends requests whose body has stalled. A body that keeps arriving may take as long as it needs. */
export class ArrivalWatch {
  /** The last request of each connection. */
  readonly #arrivals: Map<Socket, Arrival> = new Map();
  readonly #timer: NodeJS.Timeout = setInterval(() => this.#look(), CHECK_INTERVAL_MS).unref();

  begin(request: IncomingMessage): void {
    const { socket } = request;
    if (!this.#arrivals.has(socket)) socket.once('close', () => this.#arrivals.delete(socket));
    this.#arrivals.set(socket, { request, bytes: socket.bytesRead, sinceMs: performance.now() });
  }

  stop(): void {
    clearInterval(this.#timer);
  }

  #look(): void {
    const nowMs = performance.now();
    for (const [socket, arrival] of this.#arrivals) {
      if (arrival.request.complete) continue;
      if (socket.bytesRead - arrival.bytes >= ARRIVAL_BYTES_MIN) {
        arrival.bytes = socket.bytesRead;
        arrival.sinceMs = nowMs;
      } else if (nowMs - arrival.sinceMs >= REQUEST_TIMEOUT_MS) {
        this.#arrivals.delete(socket);
        socket.end(TOO_SLOW, () => socket.destroy());
      }
    }
  }
}
