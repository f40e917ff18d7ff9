import test from 'ava';
import { WATCH_LIMITS } from '../../src/model/limits.js';
import { WatchLoop } from '../../src/watch/watch-loop.js';
import { LISTING_DONE } from '../../src/watch/watch-tokens.js';

test('a watcher that arrives while a key is being read is answered from a later read', (t) => {
  const timers: (() => void)[] = [];
  const reads: (() => void)[] = [];
  const answered: string[] = [];
  const page = { names: ['key'], lsns: [2], reachLsn: 2, endLsn: 2, erasedLsn: 0 };
  const loop = new WatchLoop(
    {
      logs: {
        pages: (_: unknown, done: (pages: unknown[]) => void) => done([page]),
        lastEndOf: () => 2,
        longPollLogs: () => {},
      },
      reads: {
        read: (_: number, [key]: { end: number }[], __: unknown, done: () => void) => {
          key.end = 1;
          reads.push(done);
        },
      },
      answers: { tokens: { members: [1] }, sendVersions: ({ name }: { name: string }) => answered.push(name) },
      timers: { start: (_: number, run: () => void) => timers.push(run) },
      turn: { nowMs: 0 },
      limits: WATCH_LIMITS,
      keysRead: { value: 0 },
    } as never,
    0,
  );
  const arrive = (name: string) =>
    loop.add({ name, prefix: '', positions: [1, LISTING_DONE], isListing: false, request: { due: [] } } as never);

  arrive('early');
  timers.shift()?.();
  arrive('late');
  reads.shift()?.();
  t.deepEqual(answered, ['early']);
  timers.shift()?.();
  reads.shift()?.();
  t.deepEqual(answered, ['early', 'late']);
});
