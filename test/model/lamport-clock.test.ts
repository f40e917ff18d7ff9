import { STAMP_WINDOW } from '@memdb/protocol';
import test from 'ava';
import {
  CLIENT_COUNTER_JUMP_MAX,
  CLIENT_COUNTER_MAX,
  LamportClock,
  TIMESTAMPS_PER_LEASE,
} from '../../src/model/lamport-clock.js';

function leased(start: number): { clock: LamportClock; marks: number[]; grant: () => void } {
  const marks: number[] = [];
  let granted: (() => void) | undefined;
  const clock = new LamportClock({
    nowMs: () => 0,
    start,
    lease: (mark, done) => {
      marks.push(mark);
      granted = done;
    },
  });
  return {
    clock,
    marks,
    grant: () => {
      const done = granted;
      granted = undefined;
      done?.();
    },
  };
}

test('the clock issues no timestamp before its reservation of that timestamp is on disk', (t) => {
  const { clock, grant } = leased(100);
  t.is(clock.next(0), 0);
  t.false(clock.canIssueTimestamp);
  grant();
  t.is(clock.next(0), 101);
});

test('stamps strictly increase, and exceed every observed counter and the requested minimum', (t) => {
  const { clock, grant } = leased(0);
  clock.extendLease();
  grant();
  const first = clock.next(0);
  clock.observe(500);
  const second = clock.next(10);
  const third = clock.next(900);
  t.true(first < second && second > 500 && third > 900);
});

test('a restarted clock resumes after its reserved range, above every timestamp that it issued before', (t) => {
  const { clock, marks, grant } = leased(7);
  clock.extendLease();
  grant();
  let last = 0;
  for (let index = 0; index < 1000; index++) last = clock.next(0);
  const restarted = leased(marks[0]);
  restarted.clock.extendLease();
  restarted.grant();
  t.true(restarted.clock.next(0) > last);
});

test('the clock reserves more timestamps well before its reserved range is used up', (t) => {
  const { clock, marks, grant } = leased(0);
  clock.extendLease();
  grant();
  clock.next(TIMESTAMPS_PER_LEASE / 2 + 1);
  t.is(marks.length, 2);
  t.true(clock.next(0) > 0);
});

test('after jumping past its reserved range, the clock issues no timestamp until a new range is on disk', (t) => {
  const { clock, grant } = leased(0);
  clock.extendLease();
  grant();
  clock.observe(TIMESTAMPS_PER_LEASE * 3);
  t.is(clock.next(0), 0);
  grant();
  t.is(clock.next(0), TIMESTAMPS_PER_LEASE * 3 + 1);
});

test('a client cannot move the clock beyond 2^52 or by more than 2^32 at a time', (t) => {
  const { clock } = leased(1000);
  t.true(clock.observeClientCounter(1000 + CLIENT_COUNTER_JUMP_MAX));
  t.false(clock.observeClientCounter(1001 + 2 * CLIENT_COUNTER_JUMP_MAX));
  t.is(clock.current, 1000 + CLIENT_COUNTER_JUMP_MAX);
  const high = leased(CLIENT_COUNTER_MAX - 10).clock;
  t.false(high.observeClientCounter(CLIENT_COUNTER_MAX));
  t.true(high.observeClientCounter(CLIENT_COUNTER_MAX - 1));
});

test('repeats raise the clocks of a cluster by one window a second, whichever nodes get them', (t) => {
  let nowMs = 0;
  const clocks = [0, 1, 2].map(() => new LamportClock({ start: 0, lease: () => {}, nowMs: () => nowMs }));
  for (; nowMs < 1_000_000; nowMs += 100)
    for (const clock of clocks)
      while (clock.jumpTo(clock.current + STAMP_WINDOW)) for (const other of clocks) other.observe(clock.current);
  t.is(Math.round(clocks[0].current / STAMP_WINDOW / 10), Math.round((1024 + 1000) / 10));
});
