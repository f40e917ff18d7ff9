import { Worker } from 'node:worker_threads';
import { DiskError } from '../ports/disk.js';
import { toDiskError } from './disk/disk-error.js';
import type { DiskReply, DiskReplyError, DiskRequest } from './disk-worker.js';

/** Gets an empty reply together with an error. */
type Done = (error: DiskError | undefined, reply: DiskReply) => void;

interface Waiting {
  readonly request: DiskRequest;
  readonly done: Done;
}

/**
 * Creates and reads files in a worker thread, since each would block the event loop for tens of milliseconds. The
 * thread starts at first use, and keeps the process alive only while a request is pending.
 */
export class DiskThread {
  /** In the order of the requests, which is the order in which the worker answers. */
  #waiting: Waiting[] = [];
  #worker: Worker | undefined;

  ask(request: DiskRequest, done: Done): void {
    this.#worker ??= this.#start();
    this.#worker.ref();
    this.#worker.postMessage(request);
    this.#waiting.push({ request, done });
  }

  /** Ends the worker; what it had not finished is dropped and its callbacks are not called. */
  async close(): Promise<void> {
    this.#waiting = [];
    const worker = this.#worker;
    this.#worker = undefined;
    await worker?.terminate();
  }

  #start(): Worker {
    // The worker needs none of the main thread's source maps, loaders and coverage.
    const worker = new Worker(new URL('./disk-worker.js', import.meta.url), { execArgv: [], env: {} });
    worker.on('message', (reply: DiskReply) => this.#settle(worker, reply));
    worker.on('error', (error) => this.#failAll(worker, error));
    worker.on('exit', () => this.#failAll(worker, new Error('the thread that makes files ended')));
    return worker;
  }

  #settle(worker: Worker, reply: DiskReply): void {
    const waiting = this.#worker === worker ? this.#waiting.shift() : undefined;
    if (waiting === undefined) return;
    if (this.#waiting.length === 0) worker.unref();
    waiting.done(reply.error && failureOf(waiting.request, reply.error), reply);
  }

  #failAll(worker: Worker, error: Error): void {
    if (this.#worker !== worker) return;
    this.#worker = undefined;
    for (const { request, done } of this.#waiting.splice(0)) done(toDiskError(request.name, request.kind, error), {});
  }
}

function failureOf({ name, kind }: DiskRequest, error: DiskReplyError): DiskError {
  if (error.kind === undefined) return toDiskError(name, kind, error);
  return new DiskError(error.kind, name, error.message, undefined, error.offset);
}
