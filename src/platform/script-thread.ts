import { workerData } from 'node:worker_threads';
import type { Thread, ThreadEvents } from '../ports/thread.js';
import { readLua } from './lua-file.js';
import { answerRequests, startWorkerThread } from './worker-thread.js';

/** Limit of the thread's JavaScript heap; Lua has its own memory. A larger reply ends the thread. */
const HEAP_MEGABYTES = 128;

/** Starts the thread that runs scripts. It does not keep the process alive. */
export function startScriptThread<Request, Reply>(events: ThreadEvents<Reply>): Thread<Request> {
  const options = { workerData: readLua(), resourceLimits: { maxOldGenerationSizeMb: HEAP_MEGABYTES } };
  return startWorkerThread(new URL('../script-thread-main.js', import.meta.url), events, options);
}

/** Runs in the thread. `begin` gets Lua's WebAssembly and returns the function that answers each request. */
export function answerNode<Request, Reply>(begin: (lua: Uint8Array) => (request: Request) => Reply): void {
  answerRequests(begin(workerData as Uint8Array));
}
