import test from 'ava';
import { RepeatedWarnings } from '../../src/platform/telemetry/repeated-warnings.js';
import type { LogFields } from '../../src/ports/telemetry.js';

function capture(): { warn(event: string, fields: LogFields): void; endMinute(): void; take(): LogFields[] } {
  const lines: LogFields[] = [];
  const timers: (() => void)[] = [];
  const start = (_delayMs: number, callback: () => void): object => ({ place: timers.push(callback) });
  const warnings = new RepeatedWarnings({ start }, (_level, event, fields) => lines.push({ event, ...fields }));
  return {
    warn: (event, fields) => warnings.log('warn', event, fields),
    endMinute: () => {
      for (const callback of timers.splice(0)) callback();
    },
    take: () => lines.splice(0),
  };
}

test('a warning that goes on is logged three times, then once a minute, and at once again after a quiet minute', (t) => {
  const { warn, endMinute, take } = capture();
  const line = { event: 'peer-link-reset', peer: 2 };
  const minuteWith = (warnings: number): LogFields[] => {
    for (let count = 0; count < warnings; count++) warn(line.event, { peer: 2 });
    endMinute();
    return take();
  };
  t.deepEqual(minuteWith(1200), [line, line, line, { ...line, repeated: 1197 }]);
  t.deepEqual(minuteWith(1200), [{ ...line, repeated: 1200 }]);
  t.deepEqual(minuteWith(0), []);
  t.deepEqual(minuteWith(1), [line]);
});

test('a flood of one warning hides none about another peer, host, reason or event', (t) => {
  const { warn, take } = capture();
  for (const host of ['10.0.0.1', '[::1]']) {
    for (let session = 0; session < 50; session++)
      warn('session-refused', { session, remote: `${host}:${40_000 + session}`, tookMs: session, reason: 'key' });
  }
  t.is(take().length, 6);
  warn('session-refused', { session: 1, remote: '10.0.0.2:40001', tookMs: 1, reason: 'key' });
  warn('session-refused', { session: 1, remote: '10.0.0.1:40001', tookMs: 1, reason: 'limit' });
  warn('session-silent', { session: 1, remote: '10.0.0.1:40001', tookMs: 1, reason: 'key' });
  for (let peer = 1; peer <= 100; peer++) warn('member-silent', { peer });
  t.is(take().length, 103);
});

test('warnings that all differ are bounded for each event, and the rest are counted', (t) => {
  const { warn, endMinute, take } = capture();
  for (let count = 0; count < 1000; count++) warn('script', { message: `job ${count}` });
  t.is(take().length, 600);
  endMinute();
  t.deepEqual(take(), [{ event: 'script', message: 'job 999', repeated: 400 }]);
  warn('script', { message: 'job 1000' });
  t.is(take().length, 1);
});
