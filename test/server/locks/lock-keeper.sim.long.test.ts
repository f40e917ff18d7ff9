import type { Client } from '@memdb/client';
import { decodeLockLine, lockTag, textBytes } from '@memdb/protocol';
import test from 'ava';
import { clientOn, pass, proposerOf, withClient } from '../../client/support/client-stage.js';
import { withUntaggedTickets } from '../../harness/simulator/actors/client/untagged-tickets.js';
import { libraryClient } from '../../harness/simulator/actors/connections.js';
import type { SimCluster } from '../../harness/simulator/world/sim-cluster.js';

const LEASE_MS = 1000;
/** A client would hold further waiters back. */
const TICKETS_OF_CLIENT = 8;
const PROMPT = { hasUsualFuel: true };

/** Starts a program that has so many calls for the lock `a` under way. One whose name says so is of release 0.5.0. */
async function queue(cluster: SimCluster, name: string, calls: number, leaseMs = LEASE_MS): Promise<void> {
  const ports = cluster.world.createPorts(name);
  for (let left = calls; left > 0; left -= TICKETS_OF_CLIENT) {
    const db = libraryClient(cluster, name.startsWith('older') ? withUntaggedTickets(ports) : ports, {});
    const length = Math.min(left, TICKETS_OF_CLIENT);
    void Promise.allSettled(Array.from({ length }, () => db.election('a', { leaseMs }).campaign(name)));
  }
  await pass(cluster, 100);
}

async function lineOf(db: Client): Promise<string[]> {
  const value = await db.getBytes('a');
  return ((value && decodeLockLine(value)) ?? []).map(({ holder }) => holder);
}

for (const leaseMs of [100, LEASE_MS])
  test(`a lock is free two leases of ${leaseMs} ms after programs with many calls have died, though nobody waits`, (t) =>
    withClient(PROMPT, async (db, cluster) => {
      await queue(cluster, 'older', 1, leaseMs);
      for (const name of ['one', 'other']) await queue(cluster, name, 100, leaseMs);
      t.is((await lineOf(db)).length, 201);
      for (const name of ['older', 'one', 'other']) cluster.world.crash(name);
      await pass(cluster, 2 * leaseMs);
      t.false(await db.contains('a'));
    }));

test('visitors that come and go do not keep a dead holder alive', (t) =>
  withClient(PROMPT, async (db, cluster) => {
    await queue(cluster, 'dead', 5);
    cluster.world.crash('dead');
    const endMs = cluster.world.nowMs + 2 * LEASE_MS;
    for (let visit = 0; cluster.world.nowMs < endMs; visit++) {
      await using visitor = await clientOn(cluster, `visitor${visit}`);
      await visitor.lock('a', { timeoutMs: 100 }).catch(() => {});
    }
    t.deepEqual(await lineOf(db), []);
  }));

test('dead candidates leave the line behind a living leader, and no observer names them', (t) =>
  withClient(PROMPT, async (db, cluster) => {
    const observer = await clientOn(cluster, 'observer');
    const term = await db.election('a').campaign('first');
    const heard = Array.fromAsync(observer.election('a').observe());
    await queue(cluster, 'dead', 10);
    await queue(cluster, 'next', 1);
    cluster.world.crash('dead');
    await pass(cluster, 2 * LEASE_MS);
    await term.release();
    await pass(cluster, 100);
    await observer.close();
    t.deepEqual(await heard, ['first', 'next']);
  }));

test('the time of dead tickets runs on when their proposer restarts, and begins anew when all nodes do', (t) =>
  withClient(PROMPT, async (db, cluster) => {
    for (const nodes of [[await proposerOf(db, cluster, 'a')], cluster.names]) {
      await queue(cluster, `dead${nodes.length}`, 10, 5000);
      cluster.world.crash(`dead${nodes.length}`);
      await pass(cluster, 5000);
      t.is((await lineOf(db)).length, 10);
      for (const node of nodes) cluster.crash(node);
      cluster.start(nodes);
      await pass(cluster, nodes.length === 1 ? 2000 : 7000);
      t.deepEqual(await lineOf(db), []);
    }
  }));

test('waiters keep their places if they reach only one node, and when a replica was paused or cut off', (t) =>
  withClient(PROMPT, async (db, cluster) => {
    const { world, names } = cluster;
    await db.lock('a', { leaseMs: 600_000 });
    const [near, far] = [
      await proposerOf(db, cluster, 'a'),
      cluster.nameOf((await db.explain('a')).owners[2].node) ?? '',
    ];
    for (const node of names) if (node !== near) world.cut(node, 'narrow');
    for (const name of ['narrow', 'wide', 'older']) await queue(cluster, name, 2);
    await pass(cluster, 4000);
    const line = await lineOf(db);
    t.is(line.length, 7);
    world.pause(far);
    await pass(cluster, 3000);
    world.resume(far);
    await pass(cluster, 2000);
    for (const other of [...names, 'wide']) if (other !== far) world.cut(far, other);
    await pass(cluster, 3000);
    world.heal();
    await pass(cluster, 4000);
    t.deepEqual(await lineOf(db), line);
  }));

test('a lock that a plain write has restored is freed, but a copy under another name stays', async (t) => {
  let saved = '';
  await withClient(PROMPT, async (db, cluster) => {
    await queue(cluster, 'dead', 10);
    saved = `${await db.get('a')}`;
  });
  await withClient(PROMPT, async (restored, other) => {
    await Promise.all([
      restored.set('a', saved),
      restored.set('copy', saved),
      restored.cas('serial', undefined, saved),
    ]);
    await pass(other, 2 * LEASE_MS);
    t.deepEqual(await Promise.all(['a', 'copy', 'serial'].map((key) => restored.get(key))), [undefined, saved, saved]);
  });
});

test('a restored ticket of release 0.5.0 stays until its key is used as a lock, and then goes at once', (t) =>
  withClient(PROMPT, async (db, cluster) => {
    await queue(cluster, 'older', 1);
    const saved = `${await db.get('a')}`;
    t.notRegex(saved, /"tag"/);
    await Promise.all([db.set('locked', saved), db.set('tried', saved)]);
    await pass(cluster, 2 * LEASE_MS);
    t.is(await db.get('locked'), saved);
    t.truthy(await db.lock('locked', { timeoutMs: 200 }));
    t.truthy(await db.tryLock('tried', { timeoutMs: 200 }));
  }));

test('nodes recognize a line in every order of fields that release 0.8.0 has stored, also a full one', (t) =>
  withClient({ ...PROMPT, valueBytesMax: 4096 }, async (db, cluster) => {
    // Four bits choose the fields of two tickets, and the others the second field of the line.
    const fill = async (form: number): Promise<void> => {
      const key = textBytes(`form${form}`);
      const [first, second] = [form, form >> 2].map((bits, at) => ({
        holder: `${form}x${at}`.padStart(21, '0'),
        nonce: 'n'.repeat(14),
        leaseMs: 400,
        value: bits & 1 ? 'v' : undefined,
        tag: bits & 2 ? lockTag(key) : undefined,
        at: 1_800_000_000_000,
      }));
      const line = { ...first, waiters: [second] };
      const field = (['nonce', 'leaseMs', 'waiters'] as const)[form >> 4];
      await db.cas(key, undefined, JSON.stringify({ ...{ at: 0, [field]: 0 }, ...line }));
    };
    for (let count = 0; count < 9; count++) await queue(cluster, `p${count}`, 4);
    t.true(`${await db.get('a')}`.length > 3500);
    await Promise.all(Array.from({ length: 3 * 16 }, (_, form) => fill(form)));
    // After a restart only the last version of each line can tell.
    for (let count = 0; count < 9; count++) cluster.world.crash(`p${count}`);
    for (const node of cluster.names) cluster.crash(node);
    cluster.start();
    await pass(cluster, 4000);
    t.deepEqual(await Array.fromAsync(db.keys()), []);
  }));

test('a node that has too many tickets forgets the oldest lines, and still frees a new lock', (t) =>
  withClient(
    { ...PROMPT, nodes: 1, replicationFactor: 1, valueBytesMax: 200_000, segmentBytes: 2 ** 20 },
    async (db, cluster) => {
      const ticket = { at: 1, nonce: 'n'.repeat(14), leaseMs: 600_000, holder: 'h'.repeat(21) };
      const line = JSON.stringify({ ...ticket, waiters: Array(2000).fill(ticket) });
      for (let count = 0; count < 60; count++) await db.set(`long${count}`, line);
      await queue(cluster, 'dead', 3);
      cluster.world.crash('dead');
      await pass(cluster, 2 * LEASE_MS);
      t.false(await db.contains('a'));
      const { telemetry } = cluster.ports('n1');
      t.deepEqual([telemetry.metric('locks_untimed_total'), telemetry.metric('lock_removals_total')], [5, 1]);
    },
  ));
