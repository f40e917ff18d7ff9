import test from 'ava';
import { keyInDatabase } from '../../src/inspection/named-key.js';
import { SLOW_REQUESTS_KEPT, SlowLog } from '../../src/inspection/slow-log.js';

function add(log: SlowLog, tookMs: number, nowMs: number): void {
  const sender = { clientKey: 'shop', protocol: 'redis', address: 'h:1', clientName: '' } as const;
  log.add(tookMs, nowMs, () => ({
    ...sender,
    key: keyInDatabase(0, Buffer.from('k')),
    atMs: 0,
    operation: 'get',
    stages: '',
  }));
}

test('a stall leaves its ten slowest requests in the slow log, and pushes out no others', (t) => {
  const log = new SlowLog();
  add(log, 100, 0);
  for (let at = 0; at < 1000; at++) add(log, 1000 + ((at * 7) % 1000), 5000);
  const times = log.list().map(({ tookMs }) => tookMs);
  t.deepEqual(
    times.sort((one, other) => one - other),
    [100, 1990, 1991, 1992, 1993, 1994, 1995, 1996, 1997, 1998, 1999],
  );
});

test('the slow log keeps its latest requests, newest first', (t) => {
  const log = new SlowLog();
  for (let at = 0; at < 300; at++) add(log, 100, 1000 * at);
  t.deepEqual([log.list().length, log.list()[0].id], [SLOW_REQUESTS_KEPT, 299]);
});
