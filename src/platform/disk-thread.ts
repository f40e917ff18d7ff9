import { DiskError } from '../ports/disk.js';
import { toDiskError } from './disk/disk-error.js';
import type { DiskReply, DiskReplyError, DiskRequest } from './disk-worker.js';
import { startWorkerThread, type WorkerThread } from './worker-thread.js';

/** The completion callback of a request to the disk thread. On an error, `reply` holds no data. */
type DiskRequestCallback = (error: DiskError | undefined, reply: DiskReply) => void;

interface PendingDiskRequest {
  readonly request: DiskRequest;
  readonly done: DiskRequestCallback;
}

/**
 * Creates and reads files in a worker thread, since each would block the event loop for tens of milliseconds. The
 * thread starts at first use, and keeps the process alive only while a request is pending.
 */
export class DiskThread {
  /** The unanswered requests, oldest first. The worker answers them in this order. */
  #waiting: PendingDiskRequest[] = [];
  #worker: WorkerThread<DiskRequest> | undefined;

  send(request: DiskRequest, done: DiskRequestCallback): void {
    this.#worker ??= this.#startWorker();
    this.#worker.keepAlive(true);
    this.#worker.post(request);
    this.#waiting.push({ request, done });
  }

  /** Stops the worker. Unfinished requests are dropped, and their callbacks are not called. */
  async close(): Promise<void> {
    this.#waiting = [];
    const worker = this.#worker;
    this.#worker = undefined;
    await worker?.end();
  }

  #startWorker(): WorkerThread<DiskRequest> {
    return startWorkerThread<DiskRequest, DiskReply>(new URL('./disk-worker.js', import.meta.url), {
      onReady: () => {},
      onReply: (reply) => this.#completeOldestRequest(reply),
      onFailed: (error) => this.#failAllRequests(error),
    });
  }

  #completeOldestRequest(reply: DiskReply): void {
    const waiting = this.#waiting.shift();
    if (this.#waiting.length === 0) this.#worker?.keepAlive(false);
    waiting?.done(reply.error && diskErrorOfReply(waiting.request, reply.error), reply);
  }

  #failAllRequests(error: Error): void {
    this.#worker = undefined;
    for (const { request, done } of this.#waiting.splice(0)) done(toDiskError(request.name, request.kind, error), {});
  }
}

function diskErrorOfReply({ name, kind }: DiskRequest, error: DiskReplyError): DiskError {
  if (error.kind === undefined) return toDiskError(name, kind, error);
  return new DiskError(error.kind, name, error.message, undefined, error.offset);
}
