import test from 'ava';
import { WATCH_LIMITS } from '../../src/model/limits.js';
import type { LogsRequest } from '../../src/watch/member-logs.js';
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

test('a watcher that arrives while the logs are asked for other prefixes misses no key of its own', (t) => {
  const log = ['a:key', 'b:key'];
  const pending: (() => void)[] = [];
  const delivered: string[] = [];
  const pageOf = ({ prefixes, after }: LogsRequest) => {
    const lsnOf = (name: string) => log.indexOf(name) + 1;
    const isAsked = (name: string) => prefixes.some((prefix) => name.startsWith(`${Buffer.from(prefix)}`));
    const names = log.filter((name) => isAsked(name) && lsnOf(name) > after[0]);
    return { names, lsns: names.map(lsnOf), reachLsn: log.length, endLsn: log.length, erasedLsn: 0 };
  };
  const loop = new WatchLoop(
    {
      logs: {
        pages: (request: LogsRequest, done: (pages: unknown[]) => void) => pending.push(() => done([pageOf(request)])),
        lastEndOf: () => log.length,
        longPollLogs: () => {},
      },
      reads: {
        read: (_: number, keys: { end: number }[], __: unknown, done: () => void) => {
          for (const key of keys) key.end = 1;
          done();
        },
      },
      answers: {
        tokens: { members: [1] },
        sendVersions: (_: unknown, versions: { name: string }[]) => delivered.push(...versions.map(({ name }) => name)),
      },
      timers: { start: (_: number, run: () => void) => pending.push(run) },
      turn: { nowMs: 0 },
      limits: WATCH_LIMITS,
      keysRead: { value: 0 },
    } as never,
    0,
  );
  const arrive = (prefix: string) =>
    loop.add({ prefix, positions: [0, LISTING_DONE], isListing: false, request: { due: [] } } as never);

  arrive('a:');
  pending.shift()?.();
  arrive('b:');
  while (pending.length !== 0) pending.shift()?.();
  t.deepEqual(delivered, log);
});
