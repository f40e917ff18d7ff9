import { FORMAT_HIGHEST, textBytes } from '@memdb/protocol';
import test from 'ava';
import { libraryClient } from '../harness/simulator/actors/connections.js';
import { TEST_KEYS } from '../harness/support/test-keys.js';
import { failureOf, pass, withClient } from './support/client-stage.js';

test('a free lock takes two changes and no script', (t) =>
  withClient({ nodes: 1 }, async (db, cluster) => {
    await (await db.lock('a')).release();
    const counts = ['change', 'execute'].map(
      (operation) =>
        cluster.ports('n1').telemetry.metric('operations_total', { operation, consistency: 'serial' }) ?? 0,
    );
    t.deepEqual(counts, [2, 0]);
  }));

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

test('the lock script of release 0.8.0 gets one error, on a free lock and on a held one', (t) =>
  withClient({ nodes: 1 }, async (db) => {
    const script = `${'--\n'.repeat(400)}line[#line + 1], places[ticket.holder], count, isChanged = ticket, #line + 1`;
    await db.lock('held');
    for (const name of ['free', 'held']) {
      const command = ['eval', script, '1', name, '[{"verb":"join"}]'].map(textBytes);
      const failure = await failureOf(db.relayCommands(textBytes(name), [command], true));
      t.regex(failure, /^not-supported not-applied.*upgrade the client library/);
    }
    t.false(await db.contains('free'));
  }));

test('a client states the newest format that it knows', (t) =>
  withClient({ nodes: 1 }, async (_, cluster) => {
    const ports = cluster.world.createPorts('admin', true);
    const admin = libraryClient(cluster, ports, { key: TEST_KEYS.admin, role: 'admin' });
    t.like(await admin.admin.connections(1), [{ format: FORMAT_HIGHEST }]);
  }));
