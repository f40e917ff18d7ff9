import type { Client, Lock } from '@memdb/client';
import { breakLock, sendCommands } from '@memdb/client/tools';
import test from 'ava';
import { metricSum } from '../harness/simulator/world/sim-anti-entropy.js';
import type { SimCluster } from '../harness/simulator/world/sim-cluster.js';
import { clientOn, cutOff, failureOf, pass, proposerOf, withClient } from './support/client-stage.js';

const LEASE = { leaseMs: 1000 };

function clientsOn(cluster: SimCluster, count: number): Promise<Client[]> {
  return Promise.all(Array.from({ length: count }, (_, index) => clientOn(cluster, `c${index}`)));
}

/** The nodes learn of no lock, as when they have too many. */
function stopTimingOfLocks(cluster: SimCluster): void {
  for (const name of cluster.names) Object.assign(cluster.node(name).store?.changedLocks ?? {}, { add: () => {} });
}

/** How long the call takes from now. */
async function msOf({ world }: SimCluster, call: Promise<unknown>): Promise<number> {
  const beganMs = world.nowMs;
  await call;
  return world.nowMs - beganMs;
}

test('a lock renews itself under one token, and its key is gone after a release that overlaps renewals', (t) =>
  withClient({}, async (db, cluster) => {
    const other = await clientOn(cluster, 'other');
    const lock = await db.lock('a', LEASE);
    const { token } = lock;
    await pass(cluster, 5000);
    t.deepEqual(await Promise.all([lock.renew(), lock.renew()]), [true, true]);
    t.deepEqual([lock.isHeld(), lock.signal.aborted, lock.token], [true, false, token]);
    t.true((await msOf(cluster, other.tryLock('a').then(t.falsy))) < 50);
    const renewal = lock.renew();
    await pass(cluster, 0.01);
    await Promise.all([lock.release(), lock.release()]);
    t.deepEqual([await renewal, lock.isHeld(), lock.signal.aborted], [false, false, true]);
    t.false(await db.contains('a'));
    {
      await using next = await other.tryLock('a');
      t.true((next as Lock).token > token);
    }
    t.false(await db.contains('a'));
  }));

test('waiters for a lock send no polls, and get it in order within a few round trips', (t) =>
  withClient({}, async (db, cluster) => {
    const clients = await clientsOn(cluster, 4);
    const held = await db.lock('a', { leaseMs: 60_000 });
    const order: number[] = [];
    const turns: Promise<void>[] = [];
    for (let place = 0; place < 8; place++) {
      const takeTurn = (lock: Lock): Promise<void> => {
        order.push(place);
        return lock.release();
      };
      turns.push(clients[place % 4].lock('a', LEASE).then(takeTurn));
      await pass(cluster, 50);
    }
    const before = clients[0].stats.operations;
    await pass(cluster, 8000);
    t.is(clients[0].stats.operations, before);
    t.true((await msOf(cluster, Promise.all([held.release(), ...turns]))) < 8 * 30);
    t.deepEqual(order, [0, 1, 2, 3, 4, 5, 6, 7]);
  }));

test('the bytes that a lock logs grow with its waiters, not with their square', (t) =>
  withClient({}, async (db, cluster) => {
    const loggedBytes = (): number => metricSum(cluster, 'log_written_bytes_total');
    const bytesFor = async (waiters: number): Promise<number> => {
      const before = loggedBytes();
      await Promise.all(Array.from({ length: waiters }, async () => (await db.lock('a')).release()));
      return loggedBytes() - before;
    };
    const [few, many] = [await bytesFor(30), await bytesFor(300)];
    t.true(many < 15 * few, `${few} and ${many} bytes`);
  }));

test('waiters that their clients hold back keep the places of their arrival, whatever the clocks show', (t) =>
  withClient({}, async (db, cluster) => {
    const clients = await clientsOn(cluster, 3);
    cluster.world.jumpWallClock('c0', 3_600_000);
    cluster.world.jumpWallClock('c1', -3_600_000);
    const held = await db.lock('a');
    const order: number[] = [];
    const turns: Promise<void>[] = [];
    const quitters: Promise<string>[] = [];
    for (const [at, count] of [12, 12, 1, 5, 5, 1, 2, 2, 1].entries()) {
      const client = clients[at % 3];
      for (let left = count; left > 0; left--) {
        const place = turns.length;
        const takeTurn = (lock: Lock): Promise<void> => {
          order.push(place);
          return lock.release();
        };
        turns.push(client.lock('a').then(takeTurn));
      }
      if (at === 0) quitters.push(failureOf(client.lock('a', { timeoutMs: 100 })));
      await pass(cluster, 50);
    }
    t.regex(await quitters[0], /^timeout not-applied/);
    await Promise.all([held.release(), ...turns]);
    t.deepEqual(order, [...turns.keys()]);
  }));

test('a lock and its release take two Paxos phases, however long ago the last purge closed ballots', (t) =>
  withClient({}, async (db, cluster) => {
    const phases: number[] = [];
    for (const pauseMs of [0, 5000, 5000, 20_000, 40_000, 5000]) {
      await pass(cluster, pauseMs);
      const before = metricSum(cluster, 'serial_rounds_total');
      await (await db.lock('a')).release();
      phases.push(metricSum(cluster, 'serial_rounds_total') - before);
    }
    t.deepEqual(phases, [2, 2, 2, 2, 2, 2]);
    t.true(metricSum(cluster, 'audit_purged_total') > 0);
  }));

test('contenders for a lock get equal turns, and none fails when its proposer is killed', (t) =>
  withClient({}, async (db, cluster) => {
    const proposer = await proposerOf(db, cluster, 'a');
    const turns = [0, 0, 0, 0];
    const tokens: number[] = [];
    const contend = async (client: Client, index: number): Promise<void> => {
      while (tokens.length < 60) {
        await using lock = await client.lock('a');
        turns[index]++;
        if (tokens.push(lock.token) === 30) cluster.crash(proposer);
      }
    };
    t.true((await msOf(cluster, Promise.all((await clientsOn(cluster, 4)).map(contend)))) < 3000);
    t.true(Math.max(...turns) - Math.min(...turns) <= 2, `${turns}`);
    t.true(tokens.every((token, at) => at === 0 || token > tokens[at - 1]));
  }));

test('where nodes do not time a lock, a dead holder and each dead waiter cost a lease and the margin, whoever comes and goes', (t) =>
  withClient({}, async (db, cluster) => {
    stopTimingOfLocks(cluster);
    const [holder, waiter, visitor] = await clientsOn(cluster, 3);
    await holder.lock('a', LEASE);
    void waiter.lock('a', { leaseMs: 500 });
    await pass(cluster, 50);
    for (const name of ['c0', 'c1']) cluster.world.crash(name);
    const waitedMs = msOf(cluster, db.lock('a'));
    for (let count = 0; count < 15; count++)
      t.regex(await failureOf(visitor.lock('a', { timeoutMs: 100 })), /^timeout unknown.*100 ms/);
    t.true((await waitedMs) > 1800 && (await waitedMs) < 1880, `${await waitedMs}`);
  }));

test('a holder that is cut off or paused loses its lock before another gets it, and for good', (t) =>
  withClient({}, async (db, cluster) => {
    const { world } = cluster;
    const [lonely, sleepy] = await clientsOn(cluster, 2);
    world.setClockRate('client', 1.19);
    const [first, second] = [await lonely.lock('a', LEASE), await sleepy.lock('b', LEASE)];
    cutOff(cluster, 'c0');
    world.pause('c1');
    const next = await Promise.all([db.lock('a'), db.lock('b')]);
    t.regex(first.signal.reason.message, /lease of 1000 ms was not renewed/);
    t.false(second.signal.aborted);
    world.resume('c1');
    world.heal();
    await pass(cluster, 1);
    t.true(second.signal.aborted);
    t.deepEqual([first.isHeld(), await second.renew()], [false, false]);
    await Promise.all([first.release(), second.release()]);
    t.deepEqual(await Promise.all(next.map((lock) => lock.renew())), [true, true]);
  }));

test('a waiter that was evicted joins again, and one that hears no answers does not hold up the line', (t) =>
  withClient({}, async (db, cluster) => {
    const [sleepy, deaf] = await clientsOn(cluster, 2);
    const held = await db.lock('a');
    const waiting = sleepy.lock('a', LEASE);
    await pass(cluster, 50);
    cluster.world.pause('c0');
    cutOff(cluster, 'c1', true);
    const stopper = new AbortController();
    const unheard = failureOf(deaf.lock('a', { ...LEASE, signal: stopper.signal }));
    await pass(cluster, 50);
    await held.release();
    const again = db.lock('a');
    t.true((await msOf(cluster, again)) < 2500);
    stopper.abort();
    t.regex(await unheard, /^aborted unknown/);
    cluster.world.resume('c0');
    await (await again).release();
    t.true((await waiting).isHeld());
  }));

test("where nodes do not time a lock, tryLock takes a dead holder's lock after its lease, whatever the wall clocks say", (t) =>
  withClient({}, async (db, cluster) => {
    stopTimingOfLocks(cluster);
    const { world } = cluster;
    const [dead, ahead, behind] = await clientsOn(cluster, 3);
    world.jumpWallClock('c1', 3_600_000);
    world.jumpWallClock('c2', -3_600_000);
    await Promise.all([dead.lock('dead', LEASE), ahead.lock('ahead', LEASE), behind.lock('behind', LEASE)]);
    for (const name of ['c0', 'c1']) world.crash(name);
    t.deepEqual([await db.tryLock('ahead'), await db.tryLock('behind')], [undefined, undefined]);
    await pass(cluster, 1300);
    t.true((await msOf(cluster, db.tryLock('ahead').then(t.truthy))) < 50, 'it remembers its first try');
    t.true((await msOf(cluster, db.tryLock('dead').then(t.truthy))) > 1200, 'a first try outwaits the lease');
  }));

test('a lock that is broken is lost, and its waiters and tokens go on', (t) =>
  withClient({}, async (db, cluster) => {
    const other = await clientOn(cluster, 'other');
    const held = await db.lock('a', LEASE);
    const waiting = other.lock('a');
    await pass(cluster, 50);
    t.like(await breakLock(db, Buffer.from('a'), 'holder'), [{ leaseMs: 1000 }]);
    t.true((await waiting).token > held.token);
    t.false(await held.renew());
    t.regex(held.signal.reason.message, /broken by an operator/);
  }));

test('no write or deletion ends a lock, and a copy of its value is data', (t) =>
  withClient({ nodes: 4 }, async (db, cluster) => {
    const other = await clientOn(cluster, 'other');
    const held = await db.lock('order:1');
    const line = `${await db.get('order:1')}`;
    for (const write of [
      () => other.set('order:1', 'data'),
      () => other.set('order:1', 'data', { consistency: 'one' }),
      () => other.delete('order:1'),
      () => other.delete('order:1', { consistency: 'all' }),
      () => other.delete('order:1', { consistency: 'serial' }),
      () => other.deleteMany(['order:1']),
      () => other.cas('order:1', line, undefined),
      () => other.change('order:1', { expiry: { ttlMs: 1 } }),
      () => other.hash('order:1').clear(),
    ])
      t.regex(await failureOf(write()), /^wrong-type not-applied.*holds a lock/, `${write}`);
    t.false(await other.cas('order:1', undefined, 'data'));
    await other.cas('order:2', undefined, line);
    t.is(await other.deleteRange({ prefix: 'order:' }), 1);
    t.deepEqual([await other.tryLock('order:1'), await held.renew()], [undefined, true]);
    await held.release();
    await t.notThrowsAsync(other.set('order:1', 'data'));
  }));

test('an execute may read a lock, as the Java client does, but not write it as well', (t) =>
  withClient({}, async (db) => {
    const held = await db.lock('a');
    const key = Buffer.from('a');
    const read = ['get', key];
    const [line] = await sendCommands(db, key, [read], true);
    t.deepEqual([line], await sendCommands(db, key, [read], false));
    const write = ['del', key];
    t.regex(await failureOf(sendCommands(db, key, [read, write], true)), /holds a lock/);
    t.regex(await failureOf(sendCommands(db, key, [write, read], true)), /holds a lock/);
    t.true(await held.renew());
  }));

test('no eviction ends a lock', (t) =>
  withClient({ nodes: 1, eviction: 'allkeys-lru', entriesMax: 20 }, async (db, cluster) => {
    const held = await db.lock('a', { leaseMs: 600_000 });
    for (let at = 0; at < 200; at++) await db.set(`k${at}`, 'v');
    await pass(cluster, 1000);
    const evictions = cluster.ports('n1').telemetry.metric('evictions_total');
    t.is((await Array.fromAsync(db.keys())).length, 201 - (evictions ?? 0), 'the lock is not even chosen');
    t.true(await held.renew());
  }));

test('a deletion that meets a dead lock which no node times starts its timing', (t) =>
  withClient({}, async (db, cluster) => {
    stopTimingOfLocks(cluster);
    await (await clientOn(cluster, 'dead')).lock('a', LEASE);
    cluster.world.crash('dead');
    await pass(cluster, 5000);
    for (const name of cluster.names) Reflect.deleteProperty(cluster.node(name).store?.changedLocks ?? {}, 'add');
    t.regex(await failureOf(db.delete('a')), /^wrong-type/);
    await pass(cluster, 2000);
    t.false(await db.contains('a'));
  }));

test('a lease runs out while its machine is suspended, and a shorter suspension only brings the renewal forward', (t) =>
  withClient({}, async (_db, cluster) => {
    const { world } = cluster;
    const [laptop] = await clientsOn(cluster, 1);
    const lock = await laptop.lock('a', LEASE);
    const isHeldAfter = async (ms: number): Promise<boolean> => {
      await lock.renew();
      const wake = world.clock('c0').suspend();
      world.pause('c0');
      await pass(cluster, ms);
      wake();
      const isHeld = lock.isHeld();
      world.resume('c0');
      return isHeld;
    };
    t.deepEqual([await isHeldAfter(800), await isHeldAfter(800), await isHeldAfter(1010)], [true, true, false]);
  }));

test('a lease counts from the request for its renewal, however late the reply and whatever the wall clock says', (t) =>
  withClient({}, async (db, cluster) => {
    const { world, names } = cluster;
    const lock = await db.lock('a', { leaseMs: 10_000 });
    await pass(cluster, 1000);
    for (const name of names) world.pause(name);
    const askedMs = world.nowMs;
    const renewal = lock.renew();
    await pass(cluster, 500);
    for (const name of names) world.resume(name);
    t.true(await renewal);
    cutOff(cluster, 'client');
    world.jumpWallClock('client', -60_000);
    await pass(cluster, askedMs + 9900 - world.nowMs);
    t.true(lock.isHeld());
    await pass(cluster, 200);
    t.false(lock.isHeld());
  }));

test('each period is claimed once, by schedulers whose clocks differ and by timers in any phase', (t) =>
  withClient({}, async (_db, cluster) => {
    const { world } = cluster;
    const clients = await clientsOn(cluster, 3);
    const PERIOD_MS = 20_000;
    const claimsOf = async (name: string, phasesMs: number[]): Promise<number[]> => {
      const claims = [0, 0, 0, 0, 0, 0];
      const schedule = async (client: Client, at: number): Promise<void> => {
        await pass(cluster, phasesMs[at]);
        for (const period of claims.keys()) {
          const [isClaimed] = await Promise.all([client.claimPeriod(name, PERIOD_MS), pass(cluster, PERIOD_MS)]);
          claims[period] += Number(isClaimed);
        }
      };
      await Promise.all(clients.map(schedule));
      return claims;
    };
    world.jumpWallClock('c1', -4000);
    world.jumpWallClock('c2', 3000);
    const [atOnce, byOwnClock, byTimer] = await Promise.all([
      claimsOf('at once', [0, 0, 0]),
      claimsOf('by own clock', [3000, 7000, 0]),
      claimsOf('by timer', [0, 18_000, 6000]),
    ]);
    for (const claims of [atOnce, byOwnClock, byTimer]) t.deepEqual(claims, [1, 1, 1, 1, 1, 1]);
    await pass(cluster, 3 * PERIOD_MS);
    t.false(await clients[0].contains('at once:period'));
    t.regex(await failureOf(clients[0].claimPeriod('hourly', 60)), /periodMs must be a whole number from 1000/);
    await clients[0].lock('taken:period');
    t.regex(await failureOf(clients[1].claimPeriod('taken', 1000)), /^wrong-type/);
  }));

test('a lock takes over from the value that the former example has left', (t) =>
  withClient({}, async (db, cluster) => {
    await db.cas('a', undefined, JSON.stringify({ holder: 'h', nonce: 'n', leaseMs: 500 }));
    t.true((await msOf(cluster, db.lock('a', LEASE))) > 600);
    t.is(JSON.parse(`${await db.get('a')}`).leaseMs, 1000);
  }));

test('a line that outgrows its value refuses the newcomers, and keeps its holder', (t) =>
  withClient({ valueBytesMax: 4096 }, async (db, cluster) => {
    const held = await db.lock('a', LEASE);
    const refusal = failureOf(db.election('a').campaign('x'.repeat(4050)));
    t.true(await held.renew());
    t.regex(await refusal, /too-large not-applied/);
    await pass(cluster, 2000);
    t.true(held.isHeld());
  }));

test('closing a client releases its locks, and ends its waits', (t) =>
  withClient({}, async (db, cluster) => {
    const other = await clientOn(cluster, 'other');
    const [held] = [await other.lock('a'), await db.lock('b')];
    const waiting = failureOf(other.lock('b'));
    await pass(cluster, 50);
    await other.close();
    t.deepEqual([held.isHeld(), held.signal.reason.code, await held.release()], [false, 'client-closed', undefined]);
    t.regex(await waiting, /^client-closed/);
    t.regex(await failureOf(other.lock('c')), /^client-closed/);
    t.false(await db.contains('a'));
    t.notRegex(`${await db.get('b')}`, /waiters/);
  }));

test('a lock refuses bad arguments and keys that hold something else, and says why it waits in vain', (t) =>
  withClient({}, async (db, cluster) => {
    await Promise.all([db.set('text', 'x'), db.set('json', '{"holder":1}'), db.hash('hash').set('f', 'v')]);
    for (const key of ['text', 'json', 'hash'])
      t.regex(await failureOf(db.lock(key)), new RegExp(`^wrong-type.*"${key}" holds something else than a lock`));
    t.is(await db.get('text'), 'x');
    t.regex(await failureOf(db.lock('a', { leaseMs: 10 })), /leaseMs must be a whole number from 100/);
    t.regex(await failureOf(db.lock('a', { ttlMs: 1000 } as never)), /pass leaseMs/);
    t.regex(await failureOf(db.lock('a', { lease: 1000 } as never)), /no option lease/);
    t.regex(await failureOf(db.lock('')), /^key-empty/);
    t.regex(await failureOf(db.lock('a', { signal: AbortSignal.abort() })), /^aborted not-applied/);
    for (const node of ['n1', 'n2']) cluster.crash(node);
    t.regex(await failureOf(db.tryLock('a')), /^(unavailable|timeout)/);
    t.regex(await failureOf(db.lock('a', { timeoutMs: 5000 })), /^timeout not-applied.*The last request has failed/);
    const waiting = db.lock('b');
    cluster.start(['n1']);
    t.true((await waiting).isHeld());
  }));

test('a call that gives up says not-applied only if nobody can see it as the holder', (t) =>
  withClient({}, async (db, cluster) => {
    const calls: ((deaf: Client, name: string, signal: AbortSignal) => Promise<unknown>)[] = [
      (deaf, name, signal) => deaf.election(name).campaign('me', { signal }),
      (deaf, name, signal) => deaf.lock(name, { signal }),
      (deaf, name) => deaf.tryLock(name, { timeoutMs: 100 }),
      (deaf, name, signal) => {
        signal.onabort = () => void deaf.close();
        return deaf.lock(name);
      },
    ];
    for (const [at, deaf] of (await clientsOn(cluster, calls.length)).entries()) {
      await (await deaf.lock(`${at}`)).release();
      cutOff(cluster, `c${at}`, true);
      const stopper = new AbortController();
      const failure = failureOf(calls[at](deaf, `${at}`, stopper.signal));
      await pass(cluster, 50);
      t.true(await db.contains(`${at}`));
      stopper.abort();
      t.regex(await failure, /^\S+ unknown/);
    }
  }));
