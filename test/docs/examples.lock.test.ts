import { breakLock } from '@memdb/client/tools';
import test from 'ava';
import { lead } from '../../examples/leader.js';
import { acquire } from '../../examples/lock.js';
import { pass, withClient } from '../client/support/client-stage.js';

test('the example lock keeps its token through overlapping renewals, and an aborted wait is an AbortError', (t) =>
  withClient({}, async (db) => {
    const lock = await acquire(db, 'a', { leaseMs: 999.5 });
    const { token } = lock;
    t.deepEqual([await Promise.all([lock.renew(), lock.renew()]), lock.token], [[true, true], token]);
    const stopper = new AbortController();
    const waiting = acquire(db, 'a', { leaseMs: 50, signal: stopper.signal });
    stopper.abort();
    await t.throwsAsync(waiting, { name: 'AbortError' });
    await Promise.all([lock.renew(), lock.release()]);
    t.deepEqual([lock.isHeld(), await db.contains('a')], [false, false]);
  }));

test('the example leader works beyond its lease, and is told when it withdraws or its lock is lost', (t) =>
  withClient({}, async (db, cluster) => {
    const tokens: number[] = [];
    const stopper = new AbortController();
    for (const end of [() => breakLock(db, Buffer.from('a'), 'holder'), () => stopper.abort()]) {
      await lead(db, 'a', { leaseMs: 1000, signal: stopper.signal }, async ({ token, signal }) => {
        await pass(cluster, 2000);
        t.false(signal.aborted);
        tokens.push(token());
        await end();
        await pass(cluster, 400);
        t.true(signal.aborted);
      });
    }
    t.true(tokens[1] > tokens[0]);
    t.false(await db.contains('a'));
  }));
