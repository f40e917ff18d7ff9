import test from 'ava';
import { TimedLine, WaitingTickets } from '../../../src/server/locks/timed-line.js';

test('a lease counts from the first sight of a nonce only if that version was decided', (t) => {
  const versionOf = (counter: number, nonce: string) => ({
    tickets: [{ holder: 'h', nonce, leaseMs: 1000, tag: 7 }],
    stamp: { counter, node: 1 },
  });
  const lapsesAfter = (counter: number, nonce: string): number | undefined => {
    const line = new TimedLine(7, new WaitingTickets());
    line.show(versionOf(1, 'seen'), true, 0);
    line.confirm(versionOf(counter, nonce), 500);
    return [1199, 1200, 1699, 1700, 9000].find((ms) => line.lapsed(ms).length !== 0);
  };
  t.deepEqual([lapsesAfter(1, 'seen'), lapsesAfter(3, 'seen'), lapsesAfter(2, 'other')], [1200, 1700, undefined]);
});
