import test from 'ava';
import { Deadlines } from '../../../src/migrate/follow/deadlines.js';

test('a key counts as missed if its expiry was held only after it had passed', (t) => {
  const missed = [7000, 20_000].map((resumedMs) => {
    let nowMs = 0;
    const deadlines = new Deadlines(() => nowMs);
    deadlines.set('key', undefined, 10_000);
    nowMs = resumedMs;
    for (const { id, field, realMs } of deadlines.takeNear()) deadlines.set(id, field, realMs);
    return deadlines.takeMissed();
  });
  t.deepEqual(missed, [[], ['key']]);
});
