import { parentPort, Worker, type WorkerOptions } from 'node:worker_threads';
import type { Thread, ThreadEvents } from '../ports/thread.js';

/** A reply has the number of its request. Requests count from 1; the message 0 says that the thread is ready. */
type Numbered<Body> = readonly [number: number, body: Body];
const READY = 0;

export interface WorkerThread<Request> extends Thread<Request> {
  /** Whether the thread keeps the process alive. At first it does not. */
  keepAlive(isKept: boolean): void;
  /** Resolves when the thread has stopped. */
  end(): Promise<void>;
}

/**
 * Starts a thread whose program calls `answerRequests`. Node.js drops a message that it cannot deserialize. The thread
 * then fails, since each later reply would be taken for that of the request before it.
 */
export function startWorkerThread<Request, Reply>(
  program: URL,
  { onReady, onReply, onFailed }: ThreadEvents<Reply>,
  options: WorkerOptions = {},
): WorkerThread<Request> {
  // The worker needs none of the main thread's source maps, loaders and coverage.
  const worker = new Worker(program, { ...options, execArgv: [], env: {} });
  let posted = READY;
  let due = READY;
  let problem: Error | undefined;
  let hasEnded = false;
  const fail = (error: Error): void => {
    problem ??= error;
    void worker.terminate();
  };
  worker.on('message', ([number, reply]: Numbered<Reply>) => {
    if (hasEnded) return;
    if (number !== due) fail(new Error(`reply ${due} of the thread is missing`));
    else if (due++ === READY) onReady();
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
    post: (request) => worker.postMessage([++posted, request] satisfies Numbered<Request>),
    keepAlive: (isKept) => (isKept ? worker.ref() : worker.unref()),
    end: async () => {
      hasEnded = true;
      await worker.terminate();
    },
  };
}

/** Runs in the thread. The buffers that `movedOf` names are transferred with a reply instead of being copied. */
export function answerRequests<Request, Reply>(
  answer: (request: Request) => Reply,
  movedOf: (reply: Reply) => ArrayBuffer[] = () => [],
): void {
  parentPort?.on('message', ([number, request]: Numbered<Request>) => {
    const reply = answer(request);
    parentPort?.postMessage([number, reply] satisfies Numbered<Reply>, movedOf(reply));
  });
  parentPort?.on('messageerror', ({ message }) => {
    throw new Error(`a request to the thread cannot be read: ${message}`);
  });
  parentPort?.postMessage([READY]);
}
