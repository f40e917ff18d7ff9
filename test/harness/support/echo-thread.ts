import { parentPort } from 'node:worker_threads';
import { serveRequestsInWorker } from '../../../src/platform/worker-thread.js';

/** A thread that answers each word with itself, except for the words that name a fault. */
serveRequestsInWorker((word: string): unknown => {
  if (word === 'throw') throw new Error('thrown');
  if (word === 'lose') dropNextReply();
  if (word !== 'too deep') return word;
  // With a larger stack than the main thread, this one can write a message that the main thread cannot read.
  let nested: unknown[] = [];
  for (let depth = 0; depth < 30_000; depth++) nested = [nested];
  return nested;
});

function dropNextReply(): void {
  const port = parentPort as NonNullable<typeof parentPort>;
  const { postMessage } = port;
  port.postMessage = () => {
    port.postMessage = postMessage;
  };
}
