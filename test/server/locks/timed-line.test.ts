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

test('a waiter of release 0.5.0 gives no signs of life, so it lapses only once it is the first of its line', (t) => {
  const ticketOf = (holder: string, tag?: number) => ({ holder, nonce: holder, leaseMs: 1000, tag });
  const line = new TimedLine(7, new WaitingTickets());
  const lapsedOf = (tickets: ReturnType<typeof ticketOf>[], fromMs: number): string[] => {
    const version = { tickets, stamp: { counter: 1 + fromMs, node: 1 } };
    line.show(version, true, fromMs);
    line.confirm(version, fromMs + 500);
    return line.lapsed(fromMs + 5000).map(({ holder }) => holder);
  };
  t.deepEqual(lapsedOf([ticketOf('first', 7), ticketOf('older'), ticketOf('newer', 7)], 0), ['first', 'newer']);
  t.deepEqual(lapsedOf([ticketOf('older')], 5000), ['older']);
});
