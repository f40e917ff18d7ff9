import { decodeLockLine, type LockEdit, lockEditCommand, lockTag } from '@memdb/protocol';
import test from 'ava';
import { SimRandom } from '../harness/simulator/world/sim-random.js';
import { failureOf, pass, withClient } from './support/client-stage.js';

test('a free lock takes two changes and no script, except in a cluster of format 8', async (t) => {
  for (const [format, expected] of [
    [9, [2, 0]],
    [8, [0, 2]],
  ] as const)
    await withClient({ nodes: 1, formats: new Map([['n1', format]]) }, async (db, cluster) => {
      await (await db.lock('a')).release();
      const counts = ['change', 'execute'].map(
        (operation) =>
          cluster.ports('n1').telemetry.metric('operations_total', { operation, consistency: 'serial' }) ?? 0,
      );
      t.deepEqual(counts, [...expected]);
    });
});

test('a call that follows an unawaited release or an aborted wait finds the lock free', (t) =>
  withClient({}, async (db, cluster) => {
    void (await db.lock('a')).release();
    const next = await db.tryLock('a');
    t.truthy(next);
    await next?.release();
    const stopper = new AbortController();
    const aborted = failureOf(db.lock('a', { signal: stopper.signal }));
    stopper.abort();
    t.regex(await aborted, /^aborted/);
    await pass(cluster, 50);
    t.false(await db.contains('a'));
  }));

test('calls that join one without a line get the lock after it, in their order', (t) =>
  withClient({}, async (db, cluster) => {
    for (const delayMs of [0, 50]) {
      const order: number[] = [];
      const takeTurn = async (place: number): Promise<void> => {
        await using _lock = await db.lock(`after ${delayMs}`);
        order.push(place);
        await pass(cluster, 100);
        order.push(place);
      };
      const first = takeTurn(0);
      if (delayMs !== 0) await pass(cluster, delayMs);
      await Promise.all([first, takeTurn(1), takeTurn(2)]);
      t.deepEqual(order, [0, 0, 1, 1, 2, 2]);
    }
  }));

test('a thousand locks take turns at slow nodes, and hold up no renewal, try or time limit', (t) =>
  withClient({}, async (db, cluster) => {
    const held = await db.lock('held', { leaseMs: 5000 });
    for (const name of cluster.names) cluster.world.network.link(name, 'client').detour(700);
    let granted = 0;
    const burst = Array.from({ length: 1000 }, async (_, at) => {
      await using _lock = await db.lock(`burst:${at}`);
      granted++;
    });
    const impatient = failureOf(db.lock('impatient', { timeoutMs: 1000 }));
    t.deepEqual(
      (await Promise.all(['tried', 'burst:999'].map((name) => db.tryLock(name, { timeoutMs: 8000 })))).map(Boolean),
      [true, false],
    );
    t.regex(await impatient, /^timeout not-applied/);
    await pass(cluster, 10_000);
    t.true(held.isHeld());
    t.true(granted > 64 && granted < 200, `${granted} granted`);
    cluster.world.network.heal();
    const healedMs = cluster.world.nowMs;
    await Promise.all(burst);
    t.true(cluster.world.nowMs - healedMs < 3000, 'the limit has not grown again');
  }));

test('waits that end before their joins were sent send nothing', (t) =>
  withClient({}, async (db, cluster) => {
    const stopper = new AbortController();
    const before = db.stats.operations;
    const waits = Array.from({ length: 1000 }, (_, at) => failureOf(db.lock(`${at}`, { signal: stopper.signal })));
    stopper.abort();
    await Promise.all(waits);
    await pass(cluster, 1000);
    t.is(db.stats.operations - before, 2 * 64);
  }));

test('the script and the edits of a node make the same lines, also in turns', (t) =>
  withClient({ nodes: 1 }, async (db) => {
    const random = new SimRandom(1);
    const [scripted, mixed] = [Buffer.from('scripted'), Buffer.from('mixed')];
    const lineOf = async (key: Uint8Array): Promise<unknown> => {
      const value = await db.getBytes(key);
      return value && decodeLockLine(value);
    };
    for (let step = 0; step < 200; step++) {
      const edits = Array.from({ length: random.pick([1, 1, 3]) }, (): LockEdit => {
        const [holder, nonce] = [random.pick(['a', 'b', 'c']).repeat(21), random.pick(['m', 'n']).repeat(14)];
        const ticket = { holder, nonce, leaseMs: 600_000, at: 1_800_000_000_000, tag: lockTag(mixed) };
        return { verb: random.pick(['join', 'take', 'renew', 'leave', 'leave', 'evict'] as const), ticket };
      });
      await db.relayCommands(scripted, [lockEditCommand(scripted, edits)], true);
      if (random.chance(0.3)) await db.relayCommands(mixed, [lockEditCommand(mixed, edits)], true);
      else await db.admin.editLock(mixed, edits);
      t.deepEqual(await lineOf(mixed), await lineOf(scripted));
    }
  }));
