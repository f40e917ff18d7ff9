import test from 'ava';
import type { Clock } from '../../src/ports/clock.js';
import type { Timers } from '../../src/ports/timers.js';
import { Turn } from '../../src/ports/turn.js';

test('reading the cached clock at the end of an event-loop turn schedules no more work and caches no stale time', (t) => {
  const due: (() => void)[] = [];
  let nowMs = 1;
  const timers = { endOfTurn: (end: () => void) => due.push(end) } as unknown as Timers;
  const turn = new Turn(timers, { monotonicMs: () => nowMs, wallMs: () => nowMs } as Clock);
  const seen: number[] = [];
  turn.addStage(() => seen.push(turn.nowMs, turn.wallMs));
  turn.wake();
  due.pop()?.();
  t.deepEqual([seen, due], [[1, 1], []]);
  nowMs = 2;
  t.deepEqual([turn.nowMs, turn.wallMs, due.length], [2, 2, 1]);
});

test('the start of a time to live is read once in a turn', (t) => {
  const due: (() => void)[] = [];
  let readings = 0;
  const timers = { endOfTurn: (end: () => void) => due.push(end) } as unknown as Timers;
  const turn = new Turn(timers, { monotonicMs: () => 1, wallMs: () => 1, beginMs: () => ++readings });
  t.deepEqual([turn.beginMs, turn.beginMs], [1, 1]);
  due.pop()?.();
  t.is(turn.beginMs, 2);
});
