import { performance } from 'node:perf_hooks';
import { MessageChannel, type MessagePort, receiveMessageOnPort, workerData } from 'node:worker_threads';
import type { LuaPort, LuaThreadEvents } from '../ports/lua.js';
import type { Thread } from '../ports/thread.js';
import { readLua } from './lua-file.js';
import { serveRequestsInWorker, startWorkerThread } from './worker-thread.js';

/** Limits of the thread's JavaScript heap; Lua has its own memory. A command that needs more ends the thread. */
const RESOURCE_LIMITS = { maxOldGenerationSizeMb: 4096, maxYoungGenerationSizeMb: 96 };
/**
 * After answering a script's query, the main thread blocks up to `NEXT_QUERY_WAIT_MS` for the next one, and repeats
 * this for up to `QUERY_ANSWERING_SLICE_MS`. With only one answer per event loop iteration, a command that reads
 * many pages would crawl on a busy node.
 */
const [NEXT_QUERY_WAIT_MS, QUERY_ANSWERING_SLICE_MS] = [0.1, 2];
/** Indexes of the query counter and the answer counter in the shared array `ThreadData.counts`. */
const [QUERY_COUNT_INDEX, ANSWER_COUNT_INDEX] = [0, 1];

interface ThreadData {
  readonly lua: Uint8Array;
  /** The channel for the script thread's queries and the main thread's answers. */
  readonly port: MessagePort;
  /** Number of queries and of answers so far, in shared memory. Each thread waits on the other's count. */
  readonly counts: Int32Array;
}

export function createSystemLuaPort<Request, Reply, Query, Answer>(): LuaPort<Request, Reply, Query, Answer> {
  return { read: readLua, startThread };
}

/** Starts a thread for long commands and scripts. It does not keep the process alive. */
function startThread<Request, Reply, Query, Answer>(events: LuaThreadEvents<Reply, Query, Answer>): Thread<Request> {
  const { port1: port, port2 } = new MessageChannel();
  const counts = new Int32Array(new SharedArrayBuffer(8));
  const thread = startWorkerThread<Request, Reply>(new URL('../script-thread-main.js', import.meta.url), events, {
    workerData: { lua: readLua(), port: port2, counts } satisfies ThreadData,
    transferList: [port2],
    resourceLimits: RESOURCE_LIMITS,
  });
  let hasEnded = false;
  const end = (): void => {
    hasEnded = true;
    port.close();
    void thread.end();
  };
  const answer = (first: Query): void => {
    if (hasEnded) return;
    const untilMs = performance.now() + QUERY_ANSWERING_SLICE_MS;
    try {
      for (let next: { message: Query } | undefined = { message: first }; next; next = receiveMessageOnPort(port)) {
        port.postMessage(events.onQuery(next.message));
        const answered = incrementAndNotify(counts, ANSWER_COUNT_INDEX);
        if (performance.now() > untilMs) return;
        Atomics.wait(counts, QUERY_COUNT_INDEX, answered, NEXT_QUERY_WAIT_MS);
      }
    } catch (error) {
      end();
      events.onFailed(error as Error);
    }
  };
  // Deferred: otherwise the port would deliver one query after another and starve the event loop.
  port.on('message', (query: Query) => setImmediate(answer, query)).unref();
  return { post: thread.post, end };
}

/**
 * The entry point of the script worker thread. `begin` gets Lua's WebAssembly and a function that queries the main
 * thread, and returns the handler for script requests.
 */
export function serveScriptRequests<Request, Reply, Query, Answer>(
  begin: (lua: Uint8Array, queryMainThread: (query: Query) => Answer) => (request: Request) => Reply,
  movedOf: (reply: Reply) => ArrayBuffer[],
): void {
  const { lua, port, counts } = workerData as ThreadData;
  const queryMainThread = (query: Query): Answer => {
    port.postMessage(query);
    const before = (incrementAndNotify(counts, QUERY_COUNT_INDEX) - 1) | 0;
    while (Atomics.load(counts, ANSWER_COUNT_INDEX) === before) Atomics.wait(counts, ANSWER_COUNT_INDEX, before);
    return receiveMessageOnPort(port)?.message;
  };
  serveRequestsInWorker(begin(lua, queryMainThread), movedOf);
}

/** Counts a message, and wakes the thread that waits for it. Returns the new count. */
function incrementAndNotify(counts: Int32Array, index: number): number {
  const count = (Atomics.add(counts, index, 1) + 1) | 0;
  Atomics.notify(counts, index);
  return count;
}
