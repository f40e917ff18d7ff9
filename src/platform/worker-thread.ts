import { parentPort, Worker, type WorkerOptions } from 'node:worker_threads';
import type { Thread, ThreadEvents } from '../ports/thread.js';

/** A message with a sequence number. Requests count from 1, and a reply repeats its request's number; 0 means ready. */
type NumberedMessage<Body> = readonly [number: number, body: Body];
const READY_MESSAGE_NUMBER = 0;

export interface WorkerThread<Request> extends Thread<Request> {
  /** Sets whether the thread keeps the process alive. Initially it does not. */
  keepAlive(isKept: boolean): void;
  /** Terminates the thread, and resolves once it has stopped. */
  end(): Promise<void>;
}

/**
 * Starts a worker thread whose program calls `serveRequestsInWorker`. Node.js drops messages that it cannot
 * deserialize. If that happens the thread is failed, since later replies would be matched to the wrong requests.
 */
export function startWorkerThread<Request, Reply>(
  program: URL,
  { onReady, onReply, onFailed }: ThreadEvents<Reply>,
  options: WorkerOptions = {},
): WorkerThread<Request> {
  // The worker needs none of the main thread's source maps, loaders and coverage.
  const worker = new Worker(program, { ...options, execArgv: [], env: {} });
  let posted = READY_MESSAGE_NUMBER;
  let due = READY_MESSAGE_NUMBER;
  let problem: Error | undefined;
  let hasEnded = false;
  const fail = (error: Error): void => {
    problem ??= error;
    void worker.terminate();
  };
  worker.on('message', ([number, reply]: NumberedMessage<Reply>) => {
    if (hasEnded) return;
    if (number !== due) fail(new Error(`reply ${due} of the thread is missing`));
    else if (due++ === READY_MESSAGE_NUMBER) onReady();
    else onReply(reply);
  });
  worker.on('messageerror', ({ message }) => fail(new Error(`a reply of the thread cannot be read: ${message}`)));
  worker.on('error', fail);
  // An error can overtake the replies before it, but the exit comes last.
  worker.on('exit', () => {
    if (!hasEnded) onFailed(problem ?? new Error('the thread ended'));
  });
  worker.unref();
  return {
    post: (request, moved) => worker.postMessage([++posted, request] satisfies NumberedMessage<Request>, moved),
    keepAlive: (isKept) => (isKept ? worker.ref() : worker.unref()),
    end: async () => {
      hasEnded = true;
      await worker.terminate();
    },
  };
}

/** Serves requests inside a worker thread. The buffers that `movedOf` returns are transferred instead of copied. */
export function serveRequestsInWorker<Request, Reply>(
  answer: (request: Request) => Reply,
  movedOf: (reply: Reply) => ArrayBuffer[] = () => [],
): void {
  parentPort?.on('message', ([number, request]: NumberedMessage<Request>) => {
    const reply = answer(request);
    parentPort?.postMessage([number, reply] satisfies NumberedMessage<Reply>, movedOf(reply));
  });
  parentPort?.on('messageerror', ({ message }) => {
    throw new Error(`a request to the thread cannot be read: ${message}`);
  });
  parentPort?.postMessage([READY_MESSAGE_NUMBER]);
}
