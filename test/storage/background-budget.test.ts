import test from 'ava';
import type { Timers } from '../../src/ports/timers.js';
import { BackgroundBudget } from '../../src/storage/log/background-budget.js';

function budgetWithTasks(slicesByName: Record<string, number>) {
  const due: (() => void)[] = [];
  const timers = { start: (_: number, run: () => void) => due.push(run), stop: () => due.pop() };
  const budget = new BackgroundBudget(timers as unknown as Timers, { monotonicMs: () => 0, wallMs: () => 0 });
  const slices: string[] = [];
  for (const name of Object.keys(slicesByName)) {
    const task = (units: number) => slices.push(`${name} ${units}`) > 0 && --slicesByName[name] > 0;
    budget.add(task);
    budget.add(task);
  }
  return { budget, due, slices };
}

test('background tasks take turns in one slice after each pause, and no timer runs without one', (t) => {
  const { due, slices } = budgetWithTasks({ compaction: 3, scrub: 1 });
  for (let pauses = 0; due.length !== 0; pauses++) {
    t.deepEqual([due.length, slices.length], [1, pauses]);
    due.pop()?.();
  }
  t.deepEqual(slices, ['compaction 3000', 'scrub 3000', 'compaction 3000', 'compaction 3000']);
});

test('appends earn background work in proportion, up to a bound, until the store stops', (t) => {
  const { budget, due, slices } = budgetWithTasks({ compaction: 9 });
  budget.onAppended(1, 0);
  budget.onAppended(100, 10 * 1024);
  budget.onAppended(100_000, 0);
  budget.stop();
  budget.onAppended(100, 0);
  t.deepEqual([slices, due], [['compaction 610', 'compaction 6000'], []]);
});

test('a task that a caller waits for gets longer slices, but no more from appends', (t) => {
  const { budget, due, slices } = budgetWithTasks({ compaction: 1 });
  budget.addAwaited((units) => slices.push(`index ${units}`) > 0);
  for (const _ of [1, 2]) due.pop()?.();
  budget.onAppended(100, 0);
  t.deepEqual(slices, ['compaction 3000', 'index 12000', 'index 600']);
});
