import { parentPort, Worker, workerData } from 'node:worker_threads';
import type { Thread, ThreadEvents } from '../ports/thread.js';
import { readLua } from './lua-file.js';

/** Limit of the thread's JavaScript heap; Lua has its own memory. A larger reply ends the thread. */
const HEAP_MEGABYTES = 128;
const READY = 'ready';

/** Starts the thread that runs scripts. It does not keep the process alive. */
export function startScriptThread<Request, Reply>({
  onReady,
  onReply,
  onFailed,
}: ThreadEvents<Reply>): Thread<Request> {
  const worker = new Worker(new URL('../script-thread-main.js', import.meta.url), {
    // The worker needs none of the main thread's source maps, loaders and coverage.
    execArgv: [],
    env: {},
    workerData: readLua(),
    resourceLimits: { maxOldGenerationSizeMb: HEAP_MEGABYTES },
  });
  worker.unref();
  let hasEnded = false;
  const failed = (reason: string): void => {
    if (!hasEnded) onFailed(reason);
    hasEnded = true;
  };
  worker.on('message', (message: Reply | typeof READY) => {
    if (hasEnded) return;
    if (message === READY) onReady();
    else onReply(message);
  });
  worker.on('error', ({ message }) => failed(message));
  worker.on('exit', () => failed('it ended'));
  return {
    post: (request) => worker.postMessage(request),
    end: () => {
      hasEnded = true;
      void worker.terminate();
    },
  };
}

/** Runs in the thread. `begin` gets Lua's WebAssembly and returns the function that answers each request. */
export function answerNode<Request, Reply>(begin: (lua: Uint8Array) => (request: Request) => Reply): void {
  const answer = begin(workerData as Uint8Array);
  parentPort?.on('message', (request: Request) => parentPort?.postMessage(answer(request)));
  parentPort?.postMessage(READY);
}
