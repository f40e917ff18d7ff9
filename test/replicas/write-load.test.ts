import test from 'ava';
import { SWEEP_INTERVAL_MS } from '../../src/model/limits.js';
import { WriteLoad } from '../../src/replicas/write-load.js';

const MIB = 1024 * 1024;

/** Sweeps on time, during which the write with LSN 1 waits all along. */
function sweepInVain(load: WriteLoad, times: number): void {
  for (let sweep = 1; sweep <= times; sweep++) load.sweep(1, 100, sweep * SWEEP_INTERVAL_MS);
}

test('writes are refused while many wait and the first has waited long, or very many wait', (t) => {
  const load = new WriteLoad();
  load.add(2 * MIB);
  sweepInVain(load, 3);
  t.is(load.refusal(5, 100), undefined);
  sweepInVain(load, 1);
  t.like(load.refusal(5, 100), { code: 'overloaded', outcome: 'not-applied' });
  load.sweep(101, 200, 2 * SWEEP_INTERVAL_MS);
  t.is(load.refusal(5, 100), undefined);
  load.add(3 * MIB);
  t.like(load.refusal(5, 100), { code: 'overloaded' });
  load.take(5 * MIB);
  t.is(load.refusal(5, 100), undefined);
});

test('a short write of a connection with nothing else under way gets in whatever waits', (t) => {
  const load = new WriteLoad();
  load.add(5 * MIB);
  sweepInVain(load, 4);
  t.like(load.refusal(1, 200_000), { code: 'overloaded' });
  t.is(load.refusal(1, 100), undefined);
});

test('a long write of a connection with nothing else under way is refused for other long writes only', (t) => {
  const load = new WriteLoad();
  for (let write = 0; write < 5000; write++) load.add(1000);
  // The event loop is late each time, and the first write waits all along.
  for (let sweep = 1; sweep <= 10; sweep++) load.sweep(1, 100, 3 * sweep * SWEEP_INTERVAL_MS);
  t.is(load.refusal(1, 10_000), undefined);
  t.like(load.refusal(2, 10_000), { code: 'overloaded' });
  load.add(300_000);
  t.like(load.refusal(1, 10_000), { code: 'overloaded' });
});

test('one long value that waits for distant replicas keeps no other client waiting', (t) => {
  const load = new WriteLoad();
  load.add(MIB + 100);
  sweepInVain(load, 100);
  t.is(load.refusal(1, 10_000), undefined);
});

test('a few writes that wait for long, for a disk or a distant replica, refuse nobody', (t) => {
  const load = new WriteLoad();
  load.add(MIB / 2);
  sweepInVain(load, 100);
  t.is(load.refusal(1000, 8 * MIB), undefined);
});

test('while the event loop is late fewer and fewer long writes may wait, and more again once it is on time', (t) => {
  const load = new WriteLoad();
  load.add(MIB / 2);
  let nowMs = 0;
  const sweep = (times: number, lateMs: number): void => {
    for (; times > 0; times--) {
      nowMs += SWEEP_INTERVAL_MS + lateMs;
      load.sweep(nowMs, nowMs, nowMs);
    }
  };
  sweep(3, 50);
  t.is(load.refusal(5, 20_000), undefined);
  sweep(2, 50);
  t.like(load.refusal(5, 20_000), { code: 'overloaded', outcome: 'not-applied' });
  t.is(load.refusal(5, 100), undefined);
  sweep(100, 50);
  load.take(MIB / 2);
  t.is(load.refusal(5, 20_000), undefined);
  load.add(MIB / 2);
  sweep(50, 1);
  t.is(load.refusal(5, 20_000), undefined);
});
