import test from 'ava';
import { startWorkerThread } from '../../src/platform/worker-thread.js';

/** Sends all words at once. Resolves with the replies, followed by the failure if there is one. */
function echo(...words: string[]): Promise<unknown[]> {
  return new Promise((resolve) => {
    const replies: unknown[] = [];
    const thread = startWorkerThread(
      new URL('../harness/support/echo-thread.js', import.meta.url),
      {
        onReady: () => {},
        onReply: (reply) => {
          replies.push(reply);
          if (reply === words.at(-1)) void thread.end().then(() => resolve(replies));
        },
        onFailed: ({ message }) => resolve([...replies, `failed: ${message}`]),
      },
      { resourceLimits: { stackSizeMb: 32 } },
    );
    thread.keepAlive(true);
    for (const word of words) thread.post(word);
  });
}

test('a worker thread replies in request order, and reports a failure if a reply is lost', async (t) => {
  const [whole, unreadable, lost, thrown] = await Promise.all([
    echo('a', 'b', 'c'),
    echo('a', 'too deep', 'c'),
    echo('a', 'lose', 'c'),
    echo('a', 'b', 'throw', 'c'),
  ]);
  t.deepEqual(whole, ['a', 'b', 'c']);
  t.regex(unreadable.join(), /^a,failed: a reply of the thread cannot be read: [^,]+$/);
  t.deepEqual(lost, ['a', 'failed: reply 2 of the thread is missing']);
  t.deepEqual(thrown, ['a', 'b', 'failed: thrown']);
});
