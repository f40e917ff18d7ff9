import test from 'ava';
import { CommandThreads } from '../../src/redis/proposer/command-threads.js';
import type { LongAnswer, LongQuery, LongResult } from '../../src/redis/proposer/long-call.js';
import { NullTelemetry } from '../harness/support/null-telemetry.js';

const MiB = 2 ** 20;
const DONE = { kind: 'done', reply: new Uint8Array(0), next: undefined, readyKeys: [], pageRuns: [] } as const;

interface Events {
  onQuery(query: LongQuery): LongAnswer;
  onReply(result: LongResult): void;
}

test('commands that read much take turns, and small ones pass them', (t) => {
  /** The threads that have got a command, in that order. The test plays their part. */
  const runs: Events[] = [];
  const outcomes: string[] = [];
  const threads = new CommandThreads({
    lua: { startThread: (events: Events) => ({ post: () => runs.push(events), end: () => {} }) },
    timers: { start: () => ({}), stop: () => {} },
    random: { uint32: () => 0 },
    telemetry: new NullTelemetry(),
    mainThreadFuel: () => 0,
  } as never);
  const page = 'x'.repeat(MiB);
  for (const database of [16, 17, 18, 19]) {
    const facts = { database, replyBytesMax: 64 * MiB };
    const call = { commands: new Uint8Array(1), facts, store: { pages: { read: () => page } } };
    threads.run(call as never, ({ kind }) => outcomes.push(`${database} ${kind}`));
  }
  /** Returns how many MiB the thread has got. */
  const read = (run: number, most: number): number => {
    for (let got = 0; got < most; got++)
      if ((runs[run].onQuery({ kind: 'pages', names: ['page'] }) as string[]).length === 0) return got;
    return most;
  };

  t.deepEqual([read(1, 10), read(0, 60), read(1, 50), read(2, 60), read(3, 1)], [10, 60, 0, 1, 1]);
  for (const run of [1, 2]) runs[run].onReply({ kind: 'stale' });
  runs[3].onReply(DONE);
  t.deepEqual([runs.length, outcomes], [4, ['19 done']]);
  for (const run of [0, 4, 5]) {
    t.is(runs.length, Math.max(4, run + 1));
    if (run !== 0) t.is(read(run, 60), 60);
    runs[run].onReply(DONE);
  }
  t.deepEqual(outcomes, ['19 done', '16 done', '17 done', '18 done']);
});
