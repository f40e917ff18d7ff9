import type { IncomingMessage } from 'node:http';
import type { Socket } from 'node:net';
import { CHECK_INTERVAL_MS, REQUEST_TIMEOUT_MS, UPLOAD_PROGRESS_BYTES_MIN } from '../limits.js';

interface Upload {
  readonly request: IncomingMessage;
  /** The socket's `bytesRead` at `sinceMs`, when the request last made enough progress. */
  bytes: number;
  sinceMs: number;
}

const REQUEST_TIMEOUT_RESPONSE = 'HTTP/1.1 408 Request Timeout\r\nConnection: close\r\n\r\n';

/** Ends requests whose body has stalled. A body that keeps arriving may take as long as it needs. */
export class UploadWatchdog {
  /** The upload progress of the latest request on each connection. */
  readonly #uploads: Map<Socket, Upload> = new Map();
  readonly #timer: NodeJS.Timeout = setInterval(() => this.#closeStalled(), CHECK_INTERVAL_MS).unref();

  begin(request: IncomingMessage): void {
    const { socket } = request;
    if (!this.#uploads.has(socket)) socket.once('close', () => this.#uploads.delete(socket));
    this.#uploads.set(socket, { request, bytes: socket.bytesRead, sinceMs: performance.now() });
  }

  stop(): void {
    clearInterval(this.#timer);
  }

  #closeStalled(): void {
    const nowMs = performance.now();
    for (const [socket, arrival] of this.#uploads) {
      if (arrival.request.complete) continue;
      if (socket.bytesRead - arrival.bytes >= UPLOAD_PROGRESS_BYTES_MIN) {
        arrival.bytes = socket.bytesRead;
        arrival.sinceMs = nowMs;
      } else if (nowMs - arrival.sinceMs >= REQUEST_TIMEOUT_MS) {
        this.#uploads.delete(socket);
        socket.end(REQUEST_TIMEOUT_RESPONSE, () => socket.destroy());
      }
    }
  }
}
