import test from 'ava';
import { MemoryLimit } from '../../src/storage/memory-limit.js';
import { NullTelemetry } from '../harness/support/null-telemetry.js';

/** A limit of 3,200 bytes, of which a thirty-second is 100, with segments of 10. */
function limitOf(accounted: number, live: number, evicts = false) {
  const state = { accounted, live, trees: 0, nowMs: 0, isReleasingPages: false };
  const compactor = { isFreeing: true, canFree: true, outputBytes: 0 };
  const bounds = { memoryBytesMax: 3200, entriesMax: 0 };
  let hasStarted = false;
  const limit = new MemoryLimit({
    ...{ bounds, evicts, compactor, telemetry: new NullTelemetry() },
    clock: { monotonicMs: () => state.nowMs, wallMs: () => 0 },
    segmentBytes: () => 10,
    accountedBytes: () => (hasStarted ? state.accounted : 0),
    liveBytes: () => state.live,
    yieldingBytes: () => state.trees,
    isReleasingPages: () => state.isReleasingPages,
  });
  hasStarted = !limit.delaysWrites;
  const verdict = (): string => (limit.refuses(1) ? 'refused' : limit.delaysWrites ? 'waits' : 'taken');
  return { state, compactor, bounds, limit, verdict };
}

test('dead records delay a write, and refuse it only if no compaction can free them', (t) => {
  const { state, compactor, verdict } = limitOf(3199, 2500);
  t.is(verdict(), 'taken');
  state.accounted = 3201;
  t.is(verdict(), 'waits');
  compactor.canFree = false;
  t.is(verdict(), 'refused');
});

test('live data at the limit refuses a write at once, unless the trees of names can make room', (t) => {
  const { state, verdict } = limitOf(3300, 3200);
  t.is(verdict(), 'refused');
  state.trees = 50;
  t.is(verdict(), 'waits');
});

test('while a backup holds the segments, writes go a little beyond the limit, and replication further', (t) => {
  const { state, compactor, limit } = limitOf(3300, 2500);
  compactor.isFreeing = false;
  const delays = (accounted: number): boolean[] => {
    state.accounted = accounted;
    return [limit.delaysWrites, limit.delaysReplication];
  };
  t.deepEqual([3300, 3301, 3421].map(delays), [
    [false, false],
    [true, false],
    [true, true],
  ]);
});

test('replication waits with writes that have waited for long, until those have had their turn', (t) => {
  const { state, limit } = limitOf(3250, 2500);
  const delaysAt = (nowMs: number): boolean[] => {
    state.nowMs = nowMs;
    return [limit.delaysWrites, limit.delaysReplication];
  };
  t.deepEqual(delaysAt(0), [true, false]);
  t.deepEqual(delaysAt(100), [true, true]);
  state.accounted -= 20;
  limit.onFreed(20);
  t.true(limit.delaysReplication);
  t.deepEqual(delaysAt(120), [false, false], 'one compaction lets the writes go on, above the limit');
  state.accounted += 11;
  t.deepEqual(delaysAt(130), [true, false]);
});

test('writes that are larger than what a compaction frees do not raise the memory for ever', (t) => {
  const { state, limit } = limitOf(3250, 2500);
  let [writes, peak] = [0, 0];
  for (state.nowMs = 0; state.nowMs < 30_000; state.nowMs += 20) {
    if (!limit.delaysWrites) [writes, state.accounted] = [writes + 1, state.accounted + 40];
    peak = Math.max(peak, state.accounted);
    if (state.nowMs % 60 !== 0) continue;
    state.accounted -= 10;
    limit.onFreed(10);
  }
  t.true(peak <= 3200 + 100 + 20 + 2 * 40, `${peak}`);
  t.true(writes > 100);
});

test('replication waits for pages that are about to be freed, although they still count as live', (t) => {
  const { state, compactor, limit } = limitOf(3600, 3600);
  Object.assign(compactor, { canFree: false, isFreeing: false });
  t.false(limit.delaysReplication);
  state.isReleasingPages = true;
  t.true(limit.delaysReplication);
});

test('after the limit was lowered, writes get half of what each compaction frees', (t) => {
  const { state, bounds, limit, verdict } = limitOf(3000, 1000);
  bounds.memoryBytesMax = 2000;
  let written = 0;
  while (state.accounted > 2000) {
    for (; verdict() === 'taken'; written++) state.accounted++;
    state.accounted -= 100;
    limit.onFreed(100);
  }
  t.true(written > 800 && written < 1000, `${written}`);
});

test('only live data makes a store short of memory, unless it evicts', (t) => {
  t.deepEqual(
    [limitOf(3200, 2560), limitOf(3200, 2750), limitOf(2300, 100, true)].map(({ limit }) => limit.isShort),
    [false, true, true],
  );
});
