import { Server, type Socket } from 'node:net';
import { DRAIN_REQUESTS_MS, DRAIN_RESPONSES_MS } from '../limits.js';
import { realWorld, waitFor } from './world.js';

const DRAIN_WAIT_SLICE_MS = 100;

/** Closes a server without cutting off the answer to a request that it has accepted. */
export class ServerDrain {
  readonly #server: Server;
  readonly #sockets: Set<Socket> = new Set();
  #inFlight = 0;
  #onIdle: () => void = () => {};

  constructor(server: Server) {
    this.#server = server;
    server.on('connection', (socket) => {
      this.#sockets.add(socket);
      socket.once('close', () => this.#sockets.delete(socket));
    });
  }

  /** Counts a request as in flight until `answer` settles. A stream counts only until its response begins. */
  async track<Answer>(answer: Answer | Promise<Answer>): Promise<Answer> {
    this.#inFlight++;
    try {
      return await answer;
    } finally {
      if (--this.#inFlight === 0) this.#onIdle();
    }
  }

  /**
   * Stops listening, waits for the requests in flight, then for `delivered` or the end of all connections, and cuts off
   * the rest.
   */
  async close(delivered?: () => Promise<unknown>): Promise<void> {
    // The `close` of an HTTP server would also cut off responses that are complete but not yet sent.
    const closed = new Promise((resolve) => Server.prototype.close.call(this.#server, resolve));
    const idle = new Promise<void>((resolve) => {
      this.#onIdle = resolve;
    });
    if (this.#inFlight > 0) await waitFor(realWorld(), idle, DRAIN_REQUESTS_MS);
    const done = delivered?.() ?? closed;
    // In steps, so that a pause of this process does not use up the time in which it should send.
    for (let ms = 0; ms < DRAIN_RESPONSES_MS; ms += DRAIN_WAIT_SLICE_MS)
      await waitFor(realWorld(), done, DRAIN_WAIT_SLICE_MS);
    for (const socket of this.#sockets) socket.destroy();
    // This stops the timers of an HTTP server.
    this.#server.close();
    await closed;
  }
}
