import test from 'ava';
import { SWEEP_INTERVAL_MS } from '../../src/model/limits.js';
import { WriteLoad } from '../../src/replicas/write-load.js';

const MIB = 1024 * 1024;

/** Runs punctual sweeps while the write with LSN 1 keeps waiting. */
function sweepWhileStuck(load: WriteLoad, times: number): void {
  for (let sweep = 1; sweep <= times; sweep++) load.sweep(1, 100, sweep * SWEEP_INTERVAL_MS);
}

test('admission control refuses writes at a lower backlog when the oldest pending write is overdue', (t) => {
  const load = new WriteLoad();
  load.add(2 * MIB);
  sweepWhileStuck(load, 3);
  t.is(load.refusal(5, 100), undefined);
  sweepWhileStuck(load, 1);
  t.like(load.refusal(5, 100), { code: 'overloaded', outcome: 'not-applied' });
  load.sweep(101, 200, 2 * SWEEP_INTERVAL_MS);
  t.is(load.refusal(5, 100), undefined);
  load.add(3 * MIB);
  t.like(load.refusal(5, 100), { code: 'overloaded' });
  load.remove(5 * MIB);
  t.is(load.refusal(5, 100), undefined);
});

test('a short write is always admitted if it is the only request of its connection', (t) => {
  const load = new WriteLoad();
  load.add(5 * MIB);
  sweepWhileStuck(load, 4);
  t.like(load.refusal(1, 200_000), { code: 'overloaded' });
  t.is(load.refusal(1, 100), undefined);
});

test('a long write that is the only request of its connection is refused only because of other long writes', (t) => {
  const load = new WriteLoad();
  for (let write = 0; write < 5000; write++) load.add(1000);
  // The event loop is late each time, and the first write waits all along.
  for (let sweep = 1; sweep <= 10; sweep++) load.sweep(1, 100, 3 * sweep * SWEEP_INTERVAL_MS);
  t.is(load.refusal(1, 10_000), undefined);
  t.like(load.refusal(2, 10_000), { code: 'overloaded' });
  load.add(300_000);
  t.like(load.refusal(1, 10_000), { code: 'overloaded' });
});

test('one large write that waits for distant replicas does not block the writes of other clients', (t) => {
  const load = new WriteLoad();
  load.add(MIB + 100);
  sweepWhileStuck(load, 100);
  t.is(load.refusal(1, 10_000), undefined);
});

test('a few slow writes, waiting for a disk or a distant replica, cause no refusals', (t) => {
  const load = new WriteLoad();
  load.add(MIB / 2);
  sweepWhileStuck(load, 100);
  t.is(load.refusal(1000, 8 * MIB), undefined);
});

test('the limit on long writes shrinks while the event loop is late, and grows again once it is on time', (t) => {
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
  load.remove(MIB / 2);
  t.is(load.refusal(5, 20_000), undefined);
  load.add(MIB / 2);
  sweep(50, 1);
  t.is(load.refusal(5, 20_000), undefined);
});
