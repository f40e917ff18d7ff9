import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from '@memdb/client';
import test from 'ava';
import { startCluster } from '../../../src/cli/testing.js';

const [COUNTERS, CALLERS] = [1_000_000, 2000];

test('after half a million counters have expired, and as many are deleted, nine tenths of their memory and disk are free', async (t) => {
  // Each assertion starts this time anew, so it bounds a stall and the wait for free memory, but not the rate of the calls.
  t.timeout(900_000);
  const cluster = await startCluster({ nodes: 3 });
  t.teardown(() => cluster.stop());
  await using db = await connect(cluster.clientUrl, { timeoutMs: 60_000 });
  const sizes = async (): Promise<number[]> => {
    const reports = await Promise.all([1, 2, 3].map((node) => db.admin.status(node)));
    return reports.flatMap(({ storage }) =>
      ['accountedBytes', 'logBytesOnDisk'].map((name) => (storage as Record<string, number>)[name]),
    );
  };
  const forHalf = (call: (number: number) => Promise<unknown>): Promise<unknown> =>
    Promise.all(
      Array.from({ length: CALLERS }, async (_, first) => {
        for (let number = first; number < COUNTERS / 2; number += CALLERS) {
          await call(number);
          if (first === 0) t.pass();
        }
      }),
    );
  const [empty, beganMs] = [await sizes(), Date.now()];
  await forHalf((number) => db.counter(`user:${number}`).add(1n, { consistency: 'all' }));
  const expiresAt = new Date(Date.now() + 2 * (Date.now() - beganMs));
  await forHalf((number) => db.counter(`day:${number}`, { expiresAt }).add(1n, { consistency: 'all' }));
  const full = await sizes();
  await forHalf((number) => db.counter(`user:${number}`).delete());
  const endedMs = Math.max(Date.now(), expiresAt.getTime());
  let left = full;
  t.teardown(() =>
    t.log(`memory and disk of each node: ${empty} empty, ${full} full, ${left} after ${Date.now() - endedMs} ms`),
  );
  while (left.some((bytes, at) => bytes - empty[at] > (full[at] - empty[at]) / 10))
    left = await sleep(1000).then(sizes);
  t.true((await db.counters().next()).done);
});
