import test from 'ava';
import { Activity, type Sample } from '../../src/inspection/activity.js';
import { keyInDatabase } from '../../src/inspection/named-key.js';

function sampleOf(name: string, weight = 1): Sample {
  const key = keyInDatabase(0, Buffer.from(name));
  return { key, clientKey: 'shop', operation: 'get', isWrite: false, weight, tookMs: 2 };
}

test('a hot key is found among many cold ones, which are not reported', (t) => {
  const activity = new Activity(0);
  for (let at = 0; at < 5000; at++) activity.addSample(sampleOf(at % 50 === 0 ? 'hot' : `cold:${at}`, 10), 1);
  const { keys, clients } = activity.report(2000);
  t.deepEqual(keys, [{ database: 0, key: btoa('hot'), operations: 1000, writes: 0, timeMs: 2000 }]);
  t.like(clients[0], { clientKey: 'shop', operations: 50_000, byOperation: { get: 50_000 } });
});

test('a report of activity covers the last five to ten seconds', (t) => {
  const activity = new Activity(0);
  activity.addSample(sampleOf('early'), 4000);
  activity.addSample(sampleOf('late'), 6000);
  const reportAt = (nowMs: number): unknown[] => {
    const { windowMs, keys } = activity.report(nowMs);
    return [windowMs, ...keys.map(({ key }) => atob(key))];
  };
  t.deepEqual(reportAt(9000), [9000, 'early', 'late']);
  t.deepEqual(reportAt(11_000), [6000, 'late']);
  t.deepEqual(reportAt(62_000), [7000]);
});

test('long keys and invented error codes take bounded memory', (t) => {
  const activity = new Activity(0);
  activity.addSample(sampleOf('k'.repeat(4000)), 1);
  for (let at = 0; at < 100; at++) activity.addError('shop', `CODE${at}`, 1);
  const { keys, clients } = activity.report(2);
  t.like(keys[0], { key: btoa('k'.repeat(256)), isCut: true });
  t.deepEqual([Object.keys(clients[0].errors).length, clients[0].errors.other], [17, 84]);
});
